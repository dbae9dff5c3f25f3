// The page: a clip, the state that the user edits, the path that results from it, and the views of both.

import { Clock, timeText } from "./clock.js";
import { Controls } from "./controls.js";
import { button, byId, make, setText } from "./dom.js";
import { Filmed } from "./filmed.js";
import { listenForKeys } from "./keys.js";
import { Log } from "./log.js";
import { Path } from "./path.js";
import { Pictures } from "./pictures.js";
import { Pixels } from "./pixels.js";
import { Previews } from "./previews.js";
import { progress } from "./progress.js";
import { Regions } from "./regions.js";
import { dismissFailedRendering, showRendering, watchRendering } from "./rendering.js";
import { ask, oneAtATime } from "./server.js";
import { Store, same } from "./state.js";
import { Steady } from "./steady.js";
import { Subject, parseSubject } from "./subject.js";
import { Timeline } from "./timeline.js";
import { Tracks } from "./tracks.js";

const AHEAD_FRAMES = 24, POLL_MS = 250, NOTICE_MS = 6000;
const DRAFT_FRAMES_MIN = 700; // of a clip; a shorter one is solved whole nearly as soon
const MARK_MS = 250; // between moves of the cursors while it plays: without a GPU they take time from the pictures
const REST_MS = 300; // after a draft, before the whole is solved: that cannot be stopped, and would slow the next draft
const INPUT_VIEWS = ["beside", "wipe", "filmed"]; // those that show the input, and so its overlays
const clip = await ask("clip").catch((error) => { problem(error); throw error; });
const clock = new Clock(clip), store = new Store(changed);
const controls = new Controls(byId("controls"), clip, store, {
  now: () => clock.seconds(frame), seek: (seconds) => seek(clock.frameAt(seconds)), clock,
}, notice);
let path = null, draft = null, frame = 0, playing = null;
const marked = () => clock.range(store.state.trim);

function problem(error) {
  byId("problem").hidden = !error;
  byId("problem").textContent = error ? error.message : "";
}

// Why Render, Save or Apply was refused. It stays until the next edit, although solving succeeds meanwhile.
let refusal = null;
function refuse(error) {
  refusal = error;
  problem(error);
}

let noticeTimer = 0, isNoticeKept = false;
function notice(text, staysUntilEdit = false) {
  Object.assign(byId("notice"), { hidden: !text, textContent: text });
  clearTimeout(noticeTimer);
  isNoticeKept = staysUntilEdit;
  if (text && !staysUntilEdit) noticeTimer = setTimeout(notice, NOTICE_MS, "");
}

// ---- views ----------------------------------------------------------------------------------------------------------
const pictures = new Pictures((pts) => { if (pts === clock.pts(frame)) draw(); });
const filmed = new Filmed(byId("filmed"));
const tracks = new Tracks(byId("layers"), clip.layers, draw);
let steady = null;
try { steady = new Steady(byId("steady"), clip); } catch (error) { problem(error); }
const pixels = new Pixels(problem);
const timeline = new Timeline(byId("timeline"), clock, { seek, dragEnd, dropped: () => store.endDrag() });
const previews = new Previews(byId("previews"), clip, draw, applyPreset);
const regions = new Regions(byId("filmed"), byId("regions"), clip, controls, draw);
const subject = new Subject(byId("filmed"), clip, draw, (point) => {
  pause();
  controls.set({ "motion.subject": `${point}@${Math.floor(clock.seconds(frame) * 1000) / 1000}` });
});
const log = new Log(byId("log-text"), byId("rates"), clock, clip.rate);

// Returns whether everything that the frame needs had arrived.
function draw() {
  const [first, last] = marked(), isMarked = frame >= first && frame <= last;
  const shown = isMarked ? [draft, path].find((one) => one?.has(frame)) : undefined;
  pixels.show(shown === path && !draft ? path?.facts.number : undefined, frame, playing);
  const showsTracks = byId("show-tracks").checked && INPUT_VIEWS.includes(store.view.look);
  if (!showsTracks) tracks.hide();
  const bitmap = pictures.get(clock.pts(frame));
  if (!bitmap) return false;
  if (previews.frames) return previews.draw(bitmap, frame);
  const field = shown?.field(frame);
  if (shown && !field) return false;
  const frameTracks = showsTracks ? tracks.show(frame) : [];
  filmed.draw(bitmap, byId("show-crop").checked ? field : undefined, shown?.facts.nodes, clip.rotation);
  if (frameTracks?.length) filmed.drawTracks(bitmap, frameTracks, clip.layers);
  regions.draw();
  subject.draw(controls.get("motion.subject"), clock.seconds(frame));
  if (field) steady?.draw(bitmap, field, shown.facts); else steady?.drawUnchanged(bitmap);
  byId("steady").classList.toggle("unknown", !shown);
  const state = !isMarked ? "outside the in and out points" : !shown ? "not ready yet" : shown === draft ? "draft" : draft ? "previous settings" : "";
  setText(byId("steady-state"), state && `: ${state}`);
  document.body.dataset.drawn = field ? `${frame} ${shown.facts.number}` : "";
  return frameTracks !== undefined;
}

let markedAt = 0;
function showPlayhead() {
  markedAt = performance.now();
  byId("seek").value = frame;
  byId("time").textContent = clock.text(clock.seconds(frame));
  byId("frame").textContent = `frame ${frame}`;
  timeline.cursor(frame);
  log.cursor(frame);
  controls.refresh(true);
}

function showTimeline() {
  const { trim } = store.state, [first, last] = marked(), isTrimmed = trim.some((pts) => pts !== null);
  const [start, stop] = [first, last + 1].map((index) => clock.seconds(index));
  setText(byId("range"), isTrimmed ? `${timeText(start)} to ${timeText(stop)} (${last + 1 - first} frames) of the input` : "");
  byId("unmark").disabled = !isTrimmed;
  byId("seek").max = clock.total - 1;
  clock.zero = start;
  controls.refresh();
  showTools();
  showPlayhead();
  timeline.show(path?.facts, controls.keys, trim);
}

function go(index) {
  frame = store.view.frame = Math.min(Math.max(index, 0), clock.total - 1);
  if (!playing || performance.now() - markedAt > MARK_MS) showPlayhead();
  const ahead = [...Array(playing ? AHEAD_FRAMES : 2).keys()].map((step) => frame + step);
  pictures.want(ahead.filter((one) => one < clock.total).map((one) => clock.pts(one)));
  return draw();
}

function seek(index) {
  stop();
  go(index);
  if (previews.frames && (frame < previews.frames.first || frame > previews.frames.last)) previewFromHere();
}

function previewFromHere() {
  const [start, end] = marked(), first = Math.max(start, Math.min(frame, clock.frameAt(clock.seconds(end) - clip.previewS)));
  previews.open({ first, last: Math.min(end, clock.frameAt(clock.seconds(first) + clip.previewS)) });
  preview();
}

function look(way) {
  store.view.look = way;
  document.querySelector(`input[name=look][value=${way}]`).checked = true;
  pixels.open(way === "pixels");
  byId("screens").className = `screens ${way}`;
  pixels.place();
  for (const box of document.querySelectorAll(".overlays input")) box.disabled = !INPUT_VIEWS.includes(way);
  byId("share").hidden = way !== "wipe";
  if (way === "presets") { previewFromHere(); play(); } else previews.open(null);
  draw();
}

// ---- playback: the clock waits for frames that have not arrived -----------------------------------------------------
function play() {
  stop();
  const [first, last] = marked();
  if (frame === last || frame >= clock.total - 1) go(first);
  playing = { since: performance.now(), from: clock.seconds(frame), waits: false, request: requestAnimationFrame(next) };
  byId("play").textContent = "Pause";
}

function stop() {
  if (playing) cancelAnimationFrame(playing.request);
  playing = null;
  byId("play").textContent = "Play";
}

function pause() {
  stop();
  go(frame);
}

function next(now) {
  const loop = previews.frames, out = marked()[1], end = frame <= out ? out : clock.total - 1;
  const due = Math.min(Math.max(frame, clock.frameAt(playing.from + (now - playing.since) / 1000)), end);
  const anew = loop && (frame >= loop.last || frame < loop.first), waited = playing.waits;
  if (anew) playing.waits = !go(loop.first);
  else if (waited) playing.waits = !draw();
  else if (due !== frame) playing.waits = !go(due);
  if (anew || waited) Object.assign(playing, { since: now, from: clock.seconds(frame) });
  if (frame >= end && !loop) pause();
  else playing.request = requestAnimationFrame(next);
}

// ---- edits ----------------------------------------------------------------------------------------------------------
// Put the in point (end 0) or the out point (1) on a frame. If it passes the other point, that is cleared.
function markEnd(end, index, dragging = false) {
  const trim = [...store.state.trim], edge = index + end;
  trim[end] = edge > 0 && edge < clock.total ? clock.pts(edge) : null;
  if (!trim.includes(null) && trim[0] >= trim[1]) trim[1 - end] = null;
  store.change({ trim }, dragging);
}

function dragEnd(end, index) {
  const [first, last] = marked();
  seek(end ? Math.max(index, first) : Math.min(index, last));
  markEnd(end, frame, true);
}

function applyPreset(preset) {
  const kept = controls.keptFrom(preset);
  store.view.preset = preset.name;
  store.change({ settings: controls.withPreset(preset) });
  showPresets();
  notice(kept.length ? `The ${preset.name} preset did not change settings that have keyframes: ${kept.join(", ")}.` : "");
}

// Several presets fit where keyframes replace the settings in which they differ; then the last one clicked is shown.
function showPresets() {
  const fitting = clip.presets.filter((one) => same(controls.withPreset(one), store.state.settings));
  const active = fitting.length > 1 ? fitting.find((one) => one.name === store.view.preset) : fitting[0];
  for (const place of ["presets", "previews"]) {
    clip.presets.forEach((one, i) => byId(place).children[i].setAttribute("aria-pressed", one === active));
  }
}

// Every change of the state, including undo, redo and loading the page, passes through here.
let shownTrim = store.state.trim, shownTools = null;
function changed() {
  [byId("undo").disabled, byId("redo").disabled, byId("reset").disabled] = [!store.canUndo, !store.canRedo, store.isInitial];
  if (isNoticeKept) notice("");
  outdateResults();
  showPresets();
  showTimeline();
  if (previews.frames && !same(shownTrim, store.state.trim)) previewFromHere();
  shownTrim = store.state.trim;
  draw();
  changes += 1;
  clearTimeout(resting);
  compareLog();
  if (path?.facts.pts.length >= DRAFT_FRAMES_MIN) solveDraft(); else solve();
}

// What was said about the earlier settings or output name no longer holds.
function outdateResults() {
  refusal = null;
  dismissFailedRendering();
  byId("command").classList.add("outdated");
  byId("copy").textContent = "Copy";
}

function showTools() {
  const tools = ["motion.subject", "motion.ignore", "motion.track_region"].map((name) => controls.get(name)), [held] = tools;
  setText(byId("subject-text"), held ? `Tracking the subject at ${held.split("@")[0]} (time ${clock.text(parseSubject(held).seconds)}) through its shot.`
    : "Click a subject in the input frame to stabilise on it. With the keyboard, focus the frame, aim with Shift and the arrow keys, and press Enter.");
  if (same(tools, shownTools)) return;
  byId("let-go").hidden = !held;
  regions.list();
  if (shownTools) { // a click or a drag on the input frame is answered by the controls that belong to it
    byId("tools").closest("details").open = true;
    byId("tools").scrollIntoView({ block: "nearest" });
  }
  shownTools = tools;
}

// ---- solving: the latest state wins; in a long clip, the seconds around the playhead come first ---------------------
let changes = 0, resting = 0, solvedFrom = "";
const solve = oneAtATime(async () => {
  const asked = changes, request = runRequest();
  try {
    const facts = await ask("solve", request);
    if (same(request, runRequest())) problem(facts.nameError ? new Error(facts.nameError) : refusal);
    showCommand(request, facts.command);
    controls.setInactive(facts.inactive);
    solvedFrom = facts.version;
    if (asked === changes) draft = null;
    if (facts.number) show(facts);
    compareLog();
    if (!facts.final) watch();
  } catch (error) { if (asked === changes) problem(error); }
});

const solveDraft = oneAtATime(async () => {
  const asked = changes;
  const facts = await ask("draft", { ...store.state, frame }).catch(() => ({})); // `solve` will say why
  draft = facts.number ? new Path(facts, draw) : null;
  draw();
  if (asked === changes) resting = setTimeout(solve, REST_MS);
});

const compareLog = oneAtATime(() => ask("log", store.state).then((facts) => log.show(facts), () => {})); // `solve` will say why
const preview = oneAtATime(() => previews.solve((preset) => ({ ...store.state, settings: controls.withPreset(preset) })));

function show(facts) {
  path = new Path(facts, draw);
  tracks.follow(facts);
  clock.learn(facts.pts, facts.whole);
  byId("verdict").textContent = byId("verdict").title = facts.final ? facts.verdict : `So far: ${facts.verdict}`;
  log.setUse(facts.final ? facts.logFraction : null);
  byId("smoothing").textContent = facts.smoothing ? `Smoothing time: ${facts.smoothing}` : "";
  byId("notes").replaceChildren(...(facts.whole ? facts.notes : []).map((note) => make("li", "", note)));
  showTimeline();
  go(frame);
  preview();
}

// ---- background work ------------------------------------------------------------------------------------------------
const watch = oneAtATime(async () => {
  for (let busy = true, seen = ""; busy;) {
    try {
      const state = await ask("state");
      busy = !(state.final || state.error) || state.rendering?.status === "running";
      if (state.version !== seen && state.version !== solvedFrom) solve();
      seen = state.version;
      if (state.error) problem(new Error(state.error));
      progress("work", state.final || state.error ? null : state.stage);
      if (state.rendering) showRendering(state.rendering);
    } catch (error) { problem(error); busy = false; }
    if (busy) await new Promise((done) => setTimeout(done, POLL_MS));
  }
});

// ---- output ---------------------------------------------------------------------------------------------------------
function runRequest() {
  return { ...store.state, name: byId("target").value };
}

// Returns whether the page still shows what was requested.
function showCommand(request, command) {
  if (!same(request, runRequest())) return false;
  byId("command").textContent = command;
  byId("command").classList.remove("outdated");
  return true;
}

// The command on the page arrives with the path, which can take seconds, so the current one is asked for.
async function copyCommand() {
  const request = runRequest(), command = ask("command", request).then((facts) => facts.command);
  // Safari allows writing only during the click, but lets the content follow.
  const content = command.then((text) => new Blob([text], { type: "text/plain" }));
  try {
    const [text] = await Promise.all([command, content, navigator.clipboard.write([new ClipboardItem({ "text/plain": content })])]);
    if (showCommand(request, text)) byId("copy").textContent = "Copied";
  } catch (error) { problem(error); }
}

async function write(question, name) {
  const about = { ...store.state, name, output: byId("target").value };
  try {
    refuse(null);
    return await ask(question, about);
  } catch (error) {
    if (error.exists && confirm(`${name} already exists. Replace it?`)) return ask(question, { ...about, replace: true }).catch(refuse);
    if (!error.exists) refuse(error);
    return null;
  }
}

byId("render").addEventListener("submit", async (event) => {
  event.preventDefault();
  const submit = document.querySelector("#render button");
  submit.disabled = true; // until the rendering ends, so that a double click starts only one
  if (await write("render", byId("target").value)) watch(); else submit.disabled = false;
});
byId("save").addEventListener("submit", async (event) => {
  event.preventDefault();
  const saved = await write("save", byId("settings-file").value);
  if (saved) notice(`Saved. This command renders the same video: ${saved.command}`, true);
});

// ---- buttons and keys -----------------------------------------------------------------------------------------------
const clicks = {
  "undo": () => store.undo(),
  "redo": () => store.redo(),
  "reset": () => store.reset(),
  "play": () => (playing ? pause() : play()),
  "back": () => seek(frame - 1),
  "forward": () => seek(frame + 1),
  "mark-in": () => markEnd(0, frame),
  "mark-out": () => markEnd(1, frame),
  "unmark": () => store.change({ trim: [null, null] }),
  "stop": () => ask("stop").catch(problem),
  "copy": copyCommand,
  "watch": () => { pause(); watchRendering(); },
  "let-go": () => { controls.set({ "motion.subject": null }); byId("filmed").focus(); },
  "put-back": () => ask("put-back", store.state).then(() => { store.forget(); location.assign("../"); }, refuse),
};
for (const [id, action] of Object.entries(clicks)) byId(id).addEventListener("click", action);
listenForKeys({
  "undo": clicks.undo, "redo": clicks.redo, " ": clicks.play, "i": clicks["mark-in"], "o": clicks["mark-out"], "x": clicks.unmark,
  "c": () => byId("show-crop").click(), "t": () => byId("show-tracks").click(),
  "arrowleft": clicks.back, "arrowright": clicks.forward,
  "arrowup": () => seek(frame + Math.round(clip.rate)), "arrowdown": () => seek(frame - Math.round(clip.rate)),
});
// After a mouse click, Space and the arrow keys should control playback, not repeat the click or switch the view.
document.addEventListener("click", ({ target, detail }) => { if (detail) target.closest("button, summary, input[type=radio], .overlays input")?.blur(); });
byId("presets").append(...clip.presets.map((one) => button(one.name, `${one.name}: ${one.text}`, () => applyPreset(one))));
for (const [id, usual] of [["target", clip.target], ["settings-file", clip.settingsFile]]) {
  byId(id).value = store.view[id] ?? usual;
  byId(id).addEventListener("input", () => { store.view[id] = byId(id).value; });
}
for (const box of document.querySelectorAll(".overlays input")) {
  box.checked = store.view[box.id] ?? box.defaultChecked;
  box.addEventListener("change", () => { store.view[box.id] = box.checked; draw(); });
}
byId("target").addEventListener("change", () => { outdateResults(); solve(); });
byId("notice").addEventListener("click", () => { if (getSelection().isCollapsed) notice(""); });
byId("seek").addEventListener("input", (event) => seek(Number(event.target.value)));
byId("share").addEventListener("input", (event) => byId("screens").style.setProperty("--share", event.target.value));
for (const radio of document.querySelectorAll("input[name=look]")) radio.addEventListener("change", () => look(radio.value));

byId("batch").hidden = !clip.inBatch;
byId("name").textContent = clip.name;
document.title = `${clip.name}: stabilize tune`;
changed();
go(store.view.frame ?? 0);
look(store.view.look ?? "beside");
watch();
