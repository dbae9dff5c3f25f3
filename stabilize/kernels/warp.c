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
    __m256i whole, weight[4];
} Taps;

/* Eight coordinates between two rows of nodes, in fixed point. Two samples beyond an edge, all is that edge. */
INLINE __m256i coordinates(const float *above, const float *below, __m256 share, int size) {
    __m256 first = _mm256_loadu_ps(above);
    __m256 at = _mm256_fmadd_ps(_mm256_sub_ps(_mm256_loadu_ps(below), first), share, first);
    at = _mm256_min_ps(_mm256_max_ps(at, _mm256_set1_ps(-2)), _mm256_set1_ps(size + 1)); /* NaN becomes -2 */
    return _mm256_cvtps_epi32(_mm256_mul_ps(at, _mm256_set1_ps(1 << FRACTION_BITS)));
}

INLINE __m256i packed(__m256i low, __m256i high) { return _mm256_permute4x64_epi64(_mm256_packs_epi32(low, high), 0xD8); }

/* Along one axis: the sample before each coordinate, and Keys' weights (a = -0.75), whose sum is exactly ONE. */
INLINE Taps taps(const float *above, const float *below, __m256 share, int size) {
    __m256i low = coordinates(above, below, share, size), high = coordinates(above + 8, below + 8, share, size);
    __m256i mask = _mm256_set1_epi32((1 << FRACTION_BITS) - 1);
    __m256i t = packed(low & mask, high & mask), bow = sub(t, mul(t, t)); /* t (1 - t) */
    __m256i outer = mul(bow, all(-ONE * 3 / 4));
    Taps out;
    out.whole = packed(_mm256_srai_epi32(low, FRACTION_BITS), _mm256_srai_epi32(high, FRACTION_BITS));
    out.weight[3] = mul(outer, t);
    out.weight[0] = sub(outer, out.weight[3]);
    out.weight[2] = add(_mm256_srli_epi16(t, 1), mul(bow, sub(mul(t, all(ONE * 5 / 4)), all(ONE / 4))));
    out.weight[1] = sub(sub(all(ONE), outer), out.weight[2]);
    return out;
}

/* In each half of the register, the lesser of its two ends: along a smooth field, its least. */
INLINE __m256i lesser_end(__m256i values) {
    return _mm256_min_epi16(_mm256_shuffle_epi8(values, all(0x0100)), _mm256_shuffle_epi8(values, all(0x0F0E)));
}

INLINE int any_beyond(__m256i values, int power_of_two) { return !_mm256_testz_si256(values, all(-power_of_two)); }

/* One row of the source for each half, filtered along x: from -ONE for black to ONE for white. */
INLINE __m256i along_row(Array source, int bits, const int *left, const int *top, int row, const __m256i *pick, const Taps *x) {
    int size = bits == 8 ? 1 : 2;
    const __m128i *low = (void *)(ROW(char, source, clamp(top[0] + row, 0, source.rows - 1)) + size * left[0]);
    const __m128i *high = (void *)(ROW(char, source, clamp(top[1] + row, 0, source.rows - 1)) + size * left[1]);
    __m256i levels = _mm256_loadu2_m128i(high, low), more = levels, sum = all(0);
    if (bits == 8) {
        levels ^= _mm256_set1_epi8(-128);
    } else {
        levels = _mm256_slli_epi16(levels, 16 - bits) ^ all(INT16_MIN);
        more = _mm256_slli_epi16(_mm256_loadu2_m128i(high + 1, low + 1), 16 - bits) ^ all(INT16_MIN);
    }
    for (int k = 0; k < 4; k++) {
        __m256i tap = _mm256_shuffle_epi8(levels, pick[k]);
        if (bits > 8) tap |= _mm256_shuffle_epi8(more, pick[k] ^ _mm256_set1_epi8(-128));
        sum = add(sum, mul(tap, x->weight[k]));
    }
    return sum;
}

/* The shuffle that picks samples 0 to 15; a byte from 0x80 on picks nothing. One of 8 bits becomes the upper byte. */
INLINE __m256i picking(__m256i sample, int bits) {
    if (bits == 8) return _mm256_slli_epi16(sample, 8) | all(0x80);
    return add(_mm256_mullo_epi16(sample, all(0x0202)), all(0x7170));
}

/* Four of `along_row`, filtered along y, as levels. */
INLINE __m128i down_8_bits(const __m256i *rows, const __m256i *weight) {
    __m256i sum = all(128 * 64 + 32);
    for (int k = 0; k < 4; k++) sum = add(sum, mul(rows[k], weight[k]));
    sum = _mm256_srai_epi16(sum, 6);
    return _mm_packus_epi16(_mm256_castsi256_si128(sum), _mm256_extracti128_si256(sum, 1));
}

/* The same with sums of 32 bits: those of 16 would round one sample in twenty the wrong way. */
INLINE __m256i down_10_bits(const __m256i *rows, const __m256i *weight) {
    __m256i low = _mm256_set1_epi32(ONE * ONE + (1 << 18)), high = low;
    for (int k = 0; k < 4; k += 2) {
        low = plus_product(low, _mm256_unpacklo_epi16(rows[k], rows[k + 1]), _mm256_unpacklo_epi16(weight[k], weight[k + 1]));
        high = plus_product(high, _mm256_unpackhi_epi16(rows[k], rows[k + 1]), _mm256_unpackhi_epi16(weight[k], weight[k + 1]));
    }
    return _mm256_min_epu16(_mm256_packus_epi32(_mm256_srai_epi32(low, 19), _mm256_srai_epi32(high, 19)), all(1023));
}

/* Sixteen samples at once; 0 where the field is too rough, or shrinks the picture too much, for that. */
INLINE int sample_together(Array source, int bits, const Taps *x, const Taps *y, void *out) {
    __m256i pick[4], reach = all(0);
    for (int k = 0; k < 4; k++)
        pick[k] = _mm256_min_epi16(_mm256_max_epi16(add(x->whole, all(k - 1)), all(0)), all(source.cols - 1));
    __m256i lefts = _mm256_min_epi16(lesser_end(pick[0]), all(source.cols - LANES));
    for (int k = 0; k < 4; k++) {
        reach |= sub(pick[k], lefts);
        pick[k] = picking(sub(pick[k], lefts), bits);
    }
    __m256i tops = lesser_end(y->whole), lower = sub(y->whole, tops);
    if (any_beyond(reach, LANES) || any_beyond(lower, ROWS_APART_MAX)) return 0;
    int left[2] = {_mm256_extract_epi16(lefts, 0), _mm256_extract_epi16(lefts, 8)};
    int top[2] = {(int16_t)_mm256_extract_epi16(tops, 0) - 1, (int16_t)_mm256_extract_epi16(tops, 8) - 1};
    __m256i rows[4];
    for (int k = 0; k < 4; k++) rows[k] = along_row(source, bits, left, top, k, pick, x);
    for (int row = 4; any_beyond(lower, 1); row++) { /* samples that lie lower move on by a row */
        __m256i moves = _mm256_cmpgt_epi16(lower, all(0));
        for (int k = 0; k < 3; k++) rows[k] = _mm256_blendv_epi8(rows[k], rows[k + 1], moves);
        rows[3] = _mm256_blendv_epi8(rows[3], along_row(source, bits, left, top, row, pick, x), moves);
        lower = add(lower, moves);
    }
    if (bits == 8) _mm_storeu_si128(out, down_8_bits(rows, y->weight));
    else _mm256_storeu_si256(out, down_10_bits(rows, y->weight));
    return 1;
}

typedef int16_t Lanes __attribute__((vector_size(32)));

AVX2 __attribute__((noinline)) static void sample_singly(Array source, int bits, Taps x, Taps y, void *out) {
    for (int i = 0; i < LANES; i++) {
        int64_t sum = ONE * ONE / 2;
        for (int j = 0; j < 4; j++) {
            int row = clamp(((Lanes)y.whole)[i] + j - 1, 0, source.rows - 1), along = 0;
            for (int k = 0; k < 4; k++) {
                int col = clamp(((Lanes)x.whole)[i] + k - 1, 0, source.cols - 1);
                along += (bits > 8 ? ROW(uint16_t, source, row)[col] : ROW(uint8_t, source, row)[col]) * ((Lanes)x.weight[k])[i];
            }
            sum += (int64_t)along * ((Lanes)y.weight[j])[i];
        }
        int level = clamp(sum / (ONE * ONE), 0, (1 << bits) - 1);
        if (bits > 8) ((uint16_t *)out)[i] = level;
        else ((uint8_t *)out)[i] = level;
    }
}

INLINE void sample(Array source, int bits, const Taps *x, const Taps *y, void *out) {
    if (!sample_together(source, bits, x, y, out)) sample_singly(source, bits, *x, *y, out);
}

#define BATCH 16 /* registers whose taps are found before any is sampled: two short loops wait less than a long one */

INLINE int node_before(float position, int nodes) { return position >= nodes - 2 ? nodes - 2 : position > 0 ? position : 0; }

/* A row of nodes at each column of the output. */
INLINE void spread(Array nodes, int row, const float *node_col, int count, float *out) {
    const float *values = ROW(float, nodes, row);
    for (int i = 0; i < count; i++) {
        int left = node_before(node_col[i], nodes.cols);
        out[i] = values[left] + (node_col[i] - left) * (values[left + 1] - values[left]);
    }
}

AVX2 void warp_bicubic(Array source, Array x, Array y, const float *node_row, const float *node_col, Array out, int deep,
                       float *scratch) {
    float *xs[2] = {scratch, scratch + out.cols}, *ys[2] = {scratch + 2 * out.cols, scratch + 3 * out.cols};
    int held[2] = {-1, -1}; /* the even and the odd row of nodes that are spread */
    for (int row = 0; row < out.rows; row++) {
        int above = node_before(node_row[row], x.rows), upper = above % 2;
        for (int k = above; k < above + 2; held[k % 2] = k, k++)
            if (held[k % 2] != k) spread(x, k, node_col, out.cols, xs[k % 2]), spread(y, k, node_col, out.cols, ys[k % 2]);
        __m256 share = _mm256_set1_ps(node_row[row] - above);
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
