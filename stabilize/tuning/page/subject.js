// Pointing at the subject in the filmed picture, by mouse or by keys. Places are shares of the picture as it is shown.

const STEP = 0.02, WAYS = { ArrowLeft: [-1, 0], ArrowRight: [1, 0], ArrowUp: [0, -1], ArrowDown: [0, 1] };
const MARKED_S = 0.1; // before and after the moment at which the subject was chosen

// The setting "x,y[,w,h][@time]" as its numbers: `place` has two or four, and the time may be a clock's.
export function parseSubject(setting) {
  const [place, clock = "0"] = setting.split("@");
  return { place: place.split(",").map(Number), seconds: clock.split(":").reduce((sum, part) => 60 * sum + Number(part), 0) };
}

// The same setting with some seconds added to its time. Text that has no such time stays, and the server says what is wrong.
export function shiftSubject(setting, seconds) {
  const shifted = setting && seconds ? parseSubject(setting).seconds + seconds : NaN;
  return Number.isNaN(shifted) ? setting : `${setting.split("@")[0]}@${Math.round(shifted * 1000) / 1000}`;
}

export class Subject {
  #canvas; #size; #aim = [0.5, 0.5];

  // `chosen("x,y")` gets the pixel of the clip at its full size; `moved()` is to draw the picture again.
  constructor(canvas, clip, moved, chosen) {
    this.#canvas = canvas;
    this.#size = [clip.width * clip.pixelAspect, clip.height];
    if (clip.rotation % 180) this.#size.reverse();
    const choose = (place) => chosen(place.map((share, axis) => Math.floor(Math.min(share * this.#size[axis], this.#size[axis] - 1))).join(","));
    canvas.addEventListener("click", (event) => {
      const { width, height, clientWidth, clientHeight } = canvas, scale = Math.min(clientWidth / width, clientHeight / height);
      const place = [(event.offsetX - clientWidth / 2) / (scale * width) + 0.5, (event.offsetY - clientHeight / 2) / (scale * height) + 0.5];
      if (place.every((share) => share >= 0 && share <= 1)) choose(this.#aim = place);
    });
    canvas.addEventListener("keydown", (event) => {
      if (event.key === "Enter") choose(this.#aim);
      if (!event.shiftKey || !WAYS[event.key]) return;
      this.#aim = this.#aim.map((share, axis) => Math.min(Math.max(share + STEP * WAYS[event.key][axis], 0), 1));
      event.preventDefault();
      moved();
    });
    for (const name of ["focus", "blur"]) canvas.addEventListener(name, moved);
  }

  // `held`: the setting, or null.
  draw(held, seconds) {
    if (this.#canvas.matches(":focus-visible")) this.#ring(this.#aim, "#fff");
    if (!held) return;
    const chosen = parseSubject(held), [x, y, ...box] = chosen.place.map((px, i) => px / this.#size[i % 2]);
    if (Math.abs(seconds - chosen.seconds) < MARKED_S) this.#ring([x, y], "#ffd60a", box);
  }

  // With a `box`, its width and height, a rectangle whose upper left corner is at the place.
  #ring([across, down], colour, box = []) {
    const { width, height } = this.#canvas, context = this.#canvas.getContext("2d"), radius = Math.max(width, height) / 40;
    context.resetTransform();
    context.beginPath();
    if (box.length) context.rect(across * width, down * height, box[0] * width, box[1] * height);
    else context.arc(across * width, down * height, radius, 0, 2 * Math.PI);
    for (const [strokeStyle, lineWidth] of [["#000", radius / 3], [colour, radius / 6]]) Object.assign(context, { strokeStyle, lineWidth }).stroke();
  }
}
