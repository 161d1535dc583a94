// The statement's field, with the history of this tab.

import { find } from "./dom.js";

export class Editor {
  #field = find("statement", HTMLTextAreaElement);
  /** @type {string[]} */
  #history = [];
  #position = 0;

  /** @param {(text: string) => void} run */
  constructor(run) {
    const form = find("editor", HTMLFormElement);
    form.onsubmit = (event) => {
      event.preventDefault();
      this.set(this.#field.value.trim() ? this.#field.value : this.#field.placeholder);
      run(this.#field.value);
    };
    this.#field.onkeydown = (event) => {
      if (!event.ctrlKey && !event.metaKey) return;
      if (event.key === "Enter") form.requestSubmit();
      else if (event.key === "ArrowUp" || event.key === "ArrowDown") this.#recall(event.key === "ArrowUp" ? -1 : 1);
      else return;
      event.preventDefault();
    };
  }

  /** The text that it replaces stays in the history. @param {string} text */
  set(text) {
    for (const each of [this.#field.value, text].filter(Boolean)) {
      this.#history = [...this.#history.filter((earlier) => earlier !== each), each];
    }
    this.#field.value = text;
    this.#position = this.#history.length - 1;
  }

  /** @param {number} step */
  #recall(step) {
    if (this.#field.value !== this.#history[this.#position]) this.set(this.#field.value);
    this.#position = Math.max(0, Math.min(this.#history.length - 1, this.#position + step));
    this.#field.value = this.#history[this.#position] ?? "";
  }

  focus() {
    this.#field.focus();
  }
}
