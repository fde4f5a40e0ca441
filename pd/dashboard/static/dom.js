// Builds elements. Strings always become text nodes, so nothing from the cluster is parsed as HTML.

/** @typedef {Node | string} Child */

/**
 * @template {keyof HTMLElementTagNameMap} Tag
 * @param {Tag} tag
 * @param {string} classes
 * @param {Child[]} children
 * @returns {HTMLElementTagNameMap[Tag]}
 */
export function element(tag, classes, ...children) {
  const node = document.createElement(tag);
  node.className = classes;
  node.append(...children);
  return node;
}

/** @type {(classes: string, ...children: Child[]) => HTMLElement} */
export const div = (classes, ...children) => element("div", classes, ...children);

/** @type {(classes: string, ...children: Child[]) => HTMLElement} */
export const span = (classes, ...children) => element("span", classes, ...children);

/**
 * One line that is cut off where it does not fit, with the whole text as its tooltip.
 * @param {string} classes
 * @param {string} text
 * @returns {HTMLElement}
 */
export function clipped(classes, text) {
  return Object.assign(div(`clip ${classes}`, text), { title: text });
}

/**
 * @param {number} fraction From 0 to 1.
 * @param {string} classes
 * @returns {HTMLElement}
 */
export function bar(fraction, classes = "") {
  const fill = div("");
  fill.style.width = `${100 * fraction}%`;
  return div(`bar ${classes}`, fill);
}

/**
 * @param {string[]} headings
 * @param {Child[][]} rows
 * @returns {Child} Nothing if there are no rows.
 */
export function table(headings, rows) {
  if (rows.length === 0) return "";
  /** @type {(tag: "th" | "td", cells: Child[]) => HTMLElement} */
  const row = (tag, cells) => element("tr", "", ...cells.map((cell) => element(tag, "", cell)));
  return element("table", "", row("th", headings), ...rows.map((cells) => row("td", cells)));
}

/**
 * Replaces the contents of an element, and keeps the keyboard focus. Equal contents are left in
 * place, and with them any text that the user has selected.
 * @param {string} id
 * @param {Child[]} children
 * @returns {void}
 */
export function show(id, ...children) {
  const target = document.getElementById(id);
  // Replacing a link while it is pressed would swallow the click.
  if (!target || target.querySelector("a:active")) return;
  const next = /** @type {HTMLElement} */ (target.cloneNode());
  next.append(...children);
  if (next.isEqualNode(target)) return;
  const focused = target.querySelector(":focus")?.id;
  target.replaceChildren(...next.childNodes);
  if (focused) document.getElementById(focused)?.focus({ preventScroll: true });
}
