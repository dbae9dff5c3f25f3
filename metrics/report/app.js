"use strict";
(() => {
  const data = JSON.parse(document.getElementById("data").textContent);
  const byId = (id) => document.getElementById(id);
  const outputs = data.outputs;
  const videos = ["in", ...outputs.map((o) => o.key)].map((key) => byId(`video-${key}`)).filter(Boolean);
  const master = byId("video-out");
  const frameTime = 1 / data.fps;
  const cursors = []; // functions of the time, one a plot over time

  // ---- players in step -------------------------------------------------------------------------------------------
  const duration = () => Math.max(0, ...outputs.map((o) => byId(`video-${o.key}`).duration).filter(Number.isFinite));
  const isPlaying = () => !master.paused && !master.ended;

  function show(t) {
    byId("seek").value = String(t);
    byId("time").textContent = `${t.toFixed(2)} s`;
    cursors.forEach((move) => move(t));
    outputs.forEach((o) => outline(o, t));
  }

  // What an output shows of the input, over the input's video.
  function outline(output, t) {
    const box = byId(`window-${output.key}`), frames = output.frames;
    if (!box || !frames.crop_left) return;
    let i = Math.min(Math.round(t / Math.max(frames.t_s[frames.t_s.length - 1], 1e-6) * (frames.t_s.length - 1)), frames.t_s.length - 1);
    while (i > 0 && frames.t_s[i] > t) i -= 1;
    while (i < frames.t_s.length - 1 && frames.t_s[i + 1] <= t) i += 1;
    const edges = ["top", "right", "bottom", "left"].map((edge) => frames[`crop_${edge}`][i]);
    box.hidden = edges.includes(null);
    // The crop is measured within the input's black bars, but the player shows them.
    const [left, right, top, bottom] = output.extra.bars_in || [0, 0, 0, 0];
    const inset = (crop, k) => [top, right, bottom, left][k] + Math.max(crop, 0) * (k % 2 ? 1 - left - right : 1 - top - bottom);
    if (!box.hidden) box.style.inset = edges.map((crop, k) => `${100 * inset(crop, k)}%`).join(" ");
  }

  function seek(t) {
    const at = Math.min(Math.max(t, 0), Math.max(duration() - 1e-3, 0));
    // Half a frame in, so that a decoder cannot round to the frame before.
    videos.forEach((v) => { v.currentTime = Math.min(at + frameTime / 2, Math.max(v.duration - 1e-3, 0)); });
    show(at);
  }

  function toggle() {
    if (isPlaying()) { videos.forEach((v) => v.pause()); return; }
    if (master.ended) seek(0);
    Promise.all(videos.map((v) => v.play())).catch(() => videos.forEach((v) => v.pause()));
  }

  function follow() {
    for (const v of videos) {
      if (v === master || !isPlaying()) continue;
      const lag = master.currentTime - v.currentTime;
      if (Math.abs(lag) > 0.25) v.currentTime = master.currentTime;
      else v.playbackRate = Math.abs(lag) > frameTime / 2 ? 1 + Math.max(-0.1, Math.min(0.1, lag)) : 1;
    }
    if (isPlaying()) show(master.currentTime);
    requestAnimationFrame(follow);
  }

  function step(seconds) {
    videos.forEach((v) => v.pause());
    seek(Math.max(master.currentTime - frameTime / 2, 0) + seconds);
  }

  // ---- one picture over the other ---------------------------------------------------------------------------------
  const share = byId("share"), players = byId("players");
  const cover = (value) => players.style.setProperty("--share", value);
  share.addEventListener("input", () => cover(share.value));
  document.querySelectorAll("input[name=look]").forEach((radio) => radio.addEventListener("change", () => {
    players.className = `players ${radio.value}`;
    share.hidden = radio.value === "beside";
    cover(share.value);
  }));

  master.addEventListener("play", () => { byId("play").textContent = "Pause"; });
  for (const event of ["pause", "ended"]) {
    master.addEventListener(event, () => { byId("play").textContent = "Play"; videos.forEach((v) => v.pause()); });
  }
  master.addEventListener("loadedmetadata", () => { byId("seek").max = String(duration()); });
  if (duration()) byId("seek").max = String(duration());
  byId("play").addEventListener("click", toggle);
  byId("back").addEventListener("click", () => step(-frameTime));
  byId("forward").addEventListener("click", () => step(frameTime));
  byId("seek").addEventListener("input", (e) => seek(Number(e.target.value)));
  document.querySelectorAll(".moment").forEach((b) => b.addEventListener("click", () => {
    videos.forEach((v) => v.pause());
    seek(Number(b.dataset.t));
    byId("h-players").scrollIntoView({ block: "start" });
    byId("play").focus({ preventScroll: true }); // so that Space plays from there
  }));
  // After a mouse click, Space should play and not repeat the click.
  for (const id of ["back", "forward"]) byId(id).addEventListener("click", (e) => { if (e.detail) byId(id).blur(); });
  const keys = { ArrowLeft: -frameTime, ArrowRight: frameTime, ArrowUp: 1, ArrowDown: -1 };
  document.addEventListener("keydown", (e) => {
    if (e.ctrlKey || e.metaKey || e.altKey) return;
    const onButton = e.target instanceof HTMLButtonElement;
    if (e.key === " " && !onButton) { e.preventDefault(); toggle(); }
    const scrolls = e.target instanceof Element && e.target.closest(".scroll");
    if (keys[e.key] && !scrolls) { e.preventDefault(); step(keys[e.key]); }
  });

  // ---- plots -----------------------------------------------------------------------------------------------------
  const SVG = "http://www.w3.org/2000/svg";
  function node(name, attributes, parent, text) {
    const made = document.createElementNS(SVG, name);
    for (const [key, value] of Object.entries(attributes)) made.setAttribute(key, value);
    if (text !== undefined) made.textContent = text;
    parent.append(made);
    return made;
  }

  // The charts are already drawn. Their data attributes say where the time axis lies in the view box.
  for (const svg of document.querySelectorAll(".over-time svg")) {
    const [left, right, start, end] = ["left", "right", "xMin", "xMax"].map((name) => Number(svg.dataset[name]));
    const cursor = node("line", { class: "cursor", y1: 30, y2: svg.viewBox.baseVal.height - 40 }, svg);
    cursors.push((t) => {
      const fraction = Math.min(Math.max((t - start) / (end - start), 0), 1);
      for (const name of ["x1", "x2"]) cursor.setAttribute(name, left + fraction * (right - left));
    });
    const jump = (e) => {
      const { x } = new DOMPoint(e.clientX, e.clientY).matrixTransform(svg.getScreenCTM().inverse());
      seek(start + (x - left) / (right - left) * (end - start));
    };
    svg.addEventListener("pointerdown", (e) => { videos.forEach((v) => v.pause()); jump(e); });
    svg.addEventListener("pointermove", (e) => { if (e.buttons & 1) jump(e); });
  }

  // ---- wobble map ------------------------------------------------------------------------------------------------
  const known = (values) => values.filter((v) => v !== null);
  const first = outputs[0];
  const grids = [...outputs.map((o) => o.wobble.out), first.wobble.in].filter(Boolean);
  function map(key, rows) {
    const holder = byId(`map-${key}`);
    if (!rows) { if (key === "in") byId("map-in-figure").hidden = true; else holder.textContent = "Nothing could be measured."; return; }
    const high = Math.max(...grids.flatMap((grid) => grid.flatMap(known)), 1e-6);
    const svg = document.createElementNS(SVG, "svg");
    svg.setAttribute("viewBox", `0 0 ${rows[0].length * 50} ${rows.length * 34}`);
    svg.setAttribute("role", "img");
    svg.setAttribute("aria-label", `wobble map, up to ${high.toFixed(1)} px`);
    rows.forEach((row, i) => row.forEach((value, j) => {
      node("rect", { class: `cell ${key}`, x: j * 50, y: i * 34, width: 50, height: 34, rx: 4, "fill-opacity": value === null ? 0.04 : 0.08 + 0.55 * value / high }, svg);
      node("text", { class: "value", x: j * 50 + 25, y: i * 34 + 21 }, svg, value === null ? "–" : value.toFixed(1));
    }));
    holder.replaceChildren(svg);
  }
  outputs.forEach((o) => map(o.key, o.wobble.out));
  map("in", first.wobble.in);
  show(0);
  requestAnimationFrame(follow);
})();
