/* The inner loops that most of a run is spent in. They know nothing of Python; module.c checks what they are given. */
#pragma once

#include <immintrin.h>
#include <math.h>
#include <stddef.h>
#include <stdint.h>

/* Only marked functions use AVX2, so that the module can be loaded, and refuse, on a processor without it. */
#define AVX2 __attribute__((target("avx2,fma")))
#define INLINE AVX2 __attribute__((always_inline)) static inline
#define LANES 16 /* numbers of 16 bits in a register */

#define all _mm256_set1_epi16
#define add _mm256_add_epi16
#define sub _mm256_sub_epi16
#define mul _mm256_mulhrs_epi16 /* rounded product / 2^15 */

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

/* What they do is said in _compiled.pyi. */
void warp_bicubic(Array source, Array x, Array y, const float *node_row, Array out);
void refine_matches(Array prev, Array next, Array points, Array guesses, uint8_t *found, int iterations, float step_min);
void corner_strength(Array gray, Array out, int32_t *scratch); /* 3 (BLOCK + 1) rows of zeros */
