// The line that reports on the latest rendering, and the player of its result.

import { byId } from "./dom.js";
import { progress } from "./progress.js";

const dialog = byId("result"), video = byId("result-video");
let latest = null, dismissedNumber = 0;

export function showRendering(rendering) {
  const { stage, status, said, target, folder, number, isVideo } = latest = rendering, runs = status === "running";
  progress("rendering", runs ? stage : null);
  byId("rendering").hidden = number === dismissedNumber;
  byId("stop").hidden = byId("rendering-bar").hidden = !runs;
  byId("watch").hidden = !(status === "done" && isVideo);
  document.querySelector("#render button").disabled = runs;
  if (!runs) byId("rendering-text").textContent = { done: `Rendered ${target} in ${folder}: ${said}`, failed: `Rendering failed: ${said}` }[status] ?? said;
}

// After an edit, a failure is no longer true of what the page shows. A finished file stays.
export function dismissFailedRendering() {
  if (!["failed", "stopped"].includes(latest?.status)) return;
  dismissedNumber = latest.number;
  byId("rendering").hidden = true;
}

export function watchRendering() {
  byId("result-name").textContent = latest.target;
  byId("result-problem").hidden = true;
  video.src = `rendered/${latest.number}`;
  dialog.showModal();
  video.focus(); // so that Space pauses it
  video.play().catch(() => {}); // closing can cancel it, and the error event reports real failures
}

const showProblem = () => { byId("result-problem").hidden = false; };
video.addEventListener("error", showProblem);
// A browser that knows only the audio codec reports no error.
video.addEventListener("loadedmetadata", () => { if (!video.videoWidth) showProblem(); });
byId("result-close").addEventListener("click", () => dialog.close());
dialog.addEventListener("close", () => {
  video.removeAttribute("src");
  video.load(); // releases the file, which Windows could otherwise not replace
});
