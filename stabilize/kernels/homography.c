/* The loops of motion/fitting/homography.py, which explains them. */
#include "kernels.h"

#define UNKNOWNS 8 /* of the homography; those of a term follow, for x and then for y */
#define UNKNOWNS_MAX (UNKNOWNS + 2 * TERMS_MAX)

KERNEL void score_similarities(Array prev, Array flow, const double *tolerance2, Array similarities, Array nearness,
                               float *scratch) {
    int count = prev.rows;
    float *x = scratch, *y = x + count, *u = y + count, *v = u + count, *limit = v + count;
    for (int i = 0; i < count; i++) {
        x[i] = (float)ROW(double, prev, i)[0], y[i] = (float)ROW(double, prev, i)[1];
        u[i] = (float)ROW(double, flow, i)[0], v[i] = (float)ROW(double, flow, i)[1], limit[i] = (float)tolerance2[i];
    }
    for (int row = 0; row < similarities.rows; row++) {
        const double *given = ROW(double, similarities, row);
        float a = (float)given[0], b = (float)given[1], right = (float)given[2], down = (float)given[3];
        float *out = ROW(float, nearness, row);
        INDEPENDENT
        for (int i = 0; i < count; i++) {
            float dx = u[i] - (a * x[i] - b * y[i]) - right, dy = v[i] - (b * x[i] + a * y[i]) - down;
            out[i] = limit[i] / (limit[i] + dx * dx + dy * dy);
        }
    }
}

/* Every entry of the normal equations is a weighted sum of a moment of the earlier point, times a factor. */
enum { ONE, NEXT_X, NEXT_Y, NEXT_SQUARED, FLOW_X, FLOW_Y, NEXT_FLOW, VARIANCE, FACTORS };
static const int MOMENT[3][3] = {{0, 1, 2}, {1, 3, 4}, {2, 4, 5}}; /* of two of x, y and 1 */

INLINE void add_match(double sums[6][FACTORS], const double *prev, const double *next, double variance, double weight) {
    double x = prev[0], y = prev[1], X = next[0], Y = next[1];
    double moments[6] = {weight * x * x, weight * x * y, weight * x, weight * y * y, weight * y, weight};
    double factors[FACTORS] = {1, X, Y, X * X + Y * Y, X - x, Y - y, X * (X - x) + Y * (Y - y), variance};
    for (int m = 0; m < 6; m++)
        for (int f = 0; f < FACTORS; f++) sums[m][f] += moments[m] * factors[f];
}

INLINE void add_equations(double sums[6][FACTORS], Array normal, double *right) {
    for (int a = 0; a < 3; a++) {
        const double *linear = sums[MOMENT[a][2]];
        right[a] = linear[FLOW_X], right[3 + a] = linear[FLOW_Y];
        if (a < 2) right[6 + a] = -linear[NEXT_FLOW];
        for (int b = 0; b < 3; b++) {
            const double *sum = sums[MOMENT[a][b]];
            for (int axis = 0; axis < 2; axis++) {
                ROW(double, normal, 3 * axis + a)[3 * axis + b] += sum[ONE];
                if (b == 2) continue;
                ROW(double, normal, 3 * axis + a)[6 + b] -= sum[NEXT_X + axis];
                ROW(double, normal, 6 + b)[3 * axis + a] -= sum[NEXT_X + axis];
            }
            if (a < 2 && b < 2) ROW(double, normal, 6 + a)[6 + b] += sum[NEXT_SQUARED];
        }
    }
}

/* Add the equations of the term whose basis functions are the rows of `basis`, above the diagonal. Most are zero. */
NOT_INLINE void add_term(Array prev, Array next, Array basis, const double *weight, Array normal, double *right) {
    for (int j = 0; j < basis.rows; j++)
        for (int i = 0; i < prev.rows; i++) {
            if (!ROW(double, basis, j)[i]) continue;
            const double *p = ROW(double, prev, i), *q = ROW(double, next, i), w = weight[i] * ROW(double, basis, j)[i];
            for (int axis = 0, at = UNKNOWNS + j; axis < 2; axis++, at += basis.rows) {
                for (int a = 0; a < 3; a++) ROW(double, normal, 3 * axis + a)[at] += a < 2 ? w * p[a] : w;
                for (int a = 0; a < 2; a++) ROW(double, normal, 6 + a)[at] -= w * p[a] * q[axis];
                for (int b = j; b < basis.rows; b++) ROW(double, normal, at)[at + b - j] += w * ROW(double, basis, b)[i];
                right[at] += w * (q[axis] - p[axis]);
            }
        }
}

INLINE int solve(Array normal, double *x) {
    double entries[UNKNOWNS_MAX][UNKNOWNS_MAX];
    Array band = {(char *)entries, sizeof *entries, normal.cols, normal.cols};
    for (int a = 0; a < normal.cols; a++)
        for (int b = a; b < normal.cols; b++) entries[a][b - a] = ROW(double, normal, a)[b];
    if (!band_factorise(band)) return 0;
    band_solve(band, x);
    return 1;
}

KERNEL int fit_homography(Array prev, Array next, Array trust, Array prior, Array scales2, FitLimits limits,
                          Array residual, double *weight, Array equations) {
    const double *precision = ROW(double, trust, 0), *variance = ROW(double, trust, 1);
    Array basis = {(char *)ROW(double, trust, 2), trust.stride, trust.rows - 2, trust.cols};
    double *h = ROW(double, equations, equations.cols), scale2 = limits.scale2_min, total = 0;
    for (int iteration = 0; iteration < scales2.cols; iteration++) {
        double sums[6][FACTORS] = {{0}}, before = total, spread2 = 0, given2 = ROW(double, scales2, 0)[iteration];
        if (given2) scale2 = given2;
        for (int i = 0; i < prev.rows; i++) {
            double *off = ROW(double, residual, i), tolerance2 = scale2 + limits.sigmas * limits.sigmas * variance[i];
            double near = tolerance2 / (tolerance2 + off[0] * off[0] + off[1] * off[1]);
            weight[i] = precision[i] * near * near + 1e-12;
            add_match(sums, ROW(double, prev, i), ROW(double, next, i), variance[i], weight[i]);
        }
        total = sums[5][ONE];
        double noise2 = sums[5][VARIANCE] + total * limits.model_error2;
        for (int a = 0; a < equations.rows; a++) memset(ROW(double, equations, a), 0, equations.cols * sizeof *h);
        for (int a = UNKNOWNS; a < equations.cols; a++) ROW(double, equations, a)[a] = limits.term_ridge;
        for (int a = 0; a < UNKNOWNS; a++)
            for (int b = 0; b < UNKNOWNS; b++)
                ROW(double, equations, a)[b] = noise2 * ROW(double, prior, a)[b] + (a == b) * limits.ridge;
        add_equations(sums, equations, h);
        add_term(prev, next, basis, weight, equations, h);
        if (!solve(equations, h)) return 0;
        for (int i = 0; i < prev.rows; i++) {
            double x = ROW(double, prev, i)[0], y = ROW(double, prev, i)[1], depth = 1 + h[6] * x + h[7] * y;
            double *off = ROW(double, residual, i);
            off[0] = ROW(double, next, i)[0] * depth - x - (h[0] * x + h[1] * y + h[2]);
            off[1] = ROW(double, next, i)[1] * depth - y - (h[3] * x + h[4] * y + h[5]);
            for (int j = 0; j < basis.rows; j++) {
                off[0] -= h[UNKNOWNS + j] * ROW(double, basis, j)[i];
                off[1] -= h[UNKNOWNS + basis.rows + j] * ROW(double, basis, j)[i];
            }
            spread2 += weight[i] * (off[0] * off[0] + off[1] * off[1]);
        }
        scale2 = fmin(fmax(2 * limits.sigmas * spread2 / total, limits.scale2_min), limits.scale2_max);
        if (!given2 && iteration >= 2 && total < limits.growth * before) break;
    }
    return 1;
}
