// The page of a batch, while it is served.

import { ask } from "./server.js";

const finish = document.querySelector("button"), say = (text) => finish.replaceWith(text);
finish.addEventListener("click", () => ask("finish").then(
  () => say("The batch goes on in its terminal. This page can be closed."),
  (error) => say(error.message),
));
