/* Interpolate the meshes and the scan lines of frames, at points in the unit frame. */
#include "grids.h"

/* A grid of vectors that spans the frame from edge to edge. */
typedef struct {
    const double *values;
    int rows, cols;
    double half_width, half_height;
} Grid;

INLINE Grid grid_in_row(Array grids, int row, int cols, double half_width, double half_height) {
    return (Grid){ROW(double, grids, row), grids.cols / (2 * cols), cols, half_width, half_height};
}

INLINE void sample_grid(Grid grid, const double *at, double *out) {
    double u, v;
    int top = among_nodes(at[1] / grid.half_height, grid.rows, &v), left = among_nodes(at[0] / grid.half_width, grid.cols, &u);
    const double *upper = grid.values + 2 * (top * grid.cols + left), *lower = upper + 2 * grid.cols;
    for (int a = 0; a < 2; a++)
        out[a] = (upper[a] * (1 - u) + upper[a + 2] * u) * (1 - v) + (lower[a] * (1 - u) + lower[a + 2] * u) * v;
}

KERNEL void sample_grids(Array grids, int cols, Array points, double half_width, double half_height, Array out) {
    for (int row = 0; row < grids.rows; row++) {
        Grid grid = grid_in_row(grids, row, cols, half_width, half_height);
        for (int i = 0; i < points.cols; i += 2) sample_grid(grid, ROW(double, points, row) + i, ROW(double, out, row) + i);
    }
}

/* The least-squares slopes of a grid's two components, along x and along y. */
INLINE void mean_gradient(Grid grid, const double *nodes, double gradient[2][2]) {
    for (int axis = 0; axis < 2; axis++) {
        double x = 0, y = 0, norm = 0;
        for (int i = 0; i < 2 * grid.rows * grid.cols; i += 2) {
            double position = nodes[i + axis];
            x += position * grid.values[i], y += position * grid.values[i + 1], norm += position * position;
        }
        gradient[axis][0] = x / norm, gradient[axis][1] = y / norm;
    }
}

INLINE double beyond(double position, double limit) {
    return position > limit ? position - limit : position < -limit ? position + limit : 0;
}

INLINE void sample_extrapolated(Grid grid, double gradient[2][2], const double *at, double *out) {
    double x = beyond(at[0], grid.half_width), y = beyond(at[1], grid.half_height);
    sample_grid(grid, at, out);
    for (int a = 0; a < 2; a++) out[a] += x * gradient[0][a] + y * gradient[1][a];
}

KERNEL void follow_nodes(const double *nodes, Array steps, Array local, Array wobble, int cols, double half_width,
                         double half_height, int inversion_steps, Array out) {
    for (int pair = 0; pair < steps.rows; pair++) {
        Grid motion = grid_in_row(local, pair, cols, half_width, half_height);
        Grid next_wobble = grid_in_row(wobble, pair + 1, cols, half_width, half_height);
        double motion_gradient[2][2], wobble_gradient[2][2];
        mean_gradient(motion, nodes, motion_gradient), mean_gradient(next_wobble, nodes, wobble_gradient);
        const double *step = ROW(double, steps, pair), a = step[0], b = step[1];
        for (int i = 0; i < local.cols; i += 2) {
            const double *node = nodes + i, *offset = ROW(double, wobble, pair) + i;
            double in_input[2] = {node[0] + offset[0], node[1] + offset[1]}, moved[2], undone[2];
            double by_step[2] = {a * node[0] - b * node[1] + step[2], b * node[0] + a * node[1] + step[3]};
            sample_extrapolated(motion, motion_gradient, in_input, moved);
            moved[0] += a * offset[0] - b * offset[1], moved[1] += b * offset[0] + a * offset[1];
            double *deviation = ROW(double, out, pair) + i;
            deviation[0] = deviation[1] = 0;
            for (int round = 0; round < inversion_steps; round++) {
                double arrived[2] = {by_step[0] + deviation[0], by_step[1] + deviation[1]};
                sample_extrapolated(next_wobble, wobble_gradient, arrived, undone);
                deviation[0] = moved[0] - undone[0], deviation[1] = moved[1] - undone[1];
            }
        }
    }
}

KERNEL void turn_by_line(Array bands, Array lines, Array rays, Array turned, Array shifts) {
    for (int frame = 0; frame < bands.rows; frame++)
        for (int i = 0; i < lines.cols; i++) {
            double position = ROW(double, lines, frame)[i], fraction, value[5], axis[3], once[3];
            const double *band = ROW(double, bands, frame) + 5 * among_nodes(position, bands.cols / 5, &fraction);
            for (int k = 0; k < 5; k++) value[k] = band[k] + fraction * (band[k + 5] - band[k]);
            double half_angle = sqrt(value[0] * value[0] + value[1] * value[1] + value[2] * value[2]) / 2 + 1e-30;
            double scale = sin(half_angle) / half_angle, cosine = cos(half_angle);
            const double *ray = ROW(double, rays, frame) + 3 * i;
            for (int k = 0; k < 3; k++) axis[k] = scale * value[k];
            for (int k = 0; k < 3; k++) once[k] = axis[(k + 1) % 3] * ray[(k + 2) % 3] - axis[(k + 2) % 3] * ray[(k + 1) % 3];
            for (int k = 0; k < 3; k++) {
                double twice = axis[(k + 1) % 3] * once[(k + 2) % 3] - axis[(k + 2) % 3] * once[(k + 1) % 3];
                ROW(double, turned, frame)[3 * i + k] = ray[k] + cosine * once[k] + twice / 2;
            }
            for (int k = 0; k < 2; k++) ROW(double, shifts, frame)[2 * i + k] = value[3 + k];
        }
}
