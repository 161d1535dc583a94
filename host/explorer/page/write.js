// One run of a statement that writes, from its request until its outcome is known.
//
// Every attempt has the same operation id, so the write commits at most once. Closing the connection would not stop it. So
// Stop cancels the host's job with that id, and the request stays open to report what happened. If its reply is lost, the
// host's jobs and the branch's log may still show the outcome. Only the user sends a write again that may not have committed.

import { ApiError } from "./api.js";

/**
 * @import {Api, Result} from "./api.js"
 * @import {Statement} from "./statements.js"
 */

const PAUSE_MS = 250; // between two questions about the jobs
const COMMITS_SEARCHED = 200;
const ENDED = ["done", "failed", "cancelled"];
const CANCELLABLE = ["queued", "retrying", "running"];

const pause = () => new Promise((resume) => setTimeout(resume, PAUSE_MS));

/** A random UUID. Only a page with TLS or on loopback has crypto.randomUUID. */
function newOperationId() {
  const digit = (/** @type {string} */ pattern) => {
    const [random] = crypto.getRandomValues(new Uint8Array(1));
    return (pattern === "x" ? random % 16 : 8 + (random % 4)).toString(16);
  };
  return "xxxxxxxx-xxxx-4xxx-yxxx-xxxxxxxxxxxx".replace(/[xy]/g, digit);
}

export class Write {
  id = newOperationId();
  /** @type {boolean | null} null while that is unknown */
  committed = false;
  /** It has committed, and is known to be durable. */
  acknowledged = false;
  /** In the present or last attempt, the user has pressed Stop. */
  isStopping = false;
  wasCancelled = false;
  #api;
  #base;
  #attempts = 0;
  /** @type {AbortController | null} of the attempt in progress */
  #attempt = null;

  /** @param {Api} api @param {Statement} statement @param {{branch: string, at: string}} head before it */
  constructor(api, statement, { branch, at }) {
    this.#api = api;
    this.#base = at;
    this.statement = statement;
    this.branch = branch;
  }

  /** Its outcome is known, and no request of it can still arrive. The same statement is then a new write. */
  get isFinished() {
    return this.acknowledged || (this.committed === false && this.#attempts === 1);
  }

  /** Makes one attempt. If that fails, `committed` has the outcome. @param {number} limit of the rows to keep */
  async run(limit) {
    const attempt = new AbortController();
    const { signal } = attempt;
    const mayHaveCommitted = this.#attempts > 0;
    const send = () => this.#api.cypher(this.statement, { branch: this.branch }, { limit, signal, operation: this.id });
    this.#attempt = attempt;
    this.#attempts++;
    this.isStopping = this.wasCancelled = false;
    this.committed ||= null;
    try {
      if (mayHaveCommitted) await this.#awaitJobs(signal);
      const reply = this.isStopping ? Promise.reject(new Error("Stopped. The write was not sent again.")) : send();
      const result = await reply.catch((error) => this.#recover(error, mayHaveCommitted, send, signal));
      this.committed = this.acknowledged = true;
      return result;
    } finally {
      this.#attempt = null;
    }
  }

  /**
   * Finds the outcome of a request that has failed. Returns the result if only that was lost.
   * @param {unknown} error
   * @param {boolean} mayHaveCommitted in an earlier attempt
   * @param {() => Promise<Result>} send
   * @param {AbortSignal} signal
   */
  async #recover(error, mayHaveCommitted, send, signal) {
    if (error instanceof ApiError) {
      this.committed ||= error.committed;
      if (error.attemptFailed && !mayHaveCommitted) this.committed = false;
      this.acknowledged = error.acknowledged;
      this.wasCancelled = this.committed === false && error.code === "CANCELLED";
    }
    if (this.committed !== null) throw error;
    const jobs = await this.#awaitJobs(signal);
    const log = await this.#api.documents("log", { branch: this.branch, limit: COMMITS_SEARCHED }, { signal });
    if (log.some((commit) => commit.operation_id === this.id)) {
      this.committed = true;
      return send(); // which writes nothing, and returns the first result
    }
    this.wasCancelled = !mayHaveCommitted && jobs.length > 0 && jobs.every(({ code }) => code === "CANCELLED");
    this.wasCancelled &&= log.some(({ commit }) => commit === this.#base); // else its commit may be further back
    if (this.wasCancelled) this.committed = false;
    throw error;
  }

  /** @param {AbortSignal} [signal] @returns {Promise<{job: string, state: string, code?: string, operation_id: string}[]>} */
  async #jobs(signal) {
    const [{ jobs }] = await this.#api.documents("jobs", {}, { signal });
    return jobs.filter((/** @type {{operation_id: string}} */ job) => job.operation_id === this.id);
  }

  /** Returns the jobs of this write once they have all ended. @param {AbortSignal} signal */
  async #awaitJobs(signal) {
    for (;;) {
      const jobs = await this.#jobs(signal);
      if (jobs.every(({ state }) => ENDED.includes(state))) return jobs;
      await pause();
    }
  }

  /**
   * Asks until the attempt ends, because its request may not have reached the host yet.
   * @param {(error: unknown) => void} refused
   */
  async stop(refused) {
    const attempt = this.#attempt;
    this.isStopping = true;
    while (attempt && attempt === this.#attempt) {
      try {
        for (const { job, state } of await this.#jobs())
          if (CANCELLABLE.includes(state)) await this.#api.lines("cancel", { job });
      } catch (error) {
        if (attempt === this.#attempt) refused(error);
      }
      await pause();
    }
  }

  /** Ends the attempt without its outcome. */
  abandon() {
    this.#attempt?.abort(new Error("The server has not confirmed that the write was stopped."));
  }
}
