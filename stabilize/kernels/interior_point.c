/* The iteration of path/crop_solver/interior_point.py, which explains it and has the same steps in NumPy. */
#include "kernels.h"

typedef struct {
    double *x, *slack, *multiplier;
} State;

typedef struct {
    Programme p;
    size_t unknowns, bounds;
    Array factor;
    double *dual_residual, *primal_residual;
    double *over_slack, *over_multiplier, *stiffness; /* of the Newton system */
    double *temporary; /* one for each constraint */
} System;

INLINE double larger(double a, double b) { return a > b ? a : b; }

INLINE double *take(double **room, size_t count) { return (*room += count) - count; }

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

/* Add the transpose of the constraint rows, applied to one force for each constraint. */
NOT_INLINE void add_forces(const System *q, const double *forces, double *x) {
    for (int frame = 0; frame < q->p.limit.rows; frame++, x += 4) {
        const double *row = ROW(double, q->p.rows, frame);
        F64 sums = load_f64(x);
        for (int c = 0; c < q->p.limit.cols; c++, row += 4) sums = plus_product_f64(sums, all_f64(*forces++), load_f64(row));
        store_f64(x, sums);
    }
}

NOT_INLINE void apply_rows(const System *q, const double *x, double *restrict out) {
    for (int frame = 0; frame < q->p.limit.rows; frame++, x += 4) {
        const double *row = ROW(double, q->p.rows, frame);
        for (int c = 0; c < q->p.limit.cols; c++, row += 4)
            *out++ = (row[0] * x[0] + row[1] * x[1]) + (row[2] * x[2] + row[3] * x[3]);
    }
}

NOT_INLINE int factorise_newton(const System *q, State s) {
    const double *compliance = ROW(double, q->p.compliance, 0), *stiffness = q->stiffness;
    INDEPENDENT
    for (size_t i = 0; i < q->bounds; i++) {
        q->over_slack[i] = 1 / s.slack[i], q->over_multiplier[i] = 1 / s.multiplier[i];
        q->stiffness[i] = 1 / (s.slack[i] * q->over_multiplier[i] + compliance[i]);
    }
    Array band = q->factor;
    for (int j = 0; j < band.rows; j++) memcpy(ROW(double, band, j), ROW(double, q->p.band, j), band.stride);
    for (int frame = 0; frame < q->p.limit.rows; frame++) {
        const double *row = ROW(double, q->p.rows, frame);
        double block[4][4] = {{0}};
        for (int c = 0; c < q->p.limit.cols; c++, row += 4, stiffness++)
            for (int j = 0; j < 4; j++)
                store_f64(block[j], plus_product_f64(load_f64(block[j]), all_f64(*stiffness * row[j]), load_f64(row)));
        for (int j = 0; j < 4; j++) {
            double *column = ROW(double, band, 4 * frame + j);
            for (int k = j; k < 4; k++) column[k - j] += block[j][k];
            column[0] *= 1 + q->p.regularisation;
        }
    }
    return band_factorise(band);
}

/* Replace the predictor in `step`, or zeros, by the step that aims at the complementarity `target`. */
NOT_INLINE void newton_step(const System *q, State s, double target, State step) {
    INDEPENDENT
    for (size_t i = 0; i < q->bounds; i++) {
        step.slack[i] = (target - step.slack[i] * step.multiplier[i]) * q->over_multiplier[i] - s.slack[i];
        step.multiplier[i] = q->stiffness[i] * (q->primal_residual[i] + step.slack[i]);
    }
    memcpy(step.x, q->dual_residual, q->unknowns * sizeof(double));
    add_forces(q, step.multiplier, step.x);
    for (size_t i = 0; i < q->unknowns; i++) step.x[i] = -step.x[i];
    band_solve(q->factor, step.x);
    apply_rows(q, step.x, q->temporary);
    INDEPENDENT
    for (size_t i = 0; i < q->bounds; i++) {
        step.multiplier[i] += q->stiffness[i] * q->temporary[i];
        step.slack[i] -= s.slack[i] * q->over_multiplier[i] * step.multiplier[i];
    }
}

NOT_INLINE double step_length(const System *q, State step) {
    INDEPENDENT
    for (size_t i = 0; i < q->bounds; i++)
        q->temporary[i] = larger(-step.slack[i] * q->over_slack[i], -step.multiplier[i] * q->over_multiplier[i]);
    return q->p.step_fraction / largest(q->temporary, q->bounds, q->p.step_fraction);
}

/* The mean complementarity after a step of this length. */
NOT_INLINE double complementarity(const System *q, State s, State step, double length) {
    INDEPENDENT
    for (size_t i = 0; i < q->bounds; i++)
        q->temporary[i] = (s.slack[i] + length * step.slack[i]) * (s.multiplier[i] + length * step.multiplier[i]);
    return total(q->temporary, q->bounds) / (double)q->bounds;
}

KERNEL int interior_point(Programme p, double *state, double *scratch) {
    System q = {p, p.band.rows, (size_t)p.limit.rows * p.limit.cols};
    size_t size = q.unknowns + 2 * q.bounds;
    double *change = take(&scratch, size);
    State s = {state, state + q.unknowns, state + q.unknowns + q.bounds};
    State step = {change, change + q.unknowns, change + q.unknowns + q.bounds};
    q.factor = (Array){(char *)take(&scratch, q.unknowns * p.band.cols), p.band.cols * sizeof(double), p.band.rows, p.band.cols};
    q.dual_residual = take(&scratch, q.unknowns), q.primal_residual = take(&scratch, q.bounds);
    q.over_slack = take(&scratch, q.bounds), q.over_multiplier = take(&scratch, q.bounds);
    q.stiffness = take(&scratch, q.bounds), q.temporary = take(&scratch, q.bounds);

    memcpy(q.dual_residual, ROW(double, p.gradient, 0), q.unknowns * sizeof(double));
    add_forces(&q, s.multiplier, q.dual_residual);
    size_t i = 0;
    for (int frame = 0; frame < p.limit.rows; frame++)
        for (int c = 0; c < p.limit.cols; c++, i++)
            q.primal_residual[i] = s.slack[i] - ROW(double, p.compliance, 0)[i] * s.multiplier[i] - ROW(double, p.limit, frame)[c];

    double remaining = 1;
    for (int iteration = 0; iteration < p.iterations; iteration++) {
        double gap = complementarity(&q, s, s, 0);
        if (gap < p.tolerance && remaining < p.tolerance) return 1;
        if (!factorise_newton(&q, s)) return 0;
        memset(change, 0, size * sizeof(double));
        newton_step(&q, s, 0, step);
        double ratio = complementarity(&q, s, step, step_length(&q, step)) / gap;
        newton_step(&q, s, larger(gap * ratio * ratio * ratio, p.tolerance / 2), step);
        double length = step_length(&q, step);
        for (i = 0; i < size; i++) state[i] += length * change[i];
        for (i = 0; i < q.unknowns; i++) q.dual_residual[i] *= 1 - length;
        for (i = 0; i < q.bounds; i++) q.primal_residual[i] *= 1 - length;
        remaining *= 1 - length;
    }
    return 0;
}
