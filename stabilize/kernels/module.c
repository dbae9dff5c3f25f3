/* The kernels as a module of Python: arrays are checked here, and other threads run meanwhile. */
#include <Python.h>

#define WITHOUT_VECTORS /* this file must run on every processor */
#include "kernels.h"
#include "processor.h"

#define INTERFACE 13 /* as in __init__.py */
#define ARRAYS_MAX 9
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

/* Take the objects as arrays, one for each letter of `formats` (as in `struct`); the last `outputs` are written. */
static int hold(Arguments *given, const char *formats, int outputs) {
    for (int i = 0, count = (int)strlen(formats); i < count; i++) {
        Py_buffer *view = given->views + i;
        if (PyObject_GetBuffer(given->objects[i], view, i < count - outputs ? PyBUF_RECORDS_RO : PyBUF_RECORDS)) return 0;
        given->held++;
        if (view->ndim != 2 || !has_format(view, formats[i]) || view->strides[1] != view->itemsize ||
            view->shape[0] > INT32_MAX / 2 || view->shape[1] > INT32_MAX / 2)
            return 0;
        given->arrays[i] = (Array){view->buf, view->strides[0], (int)view->shape[0], (int)view->shape[1]};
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

static int are_matches(Array prev, Array next, Array one_each) {
    return prev.cols == 2 && has_shape(next, prev.rows, 2) && has_shape(one_each, 1, prev.rows);
}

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
    int fit = PyArg_ParseTuple(arguments, "OOOOfffff", o, o + 1, o + 2, o + 3, &how.node_px, &how.edge_px, &how.edge_weight,
                               &how.mismatch_discount, &how.enough) && hold(&given, "ffff", 1);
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

static PyObject *call_similarity_field(PyObject *module, PyObject *arguments) {
    Arguments given = {0};
    PyObject **o = given.objects;
    FieldMap map;
    int fit = PyArg_ParseTuple(arguments, "OOOi(dd)(dddd)(dd)(dd)", o, o + 1, o + 2, &map.wobble_cols, &map.half_width,
                               &map.half_height, &map.a, &map.b, &map.x, &map.y, &map.scale_x, &map.scale_y, &map.centre_x,
                               &map.centre_y) && hold(&given, "ddf", 1);
    Array *a = given.arrays, wobble = a[0], nodes = a[1], out = a[2];
    fit = fit && wobble.rows == 1 && map.wobble_cols >= 2 && wobble.cols / 4 >= map.wobble_cols && nodes.rows == 1 &&
          nodes.cols % 2 == 0 && has_shape(out, 1, nodes.cols) && reserve(&given, 2 * nodes.cols, sizeof(double));
    if (fit) similarity_field(wobble, nodes, out, map, given.scratch); /* too brief to release the GIL */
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

static PyObject *call_local_contrast(PyObject *module, PyObject *arguments) {
    Arguments given = {0};
    PyObject **o = given.objects;
    int reach;
    int fit = PyArg_ParseTuple(arguments, "OOi", o, o + 1, &reach) && hold(&given, "hh", 1);
    Array *a = given.arrays, level = a[0], out = a[1];
    fit = fit && level.rows > BORDER && level.cols > BORDER && reach >= 0 && reach <= BORDER &&
          has_shape(out, level.rows + 2 * BORDER, level.cols + 2 * BORDER) &&
          reserve(&given, level.cols + reach, 2 * sizeof(int32_t));
    Py_BEGIN_ALLOW_THREADS
    if (fit) local_contrast(level, out, reach, given.scratch);
    Py_END_ALLOW_THREADS
    return release(&given, fit);
}

static PyObject *call_refine_matches(PyObject *module, PyObject *arguments) {
    Arguments given = {0};
    PyObject **o = given.objects;
    Search s;
    int fit = PyArg_ParseTuple(arguments, "OOOOOOiiffffff", o, o + 1, o + 2, o + 3, o + 4, o + 5, &s.iterations, &s.edge,
                               &s.step_min, &s.scale, &s.locking, &s.noise, &s.correlation_min, &s.ratio2_max) &&
              hold(&given, "hhffff", 2);
    Array *a = given.arrays, prev = a[0], next = a[1], points = a[2], gain = a[3], guesses = a[4], out = a[5];
    fit = fit && is_plane(prev) && is_plane(next) && are_matches(points, guesses, gain) &&
          has_shape(out, points.rows, 5) && s.edge >= 0 && s.edge <= BORDER;
    Py_BEGIN_ALLOW_THREADS
    if (fit) refine_matches(prev, next, points, ROW(float, gain, 0), guesses, out, s);
    Py_END_ALLOW_THREADS
    return release(&given, fit);
}

static PyObject *call_combine_levels(PyObject *module, PyObject *arguments) {
    Arguments given = {0};
    PyObject **o = given.objects;
    ErrorModel m;
    int fit = PyArg_ParseTuple(arguments, "OOOOfffffff", o, o + 1, o + 2, o + 3, &m.correlation_min, &m.ratio_doubtful,
                               &m.ratio_max, &m.copied_noise, &m.still_max, &m.moving_px, &m.spread_min) &&
              hold(&given, "ffff", 1);
    Array *a = given.arrays, points = a[0], measured = a[1], by_level = a[2], out = a[3];
    fit = fit && points.cols == 2 && by_level.cols == 4 && by_level.rows > 0 && by_level.rows <= LEVELS_MAX &&
          measured.cols == 5 && measured.rows == (int64_t)by_level.rows * points.rows && has_shape(out, points.rows, 4);
    Py_BEGIN_ALLOW_THREADS
    if (fit) combine_levels(points, measured, by_level, m, out);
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
    fit = fit && is_grid(out, plane) && reserve(&given, 3 * (plane.cols + 1), sizeof(int64_t));
    Py_BEGIN_ALLOW_THREADS
    if (fit) area_means(plane, out, deep, given.scratch);
    Py_END_ALLOW_THREADS
    return release(&given, fit);
}

/* The next six keep the interpreter lock: they take less time than getting it back would. */
static PyObject *call_transfer_points(PyObject *module, PyObject *arguments) {
    Arguments given = {0};
    PyObject **o = given.objects;
    int fit = PyArg_ParseTuple(arguments, "OOO", o, o + 1, o + 2) && hold(&given, "ddd", 1);
    Array *a = given.arrays, H = a[0], points = a[1], out = a[2];
    fit = fit && has_shape(H, 1, 9) && points.cols == 2 && has_shape(out, points.rows, 2);
    if (fit) transfer_points(ROW(double, H, 0), points, out);
    return release(&given, fit);
}

static PyObject *call_transfer_errors(PyObject *module, PyObject *arguments) {
    Arguments given = {0};
    PyObject **o = given.objects;
    int fit = PyArg_ParseTuple(arguments, "OOOO", o, o + 1, o + 2, o + 3) && hold(&given, "dddd", 1);
    Array *a = given.arrays, H = a[0], prev = a[1], next = a[2], out = a[3];
    fit = fit && has_shape(H, 1, 9) && are_matches(prev, next, out);
    if (fit) transfer_errors(ROW(double, H, 0), prev, next, ROW(double, out, 0));
    return release(&given, fit);
}

static PyObject *call_sample_grids(PyObject *module, PyObject *arguments) {
    Arguments given = {0};
    PyObject **o = given.objects;
    int cols;
    double half_width, half_height;
    int fit = PyArg_ParseTuple(arguments, "OOOidd", o, o + 1, o + 2, &cols, &half_width, &half_height) &&
              hold(&given, "ddd", 1);
    Array *a = given.arrays, grids = a[0], points = a[1], out = a[2];
    fit = fit && cols >= 2 && cols <= grids.cols / 4 && points.rows == grids.rows && points.cols % 2 == 0 &&
          has_shape(out, points.rows, points.cols);
    if (fit) sample_grids(grids, cols, points, half_width, half_height, out);
    return release(&given, fit);
}

static PyObject *call_fit_group(PyObject *module, PyObject *arguments) {
    Arguments given = {0};
    PyObject **o = given.objects;
    int fit = PyArg_ParseTuple(arguments, "OOOOO", o, o + 1, o + 2, o + 3, o + 4) && hold(&given, "ddddd", 1);
    Array *a = given.arrays, prev = a[0], next = a[1], trust = a[2], scales = a[3], H = a[4];
    fit = fit && are_matches(prev, next, trust) && prev.rows > 0 && scales.rows == 1 && has_shape(H, 1, 9) &&
          reserve(&given, prev.rows, 2 * sizeof(double));
    if (fit) fit_group(prev, next, ROW(double, trust, 0), scales, ROW(double, H, 0), given.scratch);
    return release(&given, fit);
}

static PyObject *call_score_similarities(PyObject *module, PyObject *arguments) {
    Arguments given = {0};
    PyObject **o = given.objects;
    int fit = PyArg_ParseTuple(arguments, "OOOOO", o, o + 1, o + 2, o + 3, o + 4) && hold(&given, "ddddf", 1);
    Array *a = given.arrays, prev = a[0], flow = a[1], tolerance2 = a[2], similarities = a[3], nearness = a[4];
    fit = fit && are_matches(prev, flow, tolerance2) && prev.rows > 0 && similarities.cols == 4 &&
          has_shape(nearness, similarities.rows, prev.rows) && reserve(&given, prev.rows, 5 * sizeof(float));
    if (fit) score_similarities(prev, flow, ROW(double, tolerance2, 0), similarities, nearness, given.scratch);
    return release(&given, fit);
}

static PyObject *call_fit_homography(PyObject *module, PyObject *arguments) {
    Arguments given = {0};
    PyObject **o = given.objects;
    FitLimits l;
    int fit = PyArg_ParseTuple(arguments, "OOOOOOOOddddddd", o, o + 1, o + 2, o + 3, o + 4, o + 5, o + 6, o + 7, &l.growth,
                               &l.sigmas, &l.scale2_min, &l.scale2_max, &l.model_error2, &l.ridge, &l.term_ridge) &&
              hold(&given, "dddddddd", 3);
    Array *a = given.arrays, prev = a[0], next = a[1], trust = a[2], prior = a[3], scales2 = a[4], residual = a[5];
    Array weight = a[6], equations = a[7];
    int terms = trust.rows - 2;
    fit = fit && are_matches(prev, next, weight) && terms >= 0 && terms <= TERMS_MAX && trust.cols == prev.rows &&
          has_shape(prior, 8, 8) && scales2.rows == 1 && has_shape(residual, prev.rows, 2) &&
          has_shape(equations, 9 + 2 * terms, 8 + 2 * terms);
    int definite = fit && fit_homography(prev, next, trust, prior, scales2, l, residual, ROW(double, weight, 0), equations);
    Py_XDECREF(release(&given, fit));
    return fit ? PyBool_FromLong(definite) : NULL;
}

static PyObject *call_fit_mesh(PyObject *module, PyObject *arguments) {
    Arguments given = {0};
    PyObject **o = given.objects;
    int fit = PyArg_ParseTuple(arguments, "OOOOOO", o, o + 1, o + 2, o + 3, o + 4, o + 5) && hold(&given, "dddddd", 1);
    Array *a = given.arrays, points = a[0], residuals = a[1], trust = a[2], scales = a[3], bending = a[4], values = a[5];
    int cols = bending.cols / 2, definite;
    fit = fit && are_matches(points, residuals, trust) && scales.rows == 1 && cols >= 2 && bending.rows >= 2 * cols &&
          has_shape(values, 2, bending.rows) && reserve(&given, bending.rows, (bending.cols + 2) * sizeof(double));
    Py_BEGIN_ALLOW_THREADS
    definite = fit && fit_mesh(points, residuals, ROW(double, trust, 0), scales, bending, values, given.scratch);
    Py_END_ALLOW_THREADS
    Py_XDECREF(release(&given, fit));
    return fit ? PyBool_FromLong(definite) : NULL;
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

static PyObject *call_interior_point(PyObject *module, PyObject *arguments) {
    Arguments given = {0};
    PyObject **o = given.objects;
    Programme p;
    int fit = PyArg_ParseTuple(arguments, "OOOOOOiddd", o, o + 1, o + 2, o + 3, o + 4, o + 5, &p.iterations,
                               &p.tolerance, &p.step_fraction, &p.regularisation) &&
              hold(&given, "dddddd", 1);
    Array *a = given.arrays, state = a[5];
    p.band = a[0], p.gradient = a[1], p.rows = a[2], p.limit = a[3], p.compliance = a[4];
    int64_t bounds = (int64_t)p.limit.rows * p.limit.cols;
    fit = fit && bounds > 0 && p.band.cols >= 4 && p.band.rows == 4 * (int64_t)p.limit.rows &&
          has_shape(p.gradient, 1, p.band.rows) && p.rows.rows == p.limit.rows &&
          p.rows.cols == 4 * (int64_t)p.limit.cols && p.compliance.rows == 1 && p.compliance.cols == bounds &&
          state.rows == 1 && state.cols == p.band.rows + 2 * bounds &&
          reserve(&given, (size_t)p.band.rows * (p.band.cols + 2) + 7 * (size_t)bounds, sizeof(double));
    int has_converged = 0;
    Py_BEGIN_ALLOW_THREADS
    if (fit) has_converged = interior_point(p, ROW(double, state, 0), given.scratch);
    Py_END_ALLOW_THREADS
    Py_XDECREF(release(&given, fit));
    return fit ? PyBool_FromLong(has_converged) : NULL;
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
    {"similarity_field", call_similarity_field, METH_VARARGS, NULL},
    {"extend_flow", call_extend_flow, METH_VARARGS, NULL},
    {"compare_images", call_compare_images, METH_VARARGS, NULL},
    {"local_contrast", call_local_contrast, METH_VARARGS, NULL},
    {"refine_matches", call_refine_matches, METH_VARARGS, NULL},
    {"combine_levels", call_combine_levels, METH_VARARGS, NULL},
    {"strongest_corners", call_strongest_corners, METH_VARARGS, NULL},
    {"block_means", call_block_means, METH_VARARGS, NULL},
    {"area_means", call_area_means, METH_VARARGS, NULL},
    {"transfer_points", call_transfer_points, METH_VARARGS, NULL},
    {"transfer_errors", call_transfer_errors, METH_VARARGS, NULL},
    {"sample_grids", call_sample_grids, METH_VARARGS, NULL},
    {"fit_group", call_fit_group, METH_VARARGS, NULL},
    {"score_similarities", call_score_similarities, METH_VARARGS, NULL},
    {"fit_homography", call_fit_homography, METH_VARARGS, NULL},
    {"fit_mesh", call_fit_mesh, METH_VARARGS, NULL},
    {"band_factorise", call_band_factorise, METH_VARARGS, NULL},
    {"band_solve", call_band_solve, METH_VARARGS, NULL},
    {"interior_point", call_interior_point, METH_VARARGS, NULL},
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
