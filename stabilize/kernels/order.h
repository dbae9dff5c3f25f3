/* Order statistics of a few hundred values. */
#pragma once

#include "kernels.h"

/* The value that sorting would put at `rank`, by Hoare's selection. No value before it is then larger. */
INLINE double select_rank(double *values, int count, int rank) {
    for (int low = 0, high = count - 1; low < high;) {
        double pivot = values[rank];
        int i = low, j = high;
        while (i <= j) {
            while (i < high && values[i] < pivot) i++;
            while (j > low && values[j] > pivot) j--;
            if (i > j) break;
            double swapped = values[i];
            values[i++] = values[j], values[j--] = swapped;
        }
        if (j < rank) low = i;
        if (rank < i) high = j;
    }
    return values[rank];
}

/* Of one or more values, which are reordered. */
INLINE double median(double *values, int count) {
    double upper = select_rank(values, count, count / 2), lower = count % 2 ? upper : values[0];
    for (int i = 1; i < count / 2; i++) lower = values[i] > lower ? values[i] : lower;
    return (lower + upper) / 2;
}
