/* Bicubic or bilinear sampling of 8 or 10 bits along a smooth field.
 *
 * Eight neighbours in the output read from a few rows of at most 16 neighbours in the source. So each row is one load,
 * and the taps are picked from it by a shuffle, where a general remap has to gather them one by one.
 */
#pragma once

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
    int16_t corner[2][LANES / 2]; /* each half starts with its first column and its first row in the source */
    int rows; /* 4 or 5; 0 if this is not the usual case */
} Footprint;

INLINE void find_footprint(Array source, int bits, const Taps *x, const Taps *y, Footprint *out) {
    I16 lefts = lesser_end(x->whole), tops = lesser_end(y->whole), right = sub(x->whole, lefts), lower = sub(y->whole, tops);
    I16 across = bit_or(right, add(right, all(3))), down = bit_or(lower, add(lower, all(LANES - 2)));
    I16 corner = sub(interleave_low(lefts, tops), all(1));
    I16 corner_max = interleave_low(all(source.cols - LANES), all(source.rows - 5));
    I16 outside = bit_or(greater(all(0), corner), greater(corner, corner_max));
    store(out->corner, corner);
    out->pick = picking(right, bits), out->lower = lower;
    out->rows = any_beyond(bit_or(bit_or(across, down), outside), LANES) ? 0 : 4 + any_beyond(lower, 1);
}

INLINE const char *corner_address(Array source, int bits, const int16_t *corner) {
    return ROW(char, source, corner[1]) + (bits == 8 ? 1 : 2) * corner[0];
}

INLINE void sample_inside(Array source, int bits, const Taps *x, const Taps *y, const Footprint *footprint, void *out) {
    const char *low = corner_address(source, bits, footprint->corner[0]);
    const char *high = corner_address(source, bits, footprint->corner[1]);
    prefetch(low, ROWS_AHEAD * source.stride);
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

/* All other cases. The file that includes this one defines it, and with it what lies beyond the source's edges.
 * It is out of line, so that the usual case has the registers to itself.
 */
NOT_INLINE void sample_anywhere(const Array *source, int bits, const Taps *x, const Taps *y, void *out);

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
        for (int i = 0, bytes = bits == 8 ? 1 : 2; i < count; i++) {
            for (; i < count && footprints[i].rows; i++) { /* a loop without a call keeps its constants in registers */
                char *to = out + bytes * column_of(start + i, cols);
                prefetch(to, ahead);
                sample_inside(source, bits, x + i, y + i, footprints + i, to);
            }
            if (i < count) sample_anywhere(&copy, bits, x + i, y + i, out + bytes * column_of(start + i, cols));
        }
    }
}

NOT_INLINE void warp_row(const Array *source, Sampling how, const Ramp *ramps, float below, int clamped, char *out,
                         ptrdiff_t ahead, int cols) {
    if (how.deep) warp_row_of_depth(*source, 10, ramps, below, clamped, how.linear, out, ahead, cols);
    else warp_row_of_depth(*source, 8, ramps, below, clamped, how.linear, out, ahead, cols);
}
