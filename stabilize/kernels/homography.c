/* The loops of motion/fitting/homography.py, which explains them. */
#include "order.h"

#define UNKNOWNS 8 /* of the homography; those of a term follow, for x and then for y */
#define UNKNOWNS_MAX (UNKNOWNS + 2 * TERMS_MAX)

INLINE double squared_length(const double *vector) { return vector[0] * vector[0] + vector[1] * vector[1]; }

INLINE double flow(UnitMatches matches, int i, int axis) {
    return ROW(double, matches.next, i)[axis] - ROW(double, matches.prev, i)[axis];
}

KERNEL void test_agreement(Array residual, const double *variance, double tolerance2, double sigmas, double *out) {
    for (int i = 0; i < residual.rows; i++) {
        double ratio = squared_length(ROW(double, residual, i)) / (tolerance2 + sigmas * sigmas * variance[i]);
        out[i] = 1 / (1 + ratio * ratio);
    }
}

/* The first index at which ascending values reach a fraction of the last one. */
INLINE int draw(const double *cumulative, int count, double fraction) {
    int low = 0, high = count - 1;
    while (low < high) {
        int middle = (low + high) / 2;
        if (cumulative[middle] < fraction * cumulative[count - 1]) low = middle + 1;
        else high = middle;
    }
    return low;
}

/* Its flow is (a + ib) * point + (right + i down). */
typedef struct {
    double a, b, right, down;
} Similarity;

INLINE Similarity similarity_through(UnitMatches matches, int first, int second, double damping) {
    const double *p = ROW(double, matches.prev, first), *q = ROW(double, matches.prev, second);
    double x = p[0] - q[0], y = p[1] - q[1], u = flow(matches, first, 0), v = flow(matches, first, 1);
    double du = u - flow(matches, second, 0), dv = v - flow(matches, second, 1), length2 = x * x + y * y + damping;
    double a = (du * x + dv * y) / length2, b = (dv * x - du * y) / length2;
    return (Similarity){a, b, u - (a * p[0] - b * p[1]), v - (b * p[0] + a * p[1])};
}

/* The weights of the matches are their votes. */
KERNEL void best_similarity(UnitMatches matches, Array draws, double model_error2, double sigmas, double damping, Array residual,
                            void *scratch) {
    int count = matches.prev.rows, padded = (count + 7) / 8 * 8;
    double *cumulative = scratch, total = 0;
    float *x = (float *)(cumulative + count), *y = x + padded, *u = y + padded, *v = u + padded, *limit = v + padded;
    float *score = limit + padded, most = -INFINITY;
    for (int i = 0; i < count; i++) {
        x[i] = (float)ROW(double, matches.prev, i)[0], y[i] = (float)ROW(double, matches.prev, i)[1];
        u[i] = (float)flow(matches, i, 0), v[i] = (float)flow(matches, i, 1);
        limit[i] = (float)(model_error2 + sigmas * sigmas / 2 * matches.variance[i]);
        double vote = matches.weight[i] > 0 ? matches.weight[i] : 0;
        cumulative[i] = total += vote / (1 + matches.variance[i] / model_error2) + 1e-9;
    }
    Similarity best = {0, 0, 0, 0};
    for (int index = -1; index < draws.cols; index++) {
        Similarity candidate = {0, 0, 0, 0}; /* no motion comes first */
        if (index >= 0)
            candidate = similarity_through(matches, draw(cumulative, count, ROW(double, draws, 0)[index]),
                                           draw(cumulative, count, ROW(double, draws, 1)[index]), damping);
        float a = (float)candidate.a, b = (float)candidate.b, right = (float)candidate.right, down = (float)candidate.down;
        INDEPENDENT
        for (int i = 0; i < count; i++) {
            float dx = u[i] - (a * x[i] - b * y[i]) - right, dy = v[i] - (b * x[i] + a * y[i]) - down;
            score[i] = (float)matches.weight[i] * limit[i] / (limit[i] + dx * dx + dy * dy);
        }
        F32 votes = all_f32(0);
        for (int i = 0; i < padded; i += 8) votes = add_f32(votes, load_f32(score + i));
        if (total_f32(votes) > most) most = total_f32(votes), best = candidate;
    }
    for (int i = 0; i < count; i++) {
        const double *p = ROW(double, matches.prev, i);
        ROW(double, residual, i)[0] = flow(matches, i, 0) - (best.a * p[0] - best.b * p[1]) - best.right;
        ROW(double, residual, i)[1] = flow(matches, i, 1) - (best.b * p[0] + best.a * p[1]) - best.down;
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

/* The Cholesky factor of the top left block of a matrix, in `entries`. It has no rows if there is none. */
INLINE Array factorise(Array normal, int size, double entries[UNKNOWNS_MAX][UNKNOWNS_MAX]) {
    Array band = {(char *)entries, sizeof *entries, size, size};
    for (int a = 0; a < size; a++)
        for (int b = a; b < size; b++) entries[a][b - a] = ROW(double, normal, a)[b];
    if (!band_factorise(band)) band.rows = 0;
    return band;
}

/* As `_displacement_variance`. The second half of `forms` holds the moments of the frame. */
NOT_INLINE double displacement_variance(UnitMatches matches, const double *weight, Array normal, Array forms, FitLimits limits,
                                        double residual2) {
    double total = 0, total_squared = 0, weighted_variance = 0, leverage = 0, entries[UNKNOWNS_MAX][UNKNOWNS_MAX];
    for (int i = 0; i < matches.prev.rows; i++)
        total += weight[i], total_squared += weight[i] * weight[i], weighted_variance += weight[i] * matches.variance[i];
    double freedom = total * total / total_squared - 6, windows = 2 * (total + weighted_variance / limits.model_error2);
    double independent = fmin(fmax(fmin(freedom, windows), 0.5), limits.independent_max);
    Array factor = factorise(normal, UNKNOWNS, entries);
    for (int a = 0; a < UNKNOWNS; a++) {
        double column[UNKNOWNS];
        band_solve(factor, memcpy(column, ROW(double, forms, UNKNOWNS + a), sizeof column));
        leverage += column[a];
    }
    return (residual2 / 4 + weighted_variance / total / (limits.sigmas * limits.sigmas)) * total / independent * leverage;
}

KERNEL int fit_homography(UnitMatches matches, Array basis, Array forms, Array scales2, FitLimits limits, Array residual,
                          double *solution, FitQuality *quality, double *scratch) {
    Array prev = matches.prev, next = matches.next;
    const double *variance = matches.variance;
    double *precision = scratch, *weight = scratch + prev.rows, scale2 = limits.scale2_min, total = 0;
    for (int i = 0; i < prev.rows; i++) {
        precision[i] = matches.weight[i] / (1 + variance[i] / limits.model_error2);
        weight[i] = flow(matches, i, 0) * flow(matches, i, 0) + flow(matches, i, 1) * flow(matches, i, 1);
    }
    double distortion2 = limits.distortion2_min + limits.distortion2_per_flow2 * median(weight, prev.rows);
    double h[UNKNOWNS_MAX], normal[UNKNOWNS_MAX][UNKNOWNS_MAX], entries[UNKNOWNS_MAX][UNKNOWNS_MAX];
    int unknowns = UNKNOWNS + 2 * basis.rows;
    Array equations = {(char *)normal, sizeof *normal, unknowns, unknowns};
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
        double prior_weight = (sums[5][VARIANCE] + total * limits.model_error2) / (distortion2 * limits.prior_matches);
        for (int a = 0; a < unknowns; a++) {
            memset(normal[a], 0, unknowns * sizeof *h);
            normal[a][a] = a < UNKNOWNS ? limits.ridge : limits.term_ridge, h[a] = 0;
        }
        for (int a = 0; a < UNKNOWNS; a++)
            for (int b = 0; b < UNKNOWNS; b++) normal[a][b] += prior_weight * ROW(double, forms, a)[b];
        add_equations(sums, equations, h);
        add_term(prev, next, basis, weight, equations, h);
        Array factor = factorise(equations, unknowns, entries);
        if (!factor.rows) return 0;
        band_solve(factor, h);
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
        quality->residual2 = spread2 / total;
        scale2 = fmin(fmax(2 * limits.sigmas * quality->residual2, limits.scale2_min), limits.scale2_max);
        if (!given2 && iteration >= 2 && total < limits.growth * before) break;
    }
    quality->variance = displacement_variance(matches, weight, equations, forms, limits, quality->residual2);
    for (int a = 0; a < 9; a++) solution[a] = (a < UNKNOWNS ? h[a] : 0) + (a % 4 == 0);
    for (int j = 0; j < basis.rows; j++) solution[9 + 2 * j] = h[UNKNOWNS + j], solution[10 + 2 * j] = h[UNKNOWNS + basis.rows + j];
    return 1;
}
