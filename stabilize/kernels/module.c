/* The kernels as a module of Python: arrays are checked here, and other threads run meanwhile. */
#include <Python.h>
#include <stdlib.h>
#include <string.h>

#include "kernels.h"

#define ARRAYS_MAX 5
#define SIDE_MAX 32000 /* coordinates have 16 bits */

typedef struct {
    PyObject *objects[ARRAYS_MAX];
    Py_buffer views[ARRAYS_MAX];
    Array arrays[ARRAYS_MAX];
    int held;
} Arguments;

/* Take the objects as arrays, one for each letter of `formats` (B: uint8, f: float32); the last `outputs` are written. */
static int hold(Arguments *given, const char *formats, int outputs) {
    for (int i = 0, count = (int)strlen(formats); i < count; i++) {
        Py_buffer *view = given->views + i;
        if (PyObject_GetBuffer(given->objects[i], view, i < count - outputs ? PyBUF_RECORDS_RO : PyBUF_RECORDS)) return 0;
        given->held++;
        if (view->ndim != 2 || view->format[0] != formats[i] || view->format[1] || view->strides[1] != view->itemsize ||
            view->shape[0] > INT32_MAX / 2 || view->shape[1] > INT32_MAX / 2)
            return 0;
        given->arrays[i] = (Array){view->buf, view->strides[0], (int)view->shape[0], (int)view->shape[1]};
    }
    return 1;
}

static PyObject *release(Arguments *given, int fit) {
    while (given->held) PyBuffer_Release(given->views + --given->held);
    if (fit) return Py_NewRef(Py_None);
    if (!PyErr_Occurred()) PyErr_SetString(PyExc_ValueError, "an array has another type or shape than the kernel takes");
    return NULL;
}

static int has_shape(Array array, int rows, int cols) { return array.rows == rows && array.cols == cols; }

static int is_plane(Array array) {
    return array.rows > 0 && array.cols >= LANES && array.rows <= SIDE_MAX && array.cols <= SIDE_MAX;
}

static PyObject *call_warp_bicubic(PyObject *module, PyObject *arguments) {
    Arguments given = {0};
    PyObject **o = given.objects;
    int fit = PyArg_ParseTuple(arguments, "OOOOO", o, o + 1, o + 2, o + 3, o + 4) && hold(&given, "BfffB", 1);
    Array *a = given.arrays, source = a[0], x = a[1], y = a[2], node_row = a[3], out = a[4];
    fit = fit && is_plane(source) && is_plane(out) && x.rows >= 2 && is_plane(x) && x.cols == out.cols &&
          has_shape(y, x.rows, x.cols) && has_shape(node_row, 1, out.rows);
    Py_BEGIN_ALLOW_THREADS
    if (fit) warp_bicubic(source, x, y, ROW(float, node_row, 0), out);
    Py_END_ALLOW_THREADS
    return release(&given, fit);
}

static PyObject *call_refine_matches(PyObject *module, PyObject *arguments) {
    Arguments given = {0};
    PyObject **o = given.objects;
    int iterations;
    float step_min;
    int fit = PyArg_ParseTuple(arguments, "OOOOOif", o, o + 1, o + 2, o + 3, o + 4, &iterations, &step_min) &&
              hold(&given, "BBffB", 2);
    Array *a = given.arrays, prev = a[0], next = a[1], points = a[2], guesses = a[3], found = a[4];
    fit = fit && is_plane(prev) && is_plane(next) && points.cols == 2 && has_shape(guesses, points.rows, 2) &&
          has_shape(found, 1, points.rows);
    Py_BEGIN_ALLOW_THREADS
    if (fit) refine_matches(prev, next, points, guesses, ROW(uint8_t, found, 0), iterations, step_min);
    Py_END_ALLOW_THREADS
    return release(&given, fit);
}

static PyObject *call_corner_strength(PyObject *module, PyObject *arguments) {
    Arguments given = {0};
    int fit = PyArg_ParseTuple(arguments, "OO", given.objects, given.objects + 1) && hold(&given, "Bf", 1);
    Array gray = given.arrays[0], out = given.arrays[1];
    if (!fit || !is_plane(gray) || !has_shape(out, gray.rows, gray.cols)) return release(&given, 0);
    int32_t *scratch = calloc(3 * (BLOCK + 1) * gray.cols, sizeof *scratch);
    if (!scratch) {
        PyErr_NoMemory();
        return release(&given, 0);
    }
    Py_BEGIN_ALLOW_THREADS
    corner_strength(gray, out, scratch);
    Py_END_ALLOW_THREADS
    free(scratch);
    return release(&given, 1);
}

static PyMethodDef functions[] = {
    {"warp_bicubic", call_warp_bicubic, METH_VARARGS, NULL},
    {"refine_matches", call_refine_matches, METH_VARARGS, NULL},
    {"corner_strength", call_corner_strength, METH_VARARGS, NULL},
    {0},
};
static PyModuleDef definition = {PyModuleDef_HEAD_INIT, .m_name = "_compiled", .m_methods = functions};

PyMODINIT_FUNC PyInit__compiled(void) {
    if (!__builtin_cpu_supports("avx2") || !__builtin_cpu_supports("fma")) {
        PyErr_SetString(PyExc_ImportError, "this processor has no AVX2");
        return NULL;
    }
    PyObject *module = PyModule_Create(&definition);
    if (module && (PyModule_AddIntMacro(module, LANES) || PyModule_AddIntMacro(module, SIDE_MAX) ||
                   PyModule_AddIntMacro(module, WINDOW) || PyModule_AddIntMacro(module, BORDER) ||
                   PyModule_AddIntMacro(module, BLOCK)))
        Py_CLEAR(module);
    return module;
}
