// Loads the page again if one of its files did not arrive, and reports the file if that does not help.
//
// The server closes a connection that has shown no token for 10 seconds, which a busy machine may need for a file. A
// browser then runs none of the modules and does not retry. So this script is no module, and precedes the other files.

{
  const KEY = "sluice-reloads";
  const RELOADS_MAX = 2;
  const reloads = Number(sessionStorage.getItem(KEY));
  sessionStorage.removeItem(KEY);

  /** @param {string} url */
  const report = (url) => {
    const line = document.createElement("p");
    line.id = "load-error";
    line.className = "error";
    line.setAttribute("role", "alert");
    line.textContent = `The explorer could not load ${url}, or a file that it needs. Check that the server is running, then reload the page.`;
    document.getElementById("loading")?.setAttribute("hidden", "");
    document.body.prepend(line);
  };

  /** @param {Event} event */
  const recover = ({ target }) => {
    if (!(target instanceof HTMLScriptElement || target instanceof HTMLLinkElement)) return;
    removeEventListener("error", recover, true);
    if (reloads < RELOADS_MAX) {
      sessionStorage.setItem(KEY, String(reloads + 1));
      stop(); // so that this load does not use up the ticket
      location.reload();
    } else {
      addEventListener("load", () => report(target instanceof HTMLScriptElement ? target.src : target.href));
    }
  };
  addEventListener("error", recover, true);
}
