/* Warp or blend a plane along a grid of nodes. Beyond an edge, the source repeats that edge. */
#include "sampling.h"

NOT_INLINE void sample_singly(Array source, int bits, const Taps *across, const Taps *down, void *out) {
    struct {
        int16_t whole[LANES], weight[4][LANES];
    } x, y;
    memcpy(&x, across, sizeof x), memcpy(&y, down, sizeof y);
    for (int i = 0; i < LANES; i++) {
        int64_t sum = ONE * ONE / 2;
        for (int j = 0; j < 4; j++) {
            int row = clamp(y.whole[i] + j - 1, 0, source.rows - 1), along = 0;
            for (int k = 0; k < 4; k++) {
                int col = clamp(x.whole[i] + k - 1, 0, source.cols - 1);
                along += (bits > 8 ? ROW(uint16_t, source, row)[col] : ROW(uint8_t, source, row)[col]) * x.weight[k][i];
            }
            sum += (int64_t)along * y.weight[j][i];
        }
        int level = clamp((int)(sum / (ONE * ONE)), 0, (1 << bits) - 1);
        if (bits > 8) ((uint16_t *)out)[i] = level;
        else ((uint8_t *)out)[i] = level;
    }
}

NOT_INLINE void sample_anywhere(const Array *source, int bits, const Taps *x, const Taps *y, void *out) {
    if (!(bits == 8 ? sample_together(*source, 8, x, y, out) : sample_together(*source, 10, x, y, out)))
        sample_singly(*source, bits, x, y, out);
}

INLINE int node_before(float position, int nodes) { return position >= nodes - 2 ? nodes - 2 : position > 0 ? (int)position : 0; }

/* For each column, the first one beyond its cell. */
INLINE void find_stops(const float *node_col, int nodes, int cols, int32_t *stops) {
    stops[cols - 1] = cols;
    for (int i = cols - 1; i > 0; i--)
        stops[i - 1] = node_before(node_col[i - 1], nodes) == node_before(node_col[i], nodes) ? stops[i] : i;
}

/* A row of nodes at the columns from `start` to `end` of the output, and up to 7 numbers more. */
INLINE void spread(Array nodes, int row, const float *node_col, const int32_t *stops, int start, int end, float *out) {
    const float *values = ROW(float, nodes, row);
    for (; start < end; start = stops[start]) {
        int left = node_before(node_col[start], nodes.cols);
        F32 first = all_f32(values[left]), change = all_f32(values[left + 1] - values[left]);
        for (int i = start, stop = stops[start] < end ? stops[start] : end; i < stop; i += 8)
            store_f32(out + i, plus_product_f32(first, sub_f32(load_f32(node_col + i), all_f32((float)left)), change));
    }
}

/* Set every second of the `ramps` from two spread rows. */
INLINE void set_ramps(const float *above, const float *below, int cols, Ramp *ramps) {
    for (int vector = 0; vector * LANES < cols; vector++, ramps += 2)
        for (int i = 0; i < 2; i++) {
            int col = column_of(vector, cols) + 4 * i;
            F32 first = load_halves_f32(above + col, above + col + 8), last = load_halves_f32(below + col, below + col + 8);
            store_f32(ramps->above + 8 * i, mul_f32(first, all_f32(SAMPLE)));
            store_f32(ramps->change + 8 * i, mul_f32(sub_f32(last, first), all_f32(SAMPLE)));
        }
}

/* Not if one is NaN. */
INLINE int all_within(const float *values, int count, int low, int high) {
    int within = 1;
    for (int i = 0; i < count; i++) within &= (values[i] >= low) & (values[i] <= high);
    return within;
}

KERNEL void warp_plane(Array source, Array x, Array y, const float *node_row, const float *node_col, Array out, Sampling how,
                       float *scratch) {
    ptrdiff_t length = out.cols + 2 * LANES; /* of a row of the scratch */
    float *xs[2] = {scratch, scratch + length}, *ys[2] = {scratch + 2 * length, scratch + 3 * length};
    float *padded_col = memcpy(scratch + 4 * length, node_col, out.cols * sizeof *node_col);
    int32_t *stops = (int32_t *)(scratch + 5 * length);
    Ramp *ramps = (Ramp *)(((uintptr_t)(scratch + 6 * length) + 63) / 64 * 64); /* no load crosses a cache line */
    find_stops(node_col, x.cols, out.cols, stops);
    int held[2] = {-1, -1}, ramped = -1; /* the even and the odd row of nodes that are spread; the upper of the ramps */
    int inside[2] = {0, 0}, interpolated = all_within(node_col, out.cols, 0, x.cols - 1); /* so no clamping is needed */
    for (int row = 0; row < out.rows; row++) {
        int above = node_before(node_row[row], x.rows), upper = above % 2;
        if (above != ramped) {
            for (int k = above; k < above + 2; held[k % 2] = k, k++) {
                if (held[k % 2] == k) continue;
                spread(x, k, padded_col, stops, 0, out.cols, xs[k % 2]);
                spread(y, k, padded_col, stops, 0, out.cols, ys[k % 2]);
                inside[k % 2] = all_within(ROW(float, x, k), x.cols, -1, source.cols) &&
                                all_within(ROW(float, y, k), y.cols, -1, source.rows);
            }
            set_ramps(xs[upper], xs[!upper], out.cols, ramps);
            set_ramps(ys[upper], ys[!upper], out.cols, ramps + 1);
            ramped = above;
        }
        float below = node_row[row] - above;
        int clamped = !(inside[0] && inside[1] && interpolated && all_within(&below, 1, 0, 1));
        warp_row(&source, how, ramps, below, clamped, ROW(char, out, row), out.stride, out.cols);
    }
}

/* The position among `nodes`, which span the frame from edge to edge, of a plane's sample along one axis. */
INLINE float among_nodes(Siting axis, int sample, int nodes) {
    return (axis.first + sample * axis.step + 0.5f) * ((nodes - 1) / axis.length);
}

/* A grid of nodes at each column of a plane. */
typedef struct {
    float *node_col;
    int32_t *stops;
} Columns;

INLINE Columns find_columns(Siting axis, int nodes, int cols, float *node_col, float *stops) {
    for (int i = 0; i < cols; i++) node_col[i] = among_nodes(axis, i, nodes);
    find_stops(node_col, nodes, cols, (int32_t *)stops);
    return (Columns){node_col, (int32_t *)stops};
}

/* Set the ramps of one coordinate, in samples of the source's plane, between a row of nodes and the next. */
INLINE void set_run_ramps(Array px, int row, Siting axis, Columns at, int start, int end, float *const *rows, Ramp *ramps) {
    float scale = 1 / axis.step;
    for (int k = 0; k < 2; k++) {
        spread(px, row + k, at.node_col, at.stops, start, end, rows[k]);
        for (int i = start; i < end; i++) rows[k][i] = (rows[k][i] - axis.first) * scale;
    }
    set_ramps(rows[0] + start, rows[1] + start, end - start, ramps);
}

/* Whether a node around the 16 columns from `start` has a visible opacity, in a row of nodes or the next. */
INLINE int is_visible(Array opacity, int row, const float *node_col, int start, int cols, float least) {
    int last = node_before(node_col[clamp(start + LANES, 0, cols) - 1], opacity.cols) + 1, visible = 0;
    for (int i = node_before(node_col[start], opacity.cols); i <= last; i++)
        visible |= (ROW(float, opacity, row)[i] > least) | (ROW(float, opacity, row + 1)[i] > least);
    return visible;
}

/* The first column from `start`, in steps of LANES, that may be visible. Most of a border's grid is empty. */
INLINE int skip_invisible(Array opacity, int row, const float *node_col, int start, int cols, float least) {
    const float *upper = ROW(float, opacity, row), *lower = ROW(float, opacity, row + 1);
    int node = node_before(node_col[start], opacity.cols);
    for (; node + 8 <= opacity.cols; node += 8) {
        float excess[8];
        uint64_t bits[4];
        F32 larger = maximum_f32(load_f32(upper + node), load_f32(lower + node));
        store_f32(excess, maximum_f32(plus_product_f32(larger, all_f32(-1), all_f32(least)), all_f32(0)));
        memcpy(bits, excess, sizeof bits);
        if (bits[0] | bits[1] | bits[2] | bits[3]) break;
    }
    while (start + LANES < cols && node_col[start + LANES - 1] < node - 1) start += LANES;
    return start;
}

/* Opacities count from 0 to 1, so the result lies between the two samples. */
#define DEFINE_BLEND(name, type) \
    INLINE void name(const type *other, const float *above, const float *below, float share, int count, type *out) { \
        INDEPENDENT for (int i = 0; i < count; i++) { \
            float opacity = above[i] + share * (below[i] - above[i]); \
            opacity = opacity > 0 ? opacity : 0, opacity = opacity < 1 ? opacity : 1; \
            out[i] = (type)(int)(out[i] + opacity * (other[i] - out[i]) + 0.5f); \
        } \
    }
DEFINE_BLEND(blend_8_bits, uint8_t)
DEFINE_BLEND(blend_10_bits, uint16_t)

/* A band is the rows between the same rows of nodes; in it, each run of vectors with a visible opacity is warped. */
KERNEL void blend_plane(Array source, Array x, Array y, Array opacity, Array out, Siting across, Siting down, Sampling how,
                        float least, float *scratch) {
    ptrdiff_t length = out.cols + 2 * LANES; /* of a row of the scratch */
    Columns of_field = find_columns(across, x.cols, out.cols, scratch, scratch + length);
    Columns of_opacity = find_columns(across, opacity.cols, out.cols, scratch + 2 * length, scratch + 3 * length);
    float *rows[2] = {scratch + 4 * length, scratch + 5 * length}, *warped = scratch + 6 * length;
    Ramp *ramps = (Ramp *)(((uintptr_t)(scratch + 7 * length) + 63) / 64 * 64);
    for (int top = 0, bottom; top < out.rows; top = bottom) {
        int above = node_before(among_nodes(down, top, x.rows), x.rows);
        int upper = node_before(among_nodes(down, top, opacity.rows), opacity.rows);
        for (bottom = top + 1; bottom < out.rows; bottom++)
            if (node_before(among_nodes(down, bottom, x.rows), x.rows) != above ||
                node_before(among_nodes(down, bottom, opacity.rows), opacity.rows) != upper)
                break;
        for (int next = 0; next < out.cols; next += LANES) {
            int start = next = skip_invisible(opacity, upper, of_opacity.node_col, next, out.cols, least);
            while (next < out.cols && is_visible(opacity, upper, of_opacity.node_col, next, out.cols, least)) next += LANES;
            if (next == start) continue;
            int end = clamp(next, 0, out.cols);
            start = clamp(start, 0, end - LANES); /* a short last vector reaches back into one that is not visible */
            set_run_ramps(x, above, across, of_field, start, end, rows, ramps);
            set_run_ramps(y, above, down, of_field, start, end, rows, ramps + 1);
            for (int k = 0; k < 2; k++) spread(opacity, upper + k, of_opacity.node_col, of_opacity.stops, start, end, rows[k]);
            for (int row = top, count = end - start; row < bottom; row++) {
                float share = among_nodes(down, row, opacity.rows) - upper, *first = rows[0] + start, *last = rows[1] + start;
                prefetch(ROW(char, out, row), out.stride + (how.deep ? 2 : 1) * start);
                warp_row(&source, how, ramps, among_nodes(down, row, x.rows) - above, 1, (char *)warped, 0, count);
                if (how.deep) blend_10_bits((uint16_t *)warped, first, last, share, count, ROW(uint16_t, out, row) + start);
                else blend_8_bits((uint8_t *)warped, first, last, share, count, ROW(uint8_t, out, row) + start);
            }
        }
    }
}
