/* Bicubic sampling of 8 or 10 bits along a smooth field.
 *
 * Eight neighbours in the output read from a few rows of at most 16 neighbours in the source. So each row is one load,
 * and the taps are picked from it by a shuffle, where a general remap has to gather them one by one.
 */
#include "kernels.h"

#define FRACTION_BITS 15
#define ONE (1 << 14) /* of a weight */
#define ROWS_APART_MAX 16

typedef struct {
    I16 whole, weight[4];
} Taps;

/* Eight coordinates between two rows of nodes, in fixed point. Two samples beyond an edge, all is that edge. */
INLINE I32 coordinates(const float *above, const float *below, F32 share, int size) {
    F32 first = load_f32(above), at = plus_product_f32(first, sub_f32(load_f32(below), first), share);
    at = minimum_f32(maximum_f32(at, all_f32(-2)), all_f32((float)(size + 1))); /* NaN becomes -2 */
    return round_to_i32(mul_f32(at, all_f32(1 << FRACTION_BITS)));
}

/* Along one axis: the sample before each coordinate, and Keys' weights (a = -0.75), whose sum is exactly ONE. */
INLINE Taps taps(const float *above, const float *below, F32 share, int size) {
    I32 low = coordinates(above, below, share, size), high = coordinates(above + 8, below + 8, share, size);
    I32 mask = all_i32((1 << FRACTION_BITS) - 1);
    I16 t = narrow(bit_and_i32(low, mask), bit_and_i32(high, mask)), bow = sub(t, mul(t, t)); /* t (1 - t) */
    I16 outer = mul(bow, all(-ONE * 3 / 4));
    Taps out;
    out.whole = narrow(shift_right_i32(low, FRACTION_BITS), shift_right_i32(high, FRACTION_BITS));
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
INLINE I16 along_row(Array source, int bits, const int *left, const int *top, int row, const I16 *pick, const Taps *x) {
    int size = bits == 8 ? 1 : 2;
    const char *low = ROW(char, source, clamp(top[0] + row, 0, source.rows - 1)) + size * left[0];
    const char *high = ROW(char, source, clamp(top[1] + row, 0, source.rows - 1)) + size * left[1];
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
    int left[2] = {first_of_half(lefts, 0), first_of_half(lefts, 1)};
    int top[2] = {first_of_half(tops, 0) - 1, first_of_half(tops, 1) - 1};
    I16 rows[4];
    for (int k = 0; k < 4; k++) rows[k] = along_row(source, bits, left, top, k, pick, x);
    for (int row = 4; any_beyond(lower, 1); row++) { /* samples that lie lower move on by a row */
        I16 moves = greater(lower, all(0));
        for (int k = 0; k < 3; k++) rows[k] = where(moves, rows[k + 1], rows[k]);
        rows[3] = where(moves, along_row(source, bits, left, top, row, pick, x), rows[3]);
        lower = add(lower, moves);
    }
    if (bits == 8) store_u8(out, down_8_bits(rows, y->weight));
    else store(out, down_10_bits(rows, y->weight));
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

INLINE void sample(Array source, int bits, const Taps *x, const Taps *y, void *out) {
    if (!sample_together(source, bits, x, y, out)) sample_singly(source, bits, x, y, out);
}

#define BATCH 16 /* registers whose taps are found before any is sampled: two short loops wait less than a long one */

INLINE int node_before(float position, int nodes) { return position >= nodes - 2 ? nodes - 2 : position > 0 ? (int)position : 0; }

/* A row of nodes at each column of the output. */
INLINE void spread(Array nodes, int row, const float *node_col, int count, float *out) {
    const float *values = ROW(float, nodes, row);
    for (int i = 0; i < count; i++) {
        int left = node_before(node_col[i], nodes.cols);
        out[i] = values[left] + (node_col[i] - left) * (values[left + 1] - values[left]);
    }
}

KERNEL void warp_bicubic(Array source, Array x, Array y, const float *node_row, const float *node_col, Array out, int deep,
                       float *scratch) {
    float *xs[2] = {scratch, scratch + out.cols}, *ys[2] = {scratch + 2 * out.cols, scratch + 3 * out.cols};
    int held[2] = {-1, -1}; /* the even and the odd row of nodes that are spread */
    for (int row = 0; row < out.rows; row++) {
        int above = node_before(node_row[row], x.rows), upper = above % 2;
        for (int k = above; k < above + 2; held[k % 2] = k, k++)
            if (held[k % 2] != k) spread(x, k, node_col, out.cols, xs[k % 2]), spread(y, k, node_col, out.cols, ys[k % 2]);
        F32 share = all_f32(node_row[row] - above);
        for (int start = 0; start < out.cols; start += BATCH * LANES) {
            Taps across[BATCH], down[BATCH];
            int cols[BATCH], count = clamp((out.cols - start + LANES - 1) / LANES, 0, BATCH);
            for (int i = 0; i < count; i++) {
                int col = cols[i] = clamp(start + i * LANES, 0, out.cols - LANES); /* the last overlaps the one before */
                across[i] = taps(xs[upper] + col, xs[!upper] + col, share, source.cols);
                down[i] = taps(ys[upper] + col, ys[!upper] + col, share, source.rows);
            }
            for (int i = 0; i < count && !deep; i++) sample(source, 8, across + i, down + i, ROW(uint8_t, out, row) + cols[i]);
            for (int i = 0; i < count && deep; i++) sample(source, 10, across + i, down + i, ROW(uint16_t, out, row) + cols[i]);
        }
    }
}
