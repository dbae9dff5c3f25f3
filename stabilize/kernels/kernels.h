/* The inner loops that most of a run is spent in. They know nothing of Python; module.c checks what they are given.
 *
 * They are C11 without variable-length arrays, for gcc, clang and MSVC. Intrinsics appear only in the two vector headers.
 * Every function is marked KERNEL, INLINE or NOT_INLINE.
 */
#pragma once

#include <math.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#if defined(__GNUC__) || defined(__clang__)
#define INLINE KERNEL __attribute__((always_inline)) static inline
#define NOT_INLINE KERNEL __attribute__((noinline)) static
#else
#define INLINE static __forceinline
#define NOT_INLINE static __declspec(noinline)
#endif

/* Before a loop whose iterations do not depend on each other, so that the compiler may vectorise it. */
#if defined(__clang__)
#define INDEPENDENT _Pragma("clang loop vectorize(assume_safety)")
#elif defined(__GNUC__)
#define INDEPENDENT _Pragma("GCC ivdep")
#else
#define INDEPENDENT __pragma(loop(ivdep))
#endif

#if defined(__aarch64__) || defined(_M_ARM64)
#define X86_64 0
#define INSTRUCTION_SET "NEON"
#elif defined(__x86_64__) || defined(_M_X64)
#define X86_64 1
#define INSTRUCTION_SET "AVX2"
#else
#error "the kernels need x86-64 or ARM64"
#endif

#ifndef WITHOUT_VECTORS
#if X86_64
#include "vector_avx2.h"
#else
#include "vector_neon.h"
#endif
#endif

#define LANES 16 /* of an I16 */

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
#define AREA_TAPS(cols, out_cols) (((cols) / (out_cols) + 5) / 4 * 4) /* input samples under one output sample, in fours */
#define MEAN_SIDE_MAX 16 /* of a block whose sum has 16 bits */
#define LEVELS_MAX 8 /* of a pyramid */
#define BLOCK_NODES 2 /* side of the blocks of `compare_images` */
#define MOMENTS 5 /* that it computes */
#define PUSH_PULL_SCRATCH(rows, cols, channels) ((size_t)((rows) + 16) * ((cols) + 16) * ((channels) + 1))

typedef struct {
    int iterations, edge;
    float step_min, swing, damping, scale, locking, noise, correlation_min, ratio2_max;
} Search;

typedef struct {
    int deep, linear; /* 10 bits instead of 8; bilinear instead of bicubic */
} Sampling;

/* As in rendering/warp/sphere.py. */
typedef struct {
    Array of_columns, of_rows;
    float scale_x, scale_y, centre_x, centre_y;
} SphereMap;

typedef struct {
    float node_px, edge_px, edge_weight, enough;
} GapWeights;

typedef struct {
    float offset_max, partial_confidence, partial_ramp[2], similarity_ramp[2], overlap_ramp[2];
    float window_side, residual_levels, known;
    int exposure_blocks;
} Comparison;

/* Along one axis, in luma pixels: the position of a plane's first sample, the step to the next, and the output's length. */
typedef struct {
    float first, step, length;
} Siting;

/* What they do is said in _compiled.pyi. */
void warp_plane(Array source, Array x, Array y, const float *node_row, const float *node_col, Array out, Sampling how,
                float *scratch); /* 10 rows, each 2 LANES longer than one of `out` */
void warp_sphere(Array source, SphereMap map, Array out, Sampling how, float *scratch); /* 14 such rows */
void blend_plane(Array source, Array x, Array y, Array opacity, Array out, Siting across, Siting down, Sampling how,
                 float least, float *scratch); /* 11 such rows */
void push_pull(Array values, Array weight, Array out, float known, float *scratch); /* PUSH_PULL_SCRATCH */
void sample_bilinear(Array image, Array x, Array y, Array out, float scale, float offset);
void locate_nodes(Array field, Array out, float first, float last_x, float last_y, float *scratch); /* 6 rows of `out` */
void add_to_gap(Array depth, Array confidence, Array offset, Array state, GapWeights how);
void add_grid(Array grid, Array plane, int deep, float *scratch); /* 2 rows of `plane` */
void extend_flow(Array before, Array after, Array overlap, Array flow, float flow_max, float residual_levels, float known,
                 float *scratch); /* 5 images, and PUSH_PULL_SCRATCH for 2 channels */
void compare_images(Array first, Array second, Array both, Array out, Comparison how,
                    float *scratch); /* PUSH_PULL_SCRATCH for 3 channels, and `exposure_blocks` */
void contrast_pyramid(Array gray, const int16_t *logarithm, const int *reach, const Array *out, int levels,
                      void *scratch); /* a padded row of 32 bits, and all levels without their borders */
void refine_matches(Array prev, Array next, Array points, const float *gain, Array guesses, Array out, Search search);
void strongest_corners(Array gray, int margin, Array best, Array places, void *scratch); /* 3 (BLOCK + 2) rows of zeros */
void block_means(Array plane, Array out, uint16_t *scratch); /* a row */
void area_means(Array plane, Array out, int deep, float *scratch); /* zeros: a row, and (AREA_TAPS + 2) (out.cols + 9) */
int band_factorise(Array band);
void band_solve(Array factor, double *x);

/* The tables of `apply_lut`, as _compiled.pyi describes them. */
typedef struct {
    Array matrices, curves;
    const float *cube;
    int nodes, bits;
} ColourLut;

/* Of chroma along an axis: log2 of the factor, and the position of a sample in half luma samples. */
typedef struct {
    int shift, siting;
} Subsampling;

#define LUT_ROW(cols) ((cols) + 160) /* floats in each of the four rows of the scratch */
void apply_lut(ColourLut lut, const Array *in, const Array *out, Subsampling across, Subsampling down, float *scratch);
