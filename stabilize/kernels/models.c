/* The robust fit of motion/models.py. Every model is a homography with some entries tied, and takes steps of
 * Gauss-Newton; for all but the homography itself one step is exact.
 */
#include "kernels.h"

#define ENTRIES 8
#define TINY 1e-9 /* ridge, least weight and least depth */

enum { PREV_X, PREV_Y, NEXT_X, NEXT_Y, TRUST }; /* rows of the matches */

/* By half the number of parameters: which of them, counted from 1, moves each entry; below 0, the other way. */
static const int TIES[5][ENTRIES] = {{0}, {0, 0, 1, 0, 0, 2}, {1, -2, 3, 2, 1, 4}, {1, 2, 3, 4, 5, 6}, {1, 2, 3, 4, 5, 6, 7, 8}};

/* Weighted products of the derivatives by the entries, with each other and, in the last column, with the residuals. */
INLINE void normal_equations(Array matches, const double *weight, const double *H, double normal[ENTRIES][ENTRIES + 1]) {
    F64 products[3][3], pulls[3];
    for (int a = 0; a < 3; a++) pulls[a] = products[a][0] = products[a][1] = products[a][2] = all_f64(0);
    for (int i = 0; i < matches.cols; i++) {
        double x = ROW(double, matches, PREV_X)[i], y = ROW(double, matches, PREV_Y)[i];
        double near = 1 / (H[6] * x + H[7] * y + 1), p[3] = {x * near, y * near, near};
        double u = (H[0] * x + H[1] * y + H[2]) * near, v = (H[3] * x + H[4] * y + H[5]) * near;
        double du = ROW(double, matches, NEXT_X)[i] - u, dv = ROW(double, matches, NEXT_Y)[i] - v;
        F64 rows = mul_f64(lanes_f64(-u, -v, u * u + v * v, 1), all_f64(weight[i]));
        F64 off = mul_f64(lanes_f64(du, dv, -u * du - v * dv, 0), all_f64(weight[i]));
        for (int a = 0; a < 3; a++) {
            pulls[a] = plus_product_f64(pulls[a], off, all_f64(p[a]));
            for (int b = a; b < 3; b++)
                products[a][b] = plus_product_f64(products[a][b], mul_f64(rows, all_f64(p[a])), all_f64(p[b]));
        }
    }
    for (int i = 0; i < ENTRIES; i++) {
        double sums[4];
        store_f64(sums, pulls[i % 3]);
        normal[i][ENTRIES] = sums[i / 3];
        for (int j = i; j < ENTRIES; j++) {
            store_f64(sums, i % 3 < j % 3 ? products[i % 3][j % 3] : products[j % 3][i % 3]);
            normal[i][j] = normal[j][i] = j / 3 == 2 ? sums[i / 3] : i / 3 == j / 3 ? sums[3] : 0;
        }
    }
}

INLINE int sign(int value) { return value < 0 ? -1 : 1; }

/* Where the equations have no solution, H stays. */
KERNEL static void step(Array matches, const double *weight, int parameters, double *H) {
    double normal[ENTRIES][ENTRIES + 1], band[ENTRIES][ENTRIES] = {0}, change[ENTRIES] = {0};
    const int *ties = TIES[parameters / 2];
    normal_equations(matches, weight, H, normal);
    for (int i = 0; i < ENTRIES; i++) {
        int own = abs(ties[i]);
        if (!own) continue;
        band[own - 1][0] += TINY;
        change[own - 1] += sign(ties[i]) * normal[i][ENTRIES];
        for (int j = 0; j < ENTRIES; j++)
            if (abs(ties[j]) >= own) band[own - 1][abs(ties[j]) - own] += sign(ties[i] * ties[j]) * normal[i][j];
    }
    Array factor = {(char *)band, sizeof *band, parameters, parameters};
    if (!band_factorise(factor)) return;
    band_solve(factor, change);
    for (int i = 0; i < ENTRIES; i++)
        if (ties[i]) H[i] += sign(ties[i]) * change[abs(ties[i]) - 1];
}

INLINE void measure(Array matches, const double *H, int count, double *restrict distance) {
    for (int i = 0; i < count; i++) {
        double x = ROW(double, matches, PREV_X)[i], y = ROW(double, matches, PREV_Y)[i], depth = H[6] * x + H[7] * y + 1;
        double near = 1 / (fabs(depth) < TINY ? TINY : depth);
        double du = (H[0] * x + H[1] * y + H[2]) * near - ROW(double, matches, NEXT_X)[i];
        double dv = (H[3] * x + H[4] * y + H[5]) * near - ROW(double, matches, NEXT_Y)[i];
        distance[i] = sqrt(du * du + dv * dv);
    }
}

/* The upper median, by Hoare's selection; the values are overwritten. */
INLINE double middle(double *values, int count) {
    for (int rank = count / 2;;) {
        double pivot = values[count / 2];
        int less = 0, more = 0, kept = 0;
        for (int i = 0; i < count; i++) less += values[i] < pivot, more += values[i] > pivot;
        if (rank >= less && rank < count - more) return pivot;
        for (int i = 0; i < count; i++) {
            double value = values[kept] = values[i];
            kept += rank < less ? value < pivot : value > pivot;
        }
        if (rank >= less) rank -= count - more;
        count = kept;
    }
}

KERNEL void fit_robustly(Array matches, Array scales, int parameters, double medians, double *H, Array distances,
                       double *weight) {
    double *distance = ROW(double, distances, 0), *trust = ROW(double, matches, TRUST);
    int count = distances.cols;
    memcpy(weight, trust, matches.cols * sizeof *weight);
    if (parameters == ENTRIES) step(matches, weight, 6, H), step(matches, weight, ENTRIES, H);
    for (int round = 0;; round++) {
        step(matches, weight, parameters, H);
        measure(matches, H, count, distance);
        if (round == scales.cols) return;
        memcpy(weight, distance, count * sizeof *weight);
        double outlier = fmax(ROW(double, scales, 0)[round], medians * middle(weight, count));
        for (int i = 0; i < count; i++) {
            double doubt = 1 + distance[i] * distance[i] * (1 / (outlier * outlier));
            weight[i] = trust[i] / (doubt * doubt) + TINY;
        }
    }
}
