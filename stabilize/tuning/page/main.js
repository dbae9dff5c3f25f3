// The page: a clip, the path that the settings give it, and what is shown of both.

import { Controls, button, make } from "./controls.js";
import { Filmed } from "./filmed.js";
import { Log } from "./log.js";
import { Path } from "./path.js";
import { Pictures } from "./pictures.js";
import { Previews } from "./previews.js";
import { Regions } from "./regions.js";
import { ask, oneAtATime } from "./server.js";
import { Steady } from "./steady.js";
import { Subject } from "./subject.js";
import { Timeline } from "./timeline.js";

const byId = (id) => document.getElementById(id);
const AHEAD_FRAMES = 24, POLL_MS = 250;
const DRAFT_FRAMES_MIN = 700; // of a clip; a shorter one is solved whole nearly as soon
const MARK_MS = 250; // between moves of the cursors while it plays: without a GPU they take time from the pictures
const REST_MS = 300; // after a draft, before the whole is solved: that cannot be stopped, and would slow the next draft
const clip = await ask("clip").catch((error) => { problem(error); throw error; });
let path = null, draft = null, frame = 0, playing = null, total = Math.max(clip.frames, 1);

function problem(error) {
  byId("problem").hidden = !error;
  byId("problem").textContent = error ? error.message : "";
}

// ---- frames and their times -----------------------------------------------------------------------------------------
const step = 1 / (clip.rate * clip.timeBase); // ticks from frame to frame, where they are not known yet
function ptsOf(index) {
  const known = path?.facts.pts, last = known ? known.length - 1 : 0;
  if (known && index <= last) return known[index];
  return Math.round((known ? known[last] : clip.origin) + (index - last) * step);
}
const secondsOf = (index) => (ptsOf(index) - ptsOf(0)) * clip.timeBase;
function frameAt(seconds) {
  let [low, high] = [0, total - 1];
  while (low < high) {
    const middle = (low + high + 1) >> 1;
    if (secondsOf(middle) <= seconds + 1e-6) low = middle; else high = middle - 1;
  }
  return low;
}

// ---- what is shown --------------------------------------------------------------------------------------------------
const pictures = new Pictures((pts) => { if (pts === ptsOf(frame)) draw(); });
const filmed = new Filmed(byId("filmed"));
let steady = null;
try { steady = new Steady(byId("steady"), clip); } catch (error) { problem(error); }
const timeline = new Timeline(byId("timeline"), seek);
const previews = new Previews(byId("previews"), clip, draw, (preset) => controls.set(preset.values));
const subject = new Subject(byId("filmed"), clip, draw, (point) => {
  pause();
  controls.set({ "motion.subject": `${point}@${Math.floor(secondsOf(frame) * 1000) / 1000}` });
});
const log = new Log(byId("log"), clip.rate);

// Returns whether all was there that there is to show of the frame.
function draw() {
  const bitmap = pictures.get(ptsOf(frame));
  if (!bitmap) return false;
  if (previews.frames) return previews.draw(bitmap, frame);
  const shown = [draft, path].find((one) => one?.has(frame)), field = shown?.field(frame);
  if (shown && !field) return false;
  filmed.draw(bitmap, field, shown?.facts.nodes, clip.rotation);
  regions.draw();
  subject.draw(controls.get("motion.subject"), secondsOf(frame));
  if (field) steady?.draw(bitmap, field, shown.facts);
  byId("steady").classList.toggle("unknown", !shown);
  const state = !shown ? ": not measured yet" : shown === draft ? ": a draft" : draft ? ": as before" : "";
  if (byId("steady-state").textContent !== state) byId("steady-state").textContent = state;
  document.body.dataset.drawn = field ? `${frame} ${shown.facts.number}` : "";
  return true;
}

let markedAt = 0;
function mark() {
  markedAt = performance.now();
  byId("seek").value = frame;
  byId("time").textContent = `${secondsOf(frame).toFixed(2)} s`;
  timeline.cursor(frame);
  log.cursor(frame);
  controls.refresh();
}

function go(index) {
  frame = Math.min(Math.max(index, 0), total - 1);
  if (!playing || performance.now() - markedAt > MARK_MS) mark();
  pictures.want([...Array(playing ? AHEAD_FRAMES : 2).keys()].map((ahead) => frame + ahead).filter((i) => i < total).map(ptsOf));
  return draw();
}

function seek(index) {
  pause();
  go(index);
  if (previews.frames && (frame < previews.frames.first || frame > previews.frames.last)) previewFromHere();
}

function previewFromHere() {
  const first = Math.min(frame, frameAt(secondsOf(total - 1) - clip.previewS));
  previews.open({ first, last: frameAt(secondsOf(first) + clip.previewS) });
  preview();
}

// ---- playing: the clock waits for frames that are not there yet -----------------------------------------------------
function play() {
  pause();
  if (frame >= total - 1) go(0);
  playing = { since: performance.now(), from: secondsOf(frame), waits: false, request: requestAnimationFrame(next) };
  byId("play").textContent = "Pause";
}

function pause() {
  if (playing) cancelAnimationFrame(playing.request);
  playing = null;
  byId("play").textContent = "Play";
  mark();
}

function next(now) {
  const loop = previews.frames, due = Math.max(frame, frameAt(playing.from + (now - playing.since) / 1000));
  const anew = loop && (frame >= loop.last || frame < loop.first), waited = playing.waits;
  if (anew) playing.waits = !go(loop.first);
  else if (waited) playing.waits = !draw();
  else if (due !== frame) playing.waits = !go(due);
  if (anew || waited) Object.assign(playing, { since: now, from: secondsOf(frame) });
  if (frame >= total - 1 && !loop) pause();
  else playing.request = requestAnimationFrame(next);
}

// ---- solving: the last settings win; of a long clip first the seconds in view ----------------------------------------
let changes = 0, resting = 0, solvedFrom = "";
const solve = oneAtATime(async () => {
  const asked = changes;
  try {
    const facts = await ask("solve", { settings: controls.settings, name: byId("target").value });
    problem(null);
    byId("command").textContent = facts.command;
    byId("copy").textContent = "Copy";
    solvedFrom = `${facts.frames ?? 0} ${facts.whole ?? false}`;
    if (asked === changes) draft = null;
    if (facts.number) show(facts);
    compareLog();
    if (!facts.whole) watch();
  } catch (error) { problem(error); }
});

const solveDraft = oneAtATime(async () => {
  const asked = changes;
  const facts = await ask("draft", { settings: controls.settings, frame }).catch(() => ({})); // `solve` will say why
  draft = facts.number ? new Path(facts, draw) : null;
  draw();
  if (asked === changes) resting = setTimeout(solve, REST_MS);
});

const compareLog = oneAtATime(() => ask("log", { settings: controls.settings }).then((facts) => log.show(facts), problem));
const preview = oneAtATime(() => previews.solve(controls.settings));

function show(facts) {
  path = new Path(facts, draw);
  if (facts.whole) total = facts.frames; else total = Math.max(total, facts.frames);
  byId("seek").max = total - 1;
  byId("verdict").textContent = facts.whole ? facts.verdict : `So far: ${facts.verdict}`;
  byId("notes").replaceChildren(...(facts.whole ? facts.notes : []).map((note) => make("li", "", note)));
  timeline.show(facts, total, controls.keys.map(frameAt));
  go(frame);
  preview();
}

function changed() {
  for (const place of ["presets", "previews"]) {
    clip.presets.forEach((one, i) => byId(place).children[i].setAttribute("aria-pressed", controls.has(one.values)));
  }
  const held = controls.get("motion.subject");
  byId("let-go").hidden = !held;
  byId("subject-text").textContent = held ? `What is at ${held.split("@")[0]} at time ${held.split("@")[1] ?? 0} is held steady throughout its shot.`
    : "Click on something in the filmed picture to hold it steady; or go there by Tab, aim with Shift and the arrows, and press Enter.";
  regions.list();
  draw();
  changes += 1;
  clearTimeout(resting);
  if (path?.facts.frames >= DRAFT_FRAMES_MIN) solveDraft(); else solve();
}

// ---- work in the background -----------------------------------------------------------------------------------------
const watch = oneAtATime(async () => {
  for (let busy = true, seen = ""; busy;) {
    try {
      const state = await ask("state"), known = `${state.known} ${state.whole}`;
      busy = !(state.whole || state.error) || state.rendering?.status === "running";
      if (known !== seen && known !== solvedFrom) solve();
      seen = known;
      if (state.error) problem(new Error(state.error));
      progress("work", state.whole || state.error ? null : state.stage, { analyse: "Measuring the motion", gyro: "Comparing the log" });
      if (state.rendering) rendered(state.rendering);
    } catch (error) { problem(error); busy = false; }
    if (busy) await new Promise((done) => setTimeout(done, POLL_MS));
  }
});

const begun = {}; // when each bar was first seen in its stage
function timeLeft(id, stage) {
  if (begun[id]?.name !== stage.name || begun[id].done > stage.done) begun[id] = { ...stage, at: performance.now() };
  const left = ((performance.now() - begun[id].at) / 1000) * ((stage.total - stage.done) / (stage.done - begun[id].done));
  if (!(left > 0 && left < Infinity)) return "";
  return left < 100 ? `, ${Math.ceil(left)} s left` : `, ${Math.round(left / 60)} min left`;
}

function progress(id, stage, names) {
  byId(id).hidden = !stage;
  if (!stage) { delete begun[id]; return; }
  const bar = byId(`${id}-bar`);
  if (stage.total) [bar.max, bar.value] = [stage.total, Math.min(stage.done, stage.total)]; else bar.removeAttribute("value");
  byId(`${id}-text`).textContent = `${names[stage.name] || stage.name}${stage.total ? `: ${Math.floor((100 * Math.min(stage.done, stage.total)) / stage.total)} %` : ""}${timeLeft(id, stage)}`;
}

function rendered({ stage, status, said, target }) {
  const runs = status === "running";
  progress("rendering", stage, { analyse: "Measuring the motion", solve: "Solving", render: `Writing ${target}` });
  byId("stop").hidden = !runs;
  byId("rendering-bar").hidden = !runs;
  if (!runs) byId("rendering-text").textContent = status === "done" ? `${target} is written: ${said}` : said;
}

// ---- writing --------------------------------------------------------------------------------------------------------
async function write(question, name) {
  const about = { settings: controls.settings, name };
  try {
    problem(null);
    return await ask(question, about);
  } catch (error) {
    if (error.exists && confirm(`${name} exists already. Replace it?`)) return ask(question, { ...about, replace: true }).catch(problem);
    if (!error.exists) problem(error);
    return null;
  }
}

byId("render").addEventListener("submit", async (event) => {
  event.preventDefault();
  delete begun.rendering;
  if (await write("render", byId("target").value)) watch();
});
byId("stop").addEventListener("click", () => ask("stop").catch(problem));
byId("save").addEventListener("submit", async (event) => {
  event.preventDefault();
  const saved = await write("save", byId("settings-file").value);
  if (saved) byId("saved").textContent = `${saved.file} is written, for --config`;
});
byId("copy").addEventListener("click", () => navigator.clipboard.writeText(byId("command").textContent).then(() => { byId("copy").textContent = "Copied"; }, problem));

// ---- controls -------------------------------------------------------------------------------------------------------
const controls = new Controls(byId("controls"), clip.controls, changed, () => secondsOf(frame));
const regions = new Regions(byId("filmed"), byId("regions"), clip, controls, draw);
byId("presets").append(...clip.presets.map((one) => button(one.name, `${one.name}: ${one.text}`, () => controls.set(one.values))));
byId("presets").append(button("▶ preview all", "Preview all presets", () => document.querySelector("input[value=presets]").click()));
for (const name of ["input", "change"]) byId("nudge").addEventListener(name, compareLog);
byId("let-go").addEventListener("click", () => { controls.set({ "motion.subject": null }); byId("filmed").focus(); });
byId("batch").hidden = !clip.inBatch;
byId("put-back").addEventListener("click", () => ask("put-back", { settings: controls.settings }).then(() => location.assign("../"), problem));
byId("target").value = clip.target;
byId("target").addEventListener("change", solve);
byId("settings-file").value = clip.settingsFile;
document.title = `${clip.name}: stabilize tune`;
byId("name").textContent = clip.name;
byId("play").addEventListener("click", () => (playing ? pause() : play()));
byId("back").addEventListener("click", () => seek(frame - 1));
byId("forward").addEventListener("click", () => seek(frame + 1));
byId("seek").addEventListener("input", (event) => seek(Number(event.target.value)));
byId("share").addEventListener("input", (event) => byId("screens").style.setProperty("--share", event.target.value));
document.querySelectorAll("input[name=look]").forEach((radio) => radio.addEventListener("change", () => look(radio.value)));

function look(way) {
  byId("screens").className = `screens ${way}`;
  byId("share").hidden = way !== "wipe";
  if (way === "presets") { previewFromHere(); play(); } else previews.open(null);
  draw();
}

document.addEventListener("keydown", (event) => {
  if (event.ctrlKey || event.metaKey || event.altKey || event.shiftKey) return;
  if (event.target.closest(event.key === " " ? "input:not([type=range]), select, button, summary" : "input, select")) return;
  const second = Math.round(clip.rate), steps = { ArrowLeft: -1, ArrowRight: 1, ArrowUp: second, ArrowDown: -second };
  if (event.key === " ") playing ? pause() : play();
  else if (steps[event.key]) seek(frame + steps[event.key]);
  else return;
  event.preventDefault();
});

byId("seek").max = total - 1;
go(0);
changed();
watch();
