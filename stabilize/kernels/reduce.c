/* Means of square blocks. OpenCV has quick code only for blocks of two. */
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
