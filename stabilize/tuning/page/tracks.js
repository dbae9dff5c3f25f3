// The tracks of the frames around the playhead, loaded only while they are shown, and their legend.

import { make, setText } from "./dom.js";
import { ask, oneAtATime } from "./server.js";

const AHEAD_FRAMES = 12, KEPT_MAX = 100, RETRY_MS = 500;

export class Tracks {
  #legend; #counts; #status; #arrived;
  #kept = new Map(); #motion = ""; #analysed = 0; #frame = null; #progress = 0; #error = "";

  // `layers` have a name and a colour. `arrived()` is to draw the frame again.
  constructor(legend, layers, arrived) {
    [this.#legend, this.#status, this.#arrived] = [legend, legend.lastElementChild, arrived];
    this.#counts = layers.map(() => make("span", "count"));
    legend.prepend(...layers.map(({ name, colour }, layer) => {
      const item = make("li"), key = make("span", "key");
      key.style.background = colour;
      item.append(key, `${name} `, this.#counts[layer]);
      return item;
    }));
  }

  // Forget the tracks if a solved path comes from another motion. More frames count too: a subject is confirmed in hindsight.
  follow({ analysis, pts, whole }) {
    const motion = `${analysis} ${pts.length} ${whole}`;
    if (motion === this.#motion) return;
    [this.#motion, this.#analysed, this.#kept, this.#error] = [motion, whole ? pts.length : pts.length - 1, new Map(), ""];
  }

  // Stop loading. After an error, showing the tracks again is a new attempt.
  hide() {
    [this.#legend.hidden, this.#frame, this.#error] = [true, null, ""];
  }

  // Returns a frame's tracks as rows (x, y, next x, next y, layer, is inlier), or undefined while they are on their way.
  show(frame) {
    [this.#legend.hidden, this.#frame] = [false, frame];
    const found = this.#kept.get(frame), unavailable = frame >= this.#analysed ? "This frame is not analysed yet." : this.#error;
    this.#counts.forEach((count, layer) => setText(count, `${found?.tracks.filter((track) => track[4] === layer).length ?? ""}`));
    setText(this.#status, found ? remark(found) : unavailable || `Tracking up to this frame: ${Math.floor(100 * this.#progress)} %`);
    this.#status.title = this.#status.textContent;
    this.#load();
    return found?.tracks ?? (unavailable ? [] : undefined);
  }

  // One request for the first missing frames. Drawing its answer leads to the next one.
  #load = oneAtATime(async () => {
    if (this.#frame === null || this.#error) return;
    const kept = this.#kept; // `follow` may replace it during the request
    let first = this.#frame;
    while (kept.has(first)) first += 1;
    if (first >= Math.min(this.#frame + AHEAD_FRAMES, this.#analysed)) return;
    try {
      const { frames, progress } = await ask("tracks", { frame: first });
      frames.forEach((one, i) => kept.set(first + i, one));
      while (kept.size > KEPT_MAX) kept.delete(kept.keys().next().value);
      this.#progress = progress ?? 0;
      const hasRestarted = !frames.length && progress === undefined; // the analysis, with other settings
      if (hasRestarted) await new Promise((done) => setTimeout(done, RETRY_MS));
    } catch (error) { if (kept === this.#kept) this.#error = error.message; }
    this.#arrived();
  });
}

function remark({ tracks, differs }) {
  if (differs) return "Approximate: the motion in use differs.";
  return tracks.length ? "" : "No tracks lead to the next frame.";
}
