/* The kernels as a module of Python: arrays are checked here, and other threads run meanwhile. */
#include <Python.h>

#define WITHOUT_VECTORS /* this file must run on every processor */
#include "kernels.h"
#include "processor.h"

#define INTERFACE 20 /* as in __init__.py */
#define ARRAYS_MAX (5 + 2 * LEVELS_MAX)
#define SIDE_MAX 32000 /* coordinates have 16 bits */

typedef struct {
    PyObject *objects[ARRAYS_MAX];
    Py_buffer views[ARRAYS_MAX];
    Array arrays[ARRAYS_MAX];
    int held;
    void *scratch;
} Arguments;

/* Where `long` has 32 bits, as on Windows, numpy may call its int32 that. */
static int has_format(const Py_buffer *view, char letter) {
    return (view->format[0] == letter || (letter == 'i' && view->format[0] == 'l' && sizeof(long) == sizeof(int))) &&
           !view->format[1];
}

/* Take the objects as arrays, one for each letter of `formats` (as in `struct`); the last `outputs` are written.
 * An array of one dimension becomes a single row.
 */
static int hold(Arguments *given, const char *formats, int outputs) {
    for (int i = 0, count = (int)strlen(formats); i < count; i++) {
        Py_buffer *view = given->views + i;
        if (PyObject_GetBuffer(given->objects[i], view, i < count - outputs ? PyBUF_RECORDS_RO : PyBUF_RECORDS)) return 0;
        given->held++;
        if (view->ndim < 1 || view->ndim > 2) return 0;
        Py_ssize_t rows = view->ndim == 2 ? view->shape[0] : 1, cols = view->shape[view->ndim - 1], stride = view->strides[0];
        if (cols > 1 && view->strides[view->ndim - 1] != view->itemsize) return 0;
        if (!has_format(view, formats[i])) return 0;
        if (rows > INT32_MAX / 2 || cols > INT32_MAX / 2) return 0;
        given->arrays[i] = (Array){view->buf, stride, (int)rows, (int)cols};
    }
    return 1;
}

/* Room for a kernel's own use, filled with zeros. */
static int reserve(Arguments *given, size_t count, size_t size) {
    given->scratch = calloc(count, size);
    if (!given->scratch) PyErr_NoMemory();
    return given->scratch != NULL;
}

static PyObject *release(Arguments *given, int fit) {
    free(given->scratch);
    while (given->held) PyBuffer_Release(given->views + --given->held);
    if (fit) return Py_NewRef(Py_None);
    if (!PyErr_Occurred()) PyErr_SetString(PyExc_ValueError, "an array has another type or shape than the kernel takes");
    return NULL;
}

static int has_shape(Array array, int rows, int cols) { return array.rows == rows && array.cols == cols; }

static int is_plane(Array array) {
    return array.rows > 0 && array.cols >= LANES && array.rows <= SIDE_MAX && array.cols <= SIDE_MAX;
}

static PyObject *call_warp_plane(PyObject *arguments, int linear) {
    Arguments given = {0};
    PyObject **o = given.objects;
    Sampling how = {0, linear};
    int fit = PyArg_ParseTuple(arguments, "OOOOOOp", o, o + 1, o + 2, o + 3, o + 4, o + 5, &how.deep) &&
              hold(&given, how.deep ? "HffffH" : "BffffB", 1);
    Array *a = given.arrays, source = a[0], x = a[1], y = a[2], node_row = a[3], node_col = a[4], out = a[5];
    fit = fit && is_plane(source) && is_plane(out) && x.rows >= 2 && x.cols >= 2 && has_shape(y, x.rows, x.cols) &&
          has_shape(node_row, 1, out.rows) && has_shape(node_col, 1, out.cols) &&
          reserve(&given, 10 * (out.cols + 2 * LANES), sizeof(float));
    Py_BEGIN_ALLOW_THREADS
    if (fit) warp_plane(source, x, y, ROW(float, node_row, 0), ROW(float, node_col, 0), out, how, given.scratch);
    Py_END_ALLOW_THREADS
    return release(&given, fit);
}

static PyObject *call_warp_bicubic(PyObject *module, PyObject *arguments) { return call_warp_plane(arguments, 0); }
static PyObject *call_warp_bilinear(PyObject *module, PyObject *arguments) { return call_warp_plane(arguments, 1); }

static PyObject *call_warp_sphere(PyObject *module, PyObject *arguments) {
    Arguments given = {0};
    PyObject **o = given.objects;
    SphereMap map;
    Sampling how;
    int fit = PyArg_ParseTuple(arguments, "OOO(ff)(ff)Opp", o, o + 1, o + 2, &map.scale_x, &map.scale_y, &map.centre_x,
                               &map.centre_y, o + 3, &how.deep, &how.linear) && hold(&given, how.deep ? "HffH" : "BffB", 1);
    Array *a = given.arrays, source = a[0], out = a[3];
    map.of_columns = a[1], map.of_rows = a[2];
    fit = fit && is_plane(source) && is_plane(out) && has_shape(map.of_columns, 3, out.cols) &&
          has_shape(map.of_rows, 4, out.rows) && reserve(&given, 14 * (out.cols + 2 * LANES), sizeof(float));
    Py_BEGIN_ALLOW_THREADS
    if (fit) warp_sphere(source, map, out, how, given.scratch);
    Py_END_ALLOW_THREADS
    return release(&given, fit);
}

static PyObject *call_blend_plane(PyObject *module, PyObject *arguments) {
    Arguments given = {0};
    PyObject **o = given.objects;
    Siting across, down;
    Sampling how;
    float least;
    int fit = PyArg_ParseTuple(arguments, "OOOOO(fff)(fff)ppf", o, o + 1, o + 2, o + 3, o + 4, &across.first, &across.step,
                               &across.length, &down.first, &down.step, &down.length, &how.deep, &how.linear, &least) &&
              hold(&given, how.deep ? "HfffH" : "BfffB", 1);
    Array *a = given.arrays, source = a[0], x = a[1], y = a[2], opacity = a[3], out = a[4];
    fit = fit && is_plane(source) && is_plane(out) && x.rows >= 2 && x.cols >= 2 && has_shape(y, x.rows, x.cols) &&
          opacity.rows >= 2 && opacity.cols >= 2 && reserve(&given, 11 * (out.cols + 2 * LANES), sizeof(float));
    Py_BEGIN_ALLOW_THREADS
    if (fit) blend_plane(source, x, y, opacity, out, across, down, how, least, given.scratch);
    Py_END_ALLOW_THREADS
    return release(&given, fit);
}

static int is_image(Array array) {
    return array.rows > 0 && array.cols > 0 && array.rows <= SIDE_MAX && array.cols <= SIDE_MAX;
}

static int is_subsampling(Subsampling axis) { return (axis.shift == 0 || axis.shift == 1) && axis.siting >= 0 && axis.siting <= 2; }

static PyObject *call_apply_lut(PyObject *module, PyObject *arguments) {
    Arguments given = {0};
    PyObject **o = given.objects;
    ColourLut lut;
    Subsampling across, down;
    int fit = PyArg_ParseTuple(arguments, "OOOOOOOOO(ii)(ii)i", o, o + 1, o + 2, o + 3, o + 4, o + 5, o + 6, o + 7, o + 8,
                               &across.shift, &across.siting, &down.shift, &down.siting, &lut.bits) &&
              hold(&given, lut.bits > 8 ? "HHHfffHHH" : "BBBfffBBB", 3);
    Array *in = given.arrays, *out = given.arrays + 6, cube = given.arrays[5];
    lut.matrices = given.arrays[3], lut.curves = given.arrays[4];
    lut.cube = (const float *)cube.data, lut.nodes = (int)lround(cbrt(cube.rows));
    fit = fit && is_subsampling(across) && is_subsampling(down) && lut.bits >= 8 && lut.bits <= 16 && is_image(in[0]) &&
          has_shape(in[1], (in[0].rows + down.shift) >> down.shift, (in[0].cols + across.shift) >> across.shift) &&
          has_shape(in[2], in[1].rows, in[1].cols) && has_shape(lut.matrices, 6, 4) && lut.curves.rows == 3 &&
          lut.nodes <= 256 && has_shape(cube, lut.nodes * lut.nodes * lut.nodes, 4) && cube.stride == 4 * sizeof(float);
    for (int c = 0; c < 3; c++) fit = fit && has_shape(out[c], in[c].rows, in[c].cols);
    fit = fit && reserve(&given, 4 * LUT_ROW(in[0].cols), sizeof(float));
    Py_BEGIN_ALLOW_THREADS
    if (fit) apply_lut(lut, in, out, across, down, given.scratch);
    Py_END_ALLOW_THREADS
    return release(&given, fit);
}

static PyObject *call_push_pull(PyObject *module, PyObject *arguments) {
    Arguments given = {0};
    PyObject **o = given.objects;
    float known;
    int fit = PyArg_ParseTuple(arguments, "OOOf", o, o + 1, o + 2, &known) && hold(&given, "fff", 1);
    Array *a = given.arrays, values = a[0], weight = a[1], out = a[2];
    fit = fit && is_image(weight) && values.cols == weight.cols && values.rows % weight.rows == 0 &&
          has_shape(out, values.rows, values.cols) &&
          reserve(&given, PUSH_PULL_SCRATCH(weight.rows, weight.cols, values.rows / weight.rows), sizeof(float));
    Py_BEGIN_ALLOW_THREADS
    if (fit) push_pull(values, weight, out, known, given.scratch);
    Py_END_ALLOW_THREADS
    return release(&given, fit);
}

static PyObject *call_sample_bilinear(PyObject *module, PyObject *arguments) {
    Arguments given = {0};
    PyObject **o = given.objects;
    float scale, offset;
    int fit = PyArg_ParseTuple(arguments, "OOOOff", o, o + 1, o + 2, o + 3, &scale, &offset) && hold(&given, "ffff", 1);
    Array *a = given.arrays, image = a[0], x = a[1], y = a[2], out = a[3];
    fit = fit && is_image(image) && image.rows >= 2 && image.cols >= 2 && has_shape(x, out.rows, out.cols) &&
          has_shape(y, out.rows, out.cols);
    Py_BEGIN_ALLOW_THREADS
    if (fit) sample_bilinear(image, x, y, out, scale, offset);
    Py_END_ALLOW_THREADS
    return release(&given, fit);
}

static PyObject *call_locate_nodes(PyObject *module, PyObject *arguments) {
    Arguments given = {0};
    PyObject **o = given.objects;
    float first, last_x, last_y;
    int fit = PyArg_ParseTuple(arguments, "OOfff", o, o + 1, &first, &last_x, &last_y) && hold(&given, "ff", 1);
    Array field = given.arrays[0], out = given.arrays[1];
    fit = fit && is_image(field) && is_image(out) && field.rows >= 2 && field.cols >= 4 && field.cols % 2 == 0 &&
          out.rows >= 6 && out.rows % 3 == 0 && out.cols >= 2 && reserve(&given, 6 * out.cols, sizeof(float));
    Py_BEGIN_ALLOW_THREADS
    if (fit) locate_nodes(field, out, first, last_x, last_y, given.scratch);
    Py_END_ALLOW_THREADS
    return release(&given, fit);
}

static PyObject *call_add_to_gap(PyObject *module, PyObject *arguments) {
    Arguments given = {0};
    PyObject **o = given.objects;
    GapWeights how;
    int fit = PyArg_ParseTuple(arguments, "OOOOffff", o, o + 1, o + 2, o + 3, &how.node_px, &how.edge_px, &how.edge_weight,
                               &how.enough) && hold(&given, "ffff", 1);
    Array *a = given.arrays, depth = a[0], confidence = a[1], offset = a[2], state = a[3];
    fit = fit && depth.rows >= 2 && depth.cols >= 2 && has_shape(confidence, depth.rows, depth.cols) &&
          has_shape(offset, depth.rows, depth.cols) && state.rows == 7;
    Py_BEGIN_ALLOW_THREADS
    if (fit) add_to_gap(depth, confidence, offset, state, how);
    Py_END_ALLOW_THREADS
    return release(&given, fit);
}

static PyObject *call_add_grid(PyObject *module, PyObject *arguments) {
    Arguments given = {0};
    PyObject **o = given.objects;
    int deep, fit = PyArg_ParseTuple(arguments, "OOp", o, o + 1, &deep) && hold(&given, deep ? "fH" : "fB", 1);
    Array grid = given.arrays[0], plane = given.arrays[1];
    fit = fit && grid.rows >= 2 && grid.cols >= 2 && is_plane(plane) && reserve(&given, 2 * plane.cols, sizeof(float));
    Py_BEGIN_ALLOW_THREADS
    if (fit) add_grid(grid, plane, deep, given.scratch);
    Py_END_ALLOW_THREADS
    return release(&given, fit);
}

static PyObject *call_extend_flow(PyObject *module, PyObject *arguments) {
    Arguments given = {0};
    PyObject **o = given.objects;
    float flow_max, residual_levels, known;
    int fit = PyArg_ParseTuple(arguments, "OOOOfff", o, o + 1, o + 2, o + 3, &flow_max, &residual_levels, &known) &&
              hold(&given, "ffff", 1);
    Array *a = given.arrays, before = a[0], after = a[1], overlap = a[2], flow = a[3];
    int rows = before.rows, cols = before.cols;
    fit = fit && is_image(before) && rows >= 2 && cols >= 2 && has_shape(after, rows, cols) && has_shape(overlap, rows, cols) &&
          has_shape(flow, rows, 2 * cols) && reserve(&given, PUSH_PULL_SCRATCH(rows, cols, 2 + 5), sizeof(float));
    Py_BEGIN_ALLOW_THREADS
    if (fit) extend_flow(before, after, overlap, flow, flow_max, residual_levels, known, given.scratch);
    Py_END_ALLOW_THREADS
    return release(&given, fit);
}

static PyObject *call_compare_images(PyObject *module, PyObject *arguments) {
    Arguments given = {0};
    PyObject **o = given.objects;
    Comparison how;
    int fit = PyArg_ParseTuple(arguments, "OOOOff(ff)(ff)(ff)fffi", o, o + 1, o + 2, o + 3, &how.offset_max,
                               &how.partial_confidence, how.partial_ramp, how.partial_ramp + 1, how.similarity_ramp,
                               how.similarity_ramp + 1, how.overlap_ramp, how.overlap_ramp + 1, &how.window_side,
                               &how.residual_levels, &how.known, &how.exposure_blocks) && hold(&given, "ffff", 1);
    Array *a = given.arrays, first = a[0], second = a[1], both = a[2], out = a[3];
    int rows = both.rows, cols = both.cols;
    fit = fit && is_image(both) && rows >= 3 && cols >= 3 && has_shape(first, rows, cols) && has_shape(second, rows, cols) &&
          has_shape(out, 2 * rows, cols) && how.exposure_blocks % 2 == 1 &&
          reserve(&given, PUSH_PULL_SCRATCH(rows, cols, 3) + how.exposure_blocks, sizeof(float));
    Py_BEGIN_ALLOW_THREADS
    if (fit) compare_images(first, second, both, out, how, given.scratch);
    Py_END_ALLOW_THREADS
    return release(&given, fit);
}

/* Parse the first `fixed` arguments by a format, and append all others to the objects, after the first `held`. Returns
 * how many those are; 0 on failure. `formats` gets a letter for each.
 */
static int parse_with_levels(PyObject *arguments, int fixed, Arguments *given, int held, char *formats, const char *format, ...) {
    Py_ssize_t count = PyTuple_Size(arguments) - fixed;
    PyObject *head = count > 0 && count <= 2 * LEVELS_MAX ? PyTuple_GetSlice(arguments, 0, fixed) : NULL;
    if (!head) return 0;
    va_list targets;
    va_start(targets, format);
    int is_parsed = PyArg_VaParse(head, format, targets);
    va_end(targets);
    Py_DECREF(head); /* `arguments` keeps the objects alive */
    for (int i = 0; i < count; i++) given->objects[held + i] = PyTuple_GetItem(arguments, fixed + i), formats[held + i] = 'h';
    return is_parsed ? (int)count : 0;
}

static PyObject *call_contrast_pyramid(PyObject *module, PyObject *arguments) {
    Arguments given = {0};
    PyObject **o = given.objects;
    char formats[ARRAYS_MAX + 1] = "Bhi";
    int levels = parse_with_levels(arguments, 3, &given, 3, formats, "OOO", o, o + 1, o + 2);
    int fit = levels && hold(&given, formats, levels);
    Array *a = given.arrays, gray = a[0], logarithm = a[1], reach = a[2], *out = a + 3;
    fit = fit && is_image(gray) && has_shape(logarithm, 1, 256) && reach.rows == 1 && reach.cols >= levels;
    size_t samples = 2 * ((size_t)gray.cols + 2 * BORDER);
    for (int i = 0, rows = gray.rows, cols = gray.cols; fit && i < levels; i++, rows = (rows + 1) / 2, cols = (cols + 1) / 2) {
        fit = rows >= 2 && cols >= 2 && has_shape(out[i], rows + 2 * BORDER, cols + 2 * BORDER) &&
              ROW(int, reach, 0)[i] >= 0 && ROW(int, reach, 0)[i] <= BORDER;
        samples += (size_t)rows * cols;
    }
    fit = fit && reserve(&given, samples, sizeof(int16_t));
    Py_BEGIN_ALLOW_THREADS
    if (fit) contrast_pyramid(gray, ROW(int16_t, logarithm, 0), ROW(int, reach, 0), out, levels, given.scratch);
    Py_END_ALLOW_THREADS
    return release(&given, fit);
}

static PyObject *call_measure_levels(PyObject *module, PyObject *arguments) {
    Arguments given = {0};
    PyObject **o = given.objects;
    Search s;
    char formats[ARRAYS_MAX + 1] = "fffff";
    int images = parse_with_levels(arguments, 6, &given, 5, formats, "OOOOO(iffffff)", o, o + 1, o + 2, o + 3, o + 4, &s.iterations,
                                   &s.step_min, &s.swing, &s.damping, &s.locking, &s.correlation_min, &s.ratio2_max);
    int levels = images / 2, fit = images && images % 2 == 0 && hold(&given, formats, 0);
    Array *a = given.arrays, points = a[0], gain = a[1], by_level = a[2], guesses = a[3], out = a[4];
    Array *prev = a + 5, *next = prev + levels;
    fit = fit && !given.views[3].readonly && !given.views[4].readonly && points.cols == 2 &&
          has_shape(guesses, points.rows, 2) && has_shape(gain, 1, points.rows) &&
          by_level.rows >= levels && by_level.cols == 2 && out.cols == 5 && out.rows == (int64_t)levels * points.rows;
    for (int level = 0; fit && level < levels; level++)
        fit = is_plane(prev[level]) && is_plane(next[level]) && ROW(float, by_level, level)[0] >= 0 &&
              ROW(float, by_level, level)[0] <= BORDER;
    Py_BEGIN_ALLOW_THREADS
    for (int level = levels - 1; fit && level >= 0; level--) {
        Search on_level = s;
        Array measured = {(char *)ROW(float, out, level * points.rows), out.stride, points.rows, out.cols};
        on_level.edge = (int)ROW(float, by_level, level)[0], on_level.noise = ROW(float, by_level, level)[1];
        on_level.scale = (float)(1 << level), on_level.step_min *= 1 + level;
        refine_matches(prev[level], next[level], points, ROW(float, gain, 0), guesses, measured, on_level);
    }
    Py_END_ALLOW_THREADS
    return release(&given, fit);
}

/* Whether a plane can be divided into so many cells. */
static int is_grid(Array cells, Array plane) {
    return is_plane(plane) && cells.rows > 0 && cells.cols > 0 && cells.rows <= plane.rows && cells.cols <= plane.cols;
}

static PyObject *call_strongest_corners(PyObject *module, PyObject *arguments) {
    Arguments given = {0};
    PyObject **o = given.objects;
    int margin;
    int fit = PyArg_ParseTuple(arguments, "OOOi", o, o + 1, o + 2, &margin) && hold(&given, "Bfi", 2);
    Array *a = given.arrays, gray = a[0], best = a[1], places = a[2];
    fit = fit && is_grid(best, gray) && has_shape(places, best.rows, best.cols) && margin > BLOCK / 2 &&
          reserve(&given, 3 * (BLOCK + 2) * gray.cols, sizeof(int32_t));
    Py_BEGIN_ALLOW_THREADS
    if (fit) strongest_corners(gray, margin, best, places, given.scratch);
    Py_END_ALLOW_THREADS
    return release(&given, fit);
}

static PyObject *call_block_means(PyObject *module, PyObject *arguments) {
    Arguments given = {0};
    PyObject **o = given.objects;
    int fit = PyArg_ParseTuple(arguments, "OO", o, o + 1) && hold(&given, "BB", 1);
    Array *a = given.arrays, plane = a[0], out = a[1];
    fit = fit && is_grid(out, plane) && plane.rows / out.rows == plane.cols / out.cols &&
          plane.rows / out.rows <= MEAN_SIDE_MAX && reserve(&given, plane.cols, sizeof(uint16_t));
    Py_BEGIN_ALLOW_THREADS
    if (fit) block_means(plane, out, given.scratch);
    Py_END_ALLOW_THREADS
    return release(&given, fit);
}

static PyObject *call_area_means(PyObject *module, PyObject *arguments) {
    Arguments given = {0};
    PyObject **o = given.objects;
    int deep;
    int fit = PyArg_ParseTuple(arguments, "OOp", o, o + 1, &deep) && hold(&given, deep ? "HH" : "BB", 1);
    Array *a = given.arrays, plane = a[0], out = a[1];
    fit = fit && is_grid(out, plane) &&
          reserve(&given, plane.cols + (size_t)(AREA_TAPS(plane.cols, out.cols) + 2) * (out.cols + 9), sizeof(float));
    Py_BEGIN_ALLOW_THREADS
    if (fit) area_means(plane, out, deep, given.scratch);
    Py_END_ALLOW_THREADS
    return release(&given, fit);
}

static PyObject *call_band_factorise(PyObject *module, PyObject *arguments) {
    Arguments given = {0};
    PyObject **o = given.objects;
    int fit = PyArg_ParseTuple(arguments, "O", o) && hold(&given, "d", 1);
    Array *a = given.arrays, band = a[0];
    fit = fit && band.cols > 0;
    int definite;
    Py_BEGIN_ALLOW_THREADS
    definite = fit && band_factorise(band);
    Py_END_ALLOW_THREADS
    Py_XDECREF(release(&given, fit));
    return fit ? PyBool_FromLong(definite) : NULL;
}

static PyObject *call_band_solve(PyObject *module, PyObject *arguments) {
    Arguments given = {0};
    PyObject **o = given.objects;
    int fit = PyArg_ParseTuple(arguments, "OO", o, o + 1) && hold(&given, "dd", 1);
    Array *a = given.arrays, factor = a[0], x = a[1];
    fit = fit && factor.cols > 0 && x.cols == factor.rows;
    Py_BEGIN_ALLOW_THREADS
    for (int row = 0; fit && row < x.rows; row++) band_solve(factor, ROW(double, x, row));
    Py_END_ALLOW_THREADS
    return release(&given, fit);
}

static PyMethodDef functions[] = {
    {"warp_bicubic", call_warp_bicubic, METH_VARARGS, NULL},
    {"warp_bilinear", call_warp_bilinear, METH_VARARGS, NULL},
    {"warp_sphere", call_warp_sphere, METH_VARARGS, NULL},
    {"blend_plane", call_blend_plane, METH_VARARGS, NULL},
    {"apply_lut", call_apply_lut, METH_VARARGS, NULL},
    {"push_pull", call_push_pull, METH_VARARGS, NULL},
    {"sample_bilinear", call_sample_bilinear, METH_VARARGS, NULL},
    {"locate_nodes", call_locate_nodes, METH_VARARGS, NULL},
    {"add_to_gap", call_add_to_gap, METH_VARARGS, NULL},
    {"add_grid", call_add_grid, METH_VARARGS, NULL},
    {"extend_flow", call_extend_flow, METH_VARARGS, NULL},
    {"compare_images", call_compare_images, METH_VARARGS, NULL},
    {"contrast_pyramid", call_contrast_pyramid, METH_VARARGS, NULL},
    {"measure_levels", call_measure_levels, METH_VARARGS, NULL},
    {"strongest_corners", call_strongest_corners, METH_VARARGS, NULL},
    {"block_means", call_block_means, METH_VARARGS, NULL},
    {"area_means", call_area_means, METH_VARARGS, NULL},
    {"band_factorise", call_band_factorise, METH_VARARGS, NULL},
    {"band_solve", call_band_solve, METH_VARARGS, NULL},
    {0},
};
static PyModuleDef definition = {PyModuleDef_HEAD_INIT, .m_name = "_compiled", .m_methods = functions};

PyMODINIT_FUNC PyInit__compiled(void) {
    if (!processor_is_supported()) {
        PyErr_SetString(PyExc_ImportError, "the processor has no " INSTRUCTION_SET);
        return NULL;
    }
    PyObject *module = PyModule_Create(&definition);
    if (module && (PyModule_AddIntMacro(module, LANES) || PyModule_AddIntMacro(module, SIDE_MAX) ||
                   PyModule_AddIntMacro(module, WINDOW) || PyModule_AddIntMacro(module, BORDER) ||
                   PyModule_AddIntMacro(module, BLOCK) || PyModule_AddIntMacro(module, MEAN_SIDE_MAX) ||
                   PyModule_AddIntMacro(module, INTERFACE) || PyModule_AddStringMacro(module, INSTRUCTION_SET)))
        Py_CLEAR(module);
    return module;
}
