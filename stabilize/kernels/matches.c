/* Loops over the few hundred matches of a frame pair. numpy needs dozens of calls for each, which cost more than the
 * arithmetic and hold Python's interpreter lock.
 */
#include "grids.h"

#define DEPTH_MIN 1e-9
#define WEIGHT_MIN 1e-12

typedef struct {
    double x, y;
} Point;

INLINE Point point(Array points, int i) { return (Point){ROW(double, points, i)[0], ROW(double, points, i)[1]}; }

INLINE Point mapped(const double *H, Point p) {
    double depth = H[6] * p.x + H[7] * p.y + H[8];
    if (fabs(depth) < DEPTH_MIN) depth = DEPTH_MIN;
    return (Point){(H[0] * p.x + H[1] * p.y + H[2]) / depth, (H[3] * p.x + H[4] * p.y + H[5]) / depth};
}

INLINE double squared_distance(Point a, Point b) { return (a.x - b.x) * (a.x - b.x) + (a.y - b.y) * (a.y - b.y); }

/* Geman-McClure. */
INLINE double robust_weight(double squared, double scale) {
    double doubt = 1 + squared / (scale * scale);
    return 1 / (doubt * doubt);
}

KERNEL void transfer_points(const double *H, Array points, Array out) {
    for (int i = 0; i < points.rows; i++) {
        Point p = mapped(H, point(points, i));
        ROW(double, out, i)[0] = p.x, ROW(double, out, i)[1] = p.y;
    }
}

KERNEL void transfer_errors(const double *H, Array prev, Array next, double *out) {
    for (int i = 0; i < prev.rows; i++) out[i] = sqrt(squared_distance(mapped(H, point(prev, i)), point(next, i)));
}

/* The least value up to which the weights reach half of their sum, by Hoare's selection. Overwrites both arrays. */
INLINE double weighted_median(double *values, double *weights, int count) {
    double wanted = 0;
    for (int i = 0; i < count; i++) wanted += weights[i] / 2;
    for (;;) {
        double pivot = values[count / 2], below = 0, up_to = 0;
        for (int i = 0; i < count; i++) below += weights[i] * (values[i] < pivot), up_to += weights[i] * (values[i] <= pivot);
        int is_lower = wanted <= below, kept = 0;
        if (!is_lower && wanted <= up_to) return pivot;
        for (int i = 0; i < count; i++) {
            double value = values[kept] = values[i];
            weights[kept] = weights[i];
            kept += is_lower ? value < pivot : value > pivot;
        }
        if (!kept) return pivot; /* by rounding, or NaN */
        if (!is_lower) wanted -= up_to;
        count = kept;
    }
}

INLINE void fit_similarity(Array prev, Array next, const double *weight, double *H) {
    double total = 0, a = 0, b = 0, spread = 0;
    Point p0 = {0, 0}, q0 = {0, 0};
    for (int i = 0; i < prev.rows; i++) {
        Point p = point(prev, i), q = point(next, i);
        total += weight[i];
        p0.x += weight[i] * p.x, p0.y += weight[i] * p.y, q0.x += weight[i] * q.x, q0.y += weight[i] * q.y;
    }
    p0.x /= total, p0.y /= total, q0.x /= total, q0.y /= total;
    for (int i = 0; i < prev.rows; i++) {
        Point q = point(next, i);
        double x = point(prev, i).x - p0.x, y = point(prev, i).y - p0.y;
        a += weight[i] * (x * q.x + y * q.y), b += weight[i] * (x * q.y - y * q.x), spread += weight[i] * (x * x + y * y);
    }
    a /= fmax(spread, WEIGHT_MIN), b /= fmax(spread, WEIGHT_MIN);
    H[0] = a, H[1] = -b, H[2] = q0.x - (a * p0.x - b * p0.y);
    H[3] = b, H[4] = a, H[5] = q0.y - (b * p0.x + a * p0.y);
}

KERNEL void fit_group(Array prev, Array next, const double *trust, Array scales, double *H, double *scratch) {
    int count = prev.rows;
    double *weight = scratch, *shift = scratch + count;
    for (int axis = 0; axis < 2; axis++) {
        for (int i = 0; i < count; i++) shift[i] = ROW(double, next, i)[axis] - ROW(double, prev, i)[axis], weight[i] = trust[i];
        H[3 * axis + 2] = weighted_median(shift, weight, count);
    }
    for (int round = 0; round < scales.cols; round++) {
        for (int i = 0; i < count; i++) {
            double squared = squared_distance(mapped(H, point(prev, i)), point(next, i));
            weight[i] = trust[i] * robust_weight(squared, ROW(double, scales, 0)[round]) + WEIGHT_MIN;
        }
        fit_similarity(prev, next, weight, H);
    }
}

KERNEL int fit_mesh(Array points, Array residuals, const double *trust, Array scales, Array bending, Array values,
                    double *scratch) {
    int count = bending.rows, cols = bending.cols / 2, apart[4] = {0, 1, cols, cols + 1};
    Array normal = {(char *)scratch, bending.cols * (ptrdiff_t)sizeof *scratch, count, bending.cols};
    double *right = ROW(double, normal, count), *x = ROW(double, values, 0), *y = ROW(double, values, 1);
    for (int round = 0; round < scales.cols; round++) {
        for (int node = 0; node < count; node++) memcpy(ROW(double, normal, node), ROW(double, bending, node), normal.stride);
        memset(right, 0, 2 * (size_t)count * sizeof *right);
        for (int i = 0; i < points.rows; i++) {
            double u, v;
            int first = among_nodes(point(points, i).y, count / cols, &v) * cols + among_nodes(point(points, i).x, cols, &u);
            double hat[4] = {(1 - u) * (1 - v), u * (1 - v), (1 - u) * v, u * v};
            Point wanted = point(residuals, i), so_far = {0, 0};
            for (int a = 0; a < 4; a++) so_far.x += hat[a] * x[first + apart[a]], so_far.y += hat[a] * y[first + apart[a]];
            double weight = trust[i] * robust_weight(squared_distance(wanted, so_far), ROW(double, scales, 0)[round]);
            for (int a = 0; a < 4; a++) {
                int node = first + apart[a];
                right[node] += weight * hat[a] * wanted.x, right[count + node] += weight * hat[a] * wanted.y;
                for (int b = a; b < 4; b++) ROW(double, normal, node)[apart[b] - apart[a]] += weight * hat[a] * hat[b];
            }
        }
        if (!band_factorise(normal)) return 0;
        band_solve(normal, memcpy(x, right, count * sizeof *x));
        band_solve(normal, memcpy(y, right + count, count * sizeof *y));
    }
    return 1;
}
