/* One level of pyramidal Lucas-Kanade (Bouguet 2000). Gradients are taken of the windows, not of the whole picture. */
#include "kernels.h"

#define HALF (WINDOW / 2)

/* A window of the earlier picture, in lanes 1 to WINDOW; the gradients of all others are 0. */
typedef struct {
    I16 levels[WINDOW + 2]; /* with a row above and one below */
    I16 dx[WINDOW], dy[WINDOW]; /* a quarter of the gradient */
    I16 weight[WINDOW]; /* of 32767 */
    float xx, xy, yy;
} Patch;

/* Whether the window around a point touches the picture; not for NaN. */
INLINE int touches(Array picture, float x, float y) {
    return x >= HALF - WINDOW && x < picture.cols - 2 * BORDER + HALF && y >= HALF - WINDOW &&
           y < picture.rows - 2 * BORDER + HALF;
}

INLINE I16 between(I16 first, I16 second, I16 share) { return add(first, mul(sub(second, first), share)); }

/* So many rows around a point, bilinear. */
INLINE void read_rows(Array picture, float x, float y, int count, I16 *rows) {
    float left = floorf(x), top = floorf(y);
    I16 right = all((int16_t)((x - left) * 32767)), below = all((int16_t)((y - top) * 32767));
    const int16_t *at = ROW(int16_t, picture, (int)top + BORDER - count / 2) + (int)left + BORDER - HALF - 1;
    I16 upper = between(load(at), load(at + 1), right);
    for (int row = 0; row < count; row++) {
        at += picture.stride / (ptrdiff_t)sizeof *at;
        I16 lower = between(load(at), load(at + 1), right);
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

/* Only what both pictures show counts: the window around (x, y), and that around the `guess`, without an `edge`. */
INLINE void read_patch(Array picture, float x, float y, const float *guess, int edge, Patch *patch) {
    static const int16_t window[LANES] = {0, -1, -1, -1, -1, -1, -1, -1, -1, -1, -1, -1, -1, -1, 0, 0};
    I16 *levels = patch->levels, across[WINDOW + 2];
    I32 xx = all_i32(0), xy = xx, yy = xx;
    int cols = picture.cols - 2 * (BORDER + edge), rows = picture.rows - 2 * (BORDER + edge), back = HALF + edge;
    I16 of_cols = bit_and(load(window), minimum(inside(x - back - 1, cols), inside(guess[0] - back - 1, cols)));
    int16_t of_rows[LANES];
    store(of_rows, minimum(inside(y - back, rows), inside(guess[1] - back, rows)));
    read_rows(picture, x, y, WINDOW + 2, levels);
    for (int row = 0; row < WINDOW + 2; row++) across[row] = sub(from_right(levels[row]), from_left(levels[row]));
    for (int row = 0; row < WINDOW; row++) {
        I16 down = sub(levels[row + 2], levels[row]), weight = patch->weight[row] = mul(of_cols, all(of_rows[row]));
        I16 dx = patch->dx[row] = mul(scharr(across[row], across[row + 1], across[row + 2]), weight);
        I16 dy = patch->dy[row] = mul(scharr(from_left(down), down, from_right(down)), weight);
        xx = plus_product(xx, dx, dx), xy = plus_product(xy, dx, dy), yy = plus_product(yy, dy, dy);
    }
    patch->xx = total(xx), patch->xy = total(xy), patch->yy = total(yy);
}

/* Move `at` (x, y) to where the picture shows the patch, and keep the last `levels`; 0 where that leads out of it. */
INLINE int descend(const Patch *patch, Array picture, float *at, I16 *levels, Search search) {
    float damping = search.damping / 16; /* a patch holds a quarter of the gradient */
    float xx = patch->xx + damping, yy = patch->yy + damping, xy = patch->xy;
    float inverse = 1 / (xx * yy - xy * xy), last_x = 0, last_y = 0;
    for (int i = 0; i < search.iterations && touches(picture, at[0], at[1]); i++) {
        I32 along_x = all_i32(0), along_y = along_x;
        read_rows(picture, at[0], at[1], WINDOW, levels);
        for (int row = 0; row < WINDOW; row++) {
            I16 off = mul(sub(levels[row], patch->levels[row + 1]), all(1 << 13));
            along_x = plus_product(along_x, off, patch->dx[row]), along_y = plus_product(along_y, off, patch->dy[row]);
        }
        float bx = total(along_x), by = total(along_y);
        float x = (xy * by - yy * bx) * inverse, y = (xy * bx - xx * by) * inverse;
        at[0] += x, at[1] += y;
        if (x * x + y * y <= search.step_min * search.step_min) break;
        if (fabsf(x + last_x) < search.swing && fabsf(y + last_y) < search.swing) {
            at[0] -= x / 2, at[1] -= y / 2;
            break;
        }
        last_x = x, last_y = y;
    }
    return search.iterations > 0 && touches(picture, at[0], at[1]);
}

/* Means over the window: the patch squared, its product with the match, the match squared, the weakest gradient squared. */
INLINE void compare(const Patch *patch, const I16 *levels, float *moments) {
    I32 first = all_i32(0), both = first, second = first;
    for (int row = 0; row < WINDOW; row++) {
        I16 weight = shift_right(patch->weight[row], 2);
        I16 a = mul(patch->levels[row + 1], weight), b = mul(levels[row], weight);
        first = plus_product(first, a, a), both = plus_product(both, a, b), second = plus_product(second, b, b);
    }
    float a = patch->xx, b = patch->xy, c = patch->yy, scale = 16.0f / (WINDOW * WINDOW);
    moments[0] = total(first) * scale, moments[1] = total(both) * scale, moments[2] = total(second) * scale;
    moments[3] = (a + c - sqrtf((a - c) * (a - c) + 4 * b * b)) / 2 * scale;
}

/* sin(2 pi turns), to 0.001. */
INLINE float sine(float turns) {
    float near = turns - floorf(turns + 0.5f), rough = 16 * near * (0.5f - fabsf(near));
    return rough + 0.225f * (rough * fabsf(rough) - rough);
}

KERNEL void refine_matches(Array prev, Array next, Array points, const float *gain, Array guesses, Array out,
                           Search search) {
    for (int i = 0; i < points.rows; i++) {
        float *guess = ROW(float, guesses, i), *found = ROW(float, out, i), moments[4] = {0};
        float here[2] = {ROW(float, points, i)[0] / search.scale, ROW(float, points, i)[1] / search.scale};
        float there[2] = {guess[0] / search.scale, guess[1] / search.scale};
        if (touches(prev, here[0], here[1]) && touches(next, there[0], there[1])) {
            Patch patch;
            I16 levels[WINDOW] = {0};
            read_patch(prev, here[0], here[1], there, search.edge, &patch);
            if (descend(&patch, next, there, levels, search)) compare(&patch, levels, moments);
        }
        for (int axis = 0; axis < 2; axis++)
            found[axis] = (there[axis] - search.locking * (sine(there[axis]) - sine(here[axis]))) * search.scale;
        float power = sqrtf(moments[0] * moments[2]) + 1, gradient2 = moments[3] > 1 ? moments[3] : 1;
        found[3] = gain[i] * search.noise * gain[i] * search.noise / gradient2;
        found[2] = 2 * (power - moments[1]) / gradient2 + found[3];
        found[4] = moments[1] / power;
        if (found[4] > search.correlation_min && found[2] < search.ratio2_max) guess[0] = found[0], guess[1] = found[1];
    }
}
