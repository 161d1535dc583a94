// Rows and drawings as files. Numbers keep the digits that the server wrote.

import { make } from "./dom.js";
import { Literal, toJson } from "./values.js";

/** @typedef {{columns: string[], rows: unknown[][]}} Rows */

const PICTURE_MAX = 4000; // pixels of a drawing's longer side
const LINE = 40; // pixels of a legend's line, and of the margin

/** An apostrophe keeps a spreadsheet from running text as a formula. @param {unknown} value */
function csvField(value) {
  if (value === null) return "";
  if (typeof value === "boolean" || (value instanceof Literal && value.numeric)) return toJson(value);
  const text = typeof value === "string" ? value : value instanceof Literal ? value.text : toJson(value);
  return `"${/^(\s*[-+=@]|[\t\r\n])/.test(text) ? "'" : ""}${text.replaceAll('"', '""')}"`;
}

/** Without the byte order mark, Excel assumes another encoding. @param {Rows} result */
export function csv({ columns, rows }) {
  const lines = [columns, ...rows].map((row) => `${row.map(csvField).join(",")}\r\n`);
  return new Blob(["\ufeff", lines.join("")], { type: "text/csv" });
}

/** @param {Rows} result */
export function json({ columns, rows }) {
  const objects = rows.map((row) => toJson(new Map(columns.map((column, i) => [column, row[i]]))));
  return new Blob([`[\n${objects.join(",\n")}\n]\n`], { type: "application/json" });
}

/**
 * All of a drawing, with its legend on the right.
 * @param {cytoscape.Core} cy
 * @param {import("./appearance.js").Key[]} legend
 */
export async function png(cy, legend) {
  if (cy.nodes().empty()) throw new Error("The drawing is empty. Run a statement that returns nodes first.");
  const page = getComputedStyle(document.body);
  const { w, h } = cy.elements().boundingBox();
  const scale = Math.min(2, PICTURE_MAX / Math.max(w, h));
  const drawing = await createImageBitmap(cy.png({ output: "blob", full: true, scale }));
  const canvas = new OffscreenCanvas(1, Math.max(drawing.height, legend.length * LINE) + 2 * LINE);
  const pen = canvas.getContext("2d");
  if (!pen) throw new Error("The browser could not make the picture.");
  const font = `24px ${page.fontFamily}`;
  const left = drawing.width + 2 * LINE;
  pen.font = `bold ${font}`;
  canvas.width = left + Math.max(0, ...legend.map(({ text }) => pen.measureText(text).width + 2 * LINE));
  pen.fillStyle = page.getPropertyValue("--card");
  pen.fillRect(0, 0, canvas.width, canvas.height);
  pen.drawImage(drawing, LINE, LINE);
  pen.textBaseline = "middle";
  for (const [i, { text, color, size = 10 }] of legend.entries()) {
    const y = (i + 1.5) * LINE;
    pen.font = color ? font : `bold ${font}`;
    pen.fillStyle = page.color;
    pen.fillText(text, color ? left + LINE : left, y);
    if (!color) continue;
    pen.fillStyle = color;
    pen.beginPath();
    pen.arc(left + 16, y, size, 0, 2 * Math.PI);
    pen.fill();
  }
  return canvas.convertToBlob();
}

/** @param {string} name @param {Blob} content */
export function download(name, content) {
  const link = Object.assign(make("a", ""), { download: name, href: URL.createObjectURL(content) });
  link.click();
  setTimeout(() => URL.revokeObjectURL(link.href), 60000); // a browser may read it after the click
}
