// What happens over time: one row for each kind of curve, the same frame above the other in all.

const ROWS = [
  { name: "Shake", unit: "%", curve: "shake", colours: ["--in", "--out"], zero: true },
  { name: "Across", unit: "px", curve: "across", colours: ["--in", "--out"] },
  { name: "Down", unit: "px", curve: "down", colours: ["--in", "--out"] },
  { name: "Roll", unit: "°", curve: "roll", colours: ["--in", "--out"] },
  { name: "Zoom", unit: "×", curve: "zoom", colours: ["--out"] },
  { name: "Cropped", unit: "%", curve: "edges", colours: ["--in", "--out", "--third", "--fourth"], zero: true, parts: ["left", "right", "top", "bottom"] },
];
const TITLE_PX = 15;

export class Timeline {
  #canvas; #still = document.createElement("canvas"); #facts = null; #total = 1; #keys = []; #frame = 0;

  constructor(canvas, seek) {
    this.#canvas = canvas;
    new ResizeObserver(() => this.#redraw()).observe(canvas);
    matchMedia("(prefers-color-scheme: dark)").addEventListener("change", () => this.#redraw());
    const go = (event) => seek(Math.floor((event.offsetX / canvas.clientWidth) * this.#total));
    canvas.addEventListener("pointerdown", (event) => { canvas.setPointerCapture(event.pointerId); go(event); });
    canvas.addEventListener("pointermove", (event) => { if (canvas.hasPointerCapture(event.pointerId)) go(event); });
  }

  // `facts` of a path, how many frames the clip has, and the frames of key frames.
  show(facts, total, keys) {
    [this.#facts, this.#total, this.#keys] = [facts, Math.max(total, 1), keys];
    this.#redraw();
  }

  cursor(frame) {
    this.#frame = frame;
    const context = this.#canvas.getContext("2d"), scale = devicePixelRatio;
    if (!this.#still.width) return;
    context.setTransform(1, 0, 0, 1, 0, 0);
    context.clearRect(0, 0, this.#canvas.width, this.#canvas.height);
    context.drawImage(this.#still, 0, 0);
    context.scale(scale, scale);
    context.fillStyle = this.#colour("--ink");
    context.fillRect(this.#x(frame + 0.5) - 0.75, 0, 1.5, this.#canvas.clientHeight);
    if (this.#facts) ROWS.forEach((row, i) => this.#says(context, row, i));
  }

  #colour(name) {
    return getComputedStyle(this.#canvas).getPropertyValue(name);
  }

  #x(frame) {
    return (frame / this.#total) * this.#canvas.clientWidth;
  }

  #redraw() {
    const { clientWidth: width, clientHeight: height } = this.#canvas, scale = devicePixelRatio;
    if (!width) return;
    for (const canvas of [this.#canvas, this.#still]) [canvas.width, canvas.height] = [width * scale, height * scale];
    const context = this.#still.getContext("2d");
    context.scale(scale, scale);
    if (this.#facts) this.#drawFacts(context, width, height);
    this.cursor(this.#frame);
  }

  #drawFacts(context, width, height) {
    const { cuts, unsteadied, unmeasured, frames, curves } = this.#facts, rowHeight = height / ROWS.length;
    const band = (parts, colour, share) => {
      context.globalAlpha = share;
      context.fillStyle = this.#colour(colour);
      for (const [start, stop] of parts) context.fillRect(this.#x(start), 0, Math.max(this.#x(stop) - this.#x(start), 2), height);
      context.globalAlpha = 1;
    };
    band(unmeasured, "--dim", 0.35);
    band(unsteadied, "--bad", 0.25);
    band(frames < this.#total ? [[frames, this.#total]] : [], "--grid", 1);
    ROWS.forEach((row, i) => {
      context.fillStyle = this.#colour("--line");
      if (i) context.fillRect(0, i * rowHeight, width, 1);
      const lines = curves[row.curve], [low, high] = range(lines, row.zero);
      const y = (value) => (i + 1) * rowHeight - 3 - ((value - low) / (high - low)) * (rowHeight - TITLE_PX - 5);
      lines.forEach((line, which) => this.#line(context, line, y, row.colours[which]));
    });
    context.fillStyle = this.#colour("--ink");
    for (const cut of cuts) context.fillRect(this.#x(cut) - 0.5, 0, 1, height);
    for (const key of this.#keys) {
      context.beginPath();
      for (const [dx, dy] of [[0, -5], [5, 0], [0, 5], [-5, 0]]) context.lineTo(this.#x(key + 0.5) + dx, height - 6 + dy);
      context.fill();
    }
  }

  // One stroke a pixel where there are more frames than pixels: from the lowest of them to the highest.
  #line(context, line, y, colour) {
    const each = Math.max(1, Math.floor(this.#total / this.#canvas.clientWidth / 2));
    context.beginPath();
    for (let first = 0; first < line.length; first += each) {
      let low = line[first], high = low;
      for (let i = first + 1; i < Math.min(first + each, line.length); i += 1) { low = Math.min(low, line[i]); high = Math.max(high, line[i]); }
      context.lineTo(this.#x(first + 0.5), y(low));
      if (high > low) context.lineTo(this.#x(first + 0.5), y(high));
    }
    context.strokeStyle = this.#colour(colour);
    context.lineWidth = 1.25;
    context.stroke();
  }

  // The name of a row, and its values at the cursor.
  #says(context, row, i) {
    const lines = this.#facts.curves[row.curve], frame = Math.min(this.#frame, this.#facts.frames - 1);
    const parts = [[`${row.name}, ${row.unit}`, "--soft"]];
    lines.forEach((line, which) => parts.push([`${row.parts ? `${row.parts[which]} ` : ""}${line[frame].toFixed(2)}`, row.colours[which]]));
    context.font = "12px system-ui, sans-serif";
    let x = 4;
    for (const [text, colour] of parts) {
      context.fillStyle = this.#colour(colour);
      context.fillText(text, x, (i * this.#canvas.clientHeight) / ROWS.length + 12);
      x += context.measureText(text).width + 8;
    }
  }
}

export function range(lines, zero) {
  let low = zero ? 0 : Infinity, high = zero ? 0 : -Infinity;
  for (const line of lines) for (const value of line) { low = Math.min(low, value); high = Math.max(high, value); }
  const room = Math.max(high - low, 1e-3) * 0.02;
  return [low - (zero ? 0 : room), high + room];
}
