// Questions to the server. Addresses are relative: that of the page has the key to it.

export async function ask(question, about = {}) {
  let answer;
  try {
    answer = await fetch(`ask/${question}`, { method: "POST", body: JSON.stringify(about) });
  } catch {
    throw new Error("`stabilize tune` has ended: start it again, and open the address that it prints");
  }
  const found = await answer.json().catch(() => ({}));
  if (answer.ok) return found;
  throw Object.assign(new Error(found.error || `the server answers ${answer.status}; its terminal says more`), found);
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
