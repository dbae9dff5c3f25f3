/* Symmetric banded matrices, a row of the array for each column from the diagonal down. LAPACK makes several calls for
 * each column, which cost more than the arithmetic of so narrow a band.
 */
#include "kernels.h"

/* How many entries of a column lie in the matrix. */
INLINE int reach(Array band, int column) { return clamp(band.rows - column, 0, band.cols); }

INLINE void add_scaled(double *restrict sums, const double *restrict values, double factor, int count) {
    for (int i = 0; i < count; i++) sums[i] += factor * values[i];
}

/* The loop runs backwards, so that the entry that was solved last is needed last. */
INLINE double dot(const double *a, const double *b, int count) {
    double even = 0, odd = 0;
    for (; count >= 2; count -= 2) odd += a[count - 1] * b[count - 1], even += a[count - 2] * b[count - 2];
    return count ? even + odd + a[0] * b[0] : even + odd;
}

KERNEL int band_factorise(Array band) {
    for (int j = 0; j < band.rows; j++) {
        double *column = ROW(double, band, j);
        if (!(column[0] > 0)) return 0;
        double inverse = 1 / sqrt(column[0]);
        int count = reach(band, j);
        for (int i = 0; i < count; i++) column[i] *= inverse;
        for (int i = 1; i < count; i++) add_scaled(ROW(double, band, j + i), column + i, -column[i], count - i);
    }
    return 1;
}

KERNEL void band_solve(Array factor, double *x) {
    for (int j = 0; j < factor.rows; j++) {
        const double *column = ROW(double, factor, j);
        x[j] *= 1 / column[0];
        add_scaled(x + j + 1, column + 1, -x[j], reach(factor, j) - 1);
    }
    for (int j = factor.rows - 1; j >= 0; j--) {
        const double *column = ROW(double, factor, j);
        x[j] = (x[j] - dot(column + 1, x + j + 1, reach(factor, j) - 1)) * (1 / column[0]);
    }
}
