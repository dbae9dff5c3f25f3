// Frame numbers, timestamps (in ticks) and seconds. Timestamps that the analysis has not reached are estimated from the frame rate.

export class Clock {
  total; // frames of the clip
  zero = 0; // the seconds of the in point, from which all shown times count, as they do in the output and its warnings
  #clip; #pts = [];

  constructor(clip) {
    [this.#clip, this.total] = [clip, Math.max(clip.frames, 1)];
  }

  // `pts` of the frames that are analysed; `whole` if these are all.
  learn(pts, whole) {
    if (whole || pts.length > this.#pts.length) this.#pts = pts;
    this.total = whole ? pts.length : Math.max(this.total, pts.length);
  }

  pts(frame) {
    const { rate, timeBase, origin } = this.#clip, last = Math.max(this.#pts.length - 1, 0);
    return this.#pts[frame] ?? Math.round((this.#pts[last] ?? origin) + (frame - last) / (rate * timeBase));
  }

  seconds(frame) {
    return (this.pts(frame) - this.pts(0)) * this.#clip.timeBase;
  }

  // Seconds since the first frame, as the page shows them.
  text(seconds, digits = 2) {
    return timeText(seconds - this.zero, digits);
  }

  // The frame that is on screen at a time. Times of keyframes are rounded to milliseconds.
  frameAt(seconds) {
    return Math.max(this.#count((frame) => this.seconds(frame) <= seconds + 6e-4) - 1, 0);
  }

  // A time as a frame number with a fractional part.
  position(seconds) {
    const frame = this.frameAt(seconds), [from, to] = [frame, frame + 1].map((index) => this.seconds(index));
    return frame + (seconds - from) / (to - from || 1);
  }

  // The first and the last frame between the in and out points.
  range([start, stop]) {
    const before = (pts) => this.#count((frame) => this.pts(frame) < pts);
    return [start === null ? 0 : before(start), (stop === null ? this.total : before(stop)) - 1];
  }

  // How many frames at the start of the clip pass a test.
  #count(passes) {
    let [low, high] = [0, this.total];
    while (low < high) {
      const middle = (low + high) >> 1;
      if (passes(middle)) low = middle + 1; else high = middle;
    }
    return low;
  }
}

// 83.5 with two digits is "1:23.50", as --start takes it.
export function timeText(seconds, digits = 2) {
  const rounded = Number(Math.abs(seconds).toFixed(digits)), minutes = Math.floor(rounded / 60);
  return `${seconds < 0 && rounded ? "−" : ""}${minutes}:${(rounded - 60 * minutes).toFixed(digits).padStart(digits ? digits + 3 : 2, "0")}`;
}
