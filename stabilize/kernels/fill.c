/* Operations on the node grids of border filling. The loops are plain C, which the compiler vectorises. */
#include "grids.h"

/* A side of `size` samples is reduced to (size + 1) / 2. Sample i then averages samples 2 i - 1, 2 i and 2 i + 1, with
 * weights `before`, `middle` and `after`.
 */
typedef struct {
    float before, before_change, middle, after, after_change; /* the changes are per sample */
} Halving;

INLINE Halving halving(int size) {
    float unit = 1.0f / size;
    int half = (size + 1) / 2;
    return size % 2 ? (Halving){0, unit, half * unit, (half - 1) * unit, -unit} : (Halving){0, 0, 0.5f, 0.5f, 0};
}

/* Area averages of `values` times `weight`, or of the weight alone. `line` has room for a row and two numbers more. */
INLINE void reduce(const Array *values, Array weight, Array out, float *line) {
    Halving down = halving(weight.rows), across = halving(weight.cols);
    for (int row = 0; row < out.rows; row++) {
        float parts[3] = {down.before + row * down.before_change, down.middle, down.after + row * down.after_change};
        memset(line, 0, (weight.cols + 2) * sizeof *line);
        for (int k = 0; k < 3; k++) {
            int from = clamp(2 * row + k - 1, 0, weight.rows - 1);
            const float *w = ROW(float, weight, from), *v = values ? ROW(float, *values, from) : NULL;
            if (v) for (int i = 0; i < weight.cols; i++) line[i + 1] += parts[k] * w[i] * v[i];
            else for (int i = 0; i < weight.cols; i++) line[i + 1] += parts[k] * w[i];
        }
        float *to = ROW(float, out, row);
        INDEPENDENT for (int i = 0; i < out.cols; i++)
            to[i] = (across.before + i * across.before_change) * line[2 * i] + across.middle * line[2 * i + 1] +
                    (across.after + i * across.after_change) * line[2 * i + 2];
    }
}

/* The offset of samples 2 i and 2 i + 1 of a side from sample i of the reduced side. The first is -0.25 if the side's
 * length is even; otherwise it grows from -0.25 to 0.25 along the side.
 */
INLINE float even_offset(int i, float ratio) { return (2 * i + 0.5f) * ratio - 0.5f - i; }
INLINE float odd_offset(int i, float ratio) { return (2 * i + 1.5f) * ratio - 0.5f - i; }

/* Blend `values` by their weight over the bilinear enlargement of `coarse`. `line` has room for two rows and 4 more. */
INLINE void enlarge(Array coarse, Array values, Array weight, Array out, float *line) {
    float down = (float)coarse.rows / out.rows, across = (float)coarse.cols / out.cols, *wide = line + coarse.cols + 2;
    for (int row = 0; row < out.rows; row++) {
        float offset = row % 2 ? odd_offset(row / 2, down) : even_offset(row / 2, down), share = offset + (offset < 0);
        int above = row / 2 - (offset < 0);
        const float *first = ROW(float, coarse, clamp(above, 0, coarse.rows - 1));
        const float *last = ROW(float, coarse, clamp(above + 1, 0, coarse.rows - 1));
        INDEPENDENT for (int i = 0; i < coarse.cols; i++) line[i + 1] = first[i] + share * (last[i] - first[i]);
        line[0] = line[1], line[coarse.cols + 1] = line[coarse.cols];
        INDEPENDENT for (int i = 0; i < coarse.cols; i++) {
            float before = line[i + 1] - line[i], after = line[i + 2] - line[i + 1], even = even_offset(i, across);
            float ahead = 0.5f * (even + fabsf(even)); /* max(even, 0) without a branch, which gcc would not vectorise */
            wide[2 * i] = line[i + 1] + (even - ahead) * before + ahead * after;
            wide[2 * i + 1] = line[i + 1] + odd_offset(i, across) * after;
        }
        const float *v = ROW(float, values, row), *w = ROW(float, weight, row);
        float *to = ROW(float, out, row);
        INDEPENDENT for (int i = 0; i < out.cols; i++) to[i] = v[i] * w[i] + (1 - w[i]) * wide[i];
    }
}

/* The coarsest level: blend `values` by their weight over their weighted mean. */
INLINE void blend_with_mean(Array values, Array weight, Array out, float known) {
    double sum = 0, total = 0;
    for (int row = 0; row < out.rows; row++)
        for (int i = 0; i < out.cols; i++)
            sum += ROW(float, values, row)[i] * ROW(float, weight, row)[i], total += ROW(float, weight, row)[i];
    float mean = total > known ? (float)(sum / total) : 0;
    for (int row = 0; row < out.rows; row++)
        for (int i = 0; i < out.cols; i++) {
            float w = ROW(float, weight, row)[i];
            ROW(float, out, row)[i] = ROW(float, values, row)[i] * w + (1 - w) * mean;
        }
}

/* `out` may be `values`. */
KERNEL void push_pull(Array values, Array weight, Array out, float known, float *scratch) {
    int channels = values.rows / weight.rows, rows = (weight.rows + 1) / 2, cols = (weight.cols + 1) / 2;
    if (weight.rows <= 2 || weight.cols <= 2) {
        for (int c = 0; c < channels; c++)
            blend_with_mean(plane_of(values, weight.rows, c), weight, plane_of(out, weight.rows, c), known);
        return;
    }
    Array small = take(&scratch, rows, cols), means = take(&scratch, channels * rows, cols);
    reduce(NULL, weight, small, scratch);
    for (int c = 0; c < channels; c++) {
        Array plane = plane_of(values, weight.rows, c), mean = plane_of(means, rows, c);
        reduce(&plane, weight, mean, scratch);
        float *sums = ROW(float, mean, 0), *total = ROW(float, small, 0);
        INDEPENDENT for (int i = 0; i < rows * cols; i++) sums[i] /= total[i] > known ? total[i] : known;
    }
    float *doubled = ROW(float, small, 0);
    for (int i = 0; i < rows * cols; i++) doubled[i] = 2 * (doubled[i] < 0.5f ? doubled[i] : 0.5f);
    push_pull(means, small, means, known, scratch);
    for (int c = 0; c < channels; c++)
        enlarge(plane_of(means, rows, c), plane_of(values, weight.rows, c), weight, plane_of(out, weight.rows, c), scratch);
}

/* Positions along an axis of `size` samples: the sample before each, and the fraction of the way to the next. */
INLINE void split(const float *at, int count, float scale, float offset, int size, int *whole, float *fraction) {
    INDEPENDENT for (int i = 0; i < count; i++) fraction[i] = offset + at[i] * scale;
    for (int i = 0; i < count; i += 8) /* NaN becomes 0 */
        store_f32(fraction + i, minimum_f32(maximum_f32(load_f32(fraction + i), all_f32(0)), all_f32((float)(size - 1))));
    INDEPENDENT for (int i = 0; i < count; i++) {
        whole[i] = (int)fraction[i] < size - 2 ? (int)fraction[i] : size - 2;
        fraction[i] -= whole[i];
    }
}

#define CHUNK 64 /* positions that are split before any is read */

KERNEL void sample_bilinear(Array image, Array x, Array y, Array out, float scale, float offset) {
    float right[CHUNK] = {0}, down[CHUNK] = {0}, upper[2 * CHUNK], lower[2 * CHUNK];
    int left[CHUNK], top[CHUNK];
    for (int row = 0; row < out.rows; row++)
        for (int start = 0; start < out.cols; start += CHUNK) {
            int count = clamp(out.cols - start, 0, CHUNK);
            split(ROW(float, x, row) + start, count, scale, offset, image.cols, left, right);
            split(ROW(float, y, row) + start, count, scale, offset, image.rows, top, down);
            for (int i = 0; i < count; i++) {
                memcpy(upper + 2 * i, ROW(float, image, top[i]) + left[i], 2 * sizeof(float));
                memcpy(lower + 2 * i, ROW(float, image, top[i] + 1) + left[i], 2 * sizeof(float));
            }
            float *to = ROW(float, out, row) + start;
            for (int i = 0; i < count; i++) {
                float above = upper[2 * i] + right[i] * (upper[2 * i + 1] - upper[2 * i]);
                float below = lower[2 * i] + right[i] * (lower[2 * i + 1] - lower[2 * i]);
                to[i] = above + down[i] * (below - above);
            }
        }
}

/* One coordinate of a row of (x, y) pairs, interpolated at `cols` positions from its first pair to its last. */
INLINE void stretch(const float *pairs, const int *left, const float *fraction, int cols, float *out) {
    for (int i = 0; i < cols; i++) out[i] = pairs[left[i]] + fraction[i] * (pairs[left[i] + 2] - pairs[left[i]]);
}

KERNEL void locate_nodes(Array field, Array out, float first, float last_x, float last_y, float *scratch) {
    int rows = out.rows / 3, cols = out.cols, pairs = field.cols / 2, held[2] = {-1, -1}; /* an even and an odd row */
    float *xs[2] = {scratch, scratch + cols}, *ys[2] = {scratch + 2 * cols, scratch + 3 * cols}, *fraction = scratch + 4 * cols;
    int *left = (int *)(scratch + 5 * cols);
    for (int i = 0; i < cols; i++) {
        float position = (float)i * (pairs - 1) / (cols - 1);
        int before = clamp((int)position, 0, pairs - 2);
        left[i] = 2 * before, fraction[i] = position - before;
    }
    for (int row = 0; row < rows; row++) {
        float position = (float)row * (field.rows - 1) / (rows - 1);
        int above = clamp((int)position, 0, field.rows - 2), upper = above % 2;
        for (int k = above; k < above + 2; held[k % 2] = k, k++) {
            if (held[k % 2] == k) continue;
            stretch(ROW(float, field, k), left, fraction, cols, xs[k % 2]);
            stretch(ROW(float, field, k) + 1, left, fraction, cols, ys[k % 2]);
        }
        const float *x0 = xs[upper], *x1 = xs[!upper], *y0 = ys[upper], *y1 = ys[!upper], down = position - above;
        float *to_x = ROW(float, out, row), *to_y = ROW(float, out, rows + row), *seen = ROW(float, out, 2 * rows + row);
        INDEPENDENT for (int i = 0; i < cols; i++) {
            float x = x0[i] + down * (x1[i] - x0[i]), y = y0[i] + down * (y1[i] - y0[i]);
            to_x[i] = x, to_y[i] = y, seen[i] = (float)((x >= first) & (x <= last_x) & (y >= first) & (y <= last_y));
        }
    }
}

INLINE float interpolate(Array grid, int left, int top, float right, float down) {
    const float *upper = ROW(float, grid, top) + left, *lower = ROW(float, grid, top + 1) + left;
    float above = upper[0] + right * (upper[1] - upper[0]), below = lower[0] + right * (lower[1] - lower[0]);
    return above + down * (below - above);
}

KERNEL void add_to_gap(Array depth, Array confidence, Array offset, Array state, GapWeights how) {
    float *x = ROW(float, state, 0), *y = ROW(float, state, 1), *weight = ROW(float, state, 2), *missing = ROW(float, state, 3);
    float *brightening = ROW(float, state, 4), *opacity = ROW(float, state, 5), *need = ROW(float, state, 6);
    float slope = (1 - how.edge_weight) / how.node_px;
    for (int i = 0; i < state.cols; i++) {
        opacity[i] = 0;
        if (weight[i] >= 1) continue;
        int left = clamp((int)x[i], 0, depth.cols - 2), top = clamp((int)y[i], 0, depth.rows - 2);
        float right = x[i] - left, down = y[i] - top, inside_px = interpolate(depth, left, top, right, down);
        if (inside_px <= -how.node_px) continue;
        float trust = interpolate(confidence, left, top, right, down), seen = how.edge_weight + (inside_px - how.edge_px) * slope;
        seen = inside_px < how.edge_px ? 0 : seen < 1 ? seen : 1;
        float added = (1 - weight[i]) * seen * trust;
        weight[i] += added;
        opacity[i] = weight[i] > 0 ? added / weight[i] : trust;
        brightening[i] += opacity[i] * (interpolate(offset, left, top, right, down) - brightening[i]);
        need[i] = weight[i] < how.enough ? missing[i] * (1 - weight[i] / how.enough) : 0;
    }
}

/* Most nodes are 0, so each row is interpolated only in the chunks of samples that lie beside another value. */
KERNEL void add_grid(Array grid, Array plane, int deep, float *scratch) {
    float across = (grid.cols - 1.0f) / plane.cols, down = (grid.rows - 1.0f) / plane.rows, *fraction = scratch;
    int *left = (int *)(scratch + plane.cols);
    for (int i = 0; i < plane.cols; i++)
        left[i] = clamp((int)((i + 0.5f) * across), 0, grid.cols - 2), fraction[i] = (i + 0.5f) * across - left[i];
    for (int above = 0, top = 0, bottom = 0; above < grid.rows - 1; above++, top = bottom) {
        const float *upper = ROW(float, grid, above), *lower = ROW(float, grid, above + 1);
        while (bottom < plane.rows && (bottom + 0.5f) * down < above + 1) bottom++;
        for (int start = 0; start < plane.cols && top < bottom; start += CHUNK) {
            int count = clamp(plane.cols - start, 0, CHUNK), changes = 0, *node = left + start;
            for (int i = node[0]; i <= node[count - 1] + 1; i++) changes |= (upper[i] != 0) | (lower[i] != 0);
            if (!changes) continue;
            float first[CHUNK], slope[CHUNK];
            for (int i = 0; i < count; i++) {
                first[i] = upper[node[i]] + fraction[start + i] * (upper[node[i] + 1] - upper[node[i]]);
                slope[i] = lower[node[i]] + fraction[start + i] * (lower[node[i] + 1] - lower[node[i]]) - first[i];
            }
            for (int row = top; row < bottom; row++) {
                float part = (row + 0.5f) * down - above;
#define ADD_TO_ROW(type, largest) \
    INDEPENDENT for (int i = 0; i < count; i++) { \
        type *sample = ROW(type, plane, row) + start + i; \
        *sample = (type)clamp((int)(*sample + first[i] + part * slope[i] + 0.5f), 0, largest); \
    }
                if (deep) { ADD_TO_ROW(uint16_t, 1023) } else { ADD_TO_ROW(uint8_t, 255) }
            }
        }
    }
}
