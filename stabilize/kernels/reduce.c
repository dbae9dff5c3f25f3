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

/* Where an edge of the output's samples lies: after so many whole samples of the plane, and a `rest` of the next one,
 * of which the output's length is all. In these units all weights are integers, and the sums are exact.
 */
typedef struct {
    int whole, rest;
} Edge;

INLINE Edge edge(int index, int length, int out_length) {
    return (Edge){index * length / out_length, index * length % out_length};
}

INLINE void add_row(Array plane, int row, int deep, uint32_t weight, uint32_t *restrict sums) {
    const uint8_t *levels = ROW(uint8_t, plane, row);
    const uint16_t *deep_levels = ROW(uint16_t, plane, row);
    if (deep)
        for (ptrdiff_t i = 0; i < plane.cols; i++) sums[i] += weight * deep_levels[i];
    else
        for (ptrdiff_t i = 0; i < plane.cols; i++) sums[i] += weight * levels[i];
}

KERNEL void area_means(Array plane, Array out, int deep, int64_t *scratch) {
    int64_t *up_to = scratch; /* the sum of the columns before each */
    Edge *edges = (Edge *)(up_to + plane.cols + 1);
    uint32_t *sums = (uint32_t *)(edges + plane.cols + 1); /* of each column, and a zero */
    double scale = 1 / ((double)plane.rows * plane.cols);
    for (int i = 0; i < out.cols; i++) edges[i] = edge(i + 1, plane.cols, out.cols);
    for (int row = 0; row < out.rows; row++) {
        Edge top = edge(row, plane.rows, out.rows), bottom = edge(row + 1, plane.rows, out.rows);
        memset(sums, 0, plane.cols * sizeof *sums);
        for (int k = top.whole; k < bottom.whole; k++) add_row(plane, k, deep, out.rows - (k == top.whole) * top.rest, sums);
        if (bottom.rest) add_row(plane, bottom.whole, deep, bottom.rest, sums);
        int64_t total = 0, before = 0;
        for (int i = 0; i < plane.cols; i++) up_to[i + 1] = total += sums[i];
        for (int i = 0; i < out.cols; i++) {
            int64_t after = up_to[edges[i].whole] * out.cols + (int64_t)sums[edges[i].whole] * edges[i].rest;
            int level = (int)rint((double)(after - before) * scale);
            if (deep) ROW(uint16_t, out, row)[i] = (uint16_t)level;
            else ROW(uint8_t, out, row)[i] = (uint8_t)level;
            before = after;
        }
    }
}
