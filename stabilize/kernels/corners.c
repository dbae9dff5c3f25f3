/* The smallest eigenvalue of the structure tensor (Shi & Tomasi 1994), row by row, so that all stays in the cache. */
#include "kernels.h"

#define SCALE (0.5f / (4 * BLOCK * 255) / (4 * BLOCK * 255)) /* as of OpenCV's cornerMinEigenVal */

/* Replace the products of Sobel's gradients that a row left in `kept`, and in the `sums` of the columns. */
INLINE void exchange_row(Array gray, int row, int32_t *kept, int32_t *sums) {
    const uint8_t *a = ROW(uint8_t, gray, row - 1), *b = ROW(uint8_t, gray, row), *c = ROW(uint8_t, gray, row + 1);
    ptrdiff_t cols = gray.cols;
#pragma omp simd
    for (ptrdiff_t i = 1; i < cols - 1; i++) {
        int16_t dx = a[i + 1] - a[i - 1] + 2 * (b[i + 1] - b[i - 1]) + c[i + 1] - c[i - 1];
        int16_t dy = c[i - 1] - a[i - 1] + 2 * (c[i] - a[i]) + c[i + 1] - a[i + 1];
        sums[i] += dx * dx - kept[i], kept[i] = dx * dx;
        sums[cols + i] += dx * dy - kept[cols + i], kept[cols + i] = dx * dy;
        sums[2 * cols + i] += dy * dy - kept[2 * cols + i], kept[2 * cols + i] = dy * dy;
    }
}

INLINE float of_block(const int32_t *sums) { return sums[-2] + sums[-1] + sums[0] + sums[1] + sums[2]; }

AVX2 void corner_strength(Array gray, Array out, int32_t *scratch) {
    ptrdiff_t cols = gray.cols, edge = BLOCK / 2 + 1;
    int32_t *sums = scratch + 3 * cols * BLOCK;
    for (int row = 1; row < gray.rows - 1; row++) {
        exchange_row(gray, row, scratch + 3 * cols * (row % BLOCK), sums);
        if (row < BLOCK) continue;
        float *strength = ROW(float, out, row - BLOCK / 2);
#pragma omp simd
        for (ptrdiff_t i = edge; i < cols - edge; i++) {
            float xx = of_block(sums + i), xy = of_block(sums + cols + i), yy = of_block(sums + 2 * cols + i);
            strength[i] = (xx + yy - sqrtf((xx - yy) * (xx - yy) + 4 * xy * xy)) * SCALE;
        }
    }
}
