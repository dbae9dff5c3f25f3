// Progress bars of the analysis and of rendering.

import { byId } from "./dom.js";

const STAGES = {
  wait: "Waiting for another tab, which analyses this clip with other settings",
  analyse: "Analysing motion", gyro: "Synchronising the gyro log", solve: "Solving the camera path", render: "Rendering",
};
const begun = {}; // when each bar was first seen in its stage

// Show a stage in the element `id`, or hide that if there is none.
export function progress(id, stage) {
  byId(id).hidden = !stage;
  if (!stage) { delete begun[id]; return; }
  const bar = byId(`${id}-bar`), done = Math.min(stage.done, stage.total);
  if (stage.total) [bar.max, bar.value] = [stage.total, done]; else bar.removeAttribute("value");
  const percent = stage.total ? `: ${Math.floor((100 * done) / stage.total)} %` : "";
  byId(`${id}-text`).textContent = `${STAGES[stage.name] || stage.name}${percent}${timeLeft(id, stage)}`;
}

function timeLeft(id, stage) {
  if (begun[id]?.name !== stage.name || begun[id].done > stage.done) begun[id] = { ...stage, at: performance.now() };
  const left = ((performance.now() - begun[id].at) / 1000) * ((stage.total - stage.done) / (stage.done - begun[id].done));
  if (!(left > 0 && left < Infinity)) return "";
  return left < 100 ? `, ${Math.ceil(left)} s left` : `, ${Math.round(left / 60)} min left`;
}
