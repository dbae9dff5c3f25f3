/* The bookkeeping of a frame's tracks, as in motion/tracking/tracks.py and stored_matches.py, which explain it. */
#include "order.h"

INLINE float max_norm(float x, float y) { return fabsf(x) > fabsf(y) ? fabsf(x) : fabsf(y); }

INLINE void copy_point(Array to, int row, const float *point) { memcpy(ROW(float, to, row), point, 2 * sizeof *point); }

KERNEL void clean_matches(Array points, Matches matches, float position_max, float error_max, Matches out) {
    for (int i = 0; i < points.rows; i++) {
        const float *found = ROW(float, matches.points, i);
        int is_valid = isfinite(matches.weight[i] + matches.error[i]) && fabsf(found[0]) < position_max &&
                       fabsf(found[1]) < position_max;
        copy_point(out.points, i, is_valid && matches.weight[i] > 0 ? found : ROW(float, points, i));
        out.weight[i] = is_valid ? matches.weight[i] : 0;
        out.error[i] = is_valid ? matches.error[i] : error_max;
    }
}

KERNEL int continue_tracks(const ptrdiff_t *cell_before, Matches matches, Corners fresh, Tracking how, Corners out,
                           ptrdiff_t *origin) {
    int cells = how.rows * how.cols, count = 0;
    /* At first `out` has a row for every cell, and `origin` holds the index of the best match that ends in it. */
    for (int cell = 0; cell < cells; cell++) {
        ROW(float, out.points, cell)[0] = ROW(float, out.points, cell)[1] = out.strength[cell] = 0;
        origin[cell] = -1;
    }
    for (int i = 0; i < fresh.points.rows; i++) {
        if (fresh.cell[i] < 0 || fresh.cell[i] >= cells) continue;
        copy_point(out.points, (int)fresh.cell[i], ROW(float, fresh.points, i));
        out.strength[fresh.cell[i]] = fresh.strength[i];
    }
    for (int i = 0; i < matches.points.rows; i++) {
        float x = ROW(float, matches.points, i)[0], y = ROW(float, matches.points, i)[1];
        int is_inside = x >= how.margin && how.width - 1 - x >= how.margin && y >= how.margin && how.height - 1 - y >= how.margin;
        if (!is_inside || !(matches.weight[i] > 0) || !(matches.error[i] < how.error_max)) continue;
        int row = clamp((int)y / (how.height / how.rows), 0, how.rows - 1);
        ptrdiff_t *best = origin + row * how.cols + clamp((int)x / (how.width / how.cols), 0, how.cols - 1);
        if (*best < 0 || matches.error[i] < matches.error[*best]) *best = i;
    }
    for (int cell = 0; cell < cells; cell++) {
        float point[2] = {ROW(float, out.points, cell)[0], ROW(float, out.points, cell)[1]};
        if (origin[cell] >= 0) {
            const float *tracked = ROW(float, matches.points, origin[cell]);
            int is_near = max_norm(point[0] - tracked[0], point[1] - tracked[1]) < how.snap;
            if (!is_near || !(out.strength[cell] > how.strength_min)) point[0] = tracked[0], point[1] = tracked[1];
            origin[cell] = cell_before[origin[cell]];
        }
        if (!(out.strength[cell] > 0) && origin[cell] < 0) continue;
        copy_point(out.points, count, point);
        out.strength[count] = out.strength[cell], out.cell[count++] = cell;
    }
    return count;
}

KERNEL int weigh_matches(Corners corners, Matches matches, int width, int height, double error_per_motion, UnitMatches out,
                         ptrdiff_t *cell) {
    double pixel = 2.0 / (width > height ? width : height), centre[2] = {(width - 1) / 2.0, (height - 1) / 2.0};
    int count = 0;
    for (int i = 0; i < corners.points.rows; i++) {
        if (!(matches.weight[i] > 0)) continue;
        double error = matches.error[i] * pixel, moved2 = 0;
        for (int axis = 0; axis < 2; axis++) {
            double prev = ROW(double, out.prev, count)[axis] = (ROW(float, corners.points, i)[axis] - centre[axis]) * pixel;
            double next = ROW(double, out.next, count)[axis] = (ROW(float, matches.points, i)[axis] - centre[axis]) * pixel;
            moved2 += (next - prev) * (next - prev);
        }
        out.variance[count] = error * error + error_per_motion * error_per_motion * moved2;
        out.weight[count] = matches.weight[i], cell[count++] = corners.cell[i];
    }
    return count;
}

INLINE int is_usable(Array found, const float *weight, int i, Selection how, float weight_min) {
    const float *point = ROW(float, found, i);
    return point[0] >= 0 && point[0] <= how.width - 1 && point[1] >= 0 && point[1] <= how.height - 1 && weight[i] >= weight_min;
}

INLINE int part_of(float across, float down, int rows, int cols) {
    float row = down * rows, col = across * cols; /* NaN becomes 0 */
    return (row >= rows ? rows - 1 : row > 0 ? (int)row : 0) * cols + (col >= cols ? cols - 1 : col > 0 ? (int)col : 0);
}

KERNEL int select_matches(Array points, const float *strength, Array found, const float *weight, Selection how, Array prev,
                          Array next, float *kept_weight, int *scratch) {
    int parts = how.rows * how.cols, per_part = prev.rows / parts, usable = 0, count = 0;
    int *is_chosen = scratch, *filled = is_chosen + points.rows, *ranking = filled + parts;
    for (int i = 0; i < points.rows; i++) usable += is_usable(found, weight, i, how, how.cell_weight);
    float weight_min = 4 * usable < prev.rows ? how.weight_min : how.cell_weight;
    for (int i = 0; i < points.rows; i++) {
        if (!is_usable(found, weight, i, how, weight_min)) continue;
        int part = part_of(ROW(float, points, i)[0] / how.width, ROW(float, points, i)[1] / how.height, how.rows, how.cols);
        int *strongest = ranking + part * (per_part + 1), at = filled[part];
        for (; at > 0 && strength[strongest[at - 1]] < strength[i]; at--) strongest[at] = strongest[at - 1];
        strongest[at] = i, is_chosen[i] = 1;
        if (filled[part] < per_part) filled[part]++;
        else is_chosen[strongest[per_part]] = 0;
    }
    double scale[2] = {2 * how.half_width / how.width, 2 * how.half_height / how.height};
    double centre[2] = {(how.width - 1) / 2.0, (how.height - 1) / 2.0};
    for (int i = 0; i < points.rows; i++) {
        if (!is_chosen[i]) continue;
        for (int axis = 0; axis < 2; axis++) {
            ROW(float, prev, count)[axis] = (float)((ROW(float, points, i)[axis] - centre[axis]) * scale[axis]);
            ROW(float, next, count)[axis] = (float)((ROW(float, found, i)[axis] - centre[axis]) * scale[axis]);
        }
        kept_weight[count++] = weight[i] < how.cell_weight ? weight[i] / how.cell_weight : 1;
    }
    return count;
}

KERNEL void median_residuals(Array prev, Array next, Array predicted, double half_width, double half_height, int cols,
                             Array medians, double *scratch) {
    double *part = scratch, *x = part + prev.rows, *y = x + prev.rows;
    for (int i = 0; i < prev.rows; i++) {
        const float *point = ROW(float, prev, i);
        part[i] = part_of((float)(point[0] / half_width + 1) / 2, (float)(point[1] / half_height + 1) / 2, medians.rows / cols, cols);
    }
    for (int wanted = 0; wanted < medians.rows; wanted++) {
        int count = 0;
        for (int i = 0; i < prev.rows; i++) {
            if (part[i] != wanted) continue;
            x[count] = ROW(float, next, i)[0] - ROW(double, predicted, i)[0];
            y[count++] = ROW(float, next, i)[1] - ROW(double, predicted, i)[1];
        }
        ROW(double, medians, wanted)[0] = count ? select_rank(x, count, count / 2) : NAN;
        ROW(double, medians, wanted)[1] = count ? select_rank(y, count, count / 2) : NAN;
    }
}
