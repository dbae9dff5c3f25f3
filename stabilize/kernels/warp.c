/* Bicubic or bilinear sampling of 8 or 10 bits along a smooth field.
 *
 * Eight neighbours in the output read from a few rows of at most 16 neighbours in the source. So each row is one load,
 * and the taps are picked from it by a shuffle, where a general remap has to gather them one by one.
 */
#include "kernels.h"

#define FRACTION_BITS 15
#define SAMPLE ((float)(1 << FRACTION_BITS))
#define ONE (1 << 14) /* of a weight */
#define ROWS_APART_MAX 16
#define ROWS_AHEAD 8 /* of the source, prefetched: a decoded frame is not in the cache, and a row crosses many of its rows */

typedef struct {
    I16 whole, weight[4];
} Taps;

/* One coordinate of 16 samples between two rows of nodes, times 2^FRACTION_BITS, in the order that `narrow_halves` takes. */
typedef struct {
    float above[LANES], change[LANES];
} Ramp;

/* Eight of them in fixed point. Two samples beyond an edge, all is that edge. */
INLINE I32 coordinates(const Ramp *ramp, int first, F32 share, int size, int clamped) {
    F32 at = plus_product_f32(load_f32(ramp->above + first), load_f32(ramp->change + first), share);
    if (clamped) at = minimum_f32(maximum_f32(at, all_f32(-2 * SAMPLE)), all_f32((size + 1) * SAMPLE)); /* NaN becomes -2 */
    return round_to_i32(at);
}

/* Along one axis: the sample before each coordinate, and linear or Keys' weights (a = -0.75), whose sum is exactly ONE. */
INLINE Taps taps(const Ramp *ramp, F32 share, int size, int clamped, int linear) {
    I32 low = coordinates(ramp, 0, share, size, clamped), high = coordinates(ramp, 8, share, size, clamped);
    I32 mask = all_i32((1 << FRACTION_BITS) - 1);
    I16 t = narrow_halves(bit_and_i32(low, mask), bit_and_i32(high, mask));
    I16 bow = linear ? all(0) : sub(t, mul(t, t)); /* t (1 - t) */
    I16 outer = mul(bow, all(-ONE * 3 / 4));
    Taps out;
    out.whole = narrow_halves(shift_right_i32(low, FRACTION_BITS), shift_right_i32(high, FRACTION_BITS));
    out.weight[3] = mul(outer, t);
    out.weight[0] = sub(outer, out.weight[3]);
    out.weight[2] = add(shift_right(t, 1), mul(bow, sub(mul(t, all(ONE * 5 / 4)), all(ONE / 4))));
    out.weight[1] = sub(sub(all(ONE), outer), out.weight[2]);
    return out;
}

/* In each half of the register, the lesser of its two ends: along a smooth field, its least. */
INLINE I16 lesser_end(I16 values) {
    return minimum(shuffle_bytes(values, all(0x0100)), shuffle_bytes(values, all(0x0F0E)));
}

INLINE int any_beyond(I16 values, int power_of_two) { return any_common_bit(values, all(-power_of_two)); }

/* One row of the source for each half, filtered along x: from -ONE for black to ONE for white. */
INLINE I16 along_row(const char *low, const char *high, int bits, const I16 *pick, const Taps *x) {
    I16 levels = load_halves(low, high), more = levels, sum = all(0);
    if (bits == 8) {
        levels = bit_xor(levels, all(0x8080));
    } else {
        levels = bit_xor(shift_left(levels, 16 - bits), all(INT16_MIN));
        more = bit_xor(shift_left(load_halves(low + 16, high + 16), 16 - bits), all(INT16_MIN));
    }
    for (int k = 0; k < 4; k++) {
        I16 tap = shuffle_bytes(levels, pick[k]);
        if (bits > 8) tap = bit_or(tap, shuffle_bytes(more, bit_xor(pick[k], all(0x8080))));
        sum = add(sum, mul(tap, x->weight[k]));
    }
    return sum;
}

/* The shuffle that picks samples 0 to 15; a byte from 0x80 on picks nothing. One of 8 bits becomes the upper byte. */
INLINE I16 picking(I16 sample, int bits) {
    if (bits == 8) return bit_or(shift_left(sample, 8), all(0x80));
    return add(mul_low(sample, all(0x0202)), all(0x7170));
}

/* Four of `along_row`, filtered along y, as levels. */
INLINE I16 down_8_bits(const I16 *rows, const I16 *weight) {
    I16 sum = all(128 * 64 + 32);
    for (int k = 0; k < 4; k++) sum = add(sum, mul(rows[k], weight[k]));
    return shift_right(sum, 6);
}

/* The same with sums of 32 bits: those of 16 would round one sample in twenty the wrong way. */
INLINE I16 down_10_bits(const I16 *rows, const I16 *weight) {
    I32 low = all_i32(ONE * ONE + (1 << 18)), high = low;
    for (int k = 0; k < 4; k += 2) {
        low = plus_product(low, interleave_low(rows[k], rows[k + 1]), interleave_low(weight[k], weight[k + 1]));
        high = plus_product(high, interleave_high(rows[k], rows[k + 1]), interleave_high(weight[k], weight[k + 1]));
    }
    return minimum(maximum(narrow_halves(shift_right_i32(low, 19), shift_right_i32(high, 19)), all(0)), all(1023));
}

INLINE void store_levels(int bits, const I16 *rows, const Taps *y, void *out) {
    if (bits == 8) store_u8(out, down_8_bits(rows, y->weight));
    else store(out, down_10_bits(rows, y->weight));
}

/* Samples that lie lower than the first four rows move on to the next. */
INLINE void move_down(I16 *rows, I16 moves, I16 next) {
    for (int k = 0; k < 3; k++) rows[k] = where(moves, rows[k + 1], rows[k]);
    rows[3] = where(moves, next, rows[3]);
}

/* Where 16 samples are read in the usual case, which needs no clamping: away from the edges, and within five rows. */
typedef struct {
    I16 pick, lower;
    ptrdiff_t offset[2]; /* of each half's first row in the source, in bytes */
    int rows; /* 4 or 5; 0 if this is not the usual case */
} Footprint;

INLINE void find_footprint(Array source, int bits, const Taps *x, const Taps *y, Footprint *out) {
    I16 lefts = lesser_end(x->whole), tops = lesser_end(y->whole), right = sub(x->whole, lefts), lower = sub(y->whole, tops);
    I16 across = bit_or(right, add(right, all(3))), down = bit_or(lower, add(lower, all(LANES - 2)));
    int fits = !any_beyond(bit_or(across, down), LANES) & (source.rows >= 5);
    for (int half = 0; half < 2; half++) {
        int left = first_of_half(lefts, half) - 1, top = first_of_half(tops, half) - 1;
        fits &= ((unsigned)left <= (unsigned)(source.cols - LANES)) & ((unsigned)top <= (unsigned)(source.rows - 5));
        out->offset[half] = top * source.stride + (bits == 8 ? 1 : 2) * left;
    }
    prefetch(source.data, out->offset[0] + ROWS_AHEAD * source.stride);
    out->pick = picking(right, bits), out->lower = lower, out->rows = fits ? 4 + any_beyond(lower, 1) : 0;
}

INLINE void sample_inside(Array source, int bits, const Taps *x, const Taps *y, const Footprint *footprint, void *out) {
    const char *low = source.data + footprint->offset[0], *high = source.data + footprint->offset[1];
    I16 pick[4], rows[4];
    for (int k = 0; k < 4; k++) pick[k] = add(footprint->pick, all(k * (bits == 8 ? 0x0100 : 0x0202)));
    for (int k = 0; k < 4; k++) rows[k] = along_row(low + k * source.stride, high + k * source.stride, bits, pick, x);
    if (footprint->rows == 5) {
        I16 fifth = along_row(low + 4 * source.stride, high + 4 * source.stride, bits, pick, x);
        move_down(rows, greater(footprint->lower, all(0)), fifth);
    }
    store_levels(bits, rows, y, out);
}

INLINE I16 along_clamped_row(Array source, int bits, I16 lefts, I16 tops, int row, const I16 *pick, const Taps *x) {
    const char *at[2];
    for (int half = 0; half < 2; half++)
        at[half] = ROW(char, source, clamp(first_of_half(tops, half) - 1 + row, 0, source.rows - 1)) +
                   (bits == 8 ? 1 : 2) * first_of_half(lefts, half);
    return along_row(at[0], at[1], bits, pick, x);
}

/* Sixteen samples at once; 0 where the field is too rough, or shrinks the picture too much, for that. */
INLINE int sample_together(Array source, int bits, const Taps *x, const Taps *y, void *out) {
    I16 pick[4], reach = all(0);
    for (int k = 0; k < 4; k++)
        pick[k] = minimum(maximum(add(x->whole, all(k - 1)), all(0)), all(source.cols - 1));
    I16 lefts = minimum(lesser_end(pick[0]), all(source.cols - LANES));
    for (int k = 0; k < 4; k++) {
        reach = bit_or(reach, sub(pick[k], lefts));
        pick[k] = picking(sub(pick[k], lefts), bits);
    }
    I16 tops = lesser_end(y->whole), lower = sub(y->whole, tops);
    if (any_beyond(reach, LANES) || any_beyond(lower, ROWS_APART_MAX)) return 0;
    I16 rows[4];
    for (int k = 0; k < 4; k++) rows[k] = along_clamped_row(source, bits, lefts, tops, k, pick, x);
    for (int row = 4; any_beyond(lower, 1); row++) {
        I16 moves = greater(lower, all(0));
        move_down(rows, moves, along_clamped_row(source, bits, lefts, tops, row, pick, x));
        lower = add(lower, moves);
    }
    store_levels(bits, rows, y, out);
    return 1;
}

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

/* Out of line, so that the usual case has the registers to itself. */
NOT_INLINE void sample_anywhere(const Array *source, int bits, const Taps *x, const Taps *y, void *out) {
    if (!(bits == 8 ? sample_together(*source, 8, x, y, out) : sample_together(*source, 10, x, y, out)))
        sample_singly(*source, bits, x, y, out);
}

#define BATCH 16 /* vectors whose taps are found before any is sampled: short loops wait less than a long one */

/* The first column of a vector of the output; the last vector overlaps the one before. */
INLINE int column_of(int vector, int cols) { return vector * LANES < cols - LANES ? vector * LANES : cols - LANES; }

/* `ramps` are those of x and of y for each vector. The next row is written `ahead` bytes after `out`. */
INLINE void warp_row_of_depth(Array source, int bits, const Ramp *ramps, float below, int clamped, int linear, char *out,
                              ptrdiff_t ahead, int cols) {
    const Array copy = source; /* `source` stays in registers if its address is not taken */
    F32 share = all_f32(below);
    for (int start = 0, vectors = (cols + LANES - 1) / LANES; start < vectors; start += BATCH) {
        Taps x[BATCH], y[BATCH];
        Footprint footprints[BATCH];
        int count = clamp(vectors - start, 0, BATCH);
        for (int i = 0; i < count && linear; i++, ramps += 2)
            x[i] = taps(ramps, share, source.cols, 1, 1), y[i] = taps(ramps + 1, share, source.rows, 1, 1);
        for (int i = 0; i < count && !linear && clamped; i++, ramps += 2)
            x[i] = taps(ramps, share, source.cols, 1, 0), y[i] = taps(ramps + 1, share, source.rows, 1, 0);
        for (int i = 0; i < count && !linear && !clamped; i++, ramps += 2)
            x[i] = taps(ramps, share, source.cols, 0, 0), y[i] = taps(ramps + 1, share, source.rows, 0, 0);
        for (int i = 0; i < count; i++) find_footprint(source, bits, x + i, y + i, footprints + i);
        for (int i = 0; i < count; i++) {
            char *to = out + (bits == 8 ? 1 : 2) * column_of(start + i, cols);
            prefetch(to, ahead);
            if (footprints[i].rows) sample_inside(source, bits, x + i, y + i, footprints + i, to);
            else sample_anywhere(&copy, bits, x + i, y + i, to);
        }
    }
}

NOT_INLINE void warp_row(const Array *source, Sampling how, const Ramp *ramps, float below, int clamped, char *out,
                         ptrdiff_t ahead, int cols) {
    if (how.deep) warp_row_of_depth(*source, 10, ramps, below, clamped, how.linear, out, ahead, cols);
    else warp_row_of_depth(*source, 8, ramps, below, clamped, how.linear, out, ahead, cols);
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
            int start = next;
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
