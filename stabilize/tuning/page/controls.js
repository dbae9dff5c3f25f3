// The settings panel: a control for each setting, as the JSON schema describes it. The values are those of the store.

import { button, byId, make, setText } from "./dom.js";
import { same } from "./state.js";
import { shiftSubject } from "./subject.js";

const HIGHEST = 100; // of a setting without a maximum
const FIELD_CHARACTERS = 17, NUMBER_CHARACTERS = 9; // that fit into a text field or a menu, and into a number field
const TIME = "path.smoothness_s", AUTO = "path.auto_smoothness";
// Setting a value turns its automatic mode off, and turning the mode on restores the value's default.
const AUTOMATIC = [[TIME, AUTO], ["fuse.wobble_limit", "fuse.auto_wobble_limit"]];
const REPLACES = { "encode.crf": "encode.bitrate", "encode.bitrate": "encode.crf" }; // setting one unsets the other
const ALSO_SETS = { "path.tripod": "motion.reference" }; // as its option does

export class Controls {
  #controls; #shown = []; #inactive = {}; #store; #playhead; #notice;

  // `playhead.now()` is the time in seconds at which keyframes are set; `playhead.seek(seconds)` pauses and moves it.
  // `playhead.clock` says how times are shown.
  // An element in `place` with data-above="NAME" is moved above the control of that setting.
  // `notice(text)` tells the user that a typed number was not accepted as it is.
  constructor(place, { controls, switches, openSection }, store, playhead, notice) {
    this.#notice = notice;
    [this.#controls, this.#store, this.#playhead] = [new Map(controls.map((control) => [control.name, control])), store, playhead];
    const sections = new Map();
    for (const control of controls) {
      if (!sections.has(control.section)) sections.set(control.section, this.#section(place, control.section, control.section === openSection));
      sections.get(control.section).append(...place.querySelectorAll(`[data-above="${control.name}"]`), this.#make(control));
      sections.get(control.section).append(...switches.filter(({ below }) => below === control.name).map((one) => this.#switch(one)));
    }
  }

  get(name) {
    const { settings } = this.#store.state;
    return name in settings ? settings[name] : this.#controls.get(name).value;
  }

  set(values, dragging = false) {
    this.#store.change({ settings: this.#with(values) }, dragging);
  }

  // The settings after a click on a preset, which leaves those with keyframes alone.
  withPreset({ values }) {
    const isKeyed = (name) => Array.isArray(this.get(name === AUTO ? TIME : name));
    return this.#with(Object.fromEntries(Object.entries(values).filter(([name]) => !isKeyed(name))));
  }

  // The labels of the settings that a preset would set if they had no keyframes.
  keptFrom({ values }) {
    return Object.keys(values).filter((name) => Array.isArray(this.get(name))).map((name) => this.#controls.get(name).label);
  }

  // Times in seconds of all keyframes.
  get keys() {
    return [...this.#controls.keys()].map((name) => this.get(name)).filter(Array.isArray).flat().map(([time]) => time);
  }

  // Show the values of the store; with `keyedOnly`, only those that depend on the playhead.
  refresh(keyedOnly = false) {
    for (const [name, show] of this.#shown) if (!keyedOnly || Array.isArray(this.get(name))) show(this.get(name));
  }

  // `reasons` says by name why a setting can have no effect on this clip.
  setInactive(reasons) {
    if (same(reasons, this.#inactive)) return;
    this.#inactive = reasons;
    this.refresh();
  }

  // In the order of the panel, so that equal settings are equal JSON.
  #with(values) {
    const all = [...this.#controls.keys()].map((name) => [name, name in values ? values[name] : this.get(name)]);
    return Object.fromEntries(all.filter(([name, value]) => !same(value, this.#controls.get(name).value)));
  }

  #put(name, value, dragging = false) {
    const [fixed, automatic] = AUTOMATIC.find((names) => names.includes(name)) ?? [];
    const implied = name === fixed ? { [automatic]: false } : name === automatic && value ? { [fixed]: this.#controls.get(fixed).default } : {};
    if (name in REPLACES && value !== null) implied[REPLACES[name]] = null;
    if (name in ALSO_SETS) implied[ALSO_SETS[name]] = value;
    this.set({ ...implied, [name]: value }, dragging);
  }

  #section(place, title, startsOpen) {
    const section = place.appendChild(make("details")), open = this.#store.view.open ??= {};
    section.append(make("summary", "", title));
    section.open = open[title] ?? startsOpen;
    section.addEventListener("toggle", () => { open[title] = section.open; });
    return section;
  }

  #make(control) {
    const { name } = control, kinds = control.anyOf || [control], takes = (...types) => kinds.find((kind) => types.includes(kind.type));
    const number = !takes("string") && takes("number", "integer"); // a bit rate is a number, but is written as 8M
    const parts = control.choices ? this.#choice(control, kinds)
      : number ? this.#number(control, number, kinds)
      : takes("boolean") ? this.#box(control) : this.#text(control, kinds);
    return this.#labelled(control, `set-${name.replaceAll(".", "-")}`, parts);
  }

  // A checkbox for one value of a setting that has its own control too.
  #switch({ label, option, description, setting, value }) {
    const control = this.#controls.get(setting), main = Object.assign(make("input"), { type: "checkbox" });
    main.addEventListener("change", () => this.#put(setting, main.checked ? value : control.default));
    const show = (current) => { main.checked = current === value; };
    const isChanged = (current) => (current === value) !== (control.value === value);
    return this.#labelled({ name: setting, label, option, description }, `switch${option.slice(1)}`, { main, show, isChanged });
  }

  #labelled(control, id, parts) {
    const { name } = control, box = make("fieldset", "control"), isChanged = parts.isChanged ?? ((value) => !same(value, control.value));
    const label = make("label"), about = make("p", "about", control.description), reason = make("p", "hint reason");
    const unit = control.inPercent ? "%" : control.unit;
    label.append(make("span", "", control.label + (unit ? ` (${unit})` : "")), parts.main);
    [label.htmlFor, parts.main.id, about.id, reason.id] = [id, id, `${id}-about`, `${id}-reason`];
    parts.main.setAttribute("aria-describedby", `${reason.id} ${about.id}`);
    box.append(label, ...(parts.more || []), reason, about);
    const explain = () => byId("help").replaceChildren(make("strong", "", `${control.label} `), helpText(control, this.get(name)));
    for (const event of ["pointerenter", "focusin", "change"]) box.addEventListener(event, explain);
    this.#shown.push([name, (value) => {
      setText(reason, this.#inactive[name] ?? "");
      box.disabled = name in this.#inactive && same(value, control.default); // a value that is set can still be removed
      box.classList.toggle("changed", isChanged(value));
      box.classList.toggle("keyed", Array.isArray(value));
      parts.show(value);
    }]);
    return box;
  }

  #choice({ name, choices, none, value: initial }, kinds) {
    const main = make("select");
    if (kinds.some((kind) => kind.type === "null")) main.add(Object.assign(new Option(unsetText(none), ""), { title: none }));
    for (const [choice, meaning] of Object.entries(choices)) main.add(Object.assign(new Option(choice, choice), { title: meaning }));
    if (initial !== null && !(initial in choices)) main.add(new Option(initial)); // a plug-in or file from the command line
    main.addEventListener("change", () => this.#put(name, main.value || null));
    return { main, show: (value) => { main.value = value ?? ""; } };
  }

  #box({ name }) {
    const main = Object.assign(make("input"), { type: "checkbox" });
    main.addEventListener("change", () => this.#put(name, main.checked));
    return { main, show: (value) => { main.checked = value; } };
  }

  #text({ name, none, examples }, kinds) {
    const main = Object.assign(make("input"), { placeholder: unsetText(none), spellcheck: false, autocomplete: "off" });
    main.title = (examples || kinds.flatMap((kind) => kind.examples || [])).join(", ");
    const shifted = (value, sign) => (name === "motion.subject" ? shiftSubject(value, sign * this.#playhead.clock.zero) : value);
    const write = fieldWriter(main);
    main.addEventListener("change", () => this.#put(name, shifted(main.value.trim() || null, 1)));
    return { main, show: (value) => write(value, shifted(value, -1) ?? "") };
  }

  #number({ name, label, none, inPercent, ends, value: usual }, kind, kinds) {
    const factor = inPercent ? 100 : 1, valueText = (value) => `${times(value, factor)}${inPercent ? " %" : ""}`;
    const scale = scaleOf(kind, usual), main = Object.assign(make("input"), { type: "number", step: "any", placeholder: unsetText(none) });
    const slider = Object.assign(make("input"), { type: "range", min: 0, max: 1, step: 0.005 }), { now, seek, clock } = this.#playhead;
    slider.setAttribute("aria-label", label);
    main.classList.toggle("wide", main.placeholder.length > NUMBER_CHARACTERS);
    const row = make("div", "row"), keys = make("div", "keys"), write = fieldWriter(main);
    const optional = kinds.some((one) => one.type === "null"), keyed = kinds.some((one) => one.type === "array");
    const put = (value, dragging) => {
      const current = this.get(name);
      if (Array.isArray(current)) seek(now()); // pauses: during playback a drag would leave a keyframe on every frame
      this.#put(name, Array.isArray(current) ? withKey(current, now(), value) : value, dragging);
    };
    slider.addEventListener("input", () => {
      const position = Number(slider.value), removesLimit = ends && position === 1 && !Array.isArray(this.get(name));
      put(removesLimit ? null : scale.value(position), true);
    });
    for (const event of ["change", "pointerup", "blur"]) slider.addEventListener(event, () => this.#store.endDrag());
    main.addEventListener("change", () => {
      if (main.value !== "") {
        const typed = times(Number(main.value), 1 / factor), value = scale.limited(typed);
        put(value);
        if (value !== typed) this.#notice(limitText(label, kind, typed, value, valueText) + (inPercent ? "" : fractionHint(kind, typed)));
        else this.#notice(inPercent ? percentHint(label, kind, times(typed, factor)) : "");
      } else if (optional) this.#put(name, null);
      show(this.get(name), true); // also if the value has not changed: the text may be empty or out of range
    });
    row.append(...(ends ? [make("span", "hint", ends[0]), slider, make("span", "hint", ends[1])] : [slider]));
    if (optional) row.append(button("✕", `${label}: unset (${none})`, () => this.#put(name, null)));
    if (keyed) {
      row.append(button("◆", `${label}: add a keyframe at the playhead`, () => {
        const value = this.get(name);
        this.#put(name, withKey(Array.isArray(value) ? value : [], now(), valueAt(value, now()) ?? scale.value(0)));
      }, "add-key"));
    }
    const chip = ([time, at], _, all) => {
      const made = make("span", "chip"), others = all.filter(([other]) => other !== time);
      made.append(
        button(`${valueText(at)} at ${clock.text(time)}`, `${label}: go to the keyframe at ${clock.text(time)}`, () => seek(time)),
        button("✕", `${label}: remove the keyframe at ${clock.text(time)}`, () => { this.#put(name, others.length ? others : at); slider.focus(); }),
      );
      return made;
    };
    let listed, listedZero;
    const show = (value, isEntered = false) => {
      const current = valueAt(value, now());
      write(value, current === null ? "" : times(current, factor), isEntered);
      // Not where it is right already: an arrow key would never get beyond what is rounded to the same value.
      if (scale.value(Number(slider.value)) !== current) slider.value = current === null ? (ends ? 1 : 0) : scale.share(current);
      slider.classList.toggle("unset", current === null);
      slider.setAttribute("aria-valuetext", current === null ? none : valueText(current));
      if (value !== listed || clock.zero !== listedZero) keys.replaceChildren(...(Array.isArray(value) ? value : []).map(chip));
      [listed, listedZero] = [value, clock.zero];
    };
    return { main, more: [row, keys], show };
  }
}

// Returns a function that shows a setting's value as a field's text. Answers of the server and playback refresh the panel at any
// time, so a field with the focus keeps its text and its selection until they are entered, or the setting itself changes.
function fieldWriter(field) {
  let written;
  return (value, text, isEntered = false) => {
    if (isEntered || document.activeElement !== field || !same(value, written)) field.value = text;
    written = value;
  };
}

// What a field shows while its setting is not set. A rule that is too long for the field is left to the help text.
function unsetText(none = "") {
  return none.length > FIELD_CHARACTERS ? "automatic" : none;
}

// The setting's option, its description, and the meaning of its present value.
function helpText({ name, option, description, choices, none, inPercent }, value) {
  const meaning = value === null && none ? ` Not set: ${none}.` : choices?.[value] ? ` ${value}: ${choices[value]}.` : "";
  return `(${option || `--set ${name}`}) ${description}${meaning}${inPercent ? " This field is in percent." : ""}`;
}

// Why a typed number was replaced by the nearest valid one.
function limitText(label, { type, minimum, exclusiveMinimum, maximum }, typed, value, valueText) {
  const low = exclusiveMinimum === undefined ? `at least ${valueText(minimum ?? 0)}` : `above ${valueText(exclusiveMinimum)}`;
  const wanted = `${type === "integer" ? "a whole number, " : ""}${low} and at most ${valueText(maximum ?? HIGHEST)}`;
  return `${label} must be ${wanted}, so ${valueText(typed)} was changed to ${valueText(value)}.`;
}

// A hint if a percentage seems to have been typed into a field for a fraction.
function fractionHint({ maximum }, typed) {
  return maximum <= 1 && typed > 1 && typed <= 100 ? ` It is a fraction: ${typed} % is ${rounded(typed / 100)}.` : "";
}

// A hint if a fraction, as on the command line, seems to have been typed into a field for a percentage.
function percentHint(label, { maximum }, typed) {
  return typed > 0 && typed <= maximum ? `${label} is now ${typed} %. For a fraction of ${typed}, enter ${times(typed, 100)}.` : "";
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
  const low = kind.minimum ?? kind.exclusiveMinimum ?? 0, high = kind.maximum ?? HIGHEST;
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

const times = (value, factor) => Number((value * factor).toPrecision(12)); // 0.07 * 100 alone is 7.000000000000001
const rounded = (value) => Number(value.toPrecision(3));
