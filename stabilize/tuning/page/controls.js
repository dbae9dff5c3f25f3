// A control for each setting, as its description in the JSON schema says: a slider, a choice, a box, or text.

const FIRST = 10; // that are always in view

export class Controls {
  #values = new Map(); #usual = new Map(); #shown = new Map(); #changed; #now;

  // `changed()` is called when a value is; `now()` gives the time in seconds that key frames are set at.
  // A setting goes into `place`, unless an element of the page asks for it by data-setting.
  constructor(place, controls, changed, now) {
    [this.#changed, this.#now] = [changed, now];
    const groups = new Map();
    controls.forEach((control, i) => {
      this.#values.set(control.name, control.value);
      this.#usual.set(control.name, control.value);
      const group = i < FIRST ? "" : control.name.split(".")[0];
      if (!groups.has(group)) groups.set(group, group ? folded(place, group) : place);
      (document.querySelector(`[data-setting="${control.name}"]`) ?? groups.get(group)).append(this.#make(control));
    });
  }

  // Values that differ from those that the page began with, by name.
  get settings() {
    return Object.fromEntries([...this.#values].filter(([name, value]) => !same(value, this.#usual.get(name))));
  }

  get(name) {
    return this.#values.get(name);
  }

  has(values) {
    return Object.entries(values).every(([name, value]) => same(value, this.#values.get(name)));
  }

  set(values) {
    for (const [name, value] of Object.entries(values)) {
      this.#values.set(name, value);
      this.#shown.get(name)(value);
    }
    this.#changed();
  }

  // Times in seconds of all key frames.
  get keys() {
    return [...this.#values.values()].filter(Array.isArray).flat().map(([time]) => time);
  }

  // Sliders of settings with key frames follow the time.
  refresh() {
    for (const [name, value] of this.#values) if (Array.isArray(value)) this.#shown.get(name)(value);
  }

  #put(name, value) {
    this.set({ [name]: value });
  }

  #make(control) {
    const { name } = control, kinds = control.anyOf || [control], box = make("div", "control"), id = `set-${name.replaceAll(".", "-")}`;
    const number = kinds.find((kind) => kind.type === "number" || kind.type === "integer");
    const parts = control.choices ? this.#choice(control, kinds)
      : number ? this.#number(control, number, kinds)
      : kinds.some((kind) => kind.type === "boolean") ? this.#box(control) : this.#text(control, kinds);
    const label = make("label"), about = make("p", "about", control.description);
    label.append(make("span", "", title(name) + (control.unit ? `, ${control.unit}` : "")), parts.main);
    [label.htmlFor, parts.main.id, about.id] = [id, id, `${id}-about`];
    parts.main.setAttribute("aria-describedby", about.id);
    box.append(label, ...(parts.more || []), about);
    this.#shown.set(name, (value) => {
      box.classList.toggle("changed", !same(value, this.#usual.get(name)));
      parts.show(value);
    });
    this.#shown.get(name)(control.value);
    return box;
  }

  #choice({ name, choices, none }, kinds) {
    const main = make("select");
    if (kinds.some((kind) => kind.type === "null")) main.add(new Option(none, ""));
    for (const [choice, meaning] of Object.entries(choices)) main.add(Object.assign(new Option(choice, choice), { title: meaning }));
    main.addEventListener("change", () => this.#put(name, main.value || null));
    return { main, show: (value) => { main.value = value ?? ""; } };
  }

  #box({ name }) {
    const main = Object.assign(make("input"), { type: "checkbox" });
    main.addEventListener("change", () => this.#put(name, main.checked));
    return { main, show: (value) => { main.checked = value; } };
  }

  #text({ name, none, examples }, kinds) {
    const main = Object.assign(make("input"), { placeholder: none || "", spellcheck: false, autocomplete: "off" });
    main.title = (examples || kinds.flatMap((kind) => kind.examples || [])).join(", ");
    main.addEventListener("change", () => this.#put(name, main.value.trim() || null));
    return { main, show: (value) => { main.value = value ?? ""; } };
  }

  #number({ name, none, value: usual }, kind, kinds) {
    const scale = scaleOf(kind, usual), main = Object.assign(make("input"), { type: "number", step: "any", placeholder: none || "" });
    const slider = Object.assign(make("input"), { type: "range", min: 0, max: 1, step: 0.005 });
    slider.setAttribute("aria-label", title(name));
    const row = make("div", "row"), more = [row];
    const optional = kinds.some((one) => one.type === "null"), keyed = kinds.some((one) => one.type === "array");
    const put = (value) => this.#put(name, Array.isArray(this.#values.get(name)) ? withKey(this.#values.get(name), this.#now(), value) : value);
    slider.addEventListener("input", () => put(scale.value(Number(slider.value))));
    main.addEventListener("change", () => {
      if (main.value === "" && optional) this.#put(name, null);
      else if (main.value !== "") put(scale.limited(Number(main.value)));
    });
    row.append(slider);
    if (optional) row.append(button(none, `${title(name)}: ${none}`, () => this.#put(name, null)));
    const keys = make("div", "keys");
    if (keyed) {
      row.append(button("◆ key", `${title(name)}: set a key frame here`, () => {
        const value = this.#values.get(name);
        this.#put(name, withKey(Array.isArray(value) ? value : [], this.#now(), valueAt(value, this.#now()) ?? scale.value(0)));
      }));
      more.push(keys);
    }
    let listed;
    const show = (value) => {
      const now = valueAt(value, this.#now());
      if (document.activeElement !== main || !Array.isArray(value)) main.value = now ?? "";
      // Not where it is right already: an arrow key would never get beyond what is rounded to the same value.
      if (scale.value(Number(slider.value)) !== now) slider.value = now === null ? 0 : scale.share(now);
      slider.setAttribute("aria-valuetext", now === null ? none : String(now));
      if (value === listed) return;
      listed = value;
      keys.replaceChildren(...(Array.isArray(value) ? value : []).map(([time, at]) => button(`${time.toFixed(1)} s: ${at} ✕`,
        `Remove the key frame at ${time.toFixed(2)} s`, () => {
          const left = value.filter(([other]) => other !== time);
          this.#put(name, left.length ? left : at);
          slider.focus();
        })));
    };
    return { main, more, show };
  }
}

// The setting's value at a time, as `render` takes it: linear between key frames.
function valueAt(setting, time) {
  if (!Array.isArray(setting)) return setting;
  const after = setting.findIndex(([at]) => at >= time);
  if (after === 0) return setting[0][1];
  if (after < 0) return setting.at(-1)[1];
  const [[t0, v0], [t1, v1]] = [setting[after - 1], setting[after]];
  return rounded(v0 + ((time - t0) / (t1 - t0)) * (v1 - v0));
}

function withKey(keys, time, value) {
  const at = Math.round(time * 1000) / 1000;
  return [...keys.filter(([other]) => Math.abs(other - at) > 0.01), [at, value]].sort((a, b) => a[0] - b[0]);
}

// From the slider's way, 0 to 1, to values: the usual one lies in the middle or before it, so that there is room for small ones.
function scaleOf(kind, usual) {
  const low = kind.minimum ?? kind.exclusiveMinimum ?? 0, high = kind.maximum ?? 100;
  const middle = typeof usual === "number" && usual > low ? (usual - low) / (high - low) : 0.25;
  const power = Math.max(1, Math.log(Math.min(middle, 0.5)) / Math.log(0.5)), whole = kind.type === "integer";
  const least = kind.exclusiveMinimum === undefined ? low : low + (high - low) / 1000;
  const limited = (value) => Math.min(Math.max(whole ? Math.round(value) : value, least), high);
  return {
    limited,
    value: (way) => limited(rounded(low + (high - low) * way ** power)),
    share: (value) => ((Math.min(Math.max(value, low), high) - low) / (high - low)) ** (1 / power),
  };
}

const rounded = (value) => Number(value.toPrecision(3));
const same = (one, other) => JSON.stringify(one) === JSON.stringify(other);

// path.max_crop: max crop; path.strength.roll: strength roll; units are said apart.
function title(name) {
  const words = name.split(".").slice(1).join(" ").replace(/_(s|ms|deg|px)$/, "").replaceAll("_", " ");
  return words[0].toUpperCase() + words.slice(1);
}

export function make(tag, kind = "", text = "") {
  return Object.assign(document.createElement(tag), { className: kind, textContent: text });
}

export function button(text, label, clicked) {
  const made = Object.assign(make("button", "", text), { type: "button", title: label });
  made.setAttribute("aria-label", label);
  made.addEventListener("click", clicked);
  return made;
}

function folded(place, name) {
  const group = make("details");
  group.append(make("summary", "", name));
  place.append(group);
  return group;
}
