// Pointing at the subject in the filmed picture, by mouse or by keys. Places are shares of the picture as it is shown.

const STEP = 0.02, WAYS = { ArrowLeft: [-1, 0], ArrowRight: [1, 0], ArrowUp: [0, -1], ArrowDown: [0, 1] };
const MARKED_S = 0.1; // before and after the moment at which the subject was chosen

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

  // `held`: the setting, "x,y@seconds" or null.
  draw(held, seconds) {
    if (this.#canvas.matches(":focus-visible")) this.#ring(this.#aim, "#fff");
    if (!held) return;
    const [x, y, since = 0] = held.split(/[,@]/).map(Number);
    if (Math.abs(seconds - since) < MARKED_S) this.#ring([x / this.#size[0], y / this.#size[1]], "#ffd60a");
  }

  #ring([across, down], colour) {
    const { width, height } = this.#canvas, context = this.#canvas.getContext("2d"), radius = Math.max(width, height) / 40;
    context.resetTransform();
    context.beginPath();
    context.arc(across * width, down * height, radius, 0, 2 * Math.PI);
    for (const [strokeStyle, lineWidth] of [["#000", radius / 3], [colour, radius / 6]]) Object.assign(context, { strokeStyle, lineWidth }).stroke();
  }
}
