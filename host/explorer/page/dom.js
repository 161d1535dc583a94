// Building the page. Text only ever becomes a text node, and the policy refuses every way to parse it as HTML.

/** @typedef {Node | string | null} Child */

/**
 * @template {keyof HTMLElementTagNameMap} Tag
 * @param {Tag} tag
 * @param {string} className
 * @param {...Child} children
 */
export function make(tag, className, ...children) {
  const element = document.createElement(tag);
  if (className) element.className = className;
  fill(element, ...children);
  return element;
}

/**
 * @param {Element} element
 * @param {...Child} children
 */
export function fill(element, ...children) {
  element.replaceChildren(...children.filter((child) => child !== null));
}

/**
 * @template {HTMLElement} Kind
 * @param {string} id
 * @param {new () => Kind} kind
 */
export function find(id, kind) {
  const element = document.getElementById(id);
  if (!(element instanceof kind)) throw new Error(`the page has no #${id}`);
  return element;
}

/**
 * @param {string} className
 * @param {() => unknown} action
 * @param {...Child} children
 */
export function button(className, action, ...children) {
  const element = make("button", className, ...children);
  element.type = "button";
  element.onclick = action;
  return element;
}

/** @param {{color: string, edge: boolean}} type */
export function dot(type) {
  const element = make("span", type.edge ? "dot edge" : "dot");
  element.style.background = type.color;
  return element;
}

/** A name that may be truncated, in full as its tooltip. @param {string} text */
export function name(text) {
  return Object.assign(make("span", "name", text), { title: text });
}

/**
 * @param {string[]} columns
 * @param {HTMLTableCellElement[][]} rows
 */
export function table(columns, rows) {
  const heads = columns.map((text, i) => make("th", rows[0]?.[i]?.className === "number" ? "number" : "", text));
  const body = make("tbody", "", ...rows.map((cells) => make("tr", "", ...cells)));
  return make("table", "", make("thead", "", make("tr", "", ...heads)), body);
}

/** @param {number} count */
export function number(count) {
  return count.toLocaleString("en-US");
}

/**
 * @param {number} count
 * @param {string} noun
 */
export function counted(count, noun) {
  return `${number(count)} ${noun}${count === 1 ? "" : "s"}`;
}
