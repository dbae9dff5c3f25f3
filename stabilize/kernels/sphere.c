/* Resample an equirectangular plane along a rotation. rendering/warp/sphere.py describes the rays.
 *
 * Positions are exact in every eighth row and linear in between. Vectors whose positions bend too much for that, as near
 * the source's poles, or that jump at its seam, get exact positions in every row.
 */
#include "sampling.h"

#define PI 3.14159265f
#define RAMP_ROWS 8
#define RAMP_ERROR_MAX 0.05f /* in samples of the source */

/* These hold a vector of the output, in the order of a Ramp. */
typedef struct {
    float x[LANES], y[LANES], z[LANES];
} Rays;

typedef struct {
    float x[LANES], y[LANES]; /* times 2^FRACTION_BITS */
} Positions;

/* atan2 without branches, within 2e-6 rad. The polynomial is a fit of atan from -1 to 1. */
INLINE float angle_of(float y, float x) {
    float t = (fabsf(y) - fabsf(x)) / (fabsf(y) + fabsf(x) + 1e-30f), s = t * t;
    float from_diagonal = t * (0.9999745f + s * (-0.3325679f + s * (0.1932328f + s * (-0.1157230f + s * (0.0519434f + s * -0.0114629f)))));
    return copysignf(PI / 2 - copysignf(PI / 4 - from_diagonal, x), y);
}

NOT_INLINE void locate(const SphereMap *map, int row, const Rays *rays, int count, Positions *out) {
    float row_x = ROW(float, map->of_rows, 0)[row], row_y = ROW(float, map->of_rows, 1)[row];
    float row_z = ROW(float, map->of_rows, 2)[row], radius = ROW(float, map->of_rows, 3)[row];
    float scale_x = map->scale_x * SAMPLE, centre_x = map->centre_x * SAMPLE;
    float scale_y = map->scale_y * SAMPLE, centre_y = map->centre_y * SAMPLE;
    for (; count > 0; count--, rays++, out++) {
        INDEPENDENT for (int i = 0; i < LANES; i++) {
            float x = radius * rays->x[i] + row_x, y = radius * rays->y[i] + row_y, z = radius * rays->z[i] + row_z;
            out->x[i] = angle_of(x, z) * scale_x + centre_x;
            out->y[i] = angle_of(y, sqrtf(x * x + z * z)) * scale_y + centre_y;
        }
    }
}

/* The magnitudes of eight second differences. */
INLINE F32 bend(const float *top, const float *middle, const float *bottom) {
    F32 second = plus_product_f32(add_f32(load_f32(top), load_f32(bottom)), load_f32(middle), all_f32(-2));
    return maximum_f32(second, sub_f32(all_f32(0), second));
}

/* Whether two ramps can join three equidistant rows. On a parabola, their error is an eighth of the second difference. */
INLINE int is_straight(const Positions *top, const Positions *middle, const Positions *bottom) {
    F32 excess = all_f32(0);
    for (int i = 0; i < LANES; i += 8) {
        F32 both = add_f32(bend(top->x + i, middle->x + i, bottom->x + i), bend(top->y + i, middle->y + i, bottom->y + i));
        excess = maximum_f32(sub_f32(both, all_f32(8 * RAMP_ERROR_MAX * SAMPLE)), excess);
    }
    return total_f32(excess) == 0;
}

/* Set the ramp of x and that of y. */
INLINE void join(const Positions *above, const Positions *below, Ramp *ramps) {
    for (int i = 0; i < LANES; i += 8) {
        F32 x = load_f32(above->x + i), y = load_f32(above->y + i);
        store_f32(ramps[0].above + i, x), store_f32(ramps[0].change + i, sub_f32(load_f32(below->x + i), x));
        store_f32(ramps[1].above + i, y), store_f32(ramps[1].change + i, sub_f32(load_f32(below->y + i), y));
    }
}

/* Copy four neighbours in a row. It continues across the seam, and beyond a pole lies the opposite longitude. */
INLINE void copy_wrapped(Array source, int bytes, int row, int col, char *out) {
    if (row < 0 || row >= source.rows) {
        row = clamp(row < 0 ? -1 - row : 2 * source.rows - 1 - row, 0, source.rows - 1);
        col += source.cols / 2;
    }
    for (int k = 0; k < 4; k++, col++) {
        while (col < 0) col += source.cols;
        while (col >= source.cols) col -= source.cols;
        memcpy(out + k * bytes, ROW(char, source, row) + col * bytes, bytes);
    }
}

/* Like `along_row`, for four consecutive neighbours of each sample. */
INLINE I16 along_gathered_row(const char *neighbours, int bits, const Taps *x) {
    int count = bits == 8 ? 2 : 4; /* of the vectors that they fill */
    I16 words[4], mixed[4], sum = all(0);
    for (int k = 0; k < count; k++) words[k] = load_halves(neighbours + 16 * k, neighbours + 16 * (count + k));
    for (int pass = 0; pass < 3; pass++) { /* three perfect shuffles transpose the eight samples of a half */
        for (int k = 0; k < count / 2; k++) {
            mixed[2 * k] = interleave_low(words[k], words[k + count / 2]);
            mixed[2 * k + 1] = interleave_high(words[k], words[k + count / 2]);
        }
        for (int k = 0; k < count; k++) words[k] = mixed[k];
    }
    for (int k = 0; k < 4; k++) {
        I16 word = words[bits == 8 ? k / 2 : k];
        I16 tap = bits == 8 && k % 2 ? bit_and(word, all(0xFF00)) : shift_left(word, 16 - bits);
        sum = add(sum, mul(bit_xor(tap, all(INT16_MIN)), x->weight[k]));
    }
    return sum;
}

/* Sixteen samples from anywhere on the sphere. */
INLINE void sample_gathered(Array source, int bits, const Taps *x, const Taps *y, void *out) {
    int bytes = bits == 8 ? 1 : 2;
    int16_t lefts[LANES], tops[LANES];
    char neighbours[4][LANES * 4 * sizeof(uint16_t)];
    store(lefts, sub(x->whole, all(1))), store(tops, sub(y->whole, all(1)));
    for (int i = 0; i < LANES; i++) {
        int left = lefts[i], top = tops[i], at = 4 * bytes * i;
        if ((left | top | (source.cols - 4 - left) | (source.rows - 4 - top)) >= 0)
            for (int k = 0; k < 4; k++) memcpy(neighbours[k] + at, ROW(char, source, top + k) + left * bytes, 4 * bytes);
        else
            for (int k = 0; k < 4; k++) copy_wrapped(source, bytes, top + k, left, neighbours[k] + at);
    }
    I16 rows[4];
    for (int k = 0; k < 4; k++) rows[k] = along_gathered_row(neighbours[k], bits, x);
    store_levels(bits, rows, y, out);
}

INLINE I16 crosses_edge(const Taps *axis, int size) {
    return bit_or(greater(all(1), axis->whole), greater(axis->whole, all(size - 3)));
}

INLINE void sample_of_depth(Array source, int bits, const Taps *x, const Taps *y, void *out) {
    int wraps = any_beyond(bit_or(crosses_edge(x, source.cols), crosses_edge(y, source.rows)), 1);
    if (wraps || !sample_together(source, bits, x, y, out)) sample_gathered(source, bits, x, y, out);
}

NOT_INLINE void sample_anywhere(const Array *source, int bits, const Taps *x, const Taps *y, void *out) {
    if (bits == 8) sample_of_depth(*source, 8, x, y, out);
    else sample_of_depth(*source, 10, x, y, out);
}

INLINE void arrange_rays(Array of_columns, Rays *rays) {
    for (int vector = 0; vector * LANES < of_columns.cols; vector++)
        for (int axis = 0; axis < 3; axis++) {
            const float *from = ROW(float, of_columns, axis) + column_of(vector, of_columns.cols);
            float *to = axis == 0 ? rays[vector].x : axis == 1 ? rays[vector].y : rays[vector].z;
            for (int i = 0; i < 2; i++) store_f32(to + 8 * i, load_halves_f32(from + 4 * i, from + 4 * i + 8));
        }
}

KERNEL void warp_sphere(Array source, SphereMap map, Array out, Sampling how, float *scratch) {
    int vectors = (out.cols + LANES - 1) / LANES;
    Ramp *ramps = (Ramp *)(((uintptr_t)scratch + 63) / 64 * 64); /* no load crosses a cache line */
    Rays *rays = (Rays *)(ramps + 2 * vectors);
    Positions *top = (Positions *)(rays + vectors), *middle = top + vectors, *bottom = middle + vectors;
    int32_t *bent = (int32_t *)(bottom + vectors); /* the vectors that need exact positions in this band */
    arrange_rays(map.of_columns, rays);
    locate(&map, 0, rays, vectors, top);
    for (int first = 0; first < out.rows; first += 2 * RAMP_ROWS) {
        int is_last = first + 2 * RAMP_ROWS >= out.rows, bent_count = 0; /* the last band has no row below it */
        if (!is_last) {
            locate(&map, first + RAMP_ROWS, rays, vectors, middle);
            locate(&map, first + 2 * RAMP_ROWS, rays, vectors, bottom);
        }
        for (int i = 0; i < vectors; i++)
            if (is_last || !is_straight(top + i, middle + i, bottom + i)) bent[bent_count++] = i;
        for (int row = first; row < first + 2 * RAMP_ROWS && row < out.rows; row++) {
            for (int i = 0; i < vectors && row == first; i++) join(top + i, middle + i, ramps + 2 * i);
            for (int i = 0; i < vectors && row == first + RAMP_ROWS; i++) join(middle + i, bottom + i, ramps + 2 * i);
            for (int i = 0; i < bent_count; i++) {
                Positions exact;
                locate(&map, row, rays + bent[i], 1, &exact);
                join(&exact, &exact, ramps + 2 * bent[i]);
            }
            warp_row(&source, how, ramps, (float)(row % RAMP_ROWS) / RAMP_ROWS, 0, ROW(char, out, row), out.stride, out.cols);
        }
        Positions *spare = top;
        top = bottom, bottom = spare;
    }
}
