// The details pane, and values as elements of the page.

import { fill, find, make } from "./dom.js";
import { Literal, shorten, show } from "./values.js";

/** @import {Child} from "./dom.js" */

const CELL_LENGTH = 300;
const DETAIL_LENGTH = 20000;

/** Without children, the pane shows the help. @param {...Child} children */
export function showDetails(...children) {
  fill(find("details", HTMLElement), ...children);
}

/** @param {string} title @param {Map<string, unknown>} members */
export function memberList(title, members) {
  const pairs = [...members].flatMap(([name, value]) => [
    make("dt", "", show(name)),
    make("dd", value === null ? "null" : "", shorten(show(value), DETAIL_LENGTH)),
  ]);
  return pairs.length > 0 ? [make("h3", "", title), make("dl", "", ...pairs)] : [];
}

/** @param {unknown} value */
export function cell(value) {
  const kind = value === null ? "null" : value instanceof Literal && value.numeric ? "number" : "";
  return make("td", kind, shorten(show(value), CELL_LENGTH));
}
