/* Correct a neighbouring frame by optical flow, and compare it with the frame whose border it fills. */
#include "grids.h"

KERNEL void extend_flow(Array before, Array after, Array overlap, Array flow, float flow_max, float residual_levels,
                        float known, float *scratch) {
    int rows = before.rows, cols = before.cols;
    Array x = take(&scratch, rows, cols), y = take(&scratch, rows, cols), weight = take(&scratch, rows, cols);
    Array planes = take(&scratch, 2 * rows, cols);
    for (int row = 0; row < rows; row++) {
        float *pairs = ROW(float, flow, row), *u = ROW(float, planes, row), *v = ROW(float, planes, rows + row);
        INDEPENDENT for (int i = 0; i < cols; i++) {
            u[i] = pairs[2 * i], v[i] = pairs[2 * i + 1];
            ROW(float, x, row)[i] = i + u[i], ROW(float, y, row)[i] = row + v[i];
        }
    }
    sample_bilinear(after, x, y, weight, 1, 0);
    for (int row = 0; row < rows; row++) {
        float *w = ROW(float, weight, row), *u = ROW(float, planes, row), *v = ROW(float, planes, rows + row);
        INDEPENDENT for (int i = 0; i < cols; i++) {
            float residual = (w[i] - ROW(float, before, row)[i]) / residual_levels;
            float is_short = (float)(u[i] * u[i] + v[i] * v[i] < flow_max * flow_max);
            w[i] = ROW(float, overlap, row)[i] * is_short / (1 + residual * residual);
        }
    }
    push_pull(planes, weight, planes, known, scratch);
    for (int row = 0; row < rows; row++) {
        float *pairs = ROW(float, flow, row), *u = ROW(float, planes, row), *v = ROW(float, planes, rows + row);
        INDEPENDENT for (int i = 0; i < cols; i++) pairs[2 * i] = u[i], pairs[2 * i + 1] = v[i];
    }
}

/* A block at the edge may have fewer nodes, and is the mean of those. */
INLINE void block_moments(Array first, Array second, Array both, Array out, float *scratch) {
    int blocks = out.rows / MOMENTS, cols = both.cols, whole = clamp(cols / BLOCK_NODES, 0, out.cols);
    for (int block = 0; block < blocks; block++) {
        int top = block * BLOCK_NODES, rows = clamp(both.rows - top, 0, BLOCK_NODES);
        memset(scratch, 0, MOMENTS * cols * sizeof *scratch);
        for (int row = top; row < top + rows; row++) {
            const float *w = ROW(float, both, row), *one = ROW(float, first, row), *other = ROW(float, second, row);
            INDEPENDENT for (int i = 0; i < cols; i++) {
                float a = one[i] * w[i], b = other[i] * w[i];
                scratch[i] += w[i], scratch[cols + i] += a, scratch[2 * cols + i] += b;
                scratch[3 * cols + i] += a * a + b * b, scratch[4 * cols + i] += (a - b) * (a - b);
            }
        }
        for (int k = 0; k < MOMENTS; k++) {
            float *sums = scratch + k * cols, *to = ROW(float, out, k * blocks + block), last = 0;
            INDEPENDENT for (int i = 0; i < whole; i++) {
                float sum = 0;
                for (int j = 0; j < BLOCK_NODES; j++) sum += sums[BLOCK_NODES * i + j];
                to[i] = sum / (rows * BLOCK_NODES);
            }
            if (whole == out.cols) continue;
            for (int i = whole * BLOCK_NODES; i < cols; i++) last += sums[i];
            to[whole] = last / (rows * (cols - whole * BLOCK_NODES));
        }
    }
}

INLINE float at_least(float value, float least) { return value > least ? value : least; }
INLINE float limited(float value, float low, float high) { return at_least(value < high ? value : high, low); }
INLINE float ramp(float value, const float *range) { return limited((value - range[0]) / (range[1] - range[0]), 0, 1); }

/* An index mirrored at the first and the last of at least two samples, as by OpenCV's default border. */
INLINE int mirrored(int index, int size) {
    while (index < 0 || index >= size) index = index < 0 ? -index : 2 * (size - 1) - index;
    return index;
}

/* A separable filter with the weight `side` for `reach` samples on each side; the middle one has the rest. */
INLINE void smooth(Array values, int reach, float side, Array out, float *scratch) {
    float middle = 1 - 2 * reach * side, *line = scratch + reach;
    for (int row = 0, cols = out.cols; row < out.rows; row++) {
        float *to = ROW(float, out, row);
        INDEPENDENT for (int i = 0; i < cols; i++) line[i] = middle * ROW(float, values, row)[i];
        for (int k = 1; k <= reach; k++) {
            const float *above = ROW(float, values, mirrored(row - k, out.rows));
            const float *below = ROW(float, values, mirrored(row + k, out.rows));
            INDEPENDENT for (int i = 0; i < cols; i++) line[i] += side * (above[i] + below[i]);
        }
        INDEPENDENT for (int i = 0; i < cols; i++) to[i] = middle * line[i];
        for (int k = 1; k <= reach; k++) {
            line[-k] = line[mirrored(-k, cols)], line[cols - 1 + k] = line[mirrored(cols - 1 + k, cols)];
            INDEPENDENT for (int i = 0; i < cols; i++) to[i] += side * (line[i - k] + line[i + k]);
        }
    }
}

/* Fill the two planes of `out` with the similarity and the brightness offset. Both arrays are contiguous. */
INLINE void compare_blocks(Array moments, Array out, Comparison how, float *scratch) {
    int rows = out.rows / 2, count = rows * out.cols;
    Array sums = take(&scratch, moments.rows, out.cols);
    for (int k = 0; k < MOMENTS; k++) smooth(plane_of(moments, rows, k), 1, how.window_side, plane_of(sums, rows, k), scratch);
    /* These replace the five sums, block by block. */
    float *sum = ROW(float, sums, 0), *flatness = sum, *weighted = sum + count, *mean_difference = sum + 2 * count;
    float *contrast = sum + 3 * count, *difference = sum + 4 * count;
    for (int i = 0; i < count; i++) {
        float per_area = 1 / at_least(sum[i], 1e-3f), first = sum[count + i] * per_area, second = sum[2 * count + i] * per_area;
        contrast[i] = contrast[i] * per_area - first * first - second * second + how.residual_levels * how.residual_levels;
        difference[i] *= per_area, mean_difference[i] = first - second;
        flatness[i] /= contrast[i], weighted[i] = flatness[i] * mean_difference[i];
    }
    for (int k = 0; k < 2; k++)
        smooth(plane_of(sums, rows, k), how.exposure_blocks / 2, 1.0f / how.exposure_blocks, plane_of(out, rows, k), scratch);
    float *similarity = ROW(float, out, 0), *offset = similarity + count;
    for (int i = 0; i < count; i++) {
        float weight = similarity[i], total = offset[i];
        offset[i] = limited(total / at_least(weight, 1e-9f), -how.offset_max, how.offset_max);
        float remaining = difference[i] - offset[i] * (2 * mean_difference[i] - offset[i]);
        similarity[i] = at_least(1 - remaining / contrast[i], 0);
    }
}

/* Bilinear enlargement by BLOCK_NODES = 2. The last block is repeated for a node that belongs to none. */
INLINE void blocks_to_nodes(Array blocks, float factor, Array out, float *scratch) {
    float *line = scratch + 1, *wide = line + blocks.cols + 2;
    for (int row = 0; row < out.rows; row++) {
        const float *own = ROW(float, blocks, clamp(row / 2, 0, blocks.rows - 1));
        const float *next = ROW(float, blocks, clamp(row / 2 + (row % 2 ? 1 : -1), 0, blocks.rows - 1));
        INDEPENDENT for (int i = 0; i < blocks.cols; i++) line[i] = factor * (0.75f * own[i] + 0.25f * next[i]);
        line[-1] = line[0], line[blocks.cols] = line[blocks.cols + 1] = line[blocks.cols - 1];
        INDEPENDENT for (int i = 0; i <= blocks.cols; i++)
            wide[2 * i] = 0.75f * line[i] + 0.25f * line[i - 1], wide[2 * i + 1] = 0.75f * line[i] + 0.25f * line[i + 1];
        memcpy(ROW(float, out, row), wide, out.cols * sizeof *wide);
    }
}

/* Half of a number of nodes. A tie is rounded to the even number, as in OpenCV's `resize`. */
INLINE int block_count(int nodes) { return nodes / 2 + (nodes % 4 == 3); }

KERNEL void compare_images(Array first, Array second, Array both, Array out, Comparison how, float *scratch) {
    int rows = block_count(both.rows), cols = block_count(both.cols);
    Array moments = take(&scratch, MOMENTS * rows, cols), blocks = take(&scratch, 2 * rows, cols);
    block_moments(first, second, both, moments, scratch);
    compare_blocks(moments, blocks, how, scratch);
    push_pull(blocks, plane_of(moments, rows, 0), blocks, how.known, scratch);
    float *overlap = ROW(float, moments, 0), *confidence = ROW(float, blocks, 0), matching = 0, total = 0;
    for (int i = 0; i < rows * cols; i++) {
        float similarity = confidence[i], matches = ramp(similarity, how.similarity_ramp);
        matching += matches * overlap[i], total += overlap[i];
        confidence[i] = at_least(matches, how.partial_confidence * ramp(similarity, how.partial_ramp));
    }
    float factors[2] = {ramp(matching / at_least(total, 1.0f / (BLOCK_NODES * BLOCK_NODES)), how.overlap_ramp), 1};
    for (int k = 0; k < 2; k++) blocks_to_nodes(plane_of(blocks, rows, k), factors[k], plane_of(out, both.rows, k), scratch);
}
