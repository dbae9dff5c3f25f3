/* One level of pyramidal Lucas-Kanade (Bouguet 2000). Gradients are taken of the windows, not of the whole picture. */
#include "kernels.h"

#define HALF (WINDOW / 2)
#define EIGENVALUE_MIN (1e-4f * (1 << 20) * WINDOW * WINDOW) /* OpenCV's default, for sums of levels * 32 */
#define SWING_PX 0.01f /* two steps that cancel to within so much swing about the answer */

/* A window of the earlier picture, in lanes 1 to WINDOW; the gradients of all others are 0. */
typedef struct {
    __m256i levels[WINDOW + 2]; /* * 128, with a row above and one below */
    __m256i dx[WINDOW], dy[WINDOW]; /* levels * 32 a pixel */
    float xx, xy, yy;
} Patch;

/* Whether the window around a point touches the picture; not for NaN. */
INLINE int touches(Array picture, float x, float y) {
    return x >= HALF - WINDOW && x < picture.cols - 2 * BORDER + HALF && y >= HALF - WINDOW &&
           y < picture.rows - 2 * BORDER + HALF;
}

INLINE __m256i between(__m256i first, __m256i second, __m256i share) { return add(first, mul(sub(second, first), share)); }

INLINE __m256i loaded(const uint8_t *at) {
    return _mm256_slli_epi16(_mm256_cvtepu8_epi16(_mm_loadu_si128((const __m128i *)at)), 7);
}

/* So many rows around a point, bilinear. */
INLINE void read_rows(Array picture, float x, float y, int count, __m256i *rows) {
    float left = floorf(x), top = floorf(y);
    __m256i right = all((int16_t)((x - left) * 32767)), below = all((int16_t)((y - top) * 32767));
    const uint8_t *at = ROW(uint8_t, picture, (int)top + BORDER - count / 2) + (int)left + BORDER - HALF - 1;
    __m256i upper = between(loaded(at), loaded(at + 1), right);
    for (int row = 0; row < count; row++) {
        at += picture.stride;
        __m256i lower = between(loaded(at), loaded(at + 1), right);
        rows[row] = between(upper, lower, below);
        upper = lower;
    }
}

INLINE __m256i from_left(__m256i row) { return _mm256_alignr_epi8(row, _mm256_permute2x128_si256(row, row, 0x08), 14); }
INLINE __m256i from_right(__m256i row) { return _mm256_alignr_epi8(_mm256_permute2x128_si256(row, row, 0x81), row, 2); }

INLINE __m256i scharr(__m256i before, __m256i middle, __m256i after) {
    return add(add(mul(before, all(3 << 8)), mul(after, all(3 << 8))), mul(middle, all(10 << 8)));
}

INLINE float total(__m256i sums) {
    __m256 eight = _mm256_cvtepi32_ps(sums);
    __m128 four = _mm256_castps256_ps128(eight) + _mm256_extractf128_ps(eight, 1), two = four + _mm_movehl_ps(four, four);
    return two[0] + two[1];
}

/* How much of a sample lies in the picture, of 32767: what is mirrored beyond the edge moves the wrong way. */
INLINE __m256i inside(float first, int size) {
    __m256i halves[2];
    for (int i = 0; i < 2; i++) {
        __m256 at = _mm256_setr_ps(0, 1, 2, 3, 8, 9, 10, 11) + (first + 4 * i);
        __m256 share = _mm256_max_ps(_mm256_min_ps(at + 1, (float)size - at), _mm256_setzero_ps());
        halves[i] = _mm256_cvtps_epi32(share * 32767);
    }
    return _mm256_packs_epi32(halves[0], halves[1]);
}

/* 0 where the window has too little texture to be followed. */
INLINE int read_patch(Array picture, float x, float y, Patch *patch) {
    __m256i *levels = patch->levels, across[WINDOW + 2], xx = all(0), xy = all(0), yy = all(0);
    __m256i window = _mm256_setr_epi16(0, -1, -1, -1, -1, -1, -1, -1, -1, -1, -1, -1, -1, -1, 0, 0);
    __m256i of_cols = window & inside(x - HALF - 1, picture.cols - 2 * BORDER);
    int16_t of_rows[LANES];
    _mm256_storeu_si256((__m256i *)of_rows, inside(y - HALF, picture.rows - 2 * BORDER));
    read_rows(picture, x, y, WINDOW + 2, levels);
    for (int row = 0; row < WINDOW + 2; row++) across[row] = sub(from_right(levels[row]), from_left(levels[row]));
    for (int row = 0; row < WINDOW; row++) {
        __m256i down = sub(levels[row + 2], levels[row]), weight = mul(of_cols, all(of_rows[row]));
        __m256i dx = patch->dx[row] = mul(scharr(across[row], across[row + 1], across[row + 2]), weight);
        __m256i dy = patch->dy[row] = mul(scharr(from_left(down), down, from_right(down)), weight);
        xx = plus_product(xx, dx, dx), xy = plus_product(xy, dx, dy), yy = plus_product(yy, dy, dy);
    }
    float a = patch->xx = total(xx), b = patch->xy = total(xy), c = patch->yy = total(yy);
    return (a + c - sqrtf((a - c) * (a - c) + 4 * b * b)) / 2 >= EIGENVALUE_MIN;
}

/* Move `at` (x, y) to where the picture shows the patch; 0 where that leads out of it. */
INLINE int descend(const Patch *patch, Array picture, float *at, int iterations, float step_min) {
    float inverse = 1 / (patch->xx * patch->yy - patch->xy * patch->xy), last_x = 0, last_y = 0;
    for (int i = 0; i < iterations && touches(picture, at[0], at[1]); i++) {
        __m256i levels[WINDOW], along_x = all(0), along_y = all(0);
        read_rows(picture, at[0], at[1], WINDOW, levels);
        for (int row = 0; row < WINDOW; row++) {
            __m256i off = mul(sub(levels[row], patch->levels[row + 1]), all(1 << 13));
            along_x = plus_product(along_x, off, patch->dx[row]), along_y = plus_product(along_y, off, patch->dy[row]);
        }
        float bx = total(along_x), by = total(along_y);
        float x = (patch->xy * by - patch->yy * bx) * inverse, y = (patch->xy * bx - patch->xx * by) * inverse;
        at[0] += x, at[1] += y;
        if (x * x + y * y <= step_min * step_min) break;
        if (fabsf(x + last_x) < SWING_PX && fabsf(y + last_y) < SWING_PX) {
            at[0] -= x / 2, at[1] -= y / 2;
            break;
        }
        last_x = x, last_y = y;
    }
    return touches(picture, at[0], at[1]);
}

AVX2 void refine_matches(Array prev, Array next, Array points, Array guesses, uint8_t *found, int iterations,
                         float step_min) {
    for (int i = 0; i < points.rows; i++) {
        float x = ROW(float, points, i)[0], y = ROW(float, points, i)[1];
        Patch patch;
        found[i] = touches(prev, x, y) && read_patch(prev, x, y, &patch) &&
                   descend(&patch, next, ROW(float, guesses, i), iterations, step_min);
    }
}
