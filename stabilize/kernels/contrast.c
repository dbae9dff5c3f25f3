/* The pyramid of motion/tracking/lucas_kanade.py: OpenCV's LUT, pyrDown, blur and copyMakeBorder in one call. */
#include "kernels.h"

#define USUAL_REACH 4 /* of the box filter on all but the coarsest level */

/* Without repeating the edge; `size` is at least 2. */
INLINE int mirrored(int at, int size) {
    while (at < 0 || at >= size) at = at < 0 ? -at : 2 * size - 2 - at;
    return at;
}

/* Inlined with a constant `reach`, the compiler makes vector code of it. */
INLINE void subtract_means(const int16_t *level, const int32_t *sums, int cols, int reach, int16_t *out) {
    float inverse_area = 1.0f / ((2 * reach + 1) * (2 * reach + 1));
    INDEPENDENT
    for (ptrdiff_t x = 0; x < cols; x++) {
        int32_t box = 0;
        for (int d = -reach; d <= reach; d++) box += sums[x + d];
        out[x] = (int16_t)(level[x] - (int32_t)(box * inverse_area + 0.5f));
    }
}

/* A level less its box mean, with a mirrored border. `sums` has room for a row, and for BORDER on each side. */
NOT_INLINE void local_contrast(Array level, Array out, int reach, int32_t *sums) {
    int rows = level.rows, cols = level.cols;
    memset(sums, 0, cols * sizeof *sums); /* of each column over the rows of the box */
    for (int d = -reach; d <= reach; d++)
        for (int x = 0; x < cols; x++) sums[x] += ROW(int16_t, level, mirrored(d, rows))[x];
    for (int y = 0; y < rows; y++) {
        int16_t *row = ROW(int16_t, out, BORDER + y) + BORDER;
        for (int d = 1; d <= reach; d++) sums[-d] = sums[mirrored(-d, cols)], sums[cols - 1 + d] = sums[mirrored(cols - 1 + d, cols)];
        if (reach == USUAL_REACH) subtract_means(ROW(int16_t, level, y), sums, cols, USUAL_REACH, row);
        else subtract_means(ROW(int16_t, level, y), sums, cols, reach, row);
        /* Each sample mirrors one that lies inside or has just been written. */
        for (int d = 1; d <= BORDER; d++) row[-d] = row[d], row[cols - 1 + d] = row[cols - 1 - d];
        const int16_t *enters = ROW(int16_t, level, mirrored(y + reach + 1, rows));
        const int16_t *leaves = ROW(int16_t, level, mirrored(y - reach, rows));
        INDEPENDENT
        for (int x = 0; x < cols; x++) sums[x] += enters[x] - leaves[x];
    }
    size_t row_bytes = out.cols * sizeof(int16_t);
    for (int d = 1; d <= BORDER; d++) {
        memcpy(ROW(int16_t, out, BORDER - d), ROW(int16_t, out, BORDER + mirrored(-d, rows)), row_bytes);
        memcpy(ROW(int16_t, out, BORDER + rows - 1 + d), ROW(int16_t, out, BORDER + mirrored(rows - 1 + d, rows)), row_bytes);
    }
}

/* Blur with the binomial filter of five taps, and keep every second sample. `sums` is as above. */
NOT_INLINE void halve(Array level, Array half, int32_t *sums) {
    int cols = level.cols;
    for (int y = 0; y < half.rows; y++) {
        const int16_t *taps[5];
        for (int d = 0; d < 5; d++) taps[d] = ROW(int16_t, level, mirrored(2 * y + d - 2, level.rows));
        const int16_t *a = taps[0], *b = taps[1], *c = taps[2], *d = taps[3], *e = taps[4];
        INDEPENDENT
        for (ptrdiff_t x = 0; x < cols; x++) sums[x] = a[x] + e[x] + 4 * (b[x] + d[x]) + 6 * c[x];
        for (int k = 1; k <= 2; k++) sums[-k] = sums[mirrored(-k, cols)], sums[cols - 1 + k] = sums[mirrored(cols - 1 + k, cols)];
        int16_t *out = ROW(int16_t, half, y);
        INDEPENDENT
        for (ptrdiff_t x = 0; x < half.cols; x++) {
            const int32_t *at = sums + 2 * x;
            out[x] = (int16_t)((at[-2] + at[2] + 4 * (at[-1] + at[1]) + 6 * at[0] + 128) >> 8);
        }
    }
}

INLINE Array without_border(Array padded, void *data) {
    int cols = padded.cols - 2 * BORDER;
    return (Array){data, cols * (ptrdiff_t)sizeof(int16_t), padded.rows - 2 * BORDER, cols};
}

KERNEL void contrast_pyramid(Array gray, const int16_t *logarithm, const int *reach, const Array *out, int levels, void *scratch) {
    int32_t *sums = (int32_t *)scratch + BORDER;
    Array level = without_border(out[0], sums + gray.cols + BORDER);
    for (int y = 0; y < gray.rows; y++) {
        const uint8_t *samples = ROW(uint8_t, gray, y);
        int16_t *row = ROW(int16_t, level, y);
        for (int x = 0; x < gray.cols; x++) row[x] = logarithm[samples[x]];
    }
    for (int index = 0; index < levels; index++) {
        local_contrast(level, out[index], reach[index], sums);
        if (index + 1 == levels) break;
        Array half = without_border(out[index + 1], ROW(int16_t, level, level.rows));
        halve(level, half, sums);
        level = half;
    }
}
