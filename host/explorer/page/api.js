// The client of the HTTP API (docs/clients/http.md). Every response is an event stream, which has an error's cause even after
// many rows. Its output is read as lines, and only a little further than they are wanted.

import { parametersOf } from "./statements.js";
import { asList, asMap, parse, toJson, untag } from "./values.js";

/**
 * @import {Statement} from "./statements.js"
 * @typedef {{graph: string, token: string, title: string, branch?: string, writes?: boolean}} Session
 *   `writes` is known only with `sluice ui`.
 * @typedef {{branch: string, at?: string}} Place  Without `at`, the head; only there can a statement write.
 * @typedef {{limit?: number, signal?: AbortSignal, operation?: string}} Reading
 *   With an operation id, it is a write. That is read to its end, and only `limit` rows are kept.
 * @typedef {{columns: string[], rows: unknown[][], total: number | null, summary: Summary}} Result
 *   `total` is null if the read was ended early. There are then more rows than its limit.
 * @typedef {Record<string, number>} Counts
 * @typedef {{warnings?: string[], changes?: Counts, index_changes?: Counts, repeated?: boolean, inserted?: number,
 *   updated?: number, deleted?: number, commit?: {id: string, generation: number} | null}} Summary
 */

const EVENTS = "application/vnd.sluice.events";
// A read goes on for so long beyond its limit, since its end has its size, its warnings, and perhaps an error.
const AHEAD_LENGTH = 1 << 20;
const AHEAD_MS = 2000;

export class ApiError extends Error {
  /**
   * @param {number} status
   * @param {{code?: string, reason?: string | null, message: string, text?: string, hint?: string,
   *   committed?: boolean | null, acknowledged?: boolean | null, attempt_committed?: boolean}} error
   */
  constructor(status, error) {
    super(error.text || error.message);
    this.status = status;
    this.code = error.code ?? `HTTP ${status}`;
    this.hint = error.hint;
    this.reason = error.reason;
    this.committed = error.committed ?? null;
    this.acknowledged = error.acknowledged === true;
    this.attemptFailed = error.attempt_committed === false;
  }
}

/** Of a response without events. A proxy's error is not JSON either. @param {Response} response */
async function errorOf(response) {
  const isJson = response.headers.get("Content-Type") === "application/json";
  const error = isJson ? (await response.json()).error : null;
  return new ApiError(response.status, error?.code ? error : { message: "A proxy answered in place of the server." });
}

/**
 * Yields each piece of output as a string, and each event as an object.
 * @param {ReadableStreamDefaultReader<Uint8Array>} reader
 */
async function* readFrames(reader) {
  const [output, heads] = [new TextDecoder(), new TextDecoder()];
  let head = "";
  let left = 0; // bytes of output
  for (let { value } = await reader.read(); value; { value } = await reader.read()) {
    for (let at = 0; at < value.length;) {
      if (left > 0) {
        const piece = value.subarray(at, at + left);
        at += piece.length;
        left -= piece.length;
        yield output.decode(piece, { stream: true });
        continue;
      }
      const end = value.indexOf("\n".charCodeAt(0), at) + 1 || value.length;
      head += heads.decode(value.subarray(at, end), { stream: true });
      at = end;
      if (!head.endsWith("\n")) continue;
      if (head.startsWith("{")) yield JSON.parse(head);
      else left = Number(head);
      head = "";
    }
  }
}

/**
 * The lines of the output, and the notes. `count` and `last` cover the lines that were not kept. Null: it broke off.
 * @param {Response} response
 * @param {number} limit
 * @param {boolean} toEnd
 */
async function readReply(response, limit, toEnd) {
  const reader = (response.body ?? new Blob().stream()).getReader();
  /** @type {{lines: string[], notes: string[], count: number, last: string, isWhole: boolean}} */
  const reply = { lines: [], notes: [], count: 0, last: "", isWhole: false };
  let [rest, length, isCut] = ["", 0, false];
  /** @type {number | undefined} */
  let timer;
  const cut = () => {
    isCut = true;
    return reader.cancel(); // the host then ends the read
  };
  try {
    for await (const frame of readFrames(reader)) {
      if (frame.event === "error") throw new ApiError(response.status, frame);
      if (frame.event === "note") reply.notes.push(frame.text);
      reply.isWhole ||= frame.event === "end";
      if (typeof frame !== "string") continue;
      const lines = frame.split("\n");
      lines[0] = rest + lines[0];
      rest = lines.pop() ?? "";
      for (const line of lines) if (++reply.count <= limit || !toEnd) reply.lines.push(line);
      reply.last = lines.at(-1) ?? reply.last;
      length += frame.length;
      if (toEnd || reply.count < limit) continue;
      if (length > AHEAD_LENGTH) await cut();
      timer ??= setTimeout(cut, AHEAD_MS);
    }
  } finally {
    clearTimeout(timer);
  }
  return reply.isWhole || isCut ? reply : null;
}

/** @param {string} text a user's parameters */
function parseParameters(text) {
  const remedy = 'Write one object, such as {"name": "Ann"}.';
  try {
    JSON.parse(text);
  } catch (cause) {
    throw new Error(`The parameters are not valid JSON (${cause}). ${remedy}`, { cause });
  }
  if (!text.startsWith("{")) throw new Error(`The parameters have no names. ${remedy}`);
  return asMap(parse(text));
}

export class Api {
  /** @param {Session} session */
  constructor(session) {
    this.session = session;
  }

  /**
   * @param {string} route
   * @param {object} request
   * @param {Reading} reading  Its limit counts lines.
   */
  async #ask(route, request, { limit = Infinity, signal, operation }) {
    if (/[^ -~]/.test(this.session.token))
      throw new Error("The token has a character that no token has, such as a curly quote. Copy it again.");
    const headers = {
      Authorization: `Bearer ${this.session.token}`,
      "Content-Type": "application/json",
      Accept: `${EVENTS}; finish=true`,
      ...(operation ? { "Idempotency-Key": operation } : {}),
    };
    const url = `../graphs/${encodeURIComponent(this.session.graph)}/${route}`;
    let failure = "The server does not answer. Is it still running?";
    try {
      const response = await fetch(url, { method: "POST", headers, body: JSON.stringify(request), signal });
      if (response.headers.get("Content-Type") !== EVENTS) throw await errorOf(response);
      failure = "The connection broke before the server's reply was complete.";
      const reply = await readReply(response, limit, Boolean(operation));
      signal?.throwIfAborted();
      if (!reply) throw new Error(failure);
      return reply;
    } catch (error) {
      signal?.throwIfAborted();
      throw error instanceof TypeError ? new Error(failure, { cause: error }) : error;
    }
  }

  /**
   * @param {string} operation
   * @param {object} request
   * @param {Reading} reading
   */
  async lines(operation, request, reading = {}) {
    return (await this.#ask(operation, request, reading)).lines.slice(0, reading.limit);
  }

  /**
   * For results without users' values, since their numbers may be rounded.
   * @param {string} operation
   * @param {object} request
   * @param {Reading} [reading]
   * @returns {Promise<any[]>}
   */
  async documents(operation, request, reading) {
    return (await this.lines(operation, request, reading)).map((line) => JSON.parse(line));
  }

  /**
   * @param {Statement} statement
   * @param {Place} place
   * @param {Reading} reading
   * @returns {Promise<Result>}
   */
  async cypher({ text, params }, place, { limit = Infinity, ...reading } = {}) {
    if (typeof params === "string") parseParameters(params);
    const request = { query: text, params, format: "typed", ...place };
    const { lines, count, last } = await this.#ask("query", request, { ...reading, limit: limit + 2 });
    const isWhole = last.startsWith("{"); // only the summary is an object
    const [names, ...rows] = lines.filter((line) => line.startsWith("["));
    return {
      columns: JSON.parse(names),
      rows: rows.map((line) => asList(untag(parse(line)))),
      total: isWhole ? count - 2 : null,
      summary: isWhole ? JSON.parse(last) : {},
    };
  }

  /**
   * @param {Statement} statement
   * @param {Place} place
   * @param {Reading} reading
   * @returns {Promise<Result>}
   */
  async sql({ text, params }, place, { limit = Infinity, signal } = {}) {
    const used = parametersOf(text, true); // the server refuses others
    const param = [...(typeof params === "string" ? parseParameters(params) : [])]
      .filter(([name]) => used.includes(name))
      .map(([name, value]) => `${name}=${toJson(untag(value))}`);
    const request = { query: text, param, ...place };
    const { lines, notes, isWhole } = await this.#ask("sql", request, { limit: limit + 1, signal });
    const rows = lines.map((line) => asMap(parse(line)));
    return {
      columns: [...(rows[0]?.keys() ?? [])],
      rows: rows.map((row) => [...row.values()]),
      total: isWhole ? rows.length : null,
      summary: { warnings: notes },
    };
  }
}
