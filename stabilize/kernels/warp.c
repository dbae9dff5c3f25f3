/* Bicubic sampling of 8 bits along a smooth field.
 *
 * Eight neighbours in the output read from a few rows of at most 16 neighbours in the source. So each row is one load,
 * and the taps are picked from it by a shuffle, where a general remap has to gather them one by one.
 */
#include "kernels.h"

#define FRACTION_BITS 15
#define ONE (1 << 14) /* of a weight */
#define ROWS_APART_MAX 16

typedef struct {
    __m256i whole, weight[4];
} Taps;

/* Eight coordinates between two rows of nodes, in fixed point. Two samples beyond an edge, all is that edge. */
INLINE __m256i coordinates(const float *above, const float *below, __m256 share, int size) {
    __m256 first = _mm256_loadu_ps(above);
    __m256 at = _mm256_fmadd_ps(_mm256_sub_ps(_mm256_loadu_ps(below), first), share, first);
    at = _mm256_min_ps(_mm256_max_ps(at, _mm256_set1_ps(-2)), _mm256_set1_ps(size + 1)); /* NaN becomes -2 */
    return _mm256_cvtps_epi32(_mm256_mul_ps(at, _mm256_set1_ps(1 << FRACTION_BITS)));
}

INLINE __m256i packed(__m256i low, __m256i high) { return _mm256_permute4x64_epi64(_mm256_packs_epi32(low, high), 0xD8); }

/* Along one axis: the sample before each coordinate, and Keys' weights (a = -0.75), whose sum is exactly ONE. */
INLINE Taps taps(const float *above, const float *below, __m256 share, int size) {
    __m256i low = coordinates(above, below, share, size), high = coordinates(above + 8, below + 8, share, size);
    __m256i mask = _mm256_set1_epi32((1 << FRACTION_BITS) - 1);
    __m256i t = packed(low & mask, high & mask), bow = sub(t, mul(t, t)); /* t (1 - t) */
    __m256i outer = mul(bow, all(-ONE * 3 / 4));
    Taps out;
    out.whole = packed(_mm256_srai_epi32(low, FRACTION_BITS), _mm256_srai_epi32(high, FRACTION_BITS));
    out.weight[3] = mul(outer, t);
    out.weight[0] = sub(outer, out.weight[3]);
    out.weight[2] = add(_mm256_srli_epi16(t, 1), mul(bow, sub(mul(t, all(ONE * 5 / 4)), all(ONE / 4))));
    out.weight[1] = sub(sub(all(ONE), outer), out.weight[2]);
    return out;
}

/* In each half of the register, the lesser of its two ends: along a smooth field, its least. */
INLINE __m256i lesser_end(__m256i values) {
    return _mm256_min_epi16(_mm256_shuffle_epi8(values, all(0x0100)), _mm256_shuffle_epi8(values, all(0x0F0E)));
}

INLINE int any_beyond(__m256i values, int power_of_two) { return !_mm256_testz_si256(values, all(-power_of_two)); }

/* One row of the source for each half, filtered along x: (level - 128) * 128. */
INLINE __m256i along_row(Array source, const int *left, const int *top, int row, const __m256i *pick, const Taps *x) {
    const uint8_t *low = ROW(uint8_t, source, clamp(top[0] + row, 0, source.rows - 1)) + left[0];
    const uint8_t *high = ROW(uint8_t, source, clamp(top[1] + row, 0, source.rows - 1)) + left[1];
    __m256i levels = _mm256_loadu2_m128i((const __m128i *)high, (const __m128i *)low) ^ _mm256_set1_epi8(-128);
    __m256i sum = all(0);
    for (int k = 0; k < 4; k++) sum = add(sum, mul(_mm256_shuffle_epi8(levels, pick[k]), x->weight[k]));
    return sum;
}

/* Sixteen samples at once; 0 where the field is too rough, or shrinks the picture too much, for that. */
INLINE int sample_together(Array source, const Taps *x, const Taps *y, uint8_t *out) {
    __m256i pick[4], reach = all(0);
    for (int k = 0; k < 4; k++)
        pick[k] = _mm256_min_epi16(_mm256_max_epi16(add(x->whole, all(k - 1)), all(0)), all(source.cols - 1));
    __m256i lefts = _mm256_min_epi16(lesser_end(pick[0]), all(source.cols - LANES));
    for (int k = 0; k < 4; k++) {
        reach |= sub(pick[k], lefts);
        pick[k] = _mm256_slli_epi16(sub(pick[k], lefts), 8) | all(0x80); /* the level as upper byte, 0 as lower */
    }
    __m256i tops = lesser_end(y->whole), lower = sub(y->whole, tops), sum = all(128 * 64 + 32);
    if (any_beyond(reach, LANES) || any_beyond(lower, ROWS_APART_MAX)) return 0;
    int left[2] = {_mm256_extract_epi16(lefts, 0), _mm256_extract_epi16(lefts, 8)};
    int top[2] = {(int16_t)_mm256_extract_epi16(tops, 0) - 1, (int16_t)_mm256_extract_epi16(tops, 8) - 1};
    __m256i rows[4];
    for (int k = 0; k < 4; k++) rows[k] = along_row(source, left, top, k, pick, x);
    for (int row = 4; any_beyond(lower, 1); row++) { /* samples that lie lower move on by a row */
        __m256i moves = _mm256_cmpgt_epi16(lower, all(0));
        for (int k = 0; k < 3; k++) rows[k] = _mm256_blendv_epi8(rows[k], rows[k + 1], moves);
        rows[3] = _mm256_blendv_epi8(rows[3], along_row(source, left, top, row, pick, x), moves);
        lower = add(lower, moves);
    }
    for (int k = 0; k < 4; k++) sum = add(sum, mul(rows[k], y->weight[k]));
    sum = _mm256_srai_epi16(sum, 6);
    _mm_storeu_si128((__m128i *)out, _mm_packus_epi16(_mm256_castsi256_si128(sum), _mm256_extracti128_si256(sum, 1)));
    return 1;
}

typedef int16_t Lanes __attribute__((vector_size(32)));

AVX2 __attribute__((noinline)) static void sample_singly(Array source, Taps x, Taps y, uint8_t *out) {
    for (int i = 0; i < LANES; i++) {
        int64_t sum = ONE * ONE / 2;
        for (int j = 0; j < 4; j++) {
            const uint8_t *row = ROW(uint8_t, source, clamp(((Lanes)y.whole)[i] + j - 1, 0, source.rows - 1));
            int along = 0;
            for (int k = 0; k < 4; k++)
                along += row[clamp(((Lanes)x.whole)[i] + k - 1, 0, source.cols - 1)] * ((Lanes)x.weight[k])[i];
            sum += (int64_t)along * ((Lanes)y.weight[j])[i];
        }
        out[i] = clamp(sum / (ONE * ONE), 0, 255);
    }
}

#define BATCH 16 /* registers whose taps are found before any is sampled: two short loops wait less than a long one */

AVX2 void warp_bicubic(Array source, Array x, Array y, const float *node_row, Array out) {
    for (int row = 0; row < out.rows; row++) {
        int above = (int)fminf(fmaxf(node_row[row], 0), x.rows - 2);
        __m256 share = _mm256_set1_ps(node_row[row] - above);
        for (int start = 0; start < out.cols; start += BATCH * LANES) {
            Taps across[BATCH], down[BATCH];
            int cols[BATCH], count = clamp((out.cols - start + LANES - 1) / LANES, 0, BATCH);
            for (int i = 0; i < count; i++) {
                int col = cols[i] = clamp(start + i * LANES, 0, out.cols - LANES); /* the last overlaps the one before */
                across[i] = taps(ROW(float, x, above) + col, ROW(float, x, above + 1) + col, share, source.cols);
                down[i] = taps(ROW(float, y, above) + col, ROW(float, y, above + 1) + col, share, source.rows);
            }
            for (int i = 0; i < count; i++) {
                uint8_t *target = ROW(uint8_t, out, row) + cols[i];
                if (!sample_together(source, across + i, down + i, target))
                    sample_singly(source, across[i], down[i], target);
            }
        }
    }
}
