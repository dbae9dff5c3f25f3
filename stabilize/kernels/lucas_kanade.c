/* One level of pyramidal Lucas-Kanade (Bouguet 2000). Gradients are taken of the windows, not of the whole picture. */
#include "kernels.h"

#define HALF (WINDOW / 2)
#define EIGENVALUE_MIN (1e-4f * (1 << 20) * WINDOW * WINDOW) /* OpenCV's default, for sums of levels * 32 */
#define SWING_PX 0.01f /* two steps that cancel to within so much swing about the answer */

/* A window of the earlier picture, in lanes 1 to WINDOW; the gradients of all others are 0. */
typedef struct {
    I16 levels[WINDOW + 2]; /* * 128, with a row above and one below */
    I16 dx[WINDOW], dy[WINDOW]; /* levels * 32 a pixel */
    float xx, xy, yy;
} Patch;

/* Whether the window around a point touches the picture; not for NaN. */
INLINE int touches(Array picture, float x, float y) {
    return x >= HALF - WINDOW && x < picture.cols - 2 * BORDER + HALF && y >= HALF - WINDOW &&
           y < picture.rows - 2 * BORDER + HALF;
}

INLINE I16 between(I16 first, I16 second, I16 share) { return add(first, mul(sub(second, first), share)); }

INLINE I16 loaded(const uint8_t *at) { return shift_left(load_u8(at), 7); }

/* So many rows around a point, bilinear. */
INLINE void read_rows(Array picture, float x, float y, int count, I16 *rows) {
    float left = floorf(x), top = floorf(y);
    I16 right = all((int16_t)((x - left) * 32767)), below = all((int16_t)((y - top) * 32767));
    const uint8_t *at = ROW(uint8_t, picture, (int)top + BORDER - count / 2) + (int)left + BORDER - HALF - 1;
    I16 upper = between(loaded(at), loaded(at + 1), right);
    for (int row = 0; row < count; row++) {
        at += picture.stride;
        I16 lower = between(loaded(at), loaded(at + 1), right);
        rows[row] = between(upper, lower, below);
        upper = lower;
    }
}

INLINE I16 scharr(I16 before, I16 middle, I16 after) {
    return add(add(mul(before, all(3 << 8)), mul(after, all(3 << 8))), mul(middle, all(10 << 8)));
}

INLINE float total(I32 sums) { return total_f32(to_f32(sums)); }

/* How much of a sample lies in the picture, of 32767: what is mirrored beyond the edge moves the wrong way. */
INLINE I16 inside(float first, int size) {
    static const float lanes[8] = {0, 1, 2, 3, 8, 9, 10, 11};
    I32 shares[2];
    for (int i = 0; i < 2; i++) {
        F32 at = add_f32(load_f32(lanes), all_f32(first + 4 * i));
        F32 share = maximum_f32(minimum_f32(add_f32(at, all_f32(1)), sub_f32(all_f32((float)size), at)), all_f32(0));
        shares[i] = round_to_i32(mul_f32(share, all_f32(32767)));
    }
    return narrow_halves(shares[0], shares[1]);
}

/* 0 where the window has too little texture to be followed. */
INLINE int read_patch(Array picture, float x, float y, Patch *patch) {
    static const int16_t window[LANES] = {0, -1, -1, -1, -1, -1, -1, -1, -1, -1, -1, -1, -1, -1, 0, 0};
    I16 *levels = patch->levels, across[WINDOW + 2];
    I32 xx = all_i32(0), xy = xx, yy = xx;
    I16 of_cols = bit_and(load(window), inside(x - HALF - 1, picture.cols - 2 * BORDER));
    int16_t of_rows[LANES];
    store(of_rows, inside(y - HALF, picture.rows - 2 * BORDER));
    read_rows(picture, x, y, WINDOW + 2, levels);
    for (int row = 0; row < WINDOW + 2; row++) across[row] = sub(from_right(levels[row]), from_left(levels[row]));
    for (int row = 0; row < WINDOW; row++) {
        I16 down = sub(levels[row + 2], levels[row]), weight = mul(of_cols, all(of_rows[row]));
        I16 dx = patch->dx[row] = mul(scharr(across[row], across[row + 1], across[row + 2]), weight);
        I16 dy = patch->dy[row] = mul(scharr(from_left(down), down, from_right(down)), weight);
        xx = plus_product(xx, dx, dx), xy = plus_product(xy, dx, dy), yy = plus_product(yy, dy, dy);
    }
    float a = patch->xx = total(xx), b = patch->xy = total(xy), c = patch->yy = total(yy);
    return (a + c - sqrtf((a - c) * (a - c) + 4 * b * b)) / 2 >= EIGENVALUE_MIN;
}

/* Move `at` (x, y) to where the picture shows the patch; 0 where that leads out of it. */
INLINE int descend(const Patch *patch, Array picture, float *at, int iterations, float step_min) {
    float inverse = 1 / (patch->xx * patch->yy - patch->xy * patch->xy), last_x = 0, last_y = 0;
    for (int i = 0; i < iterations && touches(picture, at[0], at[1]); i++) {
        I16 levels[WINDOW];
        I32 along_x = all_i32(0), along_y = along_x;
        read_rows(picture, at[0], at[1], WINDOW, levels);
        for (int row = 0; row < WINDOW; row++) {
            I16 off = mul(sub(levels[row], patch->levels[row + 1]), all(1 << 13));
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

KERNEL void refine_matches(Array prev, Array next, Array points, Array guesses, uint8_t *found, int iterations,
                         float step_min) {
    for (int i = 0; i < points.rows; i++) {
        float x = ROW(float, points, i)[0], y = ROW(float, points, i)[1];
        Patch patch;
        found[i] = touches(prev, x, y) && read_patch(prev, x, y, &patch) &&
                   descend(&patch, next, ROW(float, guesses, i), iterations, step_min);
    }
}
