/* Downscaling by area averaging. OpenCV has quick code only for blocks of two by two samples. */
#include "kernels.h"

/* Inlined with a constant `side`, the compiler makes vector code of it. */
INLINE void means_of_row(const uint16_t *restrict sums, int side, int count, uint8_t *restrict out) {
    for (ptrdiff_t i = 0; i < count; i++) {
        uint16_t sum = 0;
        for (int k = 0; k < side; k++) sum += sums[i * side + k];
        out[i] = (int)rintf(sum * (1.0f / (side * side)));
    }
}

KERNEL void block_means(Array plane, Array out, uint16_t *sums) {
    int side = plane.rows / out.rows;
    for (int row = 0; row < out.rows; row++) {
        memset(sums, 0, plane.cols * sizeof *sums);
        for (int k = 0; k < side; k++) {
            const uint8_t *levels = ROW(uint8_t, plane, row * side + k);
            INDEPENDENT
            for (ptrdiff_t i = 0; i < plane.cols; i++) sums[i] += levels[i];
        }
        uint8_t *means = ROW(uint8_t, out, row);
        switch (side) {
        case 3: means_of_row(sums, 3, out.cols, means); break;
        case 4: means_of_row(sums, 4, out.cols, means); break;
        case 6: means_of_row(sums, 6, out.cols, means); break;
        default: means_of_row(sums, side, out.cols, means);
        }
    }
}

/* The weight of a sample of the plane in a sample of the output, along an axis with these lengths. */
INLINE float overlap(int64_t index, int64_t out_index, int length, int out_length) {
    int64_t start = index * out_length > out_index * length ? index * out_length : out_index * length;
    int64_t end = (index + 1) * out_length < (out_index + 1) * length ? (index + 1) * out_length : (out_index + 1) * length;
    return end > start ? (float)(end - start) / length : 0;
}

INLINE void add_row(Array plane, int row, int deep, float weight, float *restrict sums) {
    const uint8_t *levels = ROW(uint8_t, plane, row);
    const uint16_t *deep_levels = ROW(uint16_t, plane, row);
    if (deep)
        for (ptrdiff_t i = 0; i < plane.cols; i++) sums[i] += weight * deep_levels[i];
    else
        for (ptrdiff_t i = 0; i < plane.cols; i++) sums[i] += weight * levels[i];
}

/* Eight weighted sums of `taps` samples, a multiple of 4. Each half of a vector takes four samples of one sum. */
INLINE F32 filter_eight(const float *row, const int32_t *first, const float *weights, ptrdiff_t taps) {
    F32 sums[4];
    for (int i = 0; i < 4; i++) {
        sums[i] = all_f32(0);
        for (ptrdiff_t k = 0; k < taps; k += 4)
            sums[i] = plus_product_f32(sums[i], load_halves_f32(row + first[i] + k, row + first[i + 4] + k),
                                       load_halves_f32(weights + i * taps + k, weights + (i + 4) * taps + k));
    }
    return add_pairs_f32(add_pairs_f32(sums[0], sums[1]), add_pairs_f32(sums[2], sums[3]));
}

NOT_INLINE void filter_row(const float *row, const int32_t *first, const float *weights, int taps, int count, float *out) {
    if (taps == 4) /* the usual case, unrolled */
        for (ptrdiff_t i = 0; i < count; i += 8) store_f32(out + i, filter_eight(row, first + i, weights + i * 4, 4));
    else
        for (ptrdiff_t i = 0; i < count; i += 8) store_f32(out + i, filter_eight(row, first + i, weights + i * taps, taps));
}

KERNEL void area_means(Array plane, Array out, int deep, float *scratch) {
    int taps = AREA_TAPS(plane.cols, out.cols);
    float *columns = scratch, *means = columns + plane.cols + taps, *weights = means + out.cols + 8;
    int32_t *first = (int32_t *)(weights + (ptrdiff_t)taps * (out.cols + 8));
    for (ptrdiff_t i = 0; i < out.cols; i++) {
        first[i] = (int32_t)(i * plane.cols / out.cols);
        for (int k = 0; k < taps; k++) weights[i * taps + k] = overlap(first[i] + k, i, plane.cols, out.cols);
    }
    for (int row = 0; row < out.rows; row++) {
        memset(columns, 0, plane.cols * sizeof *columns);
        for (int k = row * plane.rows / out.rows; k * out.rows < (row + 1) * plane.rows; k++)
            add_row(plane, k, deep, overlap(k, row, plane.rows, out.rows), columns);
        filter_row(columns, first, weights, taps, out.cols, means);
        uint8_t *restrict levels = ROW(uint8_t, out, row);
        uint16_t *restrict deep_levels = ROW(uint16_t, out, row);
        if (deep)
            for (ptrdiff_t i = 0; i < out.cols; i++) deep_levels[i] = (uint16_t)clamp((int)rintf(means[i]), 0, UINT16_MAX);
        else
            for (ptrdiff_t i = 0; i < out.cols; i++) levels[i] = (uint8_t)(int)rintf(means[i]);
    }
}
