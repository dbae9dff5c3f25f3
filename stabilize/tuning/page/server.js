// Questions to the server. Addresses are relative: that of the page has the key to it.

const tab = crypto.randomUUID(); // The server keeps the analyses of several tabs apart.

export async function ask(question, about = {}) {
  return (await load(`ask/${question}`, { method: "POST", body: JSON.stringify({ ...about, tab }) })).json();
}

// Like `fetch`, but any failure is an Error with a message for the user.
export async function load(address, options) {
  let answer;
  try {
    answer = await fetch(address, options);
  } catch {
    throw new Error("The server has stopped. Run stabilize tune again and open the address that it prints.");
  }
  if (answer.ok) return answer;
  const found = await answer.json().catch(() => ({}));
  throw Object.assign(new Error(found.error || `The server returned error ${answer.status}. See its terminal for details.`), found);
}

// A function that runs `work`, one run at a time: all calls during a run lead to one more.
export function oneAtATime(work) {
  let running = false, again = false;
  return async () => {
    again = true;
    if (running) return;
    running = true;
    while (again) {
      again = false;
      await work();
    }
    running = false;
  };
}
