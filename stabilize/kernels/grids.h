/* Grids of floats in stacked planes and in scratch memory. */
#include "kernels.h"

INLINE Array plane_of(Array planes, int rows, int index) {
    return (Array){ROW(char, planes, index * rows), planes.stride, rows, planes.cols};
}

INLINE Array take(float **scratch, int rows, int cols) {
    Array array = {(char *)*scratch, cols * (ptrdiff_t)sizeof(float), rows, cols};
    *scratch += (ptrdiff_t)rows * cols;
    return array;
}
