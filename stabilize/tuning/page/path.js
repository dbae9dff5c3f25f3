// A solved path: what is said of each frame, and the fields that make the steady picture, loaded where they are needed.

const FIELDS_AT_ONCE = 32, PARTS_MAX = 64;

export class Path {
  #parts = new Map();
  #arrived;

  constructor(facts, arrived) {
    this.facts = facts;
    this.#arrived = arrived;
  }

  has(frame) {
    return frame >= this.facts.first && frame < this.facts.first + this.facts.frames;
  }

  // The field of a frame of the clip: (rows, columns, 2) shares of the stored picture; undefined until it is here.
  field(index) {
    if (!this.has(index)) return undefined;
    const frame = index - this.facts.first;
    const part = Math.floor(frame / FIELDS_AT_ONCE), found = this.#load(part);
    if ((frame % FIELDS_AT_ONCE) * 2 > FIELDS_AT_ONCE) this.#load(part + 1);
    if (!(found instanceof Float32Array)) return undefined;
    const [rows, columns] = this.facts.nodes, size = rows * columns * 2, first = (frame % FIELDS_AT_ONCE) * size;
    return found.subarray(first, first + size);
  }

  #load(part) {
    const first = part * FIELDS_AT_ONCE;
    if (first >= this.facts.frames) return undefined;
    if (!this.#parts.has(part)) {
      const coming = fetch(`fields/${this.facts.number}/${first}/${FIELDS_AT_ONCE}`).then(async (answer) => {
        if (!answer.ok) return;
        this.#parts.set(part, new Float32Array(await answer.arrayBuffer()));
        this.#arrived();
      }).catch(() => this.#parts.delete(part));
      this.#parts.set(part, coming);
      if (this.#parts.size > PARTS_MAX) this.#parts.delete(this.#parts.keys().next().value);
    }
    return this.#parts.get(part);
  }
}
