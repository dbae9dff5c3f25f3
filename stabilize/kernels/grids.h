/* Grids of floats in stacked planes and in scratch memory, and positions among their nodes. */
#include "kernels.h"

INLINE Array plane_of(Array planes, int rows, int index) {
    return (Array){ROW(char, planes, index * rows), planes.stride, rows, planes.cols};
}

INLINE Array take(float **scratch, int rows, int cols) {
    Array array = {(char *)*scratch, cols * (ptrdiff_t)sizeof(float), rows, cols};
    *scratch += (ptrdiff_t)rows * cols;
    return array;
}

/* A position from -1 to 1 among so many nodes: the node before it, and the fraction of the way to the next. */
INLINE int among_nodes(double position, int nodes, double *fraction) {
    double at = (position + 1) / 2 * (nodes - 1), last = nodes - 1;
    at = at > last ? last : at > 0 ? at : 0; /* NaN becomes 0 */
    int before = clamp((int)at, 0, nodes - 2);
    *fraction = at - before;
    return before;
}
