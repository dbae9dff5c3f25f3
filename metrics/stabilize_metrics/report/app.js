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
  }));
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

  function ticks(low, high, count) {
    const raw = (high - low) / count;
    const unit = 10 ** Math.floor(Math.log10(raw));
    const size = [1, 2, 5, 10].map((m) => m * unit).find((s) => s >= raw);
    const out = [];
    for (let v = Math.ceil(low / size) * size; v <= high + size * 1e-9; v += size) out.push(Math.abs(v) < size * 1e-9 ? 0 : v);
    return out;
  }

  const decades = (low, high) => {
    const out = [];
    for (let p = Math.floor(Math.log10(low)); p <= Math.ceil(Math.log10(high)); p += 1) out.push(10 ** p);
    return out.filter((v) => v >= low * 0.999 && v <= high * 1.001);
  };

  const label = (v) => (Math.abs(v) >= 1e4 || (v !== 0 && Math.abs(v) < 1e-3) ? v.toExponential(0) : String(Number(v.toPrecision(4))));
  const known = (values) => values.filter((v) => v !== null && v !== undefined);

  function lineOf(xs, ys, px, py) {
    let path = "", pen = "M";
    for (let i = 0; i < xs.length; i += 1) {
      if (ys[i] === null || ys[i] === undefined) { pen = "M"; continue; }
      path += `${pen}${px(xs[i]).toFixed(1)} ${py(ys[i]).toFixed(1)}`;
      pen = "L";
    }
    return path;
  }

  // One plot: {title, x: {values..}, series: [{name, xs, ys, kind}], log, band, overTime}
  function plot(id, spec) {
    const holder = byId(id);
    const series = spec.series.filter((s) => s.ys && known(s.ys).length);
    if (!series.length) { holder.textContent = "Nothing could be measured."; holder.style.height = "auto"; return; }
    let cursor = null, geometry = null;

    function draw() {
      const width = holder.clientWidth, height = holder.clientHeight;
      const edge = { left: 52, right: 10, top: 22, bottom: 30 };
      const xs = series.flatMap((s) => s.xs);
      const ys = series.flatMap((s) => known(s.ys));
      let [x0, x1, y0, y1] = [Math.min(...minmax(xs)), Math.max(...minmax(xs)), ...minmax(ys)];
      if (spec.log) { x0 = spec.x0; x1 = spec.x1; y0 = Math.max(y0, y1 / 1e4); } else {
        if (spec.zero) { y0 = Math.min(y0, 0); y1 = Math.max(y1, 0); }
        const room = Math.max((y1 - y0) * 0.06, spec.least || 1e-6);
        y0 -= room; y1 += room;
      }
      if (x1 <= x0) x1 = x0 + 1;
      const f = spec.log ? Math.log10 : (v) => v;
      const px = (v) => edge.left + (f(v) - f(x0)) / (f(x1) - f(x0)) * (width - edge.left - edge.right);
      const py = (v) => height - edge.bottom - (f(Math.max(v, spec.log ? y0 : v)) - f(y0)) / (f(y1) - f(y0)) * (height - edge.top - edge.bottom);
      geometry = { edge, width, x0, x1, px };
      const svg = document.createElementNS(SVG, "svg");
      svg.setAttribute("viewBox", `0 0 ${width} ${height}`);
      svg.setAttribute("role", "img");
      svg.setAttribute("aria-label", spec.title);
      if (spec.band) {
        node("rect", { class: "band", x: px(spec.band[0]), y: edge.top, width: px(spec.band[1]) - px(spec.band[0]), height: height - edge.top - edge.bottom }, svg);
      }
      for (const v of spec.log ? decades(y0, y1) : ticks(y0, y1, height > 200 ? 6 : 4)) {
        node("line", { class: v === 0 ? "zero" : "grid", x1: edge.left, x2: width - edge.right, y1: py(v), y2: py(v) }, svg);
        node("text", { x: edge.left - 6, y: py(v) + 4, "text-anchor": "end" }, svg, label(v));
      }
      const stops = spec.log ? [0.25, 0.5, 1, 2, 4, 8, 12].filter((v) => v >= x0 && v <= x1) : ticks(x0, x1, Math.max(2, Math.floor(width / 90)));
      for (const v of stops) {
        if (v !== stops[stops.length - 1] && px(stops[stops.length - 1]) - px(v) < 44) continue; // names would overlap
        node("text", { x: px(v), y: height - 10, "text-anchor": v === stops[stops.length - 1] && px(v) > width - 40 ? "end" : "middle" }, svg, label(v) + (v === stops[stops.length - 1] ? spec.unit : ""));
        if (spec.log) node("line", { class: "grid", x1: px(v), x2: px(v), y1: edge.top, y2: height - edge.bottom }, svg);
      }
      holder.replaceChildren(svg); // in the page before the names are set: only then has text a length
      let at = edge.left;
      at += node("text", { class: "name", x: at, y: 13 }, svg, spec.title).getComputedTextLength() + 16;
      for (const s of series) {
        node("path", { class: `line c-${s.kind} ${s.dash ? `d-${s.kind}` : ""}`, d: lineOf(s.xs, s.ys, px, py) }, svg);
        at += node("text", { class: `name t-${s.kind}`, x: at, y: 13 }, svg, s.name).getComputedTextLength() + 14;
      }
      if (spec.overTime) cursor = node("line", { class: "cursor", x1: px(x0), x2: px(x0), y1: edge.top, y2: height - edge.bottom }, svg);
    }

    draw();
    new ResizeObserver(draw).observe(holder);
    if (!spec.overTime) return;
    cursors.push((t) => { const x = geometry.px(Math.min(t, geometry.x1)); cursor.setAttribute("x1", x); cursor.setAttribute("x2", x); });
    const jump = (e) => {
      const { edge, width, x0, x1 } = geometry;
      const share = (e.clientX - holder.getBoundingClientRect().left - edge.left) / (width - edge.left - edge.right);
      seek(x0 + share * (x1 - x0));
    };
    holder.addEventListener("pointerdown", (e) => { videos.forEach((v) => v.pause()); jump(e); });
    holder.addEventListener("pointermove", (e) => { if (e.buttons & 1) jump(e); });
  }

  function minmax(values) {
    let low = Infinity, high = -Infinity;
    for (const v of values) { if (v < low) low = v; if (v > high) high = v; }
    return [low, high];
  }

  const first = outputs[0];
  const kinds = ["out", "third", "fourth", "fifth", "sixth", "seventh"];
  const nameOf = (o) => (outputs.length > 1 ? o.name : "output");
  const overTime = (column) => [
    { name: "input", xs: first.frames.t_s, ys: first.frames[column.replace("_", "_in_")], kind: "in", dash: true },
    ...outputs.map((o, i) => ({ name: nameOf(o), xs: o.frames.t_s, ys: o.frames[column.replace("_", "_out_")], kind: kinds[i] })),
    ...(outputs.length > 1 ? [] : [ // whoever is in front, if anybody: with more outputs there would be too many lines
      { name: "subject (input)", xs: first.frames.t_s, ys: first.frames[column.replace("_", "_subject_in_")], kind: "fourth", dash: true },
      { name: "subject (output)", xs: first.frames.t_s, ys: first.frames[column.replace("_", "_subject_out_")], kind: "third" },
    ]),
  ];
  plot("plot-x", { title: "horizontal (px)", series: overTime("x_px"), unit: " s", overTime: true, least: 1 });
  plot("plot-y", { title: "vertical (px)", series: overTime("y_px"), unit: " s", overTime: true, least: 1 });
  plot("plot-roll", { title: "roll (degrees)", series: overTime("roll_deg"), unit: " s", overTime: true, least: 0.02 });
  plot("plot-zoom", { title: "scale (%)", series: overTime("zoom_percent"), unit: " s", overTime: true, least: 0.1 });
  const spectrum = (extra, key) => {
    const hz = extra[`hz_${key}`], values = extra[`spectrum_${key}`];
    if (!hz) return { xs: [], ys: null };
    const kept = hz.map((_, i) => i).filter((i) => hz[i] >= 0.25 && hz[i] <= 15);
    return { xs: kept.map((i) => hz[i]), ys: kept.map((i) => Math.max(values[i], 1e-3)) };
  };
  plot("plot-spectrum", {
    title: "RMS (px)", unit: " Hz", log: true, x0: 0.25, x1: 15, band: [1, 12],
    series: [
      { name: "input", kind: "in", dash: true, ...spectrum(first.extra, "in") },
      ...outputs.map((o, i) => ({ name: nameOf(o), kind: kinds[i], ...spectrum(o.extra, "out") })),
    ],
  });
  const percent = (values) => (values ? values.map((v) => (v === null ? null : 100 * v)) : null);
  outputs.forEach((o) => plot(`plot-crop-${o.key}`, {
    title: outputs.length > 1 ? `${o.name} (%)` : "crop (%)", unit: " s", overTime: true, zero: true, least: 0.2,
    series: [["left", "out"], ["right", "in"], ["top", "third"], ["bottom", "fourth"]]
      .map(([edge, kind]) => ({ name: edge, xs: o.frames.t_s, ys: percent(o.frames[`crop_${edge}`]), kind, dash: true })),
  }));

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
