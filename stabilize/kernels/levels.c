/* The loop of motion/tracking/levels.py, which explains it. */
#include "kernels.h"

enum { X, Y, RATIO2, FLOOR2, CORRELATION };

INLINE float square(float value) { return value * value; }

INLINE float stillness(const float *measured, const float *point, float reach_px) {
    return 1 / (1 + square((square(measured[X] - point[0]) + square(measured[Y] - point[1])) / square(reach_px)));
}

typedef struct {
    double total, x, y, squared;
} Spread;

INLINE void add_point(Spread *sums, const float *point, double weight) {
    double x = point[0], y = point[1];
    sums->total += weight, sums->x += weight * x, sums->y += weight * y, sums->squared += weight * (x * x + y * y);
}

INLINE double scatter(Spread sums) { return sums.squared - (sums.x * sums.x + sums.y * sums.y) / (sums.total + 1e-9); }

INLINE float below(float value, float limit) { return 1 / (1 + square(square(value / limit))); }

INLINE float scene_moves(Array points, Array measured, Array by_level, ErrorModel model) {
    Spread every = {0}, moving = {0};
    int middle = by_level.rows / 2;
    float still = 0;
    for (int i = 0; i < points.rows; i++) {
        const float *finest = ROW(float, measured, i), *point = ROW(float, points, i);
        float moves = square(model.copied_noise) * finest[FLOOR2] < 1 ? 1 - stillness(finest, point, model.moving_px) : 0;
        float rests = stillness(ROW(float, measured, middle * points.rows + i), point, ROW(float, by_level, middle)[3]);
        if (!isfinite(point[0] + point[1] + moves + rests)) continue;
        still += rests / points.rows, add_point(&every, point, 1), add_point(&moving, point, moves);
    }
    float spread = (float)(scatter(moving) / (moving.total + 10) / (scatter(every) / points.rows + 1));
    return below(square(still), square(model.still_max)) * (1 - below(spread, model.spread_min));
}

KERNEL void combine_levels(Array points, Array measured, Array by_level, ErrorModel model, Array out) {
    int count = points.rows, levels = by_level.rows;
    float raised = square(model.copied_noise) * scene_moves(points, measured, by_level, model);
    for (int i = 0; i < count; i++) {
        float error[LEVELS_MAX] = {0}, weight[LEVELS_MAX] = {0}, most = 0, x = 0, y = 0, total = 0;
        int best = 0;
        for (int level = 0; level < levels; level++) {
            const float *one = ROW(float, measured, level * count + i), *of_level = ROW(float, by_level, level);
            float ratio2 = one[RATIO2] + raised * one[FLOOR2] * stillness(one, ROW(float, points, i), of_level[3]);
            int is_found = one[CORRELATION] > model.correlation_min && ratio2 < square(model.ratio_max);
            float doubt = (ratio2 < square(model.ratio_max) ? ratio2 : square(model.ratio_max)) / square(model.ratio_doubtful);
            float error2 = square(of_level[0] * (1 + doubt)) * doubt + square(of_level[1]);
            error[level] = sqrtf(error2), weight[level] = is_found * of_level[2] / (1 + square(doubt));
            if (weight[level] > most * error2) most = weight[level] / error2, best = level;
        }
        const float *chosen = ROW(float, measured, best * count + i);
        for (int level = 0; level <= best; level++) {
            const float *one = ROW(float, measured, level * count + i);
            if (!(weight[level] > 0)) continue;
            float dx = one[X] - chosen[X], dy = one[Y] - chosen[Y];
            float pull = 1 / (error[level] * square(1 + (dx * dx + dy * dy) / square(2 * error[level])));
            x += pull * dx, y += pull * dy, total += pull;
        }
        float *found = ROW(float, out, i);
        found[0] = chosen[X] + x / (total + 1e-12f), found[1] = chosen[Y] + y / (total + 1e-12f);
        found[2] = weight[best], found[3] = error[best];
    }
}
