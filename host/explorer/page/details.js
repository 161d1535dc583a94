// The details pane, and values as elements of the page.

import { button, fill, find, make } from "./dom.js";
import { Literal, literal, shorten, show } from "./values.js";

/** @import {Child} from "./dom.js" */

const CELL_LENGTH = 300;
const DETAIL_LENGTH = 20000;

/** Without children, the pane shows the help. @param {...Child} children */
export function showDetails(...children) {
  fill(find("details", HTMLElement), ...children);
}

/** The start of a text, and if it has more, a button that shows it all. @param {string} text @param {number} length */
export function clipped(text, length) {
  const open = () => showDetails(make("h2", "", "Value"), make("p", "whole", text));
  return text.length <= length ? [text] : [shorten(text, length), button("open", open, "Show all")];
}

/** A string gets quotes if it would look like another value without them. @param {unknown} value */
function textOf(value) {
  const isAmbiguous = typeof value === "string" && /^["\s]|\s$|^(null|true|false)$/.test(value);
  return show(isAmbiguous ? literal(value) : value);
}

/** @param {string} title @param {Map<string, unknown>} members */
export function memberList(title, members) {
  const pairs = [...members].flatMap(([name, value]) => [
    make("dt", "", show(name)),
    make("dd", value === null ? "null" : "", ...clipped(textOf(value), DETAIL_LENGTH)),
  ]);
  return pairs.length > 0 ? [make("h3", "", title), make("dl", "", ...pairs)] : [];
}

/** @param {unknown} value */
export function cell(value) {
  const kind = value === null ? "null" : value instanceof Literal && value.numeric ? "number" : "";
  return make("td", kind, ...clipped(textOf(value), CELL_LENGTH));
}
