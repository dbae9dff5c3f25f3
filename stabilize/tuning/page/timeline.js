// The timeline: a time axis with the in and out points and the keyframes, and below it one row for each kind of curve.

// `least` is the smallest range of a row, so that a negligible change does not fill it.
// The server sends the motion of the image. `camera` rows negate it, to show the camera's path as `inspect` does.
const ROWS = [
  { name: "Shake", unit: "%", curve: "shake", least: 0.5, colours: ["--in", "--out"], zero: true },
  { name: "Camera x", unit: "px, right", curve: "across", camera: true, least: 10, colours: ["--in", "--out"] },
  { name: "Camera y", unit: "px, down", curve: "down", camera: true, least: 10, colours: ["--in", "--out"] },
  { name: "Roll", unit: "°, clockwise", curve: "roll", camera: true, least: 1, colours: ["--in", "--out"] },
  { name: "Zoom", unit: "×", curve: "zoom", least: 0.2, colours: ["--out"] },
  { name: "Edge crop", unit: "%", curve: "edges", least: 5, colours: ["--left", "--right", "--top", "--bottom"], zero: true, parts: ["L", "R", "T", "B"] },
];
const AXIS_PX = 28, ROW_PX_MIN = 22, LABEL_PX_MIN = 64, GRAB_PX = 7;
export const NAMES_PX = 176, RIGHT_PX = 10, FONT = "11px system-ui, sans-serif";
// Seconds between labels, and the ticks into which each such step is divided.
const STEPS = [[0.1, 2], [0.2, 2], [0.5, 5], [1, 5], [2, 4], [5, 5], [10, 5], [30, 6], [60, 6], [120, 4], [300, 5], [600, 5], [1800, 6], [3600, 6]];

export class Timeline {
  #canvas; #clock; #still = document.createElement("canvas"); #facts = null; #lines = []; #keys = []; #trim = [null, null]; #frame = 0;

  // `seek(frame)` moves the playhead. `dragEnd(end, frame)` moves the in point (end 0) or the out point (1), until `dropped()`.
  constructor(canvas, clock, { seek, dragEnd, dropped }) {
    [this.#canvas, this.#clock] = [canvas, clock];
    new ResizeObserver(() => this.#redraw()).observe(canvas);
    matchMedia("(prefers-color-scheme: dark)").addEventListener("change", () => this.#redraw());
    let end = -1;
    const go = ({ offsetX }) => {
      const frame = (offsetX - NAMES_PX) / (this.#x(1) - NAMES_PX);
      if (end < 0) seek(Math.floor(frame)); else dragEnd(end, Math.round(frame) - end);
    };
    canvas.addEventListener("pointerdown", (event) => {
      end = this.#endAt(event);
      if (event.button !== 0) return;
      canvas.setPointerCapture(event.pointerId);
      if (end < 0) go(event);
    });
    canvas.addEventListener("pointermove", (event) => {
      if (canvas.hasPointerCapture(event.pointerId)) go(event);
      else canvas.style.cursor = this.#endAt(event) >= 0 ? "ew-resize" : "";
    });
    canvas.addEventListener("lostpointercapture", dropped);
  }

  // `facts` of the path, if there is one; the times of keyframes in seconds; the in and out points.
  show(facts, keys, trim) {
    [this.#facts, this.#keys, this.#trim] = [facts, keys, trim];
    this.#lines = ROWS.map((row) => rowLines(row, facts));
    this.#redraw();
  }

  cursor(frame) {
    this.#frame = frame;
    const context = this.#canvas.getContext("2d"), scale = devicePixelRatio, x = this.#x(frame + 0.5);
    if (!this.#still.width) return;
    context.setTransform(1, 0, 0, 1, 0, 0);
    context.clearRect(0, 0, this.#canvas.width, this.#canvas.height);
    context.drawImage(this.#still, 0, 0);
    context.scale(scale, scale);
    context.fillStyle = this.#colour("--ink");
    context.fillRect(x - 0.75, 0, 1.5, this.#canvas.clientHeight);
    polygon(context, [[x - 5, 0], [x + 5, 0], [x, 7]]);
    this.#rows.forEach((row, i) => this.#says(context, row, i));
  }

  #colour(name) {
    return getComputedStyle(this.#canvas).getPropertyValue(name);
  }

  // The left edge of a frame.
  #x(frame) {
    return NAMES_PX + (frame / this.#clock.total) * (this.#canvas.clientWidth - NAMES_PX - RIGHT_PX);
  }

  // Frames are evenly spaced, so at a variable frame rate the seconds are not.
  #xAt(seconds) {
    return this.#x(this.#clock.position(seconds));
  }

  get #ends() {
    return this.#clock.range(this.#trim).map((frame, end) => this.#x(frame + end));
  }

  // Which marked point is under the pointer: 0 for in, 1 for out, -1 for neither.
  #endAt({ offsetX, offsetY }) {
    return this.#ends.findIndex((x, end) => this.#trim[end] !== null && offsetY < AXIS_PX && Math.abs(offsetX - x) < GRAB_PX);
  }

  // The rows that fit. The sync plot takes the place of the others while it is shown.
  get #rows() {
    return ROWS.slice(0, Math.floor((this.#canvas.clientHeight - AXIS_PX) / ROW_PX_MIN));
  }

  get #rowHeight() {
    return (this.#canvas.clientHeight - AXIS_PX) / this.#rows.length;
  }

  #redraw() {
    const { clientWidth: width, clientHeight: height } = this.#canvas, scale = devicePixelRatio;
    if (!width) return;
    for (const canvas of [this.#canvas, this.#still]) [canvas.width, canvas.height] = [width * scale, height * scale];
    const context = this.#still.getContext("2d");
    context.scale(scale, scale);
    this.#drawGrid(context, width, height);
    if (this.#facts) this.#drawFacts(context, height);
    this.#drawMarks(context, width, height);
    this.cursor(this.#frame);
  }

  #drawGrid(context, width, height) {
    const length = this.#clock.seconds(this.#clock.total), [step, parts] = timeStep(length, width - NAMES_PX);
    Object.assign(context, { font: FONT, fillStyle: this.#colour("--ground") }).fillRect(0, 0, width, AXIS_PX);
    context.fillStyle = this.#colour("--soft");
    context.fillText(this.#trim[0] === null ? "Time (min:s)" : "From the in point (min:s)", 12, 18);
    const { zero } = this.#clock;
    for (let tick = Math.ceil((-zero * parts) / step); zero + (tick * step) / parts < length; tick += 1) {
      const seconds = zero + (tick * step) / parts, x = Math.round(this.#xAt(seconds)), isLabelled = tick % parts === 0;
      context.fillStyle = this.#colour("--dim");
      context.fillRect(x, isLabelled ? 4 : AXIS_PX - 5, 1, isLabelled ? AXIS_PX - 4 : 5);
      if (!isLabelled) continue;
      const label = this.#clock.text(seconds, step < 1 ? 1 : 0);
      context.fillStyle = this.#colour("--soft");
      if (x + 4 + context.measureText(label).width < width) context.fillText(label, x + 4, 14);
      context.fillStyle = this.#colour("--grid");
      context.fillRect(x, AXIS_PX, 1, height);
    }
    context.fillStyle = this.#colour("--line");
    this.#rows.forEach((_, i) => context.fillRect(0, Math.round(AXIS_PX + i * this.#rowHeight), width, 1));
    context.fillRect(NAMES_PX, AXIS_PX, 1, height);
  }

  #drawFacts(context, height) {
    const { cuts, unsteadied, unmeasured, first } = this.#facts, rowHeight = this.#rowHeight;
    const band = (parts, colour, opacity) => {
      Object.assign(context, { globalAlpha: opacity, fillStyle: this.#colour(colour) });
      for (const [start, stop] of parts) context.fillRect(this.#x(first + start), AXIS_PX, Math.max(this.#x(stop) - this.#x(start), 2), height);
      context.globalAlpha = 1;
    };
    band(unmeasured, "--dim", 0.35);
    band(unsteadied, "--bad", 0.25);
    this.#rows.forEach((row, i) => {
      const lines = this.#lines[i], [low, high] = range(lines, row.zero, row.least);
      const y = (value) => AXIS_PX + (i + 1) * rowHeight - 2 - ((value - low) / (high - low)) * (rowHeight - 5);
      lines.forEach((line, which) => this.#line(context, line, y, row.colours[which]));
    });
    context.fillStyle = this.#colour("--ink");
    for (const cut of cuts) context.fillRect(this.#x(first + cut) - 0.5, AXIS_PX, 1, height);
  }

  #drawMarks(context, width, height) {
    const [left, right] = this.#ends;
    if (this.#trim.some((pts) => pts !== null)) {
      Object.assign(context, { globalAlpha: 0.3, fillStyle: this.#colour("--out") }).fillRect(left, 0, right - left, AXIS_PX);
      Object.assign(context, { globalAlpha: 1, fillStyle: this.#colour("--shade") });
      for (const [from, to] of [[NAMES_PX, left], [right, width - RIGHT_PX]]) context.fillRect(from, AXIS_PX, to - from, height);
      context.fillStyle = this.#colour("--out");
    }
    [left, right].forEach((x, end) => {
      if (this.#trim[end] === null) return;
      context.fillRect(x - 0.5, 0, 1, height);
      context.fillRect(x - 2, 0, 4, AXIS_PX);
      for (const y of [0, AXIS_PX - 3]) context.fillRect(x, y, end ? -8 : 8, 3);
    });
    context.fillStyle = this.#colour("--mark");
    for (const seconds of this.#keys) {
      const x = this.#x(this.#clock.frameAt(seconds) + 0.5), y = AXIS_PX - 7;
      polygon(context, [[x, y - 6], [x + 6, y], [x, y + 6], [x - 6, y]]);
    }
  }

  // One stroke a pixel where there are more frames than pixels: from the lowest of them to the highest.
  #line(context, line, y, colour) {
    const each = Math.max(1, Math.floor(this.#clock.total / this.#canvas.clientWidth / 2));
    context.beginPath();
    for (let first = 0; first < line.length; first += each) {
      let low = line[first], high = low;
      for (let i = first + 1; i < Math.min(first + each, line.length); i += 1) { low = Math.min(low, line[i]); high = Math.max(high, line[i]); }
      const x = this.#x(this.#facts.first + first + 0.5);
      context.lineTo(x, y(low));
      if (high > low) context.lineTo(x, y(high));
    }
    context.strokeStyle = this.#colour(colour);
    context.lineWidth = 1.25;
    context.stroke();
  }

  // The name of a row, and below it the values at the playhead.
  #says(context, row, i) {
    const middle = AXIS_PX + (i + 0.5) * this.#rowHeight;
    Object.assign(context, { font: FONT, fillStyle: this.#colour("--ink") }).fillText(`${row.name} (${row.unit})`, 12, middle - 1);
    (this.#lines[i] ?? []).forEach((line, which) => {
      const value = line[this.#frame - this.#facts.first], [step, digits] = row.parts ? [40, 1] : [56, 2];
      context.fillStyle = this.#colour(row.colours[which]);
      if (value !== undefined) context.fillText(`${row.parts ? `${row.parts[which]} ` : ""}${value.toFixed(digits)}`, 12 + which * step, middle + 10);
    });
  }
}

// The curves of a row, each with a value for every frame of the path.
function rowLines(row, facts) {
  const lines = facts?.curves[row.curve] ?? [];
  return row.camera ? lines.map((line) => line.map((value) => -value)) : lines;
}

// The seconds between the labels of a time axis, and the ticks into which each such step is divided.
export function timeStep(duration, widthPx) {
  const shortest = (duration * LABEL_PX_MIN) / Math.max(widthPx, 1);
  return STEPS.find(([seconds]) => seconds >= shortest) ?? [3600 * Math.ceil(shortest / 3600), 1];
}

function polygon(context, corners) {
  context.beginPath();
  for (const corner of corners) context.lineTo(...corner);
  context.fill();
}

export function range(lines, zero, least = 1e-3) {
  let low = zero ? 0 : Infinity, high = zero ? 0 : -Infinity;
  for (const line of lines) for (const value of line) { low = Math.min(low, value); high = Math.max(high, value); }
  const span = Math.max(high - low, least), room = span * 0.02, bottom = zero ? low : (low + high - span) / 2;
  return [bottom - (zero ? 0 : room), bottom + span + room];
}
