// The start of the page (docs/guides/explorer.md).

import { find } from "./dom.js";
import { Explorer } from "./explorer.js";
import { forget, openSession, refuse } from "./session.js";
import { show } from "./values.js";

async function start() {
  if (typeof cytoscape === "undefined" || typeof CodeMirror === "undefined") {
    throw new Error(
      "This build of Sluice lacks Cytoscape.js or CodeMirror. Run scripts/setup --build, then build it again.",
    );
  }
  const session = await openSession();
  if (!session) return;
  const signOut = find("sign-out", HTMLElement);
  document.title = `${show(session.title)} · Sluice`;
  find("title", HTMLElement).textContent = show(session.title);
  find("read-only", HTMLElement).hidden = session.writes !== false;
  find("writes-label", HTMLElement).hidden = session.writes === false;
  find("loading", HTMLElement).hidden = true;
  find("explorer", HTMLElement).hidden = false;
  signOut.hidden = session.writes !== undefined;
  signOut.onclick = () => {
    forget();
    location.reload();
  };
  new Explorer(session);
}

start().catch(refuse);
