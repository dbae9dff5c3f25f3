/* A pyramid level less its box mean, with a mirrored border: OpenCV's blur and copyMakeBorder in one pass. */
#include "kernels.h"

/* Without repeating the edge; `at` lies less than `size` beyond it. */
INLINE int mirrored(int at, int size) { return at < 0 ? -at : at >= size ? 2 * size - 2 - at : at; }

INLINE void subtract_means(const int16_t *level, const int32_t *sums, int cols, int reach, int32_t *box, int16_t *out) {
    float inverse_area = 1.0f / ((2 * reach + 1) * (2 * reach + 1));
    memcpy(box, sums, cols * sizeof *box);
    for (int d = 1; d <= reach; d++) {
        const int32_t *left = sums - d, *right = sums + d;
        INDEPENDENT
        for (ptrdiff_t x = 0; x < cols; x++) box[x] += left[x] + right[x];
    }
    INDEPENDENT
    for (ptrdiff_t x = 0; x < cols; x++) out[x] = (int16_t)(level[x] - (int32_t)(box[x] * inverse_area + 0.5f));
}

KERNEL void local_contrast(Array level, Array out, int reach, int32_t *scratch) {
    int rows = level.rows, cols = level.cols;
    int32_t *sums = scratch + reach; /* of each column over the rows of the box */
    for (int d = -reach; d <= reach; d++)
        for (int x = 0; x < cols; x++) sums[x] += ROW(int16_t, level, mirrored(d, rows))[x];
    for (int y = 0; y < rows; y++) {
        int16_t *row = ROW(int16_t, out, BORDER + y) + BORDER;
        for (int d = 1; d <= reach; d++) sums[-d] = sums[d], sums[cols - 1 + d] = sums[cols - 1 - d];
        subtract_means(ROW(int16_t, level, y), sums, cols, reach, sums + cols + reach, row);
        for (int d = 1; d <= BORDER; d++) row[-d] = row[d], row[cols - 1 + d] = row[cols - 1 - d];
        if (y == rows - 1) break;
        const int16_t *enters = ROW(int16_t, level, mirrored(y + reach + 1, rows));
        const int16_t *leaves = ROW(int16_t, level, mirrored(y - reach, rows));
        INDEPENDENT
        for (int x = 0; x < cols; x++) sums[x] += enters[x] - leaves[x];
    }
    for (int d = 1; d <= BORDER; d++) {
        memcpy(ROW(int16_t, out, BORDER - d), ROW(int16_t, out, BORDER + d), out.cols * sizeof(int16_t));
        memcpy(ROW(int16_t, out, BORDER + rows - 1 + d), ROW(int16_t, out, BORDER + rows - 1 - d), out.cols * sizeof(int16_t));
    }
}
