// A Cytoscape.js drawing with its style, layouts and keys. Elements have the data `label` and `color`.

import { showDetails } from "./details.js";

/**
 * @typedef {cytoscape.SingularElementArgument} Element
 * @typedef {(element: Element) => void} Action
 * @typedef {{select: Action, enter: Action, click?: Action, hide?: Action}} Actions
 */

const FORCE_NODES = 300; // the force layout takes quadratic time
const LABELLED_EDGES = 30;
const SPACING = 66; // between nodes that are placed one by one
const GAP = 6; // at least, between arranged nodes with their labels
const DENSE = 5; // edges for each node, beyond which they are faint
const RING = 6; // the nth ring around a node has n times so many places
const LARGEST_FIT = 1.3;

/** @param {"types" | "rows"} kind @returns {cytoscape.StylesheetJson} */
function styleOf(kind) {
  const page = getComputedStyle(document.body);
  const [ink, dim, card, line] = ["--ink", "--dim", "--card", "--line"].map((name) => page.getPropertyValue(name));
  const text = { "font-family": page.fontFamily, "min-zoomed-font-size": 5 };
  const plate = { "text-background-color": card, "text-background-opacity": 0.85, "text-background-padding": "1px" };
  const types = kind === "types";
  const node = types
    ? {
        width: 92,
        height: 92,
        color: "#fff",
        "text-valign": "center",
        "text-wrap": "wrap",
        "line-height": 1.3,
        "text-outline-color": "data(color)",
        "text-outline-width": 3,
      }
    : {
        width: 24,
        height: 24,
        color: ink,
        "text-valign": "bottom",
        "text-margin-y": 4,
        "text-wrap": "ellipsis",
        "text-max-width": "130px",
        ...plate,
      };
  const edge = {
    width: types ? 2 : 1.7,
    "curve-style": "bezier",
    "control-point-step-size": types ? 62 : 22,
    "target-arrow-shape": "triangle",
    "arrow-scale": 0.9,
    "line-color": "data(color)",
    "target-arrow-color": "data(color)",
    "line-opacity": types ? 0.9 : 0.65,
    "font-size": types ? 13 : 10,
    color: types ? ink : dim,
  };
  return /** @type {cytoscape.StylesheetJson} */ ([
    {
      selector: "node",
      style: { ...text, label: "data(label)", "background-color": "data(color)", "font-size": 14, ...node },
    },
    { selector: "edge", style: { ...text, ...plate, ...edge } },
    { selector: "edge.labelled, edge:selected", style: { label: "data(label)" } },
    { selector: "edge:simple", style: { "text-rotation": "autorotate" } },
    {
      selector: "edge[turn]",
      style: { "loop-direction": "data(turn)", "loop-sweep": "30deg", "control-point-step-size": types ? 100 : 34 },
    },
    { selector: "node.expanded", style: { width: 34, height: 34, "font-weight": "bold", "z-index": 1 } },
    { selector: "node.sized", style: { width: "data(size)", height: "data(size)" } },
    { selector: "edge.faint", style: { "line-opacity": 0.25 } },
    { selector: "edge.plain", style: { width: 1.2, "line-color": line, "target-arrow-color": line } },
    {
      selector: "node:selected",
      style: { "outline-width": 3, "outline-offset": 2, "outline-color": ink, "z-index": 2 },
    },
    { selector: "edge:selected", style: { width: 3, "line-opacity": 1, color: ink } },
  ]);
}

/** @param {cytoscape.Position[]} points */
function middleOf(points) {
  const mean = (/** @type {"x" | "y"} */ axis) => points.reduce((sum, point) => sum + point[axis], 0) / points.length;
  return { x: mean("x"), y: mean("y") };
}

/**
 * Wider than high, as labels and windows are.
 * @param {cytoscape.Position} center
 * @param {number} radius
 * @param {number} angle
 */
function onEllipse({ x, y }, radius, angle) {
  return { x: x + 1.45 * radius * Math.cos(angle), y: y + radius * Math.sin(angle) };
}

/** Turns a layout so that its long axis is horizontal, and widens it. @param {cytoscape.NodeCollection} nodes */
function flatten(nodes) {
  const middle = middleOf(nodes.map((node) => node.position()));
  const points = nodes.map((node) => ({ x: node.position("x") - middle.x, y: node.position("y") - middle.y }));
  const moments = middleOf(points.map(({ x, y }) => ({ x: x * x - y * y, y: 2 * x * y })));
  const angle = Math.atan2(moments.y, moments.x) / 2;
  const [cos, sin] = [Math.cos(angle), Math.sin(angle)];
  nodes.positions((_, i) => ({
    x: 1.1 * (points[i].x * cos + points[i].y * sin),
    y: points[i].y * cos - points[i].x * sin,
  }));
}

/** Gathers the nodes of each color, and puts these groups on a ring. @param {cytoscape.NodeCollection} nodes */
function gather(nodes) {
  const area = nodes.map((node) => node.boundingBox()).reduce((sum, { w, h }) => sum + (w + GAP) * (h + GAP), 0);
  const groups = [...new Set(nodes.map((node) => node.data("color")))].map((color) => {
    const members = nodes.filter((node) => node.data("color") === color).nodes();
    return { members, ...middleOf(members.map((node) => node.position())), share: Math.sqrt(members.length) };
  });
  if (groups.length < 2) return;
  const unit = Math.PI / groups.reduce((sum, { share }) => sum + share, 0);
  let angle = -Math.PI;
  for (const { members, x, y, share } of groups.sort((a, b) => Math.atan2(a.y, a.x) - Math.atan2(b.y, b.x))) {
    const center = onEllipse({ x: 0, y: 0 }, Math.max(0.52 * Math.sqrt(area), 2 * SPACING), angle + share * unit);
    members.positions((node) => ({
      x: center.x + (node.position("x") - x) / 8,
      y: center.y + (node.position("y") - y) / 8,
    }));
    angle += 2 * share * unit;
  }
}

/** Moves each node, largest first, to the nearest place where it covers no other. @param {cytoscape.NodeCollection} nodes */
function separate(nodes) {
  /** @type {(cytoscape.Position & {w: number, h: number})[]} */
  const taken = [];
  for (const node of nodes.toArray().sort((a, b) => b.width() - a.width())) {
    const { x1, y1, w, h } = node.boundingBox();
    const start = { x: x1 + w / 2, y: y1 + h / 2 };
    let at = start;
    const covers = (/** @type {typeof taken[0]} */ box) =>
      Math.abs(box.x - at.x) < (box.w + w) / 2 + GAP && Math.abs(box.y - at.y) < (box.h + h) / 2 + GAP;
    for (let i = 1; taken.some(covers); i++) at = onEllipse(start, 9 * Math.sqrt(i), 2.4 * i);
    taken.push({ ...at, w, h });
    node.shift({ x: at.x - start.x, y: at.y - start.y });
  }
}

export class Drawing {
  #kind;
  #container;
  #actions;
  /** @type {cytoscape.NodeSingular | undefined} the last one that was selected */
  #anchor;

  /**
   * @param {HTMLElement} container
   * @param {"types" | "rows"} kind
   * @param {Actions} actions
   */
  constructor(container, kind, actions) {
    this.#kind = kind;
    this.#container = container;
    this.#actions = actions;
    this.cy = cytoscape({ container, style: styleOf(kind), minZoom: 0.05, maxZoom: 4, boxSelectionEnabled: false });
    this.cy.on("tap", ({ target }) => {
      container.focus({ focusVisible: false });
      if (target === this.cy) return showDetails();
      this.select(target);
      actions.click?.(target);
    });
    this.cy.on("mouseover mouseout", "*", ({ type, target }) => {
      container.title = type === "mouseover" ? target.data("label") : "";
      container.style.cursor = type === "mouseover" ? "pointer" : "";
    });
    container.onkeydown = (event) => {
      if (!(event.ctrlKey || event.metaKey || event.altKey) && this.#press(event.key)) event.preventDefault();
    };
    matchMedia("(prefers-color-scheme: dark)").onchange = () => this.cy.style(styleOf(kind));
    this.changed();
  }

  /** @param {Element} element */
  select(element) {
    this.cy.elements().unselect();
    element.select();
    if (element.isNode()) this.#anchor = element;
    this.#actions.select(element);
  }

  /** @param {string} key @returns {boolean} whether it is one of ours */
  #press(key) {
    const selected = this.cy.$(":selected")[0];
    const edges = this.#anchor?.inside() ? this.#anchor.connectedEdges() : this.cy.edges();
    if (key === "ArrowLeft" || key === "ArrowRight") this.#step(this.cy.nodes(), this.#anchor, key === "ArrowRight");
    else if (key === "ArrowUp" || key === "ArrowDown") this.#step(edges, selected, key === "ArrowDown");
    else if (key === "Enter" && selected) this.#actions.enter(selected);
    else if ((key === "Delete" || key === "Backspace") && selected) this.#actions.hide?.(selected);
    else if (key === "+" || key === "=" || key === "-") this.#zoom(key === "-" ? 0.8 : 1.25);
    else return false;
    return true;
  }

  /**
   * @param {cytoscape.CollectionArgument} among
   * @param {Element | undefined} current
   * @param {boolean} forward
   */
  #step(among, current, forward) {
    /** @type {Element[]} */
    const elements = among.toArray();
    const at = current ? elements.indexOf(current) : -1;
    const next = elements.at(forward ? (at + 1) % elements.length : Math.max(at, 0) - 1);
    if (!next) return;
    this.select(next);
    if (!this.#shows(next)) this.cy.center(next);
  }

  /** @param {cytoscape.CollectionArgument} elements */
  #shows(elements) {
    const { x1, y1, x2, y2 } = elements.renderedBoundingBox();
    return x1 >= 0 && y1 >= 0 && x2 <= this.cy.width() && y2 <= this.cy.height();
  }

  /** @param {number} factor */
  #zoom(factor) {
    this.cy.zoom({
      level: this.cy.zoom() * factor,
      renderedPosition: { x: this.cy.width() / 2, y: this.cy.height() / 2 },
    });
  }

  /** @param {cytoscape.CollectionArgument} elements */
  fit(elements = this.cy.elements()) {
    this.cy.resize().fit(elements, 24);
    if (this.cy.zoom() > LARGEST_FIT) this.#zoom(LARGEST_FIT / this.cy.zoom());
  }

  /** After elements were added or removed. */
  changed() {
    const edges = this.cy.edges();
    this.#container.toggleAttribute("data-empty", this.cy.nodes().empty());
    edges.toggleClass("faint", this.#kind === "rows" && edges.length > DENSE * this.cy.nodes().length);
    edges.toggleClass("labelled", this.#kind === "types" || edges.length <= LABELLED_EDGES);
    const middle = middleOf(this.cy.nodes().map((node) => node.position()));
    for (const node of edges.filter(":loop").sources().toArray()) {
      const loops = node.edgesTo(node).toArray();
      const outward = (Math.atan2(node.position("x") - middle.x, middle.y - node.position("y")) * 180) / Math.PI;
      const step = Math.min(48, 300 / loops.length);
      for (const [i, loop] of loops.entries()) loop.data("turn", `${outward + (i - (loops.length - 1) / 2) * step}deg`);
    }
  }

  arrange() {
    const nodes = this.cy.nodes();
    const count = nodes.length;
    const types = this.#kind === "types";
    const common = { fit: false, animate: false, nodeDimensionsIncludeLabels: true };
    const links = this.cy.edges(":simple");
    if (types && count <= 7) {
      this.cy.layout({ ...common, name: "circle", radius: count > 2 ? 240 : 190, startAngle: Math.PI }).run();
    } else if (links.empty()) {
      this.cy.layout({ ...common, name: "grid", condense: true, avoidOverlapPadding: 36 }).run();
    } else {
      const spiral = (/** @type {unknown} */ _, /** @type {number} */ i) => ({
        x: 60 * Math.sqrt(i) * Math.cos(2.4 * i),
        y: 60 * Math.sqrt(i) * Math.sin(2.4 * i),
      });
      nodes.sort((a, b) => b.degree(false) - a.degree(false)).positions(spiral);
      const force = {
        idealEdgeLength: () => (types ? 160 : 70),
        nodeRepulsion: () => 9000,
        nodeOverlap: 12,
        componentSpacing: 60,
        numIter: 400,
        coolingFactor: 0.98,
      };
      const linked = nodes.union(links); // without loops
      if (count <= FORCE_NODES) linked.layout({ ...common, name: "cose", ...force }).run();
      flatten(nodes);
      if (count <= FORCE_NODES) {
        gather(nodes.filter(".grouped"));
        separate(nodes);
      }
    }
    this.changed();
    this.fit();
  }

  /**
   * Puts new nodes on free places around a node, away from the rest, which stay where they are.
   * @param {cytoscape.NodeSingular} center
   * @param {cytoscape.NodeCollection} added
   */
  surround(center, added) {
    const others = this.cy.nodes().difference(added.union(center)).nodes();
    const taken = others.map((node) => node.position());
    const middle = middleOf(taken.length > 0 ? taken : [center.position()]);
    const outward = Math.atan2((center.position("y") - middle.y) / 20, center.position("x") - middle.x); // rather sideways
    if (taken.length > 0 && added.length > RING && !center.hasClass("expanded")) {
      let place = center.position(); // it moves out, to make room for them
      while (taken.some(({ x, y }) => Math.hypot(x - place.x, y - place.y) < 3.3 * SPACING)) {
        place = onEllipse(place, SPACING / 2, outward);
      }
      center.position(place);
    }
    const waiting = added.toArray();
    for (let ring = 2; waiting.length > 0; ring++) {
      const places = Math.min(RING * ring, taken.length === 0 ? Math.max(waiting.length, 2) : Infinity);
      for (let i = 0; i < places && waiting.length > 0; i++) {
        const steps = Math.ceil(i / 2) * (i % 2 ? 1 : -1) + (ring % 2) / 2;
        const point = onEllipse(center.position(), ring * SPACING, outward + (2 * Math.PI * steps) / places);
        if (taken.some(({ x, y }) => Math.abs(x - point.x) < 1.3 * SPACING && Math.abs(y - point.y) < 0.6 * SPACING))
          continue;
        taken.push(point);
        waiting.shift()?.position(point);
      }
    }
    center.addClass("expanded");
    this.changed();
    if (!this.#shows(added.union(center)))
      this.fit(this.cy.nodes().length <= FORCE_NODES ? this.cy.elements() : added.union(center));
  }
}
