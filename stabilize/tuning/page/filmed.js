// The input frame with its overlays: the crop window and the tracks.

const DOT_PX = 2.4; // the radius of a track's dot on the screen

export class Filmed {
  #canvas; #context;

  constructor(canvas) {
    this.#canvas = canvas;
    this.#context = canvas.getContext("2d", { alpha: false });
  }

  // `field` may be undefined: then there is no outline.
  draw(bitmap, field, nodes, rotation) {
    const onSide = rotation % 180 !== 0, { width, height } = bitmap, context = this.#context;
    const size = onSide ? [height, width] : [width, height];
    if (this.#canvas.width !== size[0] || this.#canvas.height !== size[1]) [this.#canvas.width, this.#canvas.height] = size;
    context.setTransform(1, 0, 0, 1, size[0] / 2, size[1] / 2);
    context.rotate(rotation * Math.PI / 180);
    context.drawImage(bitmap, -width / 2, -height / 2);
    if (!field) return;
    context.beginPath();
    outline(field, nodes).forEach(([x, y], i) => context[i ? "lineTo" : "moveTo"]((x - 0.5) * width, (y - 0.5) * height));
    context.closePath();
    context.lineWidth = Math.max(2, width / 300);
    context.strokeStyle = "#fff";
    context.stroke();
    context.rect(-width / 2, -height / 2, width, height);
    context.fillStyle = "rgba(0, 0, 0, .45)";
    context.fill("evenodd");
  }

  // A dot for each track, hollow for an outlier, and a line to its next position. Call it right after `draw`, which sets the rotation.
  drawTracks({ width, height }, tracks, layers) {
    const canvas = this.#canvas, context = this.#context;
    const magnification = Math.min(canvas.clientWidth / canvas.width, canvas.clientHeight / canvas.height);
    const radius = Math.max(Math.min(DOT_PX / magnification, Math.max(width, height) / 180), 1.5);
    const at = (x, y) => [(x - 0.5) * width, (y - 0.5) * height];
    for (const [x, y, nextX, nextY, layer, isInlier] of tracks) {
      const { colour } = layers[layer], disc = (size, fillStyle) => {
        context.beginPath();
        context.arc(...at(x, y), size * radius, 0, 2 * Math.PI);
        Object.assign(context, { fillStyle }).fill();
      };
      disc(1.35, "#000a");
      context.beginPath();
      context.moveTo(...at(x, y));
      context.lineTo(...at(nextX, nextY));
      Object.assign(context, { strokeStyle: colour, lineWidth: radius / 2 }).stroke();
      disc(1, colour);
      if (!isInlier) disc(0.55, "#000");
    }
  }
}

// The border of the output, clockwise, as shares of the stored picture.
function outline(field, [rows, columns]) {
  const at = (row, column) => [field[2 * (row * columns + column)], field[2 * (row * columns + column) + 1]];
  const across = [...Array(columns).keys()], down = [...Array(rows).keys()];
  return [
    ...across.map((column) => at(0, column)), ...down.map((row) => at(row, columns - 1)),
    ...across.reverse().map((column) => at(rows - 1, column)), ...down.reverse().map((row) => at(row, 0)),
  ];
}
