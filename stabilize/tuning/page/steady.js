// The steady picture, warped by the GPU: two triangles for each cell of the field that `render` uses.

const VERTICES = `#version 300 es
uniform highp sampler2D field;
uniform mat2 turn;
out vec2 source;
void main() {
  ivec2 cells = textureSize(field, 0) - 1;
  int cell = gl_VertexID / 6, corner = gl_VertexID % 3 + gl_VertexID % 6 / 3;
  ivec2 node = ivec2(cell % cells.x + (corner & 1), cell / cells.x + (corner >> 1));
  source = texelFetch(field, node, 0).xy;
  gl_Position = vec4((vec2(node) / vec2(cells) - 0.5) * turn * vec2(2, -2), 0, 1);
}`;
const PIXELS = `#version 300 es
precision highp float;
uniform sampler2D picture;
uniform int border;
in vec2 source;
out vec4 colour;
void main() {
  colour = textureLod(picture, source, 0.0);
  bool beyond = any(lessThan(source, vec2(0))) || any(greaterThan(source, vec2(1)));
  if (beyond && border == 1) colour = vec4(0, 0, 0, 1);
  if (beyond && border == 3) colour = mix(colour, vec4(0.5, 0.5, 0.5, 1), mod(gl_FragCoord.x + gl_FragCoord.y, 16.0) < 8.0 ? 0.75 : 0.55);
}`;
// Beyond the frame: its edge, black, the mirrored frame, and hatching where only `render` looks into other frames.
const BORDERS = { crop: 0, black: 1, mirror: 2, blur: 2, fill: 3 };

export class Steady {
  #gl; #at = {}; #canvas; #clip; #shown = null;

  constructor(canvas, clip) {
    [this.#canvas, this.#clip] = [canvas, clip];
    const gl = this.#gl = canvas.getContext("webgl2", { antialias: false, depth: false });
    if (!gl) throw new Error("The output preview needs WebGL 2. Enable it, or use another browser.");
    const program = gl.createProgram();
    for (const [kind, text] of [[gl.VERTEX_SHADER, VERTICES], [gl.FRAGMENT_SHADER, PIXELS]]) {
      const shader = gl.createShader(kind);
      gl.shaderSource(shader, text);
      gl.compileShader(shader);
      gl.attachShader(program, shader);
    }
    gl.linkProgram(program);
    if (!gl.getProgramParameter(program, gl.LINK_STATUS)) throw new Error(`WebGL: ${gl.getProgramInfoLog(program)}`);
    gl.useProgram(program);
    for (const name of ["picture", "field", "turn", "border"]) this.#at[name] = gl.getUniformLocation(program, name);
    [[gl.LINEAR, "picture"], [gl.NEAREST, "field"]].forEach(([filter, name], unit) => {
      gl.activeTexture(gl.TEXTURE0 + unit);
      gl.bindTexture(gl.TEXTURE_2D, gl.createTexture());
      for (const way of [gl.TEXTURE_MIN_FILTER, gl.TEXTURE_MAG_FILTER]) gl.texParameteri(gl.TEXTURE_2D, way, filter);
      for (const way of [gl.TEXTURE_WRAP_S, gl.TEXTURE_WRAP_T]) gl.texParameteri(gl.TEXTURE_2D, way, gl.CLAMP_TO_EDGE);
      gl.uniform1i(this.#at[name], unit);
    });
  }

  // A frame for which there is no path.
  drawUnchanged(bitmap) {
    const { width, height } = this.#clip;
    this.draw(bitmap, new Float32Array([0, 0, 1, 0, 0, 1, 1, 1]), { nodes: [2, 2], output: { width, height, border: "crop" } });
  }

  // A frame by the field of a path with these facts, at `scale` times the size of its bitmap.
  draw(bitmap, field, { nodes, output }, scale = 1) {
    const gl = this.#gl, mode = BORDERS[output.borrows ? "fill" : output.border], { width, height, rotation } = this.#clip;
    const size = [(bitmap.width * output.width) / width, (bitmap.height * output.height) / height].map((side) => Math.round(side * scale));
    if (rotation % 180) size.reverse();
    if (this.#canvas.width !== size[0] || this.#canvas.height !== size[1]) [this.#canvas.width, this.#canvas.height] = size;
    gl.viewport(0, 0, ...size);
    gl.activeTexture(gl.TEXTURE0);
    if (this.#shown !== bitmap) gl.texImage2D(gl.TEXTURE_2D, 0, gl.RGBA, gl.RGBA, gl.UNSIGNED_BYTE, bitmap);
    this.#shown = bitmap;
    const wrap = mode === 2 ? gl.MIRRORED_REPEAT : gl.CLAMP_TO_EDGE;
    for (const way of [gl.TEXTURE_WRAP_S, gl.TEXTURE_WRAP_T]) gl.texParameteri(gl.TEXTURE_2D, way, wrap);
    gl.activeTexture(gl.TEXTURE1);
    gl.texImage2D(gl.TEXTURE_2D, 0, gl.RG32F, nodes[1], nodes[0], 0, gl.RG, gl.FLOAT, field);
    const angle = rotation * Math.PI / 180, [cos, sin] = [Math.cos(angle), Math.sin(angle)];
    gl.uniformMatrix2fv(this.#at.turn, false, [cos, -sin, sin, cos]);
    gl.uniform1i(this.#at.border, mode);
    gl.drawArrays(gl.TRIANGLES, 0, 6 * (nodes[0] - 1) * (nodes[1] - 1));
  }
}
