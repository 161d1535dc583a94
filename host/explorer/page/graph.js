// The graph view: the nodes and edges of a result, and the expansion of a node, a page of edges at a time.
// Everything in it is of one commit.

import { Appearance } from "./appearance.js";
import { memberList, showDetails } from "./details.js";
import { button, counted, dot, fill, find, make, name, number } from "./dom.js";
import { Drawing } from "./drawing.js";
import * as statements from "./statements.js";
import { Task } from "./tasks.js";
import { entitiesOf, literal, show } from "./values.js";

/**
 * @import {Api, Place, Result} from "./api.js"
 * @import {Schema} from "./schema.js"
 * @import {Entity} from "./values.js"
 * @typedef {{label: string, outgoing: boolean, total: number, read: number, after: string, busy: boolean}} Group
 *   A node's edges of one label and direction. `after` is the id of the last one that was read.
 */

const PAGE = 25; // edges
const NODES_MAX = 1000;
const EDGES_MAX = 3000;

export class GraphView {
  #api;
  #schema;
  #task = new Task();
  /** @type {Place} */
  #place = { branch: "" };
  /** @type {Map<string, Promise<Group[]>>} by the node's id */
  #groups = new Map();
  /** @type {{id: string, list: HTMLElement} | null} the node in the details pane */
  #described = null;
  #full = false;
  #connecting = new Task();
  #connects = find("connect", HTMLInputElement);
  /** @type {Set<string>} the edges that are drawn only because of "Connect" */
  #connections = new Set();

  /**
   * @param {Api} api
   * @param {Schema} schema
   */
  constructor(api, schema) {
    this.#api = api;
    this.#schema = schema;
    /** @param {cytoscape.SingularElementArgument} element */
    const expand = (element) => element.isNode() && this.expand(element.id());
    this.drawing = new Drawing(find("graph", HTMLElement), "rows", {
      select: (element) => this.describe(element.data("entity")),
      click: expand,
      enter: expand,
      hide: (element) => this.#hide(element.id()),
    });
    this.appearance = new Appearance(schema, this.drawing.cy);
    this.#connects.onchange = () => this.#connect();
  }

  /** @param {Place} place */
  clear(place) {
    this.#task.cancel();
    this.#connecting.cancel();
    this.#connections.clear();
    this.#place = place;
    this.#groups.clear();
    this.#full = false;
    this.drawing.cy.elements().remove();
    this.drawing.changed();
    this.#update();
    showDetails();
  }

  /**
   * Draws a result, with the endpoints that it lacks. A result without edges gets those among its nodes; in any other
   * they would obscure the paths that it has chosen.
   * @param {Result} result
   * @param {AbortSignal} signal
   * @param {boolean} mayConnect
   */
  async draw(result, signal, mayConnect) {
    const entities = entitiesOf(result.rows);
    this.appearance.reset(result);
    const present = new Set(entities.map((entity) => entity.id));
    const ends = new Set(entities.flatMap(({ ends }) => (ends ? [ends.from, ends.to] : [])));
    const missing = [...ends].filter((id) => !present.has(id)).slice(0, NODES_MAX + 1);
    this.#add([...entities, ...(missing.length > 0 ? await this.#read(statements.nodes(missing), signal) : [])]);
    this.drawing.arrange();
    this.#connects.checked = mayConnect && ends.size === 0 && entities.length > 0;
    if (this.#connects.checked) this.#connect();
  }

  /** Adds the edges among the drawn nodes, or removes them again. */
  #connect() {
    const { cy } = this.drawing;
    this.#connecting.start(async (signal) => {
      if (this.#connects.checked) {
        const ids = cy.nodes().map((node) => node.id());
        const edges = await this.#read(statements.edgesAmong(ids, EDGES_MAX + 1), signal);
        const fresh = edges.filter(({ id }) => !cy.hasElementWithId(id));
        this.#add(fresh);
        this.#connections = new Set(fresh.map(({ id }) => id));
        if (fresh.length > 0) this.drawing.arrange();
      } else {
        cy.remove(cy.edges().filter((edge) => this.#connections.has(edge.id())));
        this.#full &&= cy.nodes().length === NODES_MAX || cy.edges().length === EDGES_MAX;
        this.drawing.changed();
        this.#update();
      }
    });
  }

  /**
   * @param {statements.Statement} statement
   * @param {AbortSignal} signal
   */
  async #read(statement, signal) {
    return entitiesOf((await this.#api.cypher(statement, this.#place, { signal })).rows);
  }

  /** Returns the new nodes. @param {Entity[]} entities */
  #add(entities) {
    const { cy } = this.drawing;
    const fresh = [...new Map(entities.map((entity) => [entity.id, entity])).values()].filter(
      ({ id }) => !cy.hasElementWithId(id),
    );
    for (const { id } of entities) this.#connections.delete(id);
    /** @param {Entity[]} some @param {number} room */
    const add = (some, room) => {
      this.#full ||= some.length > room;
      return cy.add(
        some.slice(0, room).map((entity) => {
          const ends = entity.ends ? { source: entity.ends.from, target: entity.ends.to } : {};
          return {
            data: { id: entity.id, label: entity.caption, color: this.#schema.styleOf(entity).color, entity, ...ends },
          };
        }),
      );
    };
    const nodes = add(
      fresh.filter(({ ends }) => !ends),
      NODES_MAX - cy.nodes().length,
    );
    add(
      fresh.filter(({ ends }) => ends && cy.hasElementWithId(ends.from) && cy.hasElementWithId(ends.to)),
      EDGES_MAX - cy.edges().length,
    );
    this.#update();
    return nodes.nodes();
  }

  #update() {
    const { cy } = this.drawing;
    this.appearance.apply();
    const text = `${counted(cy.nodes().length, "node")} and ${counted(cy.edges().length, "edge")} drawn`;
    find("drawn", HTMLElement).textContent = cy.nodes().empty()
      ? ""
      : this.#full
        ? `${text}: the drawing is full`
        : text;
  }

  /** @param {string} id */
  #hide(id) {
    const element = this.drawing.cy.getElementById(id);
    for (const node of element.union(element.neighborhood()).union(element.connectedNodes()).toArray()) {
      this.#groups.delete(node.id()); // so that a click draws the hidden edges again
      node.removeClass("expanded");
    }
    element.remove();
    this.#full = false;
    this.drawing.changed();
    this.#update();
    showDetails();
  }

  /** @param {string} id @param {AbortSignal} signal */
  #groupsOf(id, signal) {
    const groups =
      this.#groups.get(id) ??
      this.#api.cypher(statements.degrees(id), this.#place, { signal }).then(({ rows }) =>
        rows.map(([label, outgoing, total]) => ({
          label: String(label),
          outgoing: outgoing === true,
          total: Number(literal(total)),
          read: 0,
          after: "",
          busy: false,
        })),
      );
    if (!this.#groups.has(id)) groups.catch(() => this.#groups.get(id) === groups && this.#groups.delete(id));
    this.#groups.set(id, groups);
    return groups;
  }

  /** Selects a node that is drawn, and expands it. @param {string} id */
  open(id) {
    const node = this.drawing.cy.getElementById(id);
    if (node.empty()) return;
    this.drawing.select(node);
    this.expand(id);
  }

  /** Draws a page of a node's edges, shared among its groups that have more. @param {string} id */
  expand(id) {
    this.#task.join(async (signal) => {
      const open = (await this.#groupsOf(id, signal)).filter((group) => group.read < group.total);
      const bySize = open.sort((a, b) => a.total - a.read - (b.total - b.read)).slice(0, PAGE);
      let left = PAGE;
      /** @type {[Group, number][]} */
      const shares = bySize.map((group, i) => {
        const share = Math.min(group.total - group.read, Math.floor(left / (bySize.length - i)));
        left -= share;
        return [group, share];
      });
      await this.#readEdges(id, shares, signal);
    });
  }

  /**
   * @param {string} id
   * @param {[Group, number][]} shares
   * @param {AbortSignal} signal
   */
  async #readEdges(id, shares, signal) {
    const { cy } = this.drawing;
    const idle = shares.filter(([group]) => !group.busy);
    const wanted = idle.reduce((sum, [, limit]) => sum + limit, 0);
    if (cy.nodes().length + wanted > NODES_MAX || cy.edges().length + wanted > EDGES_MAX) {
      throw new Error(
        `A drawing holds ${number(NODES_MAX)} nodes and ${number(EDGES_MAX)} edges. Hide some, or run a narrower statement.`,
      );
    }
    for (const [group] of idle) group.busy = true;
    try {
      const pages = await Promise.all(
        idle.map(([group, limit]) => this.#read(statements.edges(id, group, limit), signal)),
      );
      const node = cy.getElementById(id);
      if (node.empty()) return; // hidden meanwhile
      for (const [i, [group]] of idle.entries()) {
        const edges = pages[i].filter(({ ends }) => ends);
        group.read += edges.length;
        group.after = edges.at(-1)?.id ?? group.after;
      }
      this.drawing.surround(node, this.#add(pages.flat()));
    } finally {
      for (const [group] of idle) group.busy = false;
    }
    await this.#listGroups(id, signal);
  }

  /** @param {string} id @param {AbortSignal} signal */
  async #listGroups(id, signal) {
    const groups = await this.#groupsOf(id, signal);
    if (this.#described?.id !== id) return;
    const { list } = this.#described;
    const focused = [...list.children].findIndex((line) => line.contains(document.activeElement));
    const drawn = this.drawing.cy.hasElementWithId(id);
    const lines = groups.map((group) => {
      const left = Math.min(PAGE, group.total - group.read);
      const more = () => this.#task.join((signal) => this.#readEdges(id, [[group, left]], signal));
      const amount =
        group.read > 0 && left > 0 ? `${number(group.read)} of ${number(group.total)}` : number(group.total);
      const title = name(`${group.outgoing ? "→" : "←"} ${show(group.label)}`);
      return make(
        "div",
        "group",
        title,
        make("span", "dim", amount),
        left > 0 && drawn ? button("", more, "More") : null,
      );
    });
    fill(list, ...(lines.length > 0 ? lines : ["none"]));
    lines[focused]?.querySelector("button")?.focus();
  }

  /** @param {Entity} entity */
  describe(entity) {
    const { id, ends } = entity;
    const list = make("div", "", make("span", "dim", "counting…"));
    const identity = new Map(Object.entries(ends ? { id, ...ends } : { id, labels: entity.labels.join(", ") }));
    this.#described = { id, list };
    showDetails(
      make("h2", "", entity.caption),
      make("p", "dim", dot(this.#schema.styleOf(entity)), this.#schema.kindOf(entity)),
      ...(ends ? [] : [make("h3", "", "Edges"), list]),
      ...memberList("In the result", this.appearance.columnsOf(id)),
      ...memberList("Properties", entity.properties),
      ...memberList("Identity", identity),
      this.drawing.cy.hasElementWithId(id) ? button("", () => this.#hide(id), "Hide") : null,
    );
    if (!ends) this.#task.join((signal) => this.#listGroups(id, signal));
  }
}
