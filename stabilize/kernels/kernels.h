/* The inner loops that most of a run is spent in. They know nothing of Python; module.c checks what they are given. */
#pragma once

#include <immintrin.h>
#include <math.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

/* Only marked functions use AVX2, so that the module can be loaded, and refuse, on a processor without it. */
#define AVX2 __attribute__((target("avx2,fma")))
#define INLINE AVX2 __attribute__((always_inline)) static inline
#define LANES 16 /* numbers of 16 bits in a register */

#define all _mm256_set1_epi16
#define add _mm256_add_epi16
#define sub _mm256_sub_epi16
#define mul _mm256_mulhrs_epi16 /* rounded product / 2^15 */

INLINE __m256i plus_product(__m256i sum, __m256i a, __m256i b) { return _mm256_add_epi32(sum, _mm256_madd_epi16(a, b)); }

/* A two-dimensional array whose rows are contiguous; `stride` is in bytes. */
typedef struct {
    char *data;
    ptrdiff_t stride;
    int rows, cols;
} Array;

#define ROW(type, array, row) ((type *)((array).data + (array).stride * (ptrdiff_t)(row)))

static inline int clamp(int value, int low, int high) { return value < low ? low : value > high ? high : value; }

#define WINDOW 13 /* of Lucas-Kanade: with a pixel on each side for its gradient, a row fills a register */
#define BORDER 20 /* that its pictures have on each side: all of a window that just touches them, and of its registers */
#define BLOCK 5 /* over which a corner's gradients are summed */
#define MEAN_SIDE_MAX 16 /* of a block whose sum has 16 bits */

/* What they do is said in _compiled.pyi. */
void warp_bicubic(Array source, Array x, Array y, const float *node_row, const float *node_col, Array out, int deep,
                  float *scratch); /* 4 rows */
void refine_matches(Array prev, Array next, Array points, Array guesses, uint8_t *found, int iterations, float step_min);
void strongest_corners(Array gray, int margin, Array best, Array places, void *scratch); /* 3 (BLOCK + 2) rows of zeros */
void block_means(Array plane, Array out, uint16_t *scratch); /* a row */
void fit_robustly(Array matches, Array scales, int parameters, double medians, double *H, Array distances,
                  double *scratch); /* a row */
int band_factorise(Array band);
void band_solve(Array factor, double *x);
void band_multiply(Array band, const double *x, double *sums);
