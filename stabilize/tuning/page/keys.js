// Keyboard shortcuts. A control keeps the keys that it uses itself.

const TYPING = "input:not([type]), input[type=number], select";
const OWNERS = { " ": `${TYPING}, input[type=checkbox], button, summary`, arrow: "input:not([type=checkbox]), select" };

// `actions` has a function for "undo", "redo" and each plain key, by its name in lower case.
export function listenForKeys(actions) {
  let typedIn = null; // the field with uncommitted text, in which Ctrl+Z is the browser's
  document.addEventListener("input", ({ target }) => { typedIn = target.matches(TYPING) ? target : null; });
  for (const name of ["change", "focusout"]) document.addEventListener(name, () => { typedIn = null; });
  document.addEventListener("keydown", (event) => {
    if (document.querySelector("dialog[open]")) return;
    const name = event.altKey ? null : event.ctrlKey || event.metaKey ? historyAction(event, typedIn) : plainAction(event);
    if (!Object.hasOwn(actions, name)) return;
    event.preventDefault();
    actions[name]();
  });
}

function historyAction({ key, shiftKey, target }, typedIn) {
  if (target === typedIn || target.matches("form input")) return null;
  return { z: shiftKey ? "redo" : "undo", y: "redo" }[key.toLowerCase()];
}

function plainAction({ key = "", shiftKey, target }) {
  const name = key.toLowerCase();
  return shiftKey || target.closest(OWNERS[name.startsWith("arrow") ? "arrow" : name] ?? TYPING) ? null : name;
}
