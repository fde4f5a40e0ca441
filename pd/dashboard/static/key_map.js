// The map of the key space: one column for each bucket of regions, in key order.

/** @import { Bucket, KeyMap } from "./api.js" */
/** @import { Child } from "./dom.js" */
import { Failure } from "./api.js";
import { clipped, div, element, show, span } from "./dom.js";
import { bytes, count, key, number, sum } from "./format.js";

/**
 * @typedef {object} Row
 * @property {string} name
 * @property {string} classes
 * @property {string} total
 * @property {(bucket: Bucket) => HTMLElement} cell
 */

// The full colour takes at least this many bytes per second, so that a quiet cluster looks quiet.
const MIN_PEAK_TRAFFIC = 64 * 1024;

/** @type {(bucket: Bucket) => HTMLElement} */
const startKey = (bucket) => element("code", "", key(bucket.start) || "(first key)");

/** @type {(bucket: Bucket) => HTMLElement} */
const endKey = (bucket) => element("code", "", key(bucket.end) || "(last key)");

/**
 * @param {string} classes
 * @param {"height" | "opacity"} property What shows the value.
 * @param {number} fraction From 0 to 1.
 * @returns {HTMLElement}
 */
function cell(classes, property, fraction) {
  const fill = div("");
  fill.style[property] = `${100 * fraction}%`;
  return div(`cell ${classes}`, fill);
}

/**
 * @param {KeyMap} map
 * @returns {Row[]}
 */
function rowsOf({ rows, buckets }) {
  /** @type {(name: string, index: number) => Row} */
  const place = (name, i) => ({
    name,
    classes: "",
    total: count(sum(buckets, (b) => b.leaders[i]), "leader"),
    cell: (b) => cell(b.replicas[i] > 0 ? "replica" : "", "height", b.leaders[i] / b.regions),
  });
  /** @type {(name: string, field: "read" | "written") => Row} */
  const heat = (name, field) => {
    const peak = Math.max(MIN_PEAK_TRAFFIC, ...buckets.map((b) => b[field]));
    return {
      name,
      classes: "",
      total: `${bytes(sum(buckets, (b) => b[field]))}/s`,
      cell: (b) => cell(field, "opacity", Math.sqrt(b[field] / peak)),
    };
  };
  // Buckets differ by one region, which would show as a pattern in their total sizes.
  const largest = Math.max(1, ...buckets.map((b) => b.size / b.regions));
  /** @type {Row} */
  const size = {
    name: "Region size",
    classes: "size",
    total: `${bytes(sum(buckets, (b) => b.size))} in all`,
    cell: (b) => cell("size", "height", b.size / b.regions / largest),
  };
  /** @type {Row} */
  const unhealthy = {
    name: "Unhealthy",
    classes: "",
    total: count(sum(buckets, (b) => b.unhealthy), "region"),
    cell: (b) => cell("unhealthy", "opacity", Math.min(1, b.unhealthy)),
  };
  return [...rows.map(place), size, heat("Reads", "read"), heat("Writes", "written"), unhealthy];
}

/**
 * @param {Bucket} bucket
 * @param {string[]} places The names of the map's rows.
 * @returns {string}
 */
function describe(bucket, places) {
  const leaders = places.flatMap((name, i) => (bucket.leaders[i] ? [`${number(bucket.leaders[i])} led in ${name}`] : []));
  const leader = bucket.first_leader === "0" ? "no known leader" : `led by store ${bucket.first_leader}`;
  return [
    ...(bucket.regions === 1 ? [`Region ${bucket.first_region}`, leader] : [count(bucket.regions, "region"), ...leaders]),
    bytes(bucket.size),
    `reads ${bytes(bucket.read)}/s`,
    `writes ${bytes(bucket.written)}/s`,
    ...(bucket.unhealthy ? [`${number(bucket.unhealthy)} without a leader, or with a down or lagging replica`] : []),
  ].join(" · ");
}

/**
 * @param {KeyMap} map
 * @param {Row[]} rows
 * @param {number} index
 * @returns {HTMLElement} A link that zooms in.
 */
function column(map, rows, index) {
  const bucket = map.buckets[index];
  const description = describe(bucket, map.rows);
  const link = element("a", "column", ...rows.map((row) => row.cell(bucket)));
  link.id = `column-${index}`;
  link.href = `#start=${bucket.start}&end=${bucket.end}`;
  link.ariaLabel = description;
  link.onpointerenter = link.onfocus = () =>
    show("detail", div("", description), div("", startKey(bucket), " to ", endKey(bucket)));
  return link;
}

/**
 * @param {KeyMap | Failure} map
 * @param {boolean} zoomed
 * @returns {Child[]}
 */
export function keyMapPanel(map, zoomed) {
  const reset = zoomed ? Object.assign(element("a", "", "Show all keys"), { href: "#", id: "reset" }) : "";
  if (map instanceof Failure) return [div("error", map.message), reset];
  const { buckets } = map;
  if (buckets.length === 0) return [div("empty", "No region has reported yet."), reset];
  const rows = rowsOf(map);
  const extent = `${count(sum(buckets, (b) => b.regions), "region")} in ${count(buckets.length, "column")} `;
  return [
    div("spread muted",
      span("", extent, reset),
      span("", span("swatch"), "leaders", span("swatch replica"), "other replicas")),
    div("map",
      div("labels", ...rows.map((row) => clipped(row.classes, row.name))),
      div("columns", ...buckets.map((_, index) => column(map, rows, index))),
      div("labels totals muted", ...rows.map((row) => clipped(row.classes, row.total))),
      div("axis spread muted", startKey(buckets[0]), endKey(buckets[buckets.length - 1]))),
  ];
}
