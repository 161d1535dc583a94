// Requests in progress, and their errors. An error stays until the work that had it is tried again, or the page's main work is.

import { ApiError } from "./api.js";
import { fill, find, make } from "./dom.js";
import { show } from "./values.js";

const banner = find("error", HTMLElement);
let running = 0;
/** @type {Task | null} whose error the banner has */
let reporter = null;

/** @param {unknown} error */
function report(error) {
  if (error instanceof ApiError) {
    const [message, ...excerpt] = show(error.message).split("\n"); // of a statement, with a mark below it
    const hint = error.hint ? make("div", "dim", show(error.hint)) : null;
    fill(banner, make("b", "", error.code), message, make("pre", "", excerpt.join("\n")), hint);
  } else {
    fill(banner, error instanceof Error ? error.message : String(error));
  }
  banner.hidden = false;
}

/** One kind of work. Starting it cancels its earlier run, so that a late response never replaces a newer one. */
export class Task {
  #controller = new AbortController();
  #isMain;

  constructor({ isMain = false } = {}) {
    this.#isMain = isMain;
  }

  /** @param {(signal: AbortSignal) => Promise<void>} work */
  start(work) {
    this.cancel();
    return this.join(work);
  }

  /** Runs beside the current run, and is cancelled with it. @param {(signal: AbortSignal) => Promise<void>} work */
  async join(work) {
    const { signal } = this.#controller;
    if (this.#isMain || reporter === this) banner.hidden = true;
    running++;
    document.body.setAttribute("aria-busy", "true");
    try {
      await work(signal);
    } catch (error) {
      if (signal.aborted) return;
      reporter = this;
      report(error);
    } finally {
      document.body.setAttribute("aria-busy", String(--running > 0));
    }
  }

  cancel() {
    this.#controller.abort();
    this.#controller = new AbortController();
  }
}
