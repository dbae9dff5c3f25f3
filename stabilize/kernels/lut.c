/* A colour LUT on planar YCbCr, row by row. rendering/filters/colour_transform.py describes the method. */
#include "kernels.h"

#define RUN 128 /* pixels that pass through the steps together, in the first-level cache */
#define FRACTION_BITS 16 /* of a position between nodes of the cube */
#define ONE (1 << FRACTION_BITS)

typedef float Colours[3][RUN];

/* By the siting along an axis: the weights of the four luma samples around a chroma sample. */
static const float LUMA_TAPS[3][4] = {{0.25f, 0.5f, 0.25f, 0}, {0, 0.5f, 0.5f, 0}, {0, 0.25f, 0.5f, 0.25f}};

INLINE int lesser(int a, int b) { return a < b ? a : b; }
INLINE int larger(int a, int b) { return a > b ? a : b; }

/* One row of an affine map, limited to [low, high]. */
INLINE void mix(const float *row, const float *a, const float *b, const float *c, float low, float high, float *out) {
    F32 of_a = all_f32(row[0]), of_b = all_f32(row[1]), of_c = all_f32(row[2]), offset = all_f32(row[3]);
    for (int x = 0; x < RUN; x += 8) {
        F32 sum = plus_product_f32(plus_product_f32(offset, of_a, load_f32(a + x)), of_b, load_f32(b + x));
        sum = plus_product_f32(sum, of_c, load_f32(c + x));
        store_f32(out + x, minimum_f32(maximum_f32(sum, all_f32(low)), all_f32(high)));
    }
}

INLINE void clip(Colours colours, float high) {
    for (int c = 0; c < 3; c++)
        for (int x = 0; x < RUN; x += 8)
            store_f32(colours[c] + x, minimum_f32(maximum_f32(load_f32(colours[c] + x), all_f32(0)), all_f32(high)));
}

/* The positions of these two functions lie within the table. */
INLINE void interpolate_curves(Array curves, Colours colours) {
    for (int c = 0; c < 3; c++) {
        const float *curve = ROW(float, curves, c);
        int32_t lower[RUN];
        float ends[RUN][2];
        for (int x = 0; x < RUN; x++) lower[x] = lesser((int)colours[c][x], curves.cols - 2);
        for (int x = 0; x < RUN; x++) memcpy(ends[x], curve + lower[x], sizeof ends[x]);
        for (int x = 0; x < RUN; x++) colours[c][x] = ends[x][0] + (colours[c][x] - lower[x]) * (ends[x][1] - ends[x][0]);
    }
}

INLINE void interpolate_cube(const float *cube, int nodes, Colours colours) {
    int32_t first[RUN], second[RUN], third[RUN];
    float weights[4][RUN], rgb[RUN][4];
    int step_r = 4, step_g = 4 * nodes, step_b = 4 * nodes * nodes, diagonal = step_r + step_g + step_b;
    for (int x = 0; x < RUN; x++) {
        int r = (int)(colours[0][x] * ONE + 0.5f), node_r = lesser(r >> FRACTION_BITS, nodes - 2);
        int g = (int)(colours[1][x] * ONE + 0.5f), node_g = lesser(g >> FRACTION_BITS, nodes - 2);
        int b = (int)(colours[2][x] * ONE + 0.5f), node_b = lesser(b >> FRACTION_BITS, nodes - 2);
        r -= node_r * ONE, g -= node_g * ONE, b -= node_b * ONE;
        int largest = larger(r, larger(g, b)), smallest = lesser(r, lesser(g, b)), middle = r + g + b - largest - smallest;
        first[x] = node_r * step_r + node_g * step_g + node_b * step_b;
        second[x] = first[x] + larger(larger(step_r, -(g == largest) & step_g), -(b == largest) & step_b);
        third[x] = first[x] + diagonal - larger(larger(step_r, -(g == smallest) & step_g), -(b == smallest) & step_b);
        weights[0][x] = (ONE - largest) * (1.0f / ONE), weights[1][x] = (largest - middle) * (1.0f / ONE);
        weights[2][x] = (middle - smallest) * (1.0f / ONE), weights[3][x] = smallest * (1.0f / ONE);
    }
    const float *opposite = cube + diagonal;
    for (int x = 0; x < RUN; x += 2) { /* a pixel in each half */
        F32 sum = mul_f32(spread_pair_f32(weights[0] + x), load_halves_f32(cube + first[x], cube + first[x + 1]));
        sum = plus_product_f32(sum, spread_pair_f32(weights[1] + x), load_halves_f32(cube + second[x], cube + second[x + 1]));
        sum = plus_product_f32(sum, spread_pair_f32(weights[2] + x), load_halves_f32(cube + third[x], cube + third[x + 1]));
        sum = plus_product_f32(sum, spread_pair_f32(weights[3] + x), load_halves_f32(opposite + first[x], opposite + first[x + 1]));
        store_f32(rgb[x], sum);
    }
    for (int x = 0; x < RUN; x++) colours[0][x] = rgb[x][0], colours[1][x] = rgb[x][1], colours[2][x] = rgb[x][2];
}

INLINE void store_samples(const float *samples, int count, int deep, char *out) {
    if (deep)
        for (int x = 0; x < count; x++) ((uint16_t *)out)[x] = (uint16_t)(int)(samples[x] + 0.5f);
    else
        for (int x = 0; x < count; x++) ((uint8_t *)out)[x] = (uint8_t)(int)(samples[x] + 0.5f);
}

/* Write row y of the planes from `first` to `last`, given Y, Cb and Cr at their samples. */
NOT_INLINE void look_up_row(const ColourLut *lut, float *const *rows, const Array *out, int first, int last, int y) {
    int has_curves = lut->curves.cols > 1, has_cube = lut->nodes > 1, has_table = has_curves || has_cube;
    int cols = out[first].cols, deep = lut->bits > 8;
    float low = has_table ? 0 : -INFINITY, high = has_table ? (has_curves ? lut->curves.cols : lut->nodes) - 1.0f : INFINITY;
    for (int x = 0; x < cols; x += RUN) {
        Colours colours;
        float samples[RUN];
        for (int c = 0; c < 3; c++) mix(ROW(float, lut->matrices, c), rows[0] + x, rows[1] + x, rows[2] + x, low, high, colours[c]);
        if (has_curves) interpolate_curves(lut->curves, colours);
        if (has_curves && has_cube) clip(colours, lut->nodes - 1.0f);
        if (has_cube) interpolate_cube(lut->cube, lut->nodes, colours);
        if (has_table) clip(colours, 1);
        for (int c = first; c <= last; c++) {
            mix(ROW(float, lut->matrices, 3 + c), colours[0], colours[1], colours[2], 0, (1 << lut->bits) - 1.0f, samples);
            store_samples(samples, lesser(RUN, cols - x), deep, ROW(char, out[c], y) + (x << deep));
        }
    }
}

/* The weighted sum of `count` rows from row y on. The edges are repeated, also for one sample before `out` and two after. */
NOT_INLINE void blend_rows(Array plane, int deep, int y, const float *weights, int count, float *out) {
    memset(out, 0, plane.cols * sizeof *out);
    for (int tap = 0; tap < count; tap++) {
        const void *row = ROW(char, plane, clamp(y + tap, 0, plane.rows - 1));
        float weight = weights[tap];
        if (weight == 0) continue;
        if (deep)
            for (ptrdiff_t x = 0; x < plane.cols; x++) out[x] += weight * ((const uint16_t *)row)[x];
        else
            for (ptrdiff_t x = 0; x < plane.cols; x++) out[x] += weight * ((const uint8_t *)row)[x];
    }
    out[-1] = out[0], out[plane.cols] = out[plane.cols + 1] = out[plane.cols - 1];
}

INLINE void upsample_row(const float *chroma, int cols, int siting, float *out) {
    float of_left = siting / 4.0f, of_right = 0.5f - of_left;
    INDEPENDENT
    for (ptrdiff_t x = 0; x < cols; x++) {
        out[2 * x] = chroma[x] + of_left * (chroma[x - 1] - chroma[x]);
        out[2 * x + 1] = chroma[x] + of_right * (chroma[x + 1] - chroma[x]);
    }
}

INLINE void downsample_row(const float *luma, int cols, const float *taps, float *out) {
    INDEPENDENT
    for (ptrdiff_t x = 0; x < cols; x++)
        out[x] = taps[0] * luma[2 * x - 1] + taps[1] * luma[2 * x] + taps[2] * luma[2 * x + 1] + taps[3] * luma[2 * x + 2];
}

KERNEL void apply_lut(ColourLut lut, const Array *in, const Array *out, Subsampling across, Subsampling down, float *scratch) {
    _Static_assert(LUT_ROW(0) >= RUN + LANES, "a run may begin at the last sample of a row");
    const float whole = 1;
    int deep = lut.bits > 8, is_subsampled = across.shift || down.shift;
    float *rows[4]; /* Y, Cb, Cr, and a row before its horizontal resampling */
    for (int i = 0; i < 4; i++) rows[i] = scratch + LANES + i * LUT_ROW(in[0].cols);
    for (int y = 0; y < in[0].rows; y++) {
        float chroma_y = down.shift ? y / 2.0f - down.siting / 4.0f : y, above = floorf(chroma_y);
        float weights[2] = {1 - (chroma_y - above), chroma_y - above};
        blend_rows(in[0], deep, y, &whole, 1, rows[0]);
        for (int c = 1; c < 3; c++) {
            blend_rows(in[c], deep, (int)above, weights, 2, rows[across.shift ? 3 : c]);
            if (across.shift) upsample_row(rows[3], in[c].cols, across.siting, rows[c]);
        }
        look_up_row(&lut, rows, out, 0, is_subsampled ? 0 : 2, y);
    }
    for (int y = 0; is_subsampled && y < in[1].rows; y++) {
        float *luma = rows[across.shift ? 3 : 0];
        if (down.shift) blend_rows(in[0], deep, 2 * y - 1, LUMA_TAPS[down.siting], 4, luma);
        else blend_rows(in[0], deep, y, &whole, 1, luma);
        if (across.shift) downsample_row(luma, in[1].cols, LUMA_TAPS[across.siting], rows[0]);
        for (int c = 1; c < 3; c++) blend_rows(in[c], deep, y, &whole, 1, rows[c]);
        look_up_row(&lut, rows, out, 1, 2, y);
    }
}
