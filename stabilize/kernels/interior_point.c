/* The iteration of path/crop_solver/interior_point.py, which explains it and has the same steps in NumPy.
 *
 * An iterate, or a step between two, is one vector: the poses, then u, v and y of the absolute terms, then the slack and
 * the multiplier of the constraints.
 */
#include "kernels.h"

typedef struct {
    double *poses, *u, *v, *y, *slack, *multiplier;
} State;

typedef struct {
    Programme p;
    size_t unknowns, absolutes, bounds;
    int paths;
    const double *weight, *offset;
    Array factor;
    double *gradient, *residual, *gap; /* of the iterate */
    double *over_up, *over_down, *d, *over_slack; /* of its Newton system */
    double *rows, *forces; /* temporary, for each absolute value and each constraint */
} System;

typedef struct {
    double primal, dual;
} Lengths;

INLINE double larger(double a, double b) { return a > b ? a : b; }

INLINE double *take(double **room, size_t count) { return (*room += count) - count; }

INLINE State state_at(const System *q, double **room) {
    State s;
    s.poses = take(room, q->unknowns);
    s.u = take(room, q->absolutes), s.v = take(room, q->absolutes), s.y = take(room, q->absolutes);
    s.slack = take(room, q->bounds), s.multiplier = take(room, q->bounds);
    return s;
}

/* The largest of some values, and at least `floor`. Four maxima do not wait for each other. */
NOT_INLINE double largest(const double *values, size_t count, double floor) {
    double four[4] = {floor, floor, floor, floor};
    for (; count >= 4; count -= 4)
        for (int i = 0; i < 4; i++) four[i] = larger(values[count - 4 + i], four[i]);
    while (count--) four[0] = larger(values[count], four[0]);
    return larger(larger(four[0], four[1]), larger(four[2], four[3]));
}

NOT_INLINE double total(const double *values, size_t count) {
    double four[4] = {0};
    for (; count >= 4; count -= 4)
        for (int i = 0; i < 4; i++) four[i] += values[count - 4 + i];
    while (count--) four[0] += values[count];
    return (four[0] + four[1]) + (four[2] + four[3]);
}

/* Add the product of a complex factor with the two complex numbers of a pose. */
INLINE void add_product(double *restrict sums, double real, double imaginary, const double *restrict z) {
    for (int i = 0; i < 4; i += 2) {
        sums[i] += real * z[i] - imaginary * z[i + 1];
        sums[i + 1] += real * z[i + 1] + imaginary * z[i];
    }
}

NOT_INLINE void add_linear(const System *q, const double *poses, double *rows) {
    for (int row = 0; row < q->p.taps.rows; row++, rows += 4) {
        const int32_t *taps = ROW(int32_t, q->p.taps, row);
        const double *f = ROW(double, q->p.factors, row);
        for (int j = 0; j < q->p.taps.cols && taps[j] >= 0; j++)
            add_product(rows, f[2 * j], f[2 * j + 1], poses + 4 * (size_t)taps[j]);
    }
}

/* Add the transposes of the absolute terms and of the constraints, applied to `rows` and `forces`. */
NOT_INLINE void add_adjoint(const System *q, const double *rows, const double *forces, double *poses) {
    for (int row = 0; row < q->p.taps.rows; row++, rows += 4) {
        const int32_t *taps = ROW(int32_t, q->p.taps, row);
        const double *f = ROW(double, q->p.factors, row);
        for (int j = 0; j < q->p.taps.cols && taps[j] >= 0; j++)
            add_product(poses + 4 * (size_t)taps[j], f[2 * j], -f[2 * j + 1], rows);
    }
    for (int frame = 0; frame < q->p.limit.rows; frame++, poses += 4 * q->paths) {
        F64 sums = load_f64(poses);
        for (int c = 0; c < q->p.g.rows; c++)
            sums = plus_product_f64(sums, all_f64(*forces++), load_f64(ROW(double, q->p.g, c)));
        store_f64(poses, sums);
    }
}

NOT_INLINE void constrain(const System *q, const double *poses, double *restrict out) {
    for (int frame = 0; frame < q->p.limit.rows; frame++, poses += 4 * q->paths)
        for (int c = 0; c < q->p.g.rows; c++) {
            const double *g = ROW(double, q->p.g, c);
            *out++ = (g[0] * poses[0] + g[1] * poses[1]) + (g[2] * poses[2] + g[3] * poses[3]);
        }
}

/* Add A' diag(d) A of one row of a difference to the band. */
INLINE void add_normal(Array band, const int32_t *taps, int count, const double *f, const double *d) {
    for (int j = 0; j < count && taps[j] >= 0; j++)
        for (int k = j; k < count && taps[k] >= 0; k++) {
            double pr = f[2 * j] * f[2 * k], qs = f[2 * j + 1] * f[2 * k + 1];
            double ps = f[2 * j] * f[2 * k + 1], qr = f[2 * j + 1] * f[2 * k];
            int below = 4 * (taps[k] - taps[j]);
            for (int i = 0; i < 4; i += 2) {
                double *first = ROW(double, band, 4 * taps[j] + i) + below;
                double *second = ROW(double, band, 4 * taps[j] + i + 1) + below;
                first[0] += d[i] * pr + d[i + 1] * qs;
                first[1] += d[i + 1] * qr - d[i] * ps;
                if (below) second[-1] += d[i + 1] * ps - d[i] * qr;
                second[0] += d[i] * qs + d[i + 1] * pr;
            }
        }
}

NOT_INLINE int factorise_newton(const System *q, State s) {
    INDEPENDENT
    for (size_t i = 0; i < q->absolutes; i++) {
        q->over_up[i] = 1 / (q->weight[i] - s.y[i]), q->over_down[i] = 1 / (q->weight[i] + s.y[i]);
        q->d[i] = 1 / (s.u[i] * q->over_up[i] + s.v[i] * q->over_down[i]);
    }
    INDEPENDENT
    for (size_t i = 0; i < q->bounds; i++) q->over_slack[i] = 1 / s.slack[i];
    Array band = q->factor;
    for (int j = 0; j < band.rows; j++) memcpy(ROW(double, band, j), ROW(double, q->p.band, j), band.stride);
    for (int row = 0; row < q->p.taps.rows; row++)
        add_normal(band, ROW(int32_t, q->p.taps, row), q->p.taps.cols, ROW(double, q->p.factors, row), q->d + 4 * row);
    constrain(q, s.poses, q->gap);
    size_t i = 0;
    for (int frame = 0; frame < q->p.limit.rows; frame++) {
        double block[4][4] = {{0}};
        for (int c = 0; c < q->p.g.rows; c++, i++) {
            const double *g = ROW(double, q->p.g, c), barrier = s.multiplier[i] * q->over_slack[i];
            for (int j = 0; j < 4; j++)
                store_f64(block[j], plus_product_f64(load_f64(block[j]), all_f64(barrier * g[j]), load_f64(g)));
            q->gap[i] += s.slack[i] - ROW(double, q->p.limit, frame)[c];
        }
        for (int j = 0; j < 4; j++)
            for (int k = j; k < 4; k++) ROW(double, band, 4 * q->paths * frame + j)[k - j] += block[j][k];
    }
    for (int j = 0; j < band.rows; j++) ROW(double, band, j)[0] *= 1 + 1e-12;
    return band_factorise(band);
}

/* Replace the predictor in `step`, or zeros, by the step that aims at the complementarity `target`. */
NOT_INLINE void newton_step(const System *q, State s, double target, State step) {
    INDEPENDENT
    for (size_t i = 0; i < q->absolutes; i++) { /* the aims wait in u and v, and the shift in y */
        step.u[i] = target + step.u[i] * step.y[i], step.v[i] = target - step.v[i] * step.y[i];
        step.y[i] = q->residual[i] - step.u[i] * q->over_up[i] + step.v[i] * q->over_down[i];
        q->rows[i] = -(s.y[i] + q->d[i] * step.y[i]);
    }
    INDEPENDENT
    for (size_t i = 0; i < q->bounds; i++) {
        double aim = (target - step.slack[i] * step.multiplier[i]) * q->over_slack[i];
        step.multiplier[i] = aim - s.multiplier[i];
        q->forces[i] = -(aim + s.multiplier[i] * q->over_slack[i] * q->gap[i]);
    }
    for (size_t i = 0; i < q->unknowns; i++) step.poses[i] = -q->gradient[i];
    add_adjoint(q, q->rows, q->forces, step.poses);
    band_solve(q->factor, step.poses);
    add_linear(q, step.poses, step.y);
    constrain(q, step.poses, step.slack);
    INDEPENDENT
    for (size_t i = 0; i < q->absolutes; i++) {
        double y = step.y[i] *= q->d[i];
        step.u[i] = (step.u[i] + s.u[i] * y) * q->over_up[i] - s.u[i];
        step.v[i] = (step.v[i] - s.v[i] * y) * q->over_down[i] - s.v[i];
    }
    INDEPENDENT
    for (size_t i = 0; i < q->bounds; i++) {
        step.slack[i] = -(step.slack[i] + q->gap[i]);
        step.multiplier[i] -= s.multiplier[i] * q->over_slack[i] * step.slack[i];
    }
}

INLINE double step_length(const System *q) {
    double fraction = q->p.step_fraction;
    return fraction / largest(q->rows, q->absolutes, largest(q->forces, q->bounds, fraction));
}

NOT_INLINE Lengths step_lengths(const System *q, State s, State step) {
    Lengths length;
    INDEPENDENT
    for (size_t i = 0; i < q->absolutes; i++) q->rows[i] = larger(-step.u[i] / s.u[i], -step.v[i] / s.v[i]);
    INDEPENDENT
    for (size_t i = 0; i < q->bounds; i++) q->forces[i] = -step.slack[i] * q->over_slack[i];
    length.primal = step_length(q);
    INDEPENDENT
    for (size_t i = 0; i < q->absolutes; i++) q->rows[i] = larger(step.y[i] * q->over_up[i], -step.y[i] * q->over_down[i]);
    INDEPENDENT
    for (size_t i = 0; i < q->bounds; i++) q->forces[i] = -step.multiplier[i] / s.multiplier[i];
    length.dual = step_length(q);
    if (q->p.has_squares) length.primal = length.dual = -larger(-length.primal, -length.dual);
    return length;
}

/* The mean complementarity after a step of these lengths. */
NOT_INLINE double complementarity(const System *q, State s, State step, Lengths l) {
    INDEPENDENT
    for (size_t i = 0; i < q->absolutes; i++) {
        double u = s.u[i] + l.primal * step.u[i], v = s.v[i] + l.primal * step.v[i], y = s.y[i] + l.dual * step.y[i];
        q->rows[i] = u * (q->weight[i] - y) + v * (q->weight[i] + y);
    }
    INDEPENDENT
    for (size_t i = 0; i < q->bounds; i++)
        q->forces[i] = (s.slack[i] + l.primal * step.slack[i]) * (s.multiplier[i] + l.dual * step.multiplier[i]);
    return (total(q->rows, q->absolutes) + total(q->forces, q->bounds)) / (double)(q->bounds + 2 * q->absolutes);
}

/* Compute the gradient and the residual of an iterate, and return its objective. */
NOT_INLINE double evaluate(const System *q, State s) {
    const double *slope = ROW(double, q->p.slope, 0);
    memcpy(q->gradient, slope, q->unknowns * sizeof(double));
    if (q->p.has_squares) band_multiply(q->p.band, s.poses, q->gradient);
    memcpy(q->residual, q->offset, q->absolutes * sizeof(double));
    add_linear(q, s.poses, q->residual);
    double squares = 0;
    for (size_t i = 0; i < q->unknowns; i++) squares += s.poses[i] * (q->gradient[i] + slope[i]);
    for (size_t i = 0; i < q->absolutes; i++) q->rows[i] = q->weight[i] * fabs(q->residual[i]);
    return squares / 2 + total(q->rows, q->absolutes) + q->p.constant;
}

NOT_INLINE double dual_residual(const System *q, State s, double *rest) {
    memcpy(rest, q->gradient, q->unknowns * sizeof(double));
    add_adjoint(q, s.y, s.multiplier, rest);
    for (size_t i = 0; i < q->unknowns; i++) rest[i] = fabs(rest[i]);
    return largest(rest, q->unknowns, 0);
}

INLINE void advance(double *restrict values, const double *restrict step, size_t count, double length) {
    for (size_t i = 0; i < count; i++) values[i] += length * step[i];
}

KERNEL double interior_point(Programme p, double *state, double *scratch) {
    System q = {p, p.band.rows, 4 * (size_t)p.taps.rows, (size_t)p.limit.rows * p.limit.cols};
    q.paths = p.band.rows / (4 * p.limit.rows), q.weight = ROW(double, p.rows, 0), q.offset = ROW(double, p.rows, 1);
    State s = state_at(&q, &state), step = state_at(&q, &scratch);
    size_t size = state - s.poses;
    q.factor = (Array){(char *)take(&scratch, q.unknowns * p.band.cols), p.band.cols * sizeof(double), p.band.rows, p.band.cols};
    q.gradient = take(&scratch, q.unknowns), q.residual = take(&scratch, q.absolutes), q.gap = take(&scratch, q.bounds);
    q.over_up = take(&scratch, q.absolutes), q.over_down = take(&scratch, q.absolutes), q.d = take(&scratch, q.absolutes);
    q.over_slack = take(&scratch, q.bounds), q.rows = take(&scratch, q.absolutes), q.forces = take(&scratch, q.bounds);
    double gap = NAN;
    for (int iteration = 0; iteration < p.iterations; iteration++) {
        double objective = evaluate(&q, s), mu = complementarity(&q, s, s, (Lengths){0, 0});
        double scale = larger(fabs(objective) / (4.0 * p.limit.rows), 1e-9);
        if (!isfinite(mu + objective)) return NAN;
        if (mu < p.tolerance * scale && dual_residual(&q, s, step.poses) < p.dual_residual_max) return 0;
        if (!factorise_newton(&q, s)) return NAN;
        memset(step.poses, 0, size * sizeof(double));
        newton_step(&q, s, 0, step);
        double ratio = complementarity(&q, s, step, step_lengths(&q, s, step)) / mu;
        newton_step(&q, s, larger(mu * ratio * ratio * ratio, 1e-3 * p.tolerance * scale), step);
        Lengths length = step_lengths(&q, s, step);
        advance(s.poses, step.poses, q.unknowns + 2 * q.absolutes, length.primal);
        advance(s.y, step.y, q.absolutes, length.dual);
        advance(s.slack, step.slack, q.bounds, length.primal);
        advance(s.multiplier, step.multiplier, q.bounds, length.dual);
        gap = mu / scale;
    }
    return gap;
}
