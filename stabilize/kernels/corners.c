/* The smallest eigenvalue of the structure tensor (Shi & Tomasi 1994), row by row, so that all stays in the cache. */
#include "kernels.h"

#define SCALE (0.5f / (4 * BLOCK * 255) / (4 * BLOCK * 255)) /* as of OpenCV's cornerMinEigenVal */

/* Replace the products of Sobel's gradients that a row left in `kept`, and in the `sums` of the columns. */
INLINE void exchange_row(Array gray, int row, int32_t *kept, int32_t *sums) {
    const uint8_t *a = ROW(uint8_t, gray, row - 1), *b = ROW(uint8_t, gray, row), *c = ROW(uint8_t, gray, row + 1);
    ptrdiff_t cols = gray.cols;
    INDEPENDENT
    for (ptrdiff_t i = 1; i < cols - 1; i++) {
        int16_t dx = a[i + 1] - a[i - 1] + 2 * (b[i + 1] - b[i - 1]) + c[i + 1] - c[i - 1];
        int16_t dy = c[i - 1] - a[i - 1] + 2 * (c[i] - a[i]) + c[i + 1] - a[i + 1];
        sums[i] += dx * dx - kept[i], kept[i] = dx * dx;
        sums[cols + i] += dx * dy - kept[cols + i], kept[cols + i] = dx * dy;
        sums[2 * cols + i] += dy * dy - kept[2 * cols + i], kept[2 * cols + i] = dy * dy;
    }
}

INLINE float of_block(const int32_t *sums) { return (float)(sums[-2] + sums[-1] + sums[0] + sums[1] + sums[2]); }

/* The best of some columns, the first in the order of reading; they begin anew. */
INLINE void close_cell(float *strengths, const int32_t *places, int count, float *best, int32_t *place) {
    *best = 0;
    for (int i = 0; i < count; strengths[i++] = 0)
        if (strengths[i] > *best || (strengths[i] == *best && *best > 0 && places[i] < *place))
            *best = strengths[i], *place = places[i];
}

KERNEL void strongest_corners(Array gray, int margin, Array best, Array places, void *scratch) {
    ptrdiff_t cols = gray.cols;
    int height = gray.rows / best.rows, width = gray.cols / best.cols, read = 0;
    int32_t *kept = scratch, *sums = kept + 3 * cols * BLOCK, *column_place = sums + 3 * cols;
    float *column_best = (float *)(column_place + cols);
    for (int row = 0; row < height * best.rows; row++) {
        if (row >= margin && row < gray.rows - margin) {
            while (read < row + BLOCK / 2) read++, exchange_row(gray, read, kept + 3 * cols * (read % BLOCK), sums);
            INDEPENDENT
            for (ptrdiff_t i = margin; i < cols - margin; i++) {
                float xx = of_block(sums + i), xy = of_block(sums + cols + i), yy = of_block(sums + 2 * cols + i);
                float strength = (xx + yy - sqrtf((xx - yy) * (xx - yy) + 4 * xy * xy)) * SCALE, before = column_best[i];
                column_place[i] += (row * gray.cols + (int)i - column_place[i]) & -(strength > before);
                column_best[i] = before > strength ? before : strength;
            }
        }
        for (int cell = 0; (row + 1) % height == 0 && cell < best.cols; cell++)
            close_cell(column_best + cell * width, column_place + cell * width, width, ROW(float, best, row / height) + cell,
                       ROW(int32_t, places, row / height) + cell);
    }
}
