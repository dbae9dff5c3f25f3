/* The smallest eigenvalue of the structure tensor (Shi & Tomasi 1994), as in motion/tracking/corners.py.
 *
 * The tensor is summed in bins of 2x2 pixels, and a window has 3x3 bins. It works row by row, so that all stays in the
 * cache. A row of tensors is three rows of floats, xx, xy and yy, that lie `stride` apart.
 */
#include "kernels.h"

#define SCALE (0.5f / (4 * BLOCK * 255) / (4 * BLOCK * 255)) /* as of OpenCV's cornerMinEigenVal */

INLINE void sobel(Array gray, int row, int16_t *dx, int16_t *dy) {
    const uint8_t *a = ROW(uint8_t, gray, row - 1), *b = ROW(uint8_t, gray, row), *c = ROW(uint8_t, gray, row + 1);
    INDEPENDENT
    for (ptrdiff_t i = 1; i < gray.cols - 1; i++) {
        dx[i] = (int16_t)(a[i + 1] - a[i - 1] + 2 * (b[i + 1] - b[i - 1]) + c[i + 1] - c[i - 1]);
        dy[i] = (int16_t)(c[i - 1] - a[i - 1] + 2 * (c[i] - a[i]) + c[i + 1] - a[i + 1]);
    }
}

/* The sums over 8 bins of the products of two gradients, whose second rows follow their first. */
INLINE F32 bin_products(const int16_t *first, const int16_t *second, ptrdiff_t cols) {
    I32 upper = plus_product(all_i32(0), load(first), load(second));
    return to_f32(plus_product(upper, load(first + cols), load(second + cols)));
}

NOT_INLINE void sum_bins(Array gray, int bin_row, int16_t *gradients, float *tensors, ptrdiff_t stride) {
    ptrdiff_t cols = 2 * stride;
    int16_t *dx = gradients, *dy = dx + 2 * cols;
    for (int k = 0; k < 2; k++) sobel(gray, 2 * bin_row + k, dx + k * cols, dy + k * cols);
    for (ptrdiff_t i = 0; i < stride; i += 8) {
        store_f32(tensors + i, bin_products(dx + 2 * i, dx + 2 * i, cols));
        store_f32(tensors + stride + i, bin_products(dx + 2 * i, dy + 2 * i, cols));
        store_f32(tensors + 2 * stride + i, bin_products(dy + 2 * i, dy + 2 * i, cols));
    }
}

INLINE float of_window(const float *sums) { return sums[-1] + sums[0] + sums[1]; }

/* Find the best of the columns from `first` to `end`, the first in the order of reading, and reset their strengths. */
INLINE void close_cell(float *strengths, const int32_t *places, int first, int end, float *best, int32_t *place) {
    *best = 0;
    for (int i = first; i < end; strengths[i++] = 0)
        if (strengths[i] > *best || (strengths[i] == *best && *best > 0 && places[i] < *place))
            *best = strengths[i], *place = places[i];
}

KERNEL void strongest_corners(Array gray, int margin, Array best, Array places, float *scratch) {
    ptrdiff_t stride = CORNER_ROW(gray.cols), tensor_row = 3 * stride;
    int height = gray.rows / best.rows, width = gray.cols / best.cols, first_bin = (margin + 1) / 2, summed = first_bin - 1;
    float *latest = scratch, *sums = latest + 3 * tensor_row, *column_best = sums + tensor_row;
    int32_t *column_place = (int32_t *)(column_best + stride);
    int16_t *gradients = (int16_t *)(column_place + stride);
    for (int row = 0; row < height * best.rows; row++) {
        if (row % 2 == 0 && row >= margin && row < gray.rows - margin) {
            for (; summed <= row / 2 + 1; summed++) sum_bins(gray, summed, gradients, latest + summed % 3 * tensor_row, stride);
            INDEPENDENT
            for (ptrdiff_t i = 0; i < tensor_row; i++) sums[i] = latest[i] + latest[tensor_row + i] + latest[2 * tensor_row + i];
            int32_t row_start = row * gray.cols;
            INDEPENDENT
            for (ptrdiff_t i = first_bin; i < (gray.cols - margin + 1) / 2; i++) {
                float xx = of_window(sums + i), xy = of_window(sums + stride + i), yy = of_window(sums + 2 * stride + i);
                float strength = (xx + yy - sqrtf((xx - yy) * (xx - yy) + 4 * xy * xy)) * SCALE, before = column_best[i];
                column_place[i] += (row_start + 2 * (int)i - column_place[i]) & -(strength > before);
                column_best[i] = before > strength ? before : strength;
            }
        }
        for (int cell = 0; (row + 1) % height == 0 && cell < best.cols; cell++)
            close_cell(column_best, column_place, (cell * width + 1) / 2, ((cell + 1) * width + 1) / 2,
                       ROW(float, best, row / height) + cell, ROW(int32_t, places, row / height) + cell);
    }
}
