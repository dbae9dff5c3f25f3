// Keeps the video, the timeline's cursor and the list of values at the same frame.

const byId = (id) => document.getElementById(id);
const { videoTimes, times, firstFrame, worstTime, events, curves } = JSON.parse(byId("data").textContent);
const video = byId("video");
const chart = document.querySelector("#curves .chart");
const outputs = document.querySelectorAll("#values output");
const lastFrame = times.length - 1;
const ROUNDING_S = 1e-5; // browsers round timestamps to microseconds
const LARGE_STEP_FRAMES = 10;

// The ends of the time axis, as fractions of the chart's width and in seconds.
const [axisLeft, axisRight] = [chart.dataset.left, chart.dataset.right].map((x) => x / chart.viewBox.baseVal.width);
const [axisStart, axisEnd] = [chart.dataset.xMin, chart.dataset.xMax].map(Number);
const widthPerSecond = (axisRight - axisLeft) / (axisEnd - axisStart);

let current = 0;
let hasQueuedSeek = false;

/** Decode the embedded video. Browsers limit the length of a data URL, and seek faster in a Blob. */
function loadVideo() {
  const parts = [...document.querySelectorAll(".video-part")].map((element) => {
    const text = atob(element.textContent);
    const bytes = new Uint8Array(text.length);
    for (let i = 0; i < text.length; i++) bytes[i] = text.charCodeAt(i);
    element.remove();
    return new Blob([bytes]);
  });
  video.src = URL.createObjectURL(new Blob(parts, { type: "video/mp4" }));
}

/** Return the last frame that starts at or before a time, or the first frame. */
function frameAt(starts, time) {
  let [low, high] = [0, lastFrame];
  while (low < high) {
    const middle = Math.ceil((low + high) / 2);
    if (starts[middle] <= time + ROUNDING_S) low = middle;
    else high = middle - 1;
  }
  return low;
}

function showFrame(frame) {
  current = frame;
  const left = axisLeft + (times[frame] - axisStart) * widthPerSecond;
  for (const cursor of document.querySelectorAll(".cursor")) cursor.style.left = `${100 * left}%`;
  const names = Object.keys(events).filter((name) => events[name].includes(frame));
  byId("position").textContent = [`Frame ${firstFrame + frame}`, `${times[frame].toFixed(3)} s`, ...names].join(" · ");
  outputs.forEach((output, index) => (output.value = curves[index][frame]?.toFixed(3) ?? "–"));
  document.body.dataset.frame = frame;
}

function seek(frame) {
  video.pause();
  showFrame(Math.max(0, Math.min(frame, lastFrame)));
  // A new seek would cancel the running one, and no frame would appear during a drag.
  hasQueuedSeek = video.seeking;
  if (hasQueuedSeek) return;
  const nextStart = videoTimes[current + 1] ?? (video.duration || videoTimes[current]);
  video.currentTime = (videoTimes[current] + nextStart) / 2;
}

function seekToPointer(event) {
  const box = chart.getBoundingClientRect();
  const time = axisStart + ((event.clientX - box.left) / box.width - axisLeft) / widthPerSecond;
  const before = frameAt(times, time);
  seek(times[before + 1] - time < time - times[before] ? before + 1 : before);
}

function followVideo() {
  if (video.paused) return;
  showFrame(frameAt(videoTimes, video.currentTime));
  requestAnimationFrame(followVideo);
}

function togglePlayback() {
  if (!video.paused) return video.pause();
  if (current === lastFrame) video.currentTime = 0;
  else if (hasQueuedSeek) video.currentTime = videoTimes[current];
  hasQueuedSeek = false;
  video.play().catch(() => {}); // a pause can cancel it, and the error event reports real failures
}

function toggleFullScreen() {
  if (document.fullscreenElement) document.exitFullscreen();
  else byId("screen").requestFullscreen();
}

function handleKey(event) {
  const operatesControl = event.key === " " && event.target.matches("button, select");
  if (event.ctrlKey || event.metaKey || event.altKey || operatesControl) return;
  const step = event.shiftKey ? LARGE_STEP_FRAMES : 1;
  const action = {
    ArrowLeft: () => seek(current - step),
    ArrowRight: () => seek(current + step),
    Home: () => seek(0),
    End: () => seek(lastFrame),
    " ": togglePlayback,
    f: toggleFullScreen,
  }[event.key];
  if (!action) return;
  event.preventDefault();
  action();
}

for (const figure of document.querySelectorAll("figure")) {
  figure.style.marginInline = `${100 * axisLeft}% ${100 * (1 - axisRight)}%`;
}
for (const area of document.querySelectorAll(".seekable")) {
  area.onpointerdown = (event) => {
    if (event.button !== 0) return;
    area.setPointerCapture(event.pointerId);
    seekToPointer(event);
  };
  area.onpointermove = (event) => {
    if (area.hasPointerCapture(event.pointerId)) seekToPointer(event);
  };
}
video.onplay = () => {
  byId("play").textContent = "Pause";
  followVideo();
};
video.onpause = () => {
  byId("play").textContent = "Play";
  // Playback can drop frames, so the one on the screen may differ from that of the values.
  if (video.paused) seek(video.ended ? lastFrame : current);
};
video.onseeked = () => hasQueuedSeek && seek(current);
video.onerror = () => (byId("problem").hidden = false);
video.onclick = byId("play").onclick = togglePlayback;
byId("previous").onclick = () => seek(current - 1);
byId("next").onclick = () => seek(current + 1);
byId("speed").onchange = (event) => (video.playbackRate = Number(event.target.value));
byId("enlarge").onclick = toggleFullScreen;
byId("worst")?.addEventListener("click", () => {
  seek(frameAt(times, worstTime));
  byId("play").focus(); // so that Space plays from there
});
// After a mouse click, Space should play and not repeat the click.
byId("controls").onclick = ({ target, detail }) => detail && target.closest("button")?.blur();
document.addEventListener("keydown", handleKey);

loadVideo();
showFrame(0);
