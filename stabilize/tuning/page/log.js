// How the gyro log fits the video: the offset and the residual as text, and a plot of both angular velocities around the playhead.

import { timeText } from "./clock.js";
import { FONT, NAMES_PX, RIGHT_PX, range, timeStep } from "./timeline.js";

const AXES = ["Pitch", "Yaw", "Roll"], SHOWN_S = 3, AXIS_PX = 20, PADDING_PX = 7;
const LINES = [{ name: "Video", rates: "picture", colour: "--in" }, { name: "Gyro log", rates: "log", colour: "--gyro" }];

export class Log {
  #text; #canvas; #clock; #pairs; #facts = {}; #fraction = null; #frame = 0;

  // The plot is shown while the section of the settings that contains `text` is open.
  constructor(text, canvas, clock, rate) {
    [this.#text, this.#canvas, this.#clock, this.#pairs] = [text, canvas, clock, Math.ceil(SHOWN_S * rate)];
    text.closest("details").addEventListener("toggle", () => this.cursor(this.#frame));
    new ResizeObserver(() => this.cursor(this.#frame)).observe(canvas);
    matchMedia("(prefers-color-scheme: dark)").addEventListener("change", () => this.cursor(this.#frame));
  }

  // The fraction of the output's frames in which the log is used; null until that is known.
  setUse(fraction) {
    this.#fraction = fraction;
    this.show(this.#facts);
  }

  show(facts) {
    const { name, refusal, videoStartS, offsetMs, errorMs, residual } = this.#facts = facts;
    this.#text.hidden = !name;
    if (name) {
      const figures = `Offset ${offsetMs.toFixed(1)} ± ${errorMs?.toFixed(1) ?? "?"} ms; residual ${residual?.toFixed(2) ?? "?"}\u00a0°/s.`;
      const start = `the video starts ${Math.abs(videoStartS).toFixed(3)}\u00a0s ${videoStartS < 0 ? "before" : "into"} the log`;
      const fraction = this.#fraction ?? (refusal ? 0 : null), percent = Math.min(Math.max(Math.round(100 * fraction), 1), 99);
      const use = fraction === null ? `: ${start}`
        : fraction === 0 ? ` is not used: ${refusal || "it does not fit the video with these settings"}`
        : ` is used in ${fraction === 1 ? "all" : `${percent}\u00a0% of the`} frames: ${start}`;
      this.#text.textContent = `${name}${use}. ${figures}`;
    }
    this.cursor(this.#frame);
  }

  cursor(frame) {
    const canvas = this.#canvas;
    this.#frame = frame;
    canvas.hidden = !this.#facts.name || !this.#text.closest("details").open;
    if (canvas.hidden) return;
    const { clientWidth: width, clientHeight: height } = canvas, context = canvas.getContext("2d");
    const all = this.#facts.log[0].length, count = Math.min(this.#pairs, all);
    const first = Math.min(Math.max(frame - (count >> 1), 0), all - count);
    const x = (position) => NAMES_PX + ((position - first) / count) * (width - NAMES_PX - RIGHT_PX);
    const view = { first, stop: first + count, x, width, height };
    [canvas.width, canvas.height] = [width * devicePixelRatio, height * devicePixelRatio];
    context.scale(devicePixelRatio, devicePixelRatio);
    Object.assign(context, { font: FONT, lineWidth: 1.25, textBaseline: "middle" });
    this.#drawTimeAxis(context, view);
    AXES.forEach((_, axis) => this.#drawRow(context, view, axis));
    this.#pen("--ink").fillRect(x(frame) - 0.75, AXIS_PX, 1.5, height);
  }

  // The drawing context, set to a colour of the style sheet.
  #pen(name) {
    const colour = getComputedStyle(this.#canvas).getPropertyValue(name);
    return Object.assign(this.#canvas.getContext("2d"), { fillStyle: colour, strokeStyle: colour });
  }

  #drawTimeAxis(context, { first, stop, x, width, height }) {
    const { zero } = this.#clock, [start, end] = [first, stop].map((frame) => this.#clock.seconds(frame) - zero), [step] = timeStep(end - start, width - NAMES_PX);
    this.#pen("--ground").fillRect(0, 0, width, AXIS_PX);
    this.#pen("--soft").fillText("Gyro sync (min:s)", 12, AXIS_PX / 2);
    for (let tick = Math.ceil(start / step); tick * step < end; tick += 1) {
      const left = Math.round(x(this.#clock.position(zero + tick * step))), label = timeText(tick * step, 1);
      this.#pen("--grid").fillRect(left, AXIS_PX, 1, height);
      this.#pen("--dim").fillRect(left, 4, 1, AXIS_PX - 4);
      if (left + 4 + context.measureText(label).width < width) this.#pen("--soft").fillText(label, left + 4, AXIS_PX / 2);
    }
  }

  // One axis of rotation. Its scale is symmetric, and the legend gives the values at the playhead.
  #drawRow(context, { first, stop, x, width, height }, axis) {
    const rowHeight = (height - AXIS_PX) / AXES.length, top = AXIS_PX + axis * rowHeight, middle = top + rowHeight / 2;
    const lines = LINES.map(({ rates }) => this.#facts[rates][axis].slice(first, stop));
    const limit = Math.ceil(Math.max(...range(lines).map(Math.abs))), y = (rate) => middle - (rate / limit) * (rowHeight / 2 - PADDING_PX);
    this.#pen("--line").fillRect(0, Math.round(top), width, 1);
    this.#pen("--grid").fillRect(NAMES_PX, Math.round(middle), width, 1);
    this.#pen("--ink").fillText(`${AXES[axis]} (°/s)`, 12, middle - 13);
    for (const rate of [-limit, 0, limit]) {
      this.#pen("--soft").fillText(rate, NAMES_PX - 7 - context.measureText(rate).width, y(rate));
      context.fillRect(NAMES_PX - 4, Math.round(y(rate)), 4, 1);
    }
    LINES.forEach(({ name, colour }, which) => {
      const line = lines[which];
      this.#pen(colour).fillText(`${name} ${line[this.#frame - first]?.toFixed(1) ?? ""}`, 12, middle + 13 * which);
      context.beginPath();
      line.forEach((rate, i) => context[rate === null || line[i - 1] === null ? "moveTo" : "lineTo"](x(first + i + 0.5), y(rate)));
      context.stroke();
    });
  }
}
