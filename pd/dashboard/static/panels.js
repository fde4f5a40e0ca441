// Every panel but the map. Each function turns PD's response into elements.

/** @import { Gc, GcScope, Overview, Placement, Store, Tenant } from "./api.js" */
/** @import { Child } from "./dom.js" */
import { Failure } from "./api.js";
import { bar, clipped, div, element, span, table } from "./dom.js";
import { bytes, count, duration, number, sum } from "./format.js";

const MAX_ROWS = 20;

/** @type {(shown: number, total: number, noun: string) => Child} */
const showing = (shown, total, noun) => (shown < total ? div("muted", `Showing ${shown} of ${count(total, noun)}.`) : "");

/** @type {(title: Child, note: string) => HTMLElement} */
const noted = (title, note) => div("", title, div("muted", note));

/** @type {(name: string, value: string, note: string, tone?: string) => HTMLElement} */
const tile = (name, value, note, tone = "") =>
  div("tile", div("muted", name), element("strong", tone, value), div("muted", note));

/**
 * @param {Overview} overview
 * @returns {HTMLElement}
 */
function availabilityTile({ regions, stores }) {
  const name = "Availability";
  const silent = stores.filter((store) => store.state === "Down" || store.state === "Disconnected").length;
  if (regions.count === 0) return tile(name, "Starting", "no region has reported");
  if (regions.without_quorum > 0) return tile(name, "Quorum lost", `in ${count(regions.without_quorum, "region")}`, "bad");
  if (silent > 0) return tile(name, "Degraded", `${count(silent, "store")} not reporting`, "warn");
  if (regions.with_down_peer > 0) {
    return tile(name, "Degraded", `${count(regions.with_down_peer, "region")} with a replica down`, "warn");
  }
  return tile(name, "Healthy", "every region has a quorum", "good");
}

/**
 * @param {Overview} overview
 * @returns {Child}
 */
function replicationTile({ replication: { state, waiting_for } }) {
  const name = "DR auto-sync";
  if (state === "") return "";
  if (state === "sync") return tile(name, "In sync", "every write is in both sites", "good");
  return tile(name, state === "async" ? "Async" : "Recovering", waiting_for && `waiting for ${waiting_for}`, "warn");
}

/**
 * @param {Overview} overview
 * @returns {Child[]}
 */
export function summaryPanel(overview) {
  const { stores, regions, operators } = overview;
  const up = stores.filter((store) => store.state === "Up").length;
  const zones = new Set(stores.map((store) => store.zone).filter(Boolean)).size;
  return [
    availabilityTile(overview),
    replicationTile(overview),
    tile("Stores up", `${up} of ${stores.length}`, `in ${count(zones || Math.min(1, stores.length), overview.zone_label)}`),
    tile("Regions", number(regions.count), `about ${bytes(regions.size)} of data`),
    tile("Free space", bytes(sum(stores, (s) => s.available)), `of ${bytes(sum(stores, (s) => s.capacity))}`),
    tile("Operators", number(operators.count), count(stores.filter((s) => s.removal).length, "decommission")),
  ];
}

/**
 * @param {Store} store
 * @returns {HTMLElement}
 */
function storeCard(store) {
  const tone = { Up: "good", Down: "bad" }[store.state] ?? "warn";
  const spaceTone = store.low_space ? "bad" : "";
  const used = store.capacity - store.available;
  const space = store.capacity ? `${bytes(used)} of ${bytes(store.capacity)}` : "capacity unknown";
  return div("store",
    div("spread",
      element("strong", "", `Store ${store.id}`),
      span(`badge ${tone}`, store.removal ? "Decommissioning" : store.state)),
    clipped("muted", [store.address, ...store.labels].join(" · ")),
    bar(store.capacity ? used / store.capacity : 0, spaceTone),
    div("spread muted",
      span("", `${count(store.leaders, "leader")} · ${count(store.replicas, "replica")}`),
      span(spaceTone, store.low_space ? `only ${bytes(store.available)} free` : space)));
}

/**
 * @param {Overview} overview
 * @returns {Child[]}
 */
export function storesPanel({ stores, zone_label }) {
  const zones = [...new Set(stores.map((store) => store.zone))].sort().map((zone) => {
    const members = stores.filter((store) => store.zone === zone);
    return div("zone",
      div("spread", element("h3", "", zone || `No ${zone_label} label`), span("muted", count(members.length, "store"))),
      div("zone-stores", ...members.map(storeCard)));
  });
  return [div("zones", ...zones)];
}

/**
 * @param {Overview} overview
 * @returns {Child[]}
 */
export function workPanel({ stores, operators }) {
  const tasks = stores.flatMap(({ id, replicas, removal, progress }) => {
    const task = removal ?? progress;
    if (!task) return [];
    const left = task.left_seconds === null ? "" : `, ${duration(task.left_seconds)} left`;
    const held = count(replicas, "replica");
    return [[
      `Store ${id}`,
      task.action === "preparing" ? noted("fill", `${held} so far`) : noted(removal ? "decommission" : "repair", `${held} to move`),
      noted(bar(task.done), `${Math.floor(100 * task.done)}%${left}`),
    ]];
  });
  const moves = operators.oldest.map((op) => [
    `Region ${op.region}`,
    noted(op.name, op.step),
    noted(bar(op.steps_done / op.steps), `step ${op.steps_done + 1} of ${op.steps}, ${duration(op.age_seconds)}`),
  ]);
  if (tasks.length + moves.length === 0) return [div("empty", "Nothing is being moved.")];
  return [showing(moves.length, operators.count, "operator"), table(["Target", "Task", "Progress"], [...tasks, ...moves])];
}

/**
 * @param {Placement | Failure} placement
 * @returns {Child[]}
 */
export function placementPanel(placement) {
  if (placement instanceof Failure) {
    if (placement.status === 404) return [div("empty", "This version of PD does not report on placement rules.")];
    return [div("error", placement.message)];
  }
  if (placement.satisfied) return [div("empty", span("good", "Every region meets its rules."))];
  const { regions, violating_regions, unsatisfiable_rules } = placement;
  const rules = unsatisfiable_rules.slice(0, MAX_ROWS);
  return [
    ...rules.map((rule) => div("error", `Rule ${rule.group_id}/${rule.id} cannot be met: ${rule.reason}`)),
    showing(rules.length, unsatisfiable_rules.length, "rule"),
    violating_regions > 0 ? div("warn", `Misplaced: ${count(violating_regions, "region")}`) : "",
    placement.checking || violating_regions === 0 ? div("muted", "PD is still checking regions.") : "",
    table(["Region", "Rule", "Reason"],
      regions.map((r) => [String(r.region_id), `${r.group_id}/${r.rule_id}`, r.reason])),
    showing(regions.length, violating_regions, "region"),
  ];
}

/**
 * @param {GcScope} scope
 * @param {number} nowMs
 * @returns {Child[]}
 */
function gcRow(scope, nowMs) {
  const time = scope.gc_safe_point_time;
  const runner = { pd: `PD, with a lifetime of ${scope.lifetime}`, tidb: "TiDB" }[scope.run_by];
  const problem = scope.error || (scope.blocked_by && `held back by ${scope.blocked_by}`);
  return [
    scope.keyspace ? `Keyspace ${scope.keyspace}` : "Cluster",
    time ? noted(time, `${duration((nowMs - Date.parse(time)) / 1000)} ago`) : "None: all versions are kept",
    runner ?? "Neither PD nor TiDB",
    problem ? span("warn", problem) : scope.phase.replaceAll("-", " "),
  ];
}

/**
 * @param {Gc | Failure} gc
 * @param {number} nowMs By PD's clock.
 * @returns {Child[]}
 */
export function gcPanel(gc, nowMs) {
  if (gc instanceof Failure) return [div("error", gc.message)];
  const rows = gc.scopes.slice(0, MAX_ROWS).map((scope) => gcRow(scope, nowMs));
  return [table(["Scope", "Safe point", "Run by", "State"], rows), showing(rows.length, gc.scopes.length, "scope")];
}

/**
 * @param {number} used
 * @param {number} limit 0 if there is none.
 * @param {(n: number) => string} format
 * @returns {Child}
 */
function usage(used, limit, format) {
  if (limit === 0) return format(used);
  return noted(bar(Math.min(1, used / limit), used >= limit ? "bad" : ""), `${format(used)} of ${format(limit)}`);
}

/**
 * @param {Tenant} tenant
 * @returns {Child[]}
 */
function tenantRow(tenant) {
  const refused = Object.entries(tenant.refused).filter(([, n]) => n > 0);
  const state = tenant.ready ? "ready" : span("warn", "being applied");
  return [
    tenant.name,
    usage(tenant.size, tenant.quota, bytes),
    usage(Math.round(tenant.units_per_second), tenant.rate, number),
    refused.map(([reason, n]) => `${reason}: ${number(n)}`).join(", ") || "none",
    tenant.over_quota ? span("bad", "over quota") : state,
  ];
}

/**
 * @param {Overview} overview
 * @returns {Child[]}
 */
export function tenantsPanel({ tenants }) {
  if (!tenants) return [div("empty", "This version of PD does not report on tenants.")];
  const mode = { enforce: "is enforced", log: "only logs what it would refuse" }[tenants.mode] ?? "is off";
  if (tenants.count === 0) return [div("empty", `There are no tenants. Access control ${mode}.`)];
  return [
    div(tenants.mode === "enforce" ? "muted" : "warn", `Access control ${mode}.`),
    table(["Tenant", "Storage", "Request units per second", "Refusals", "State"], tenants.top.map(tenantRow)),
    showing(tenants.top.length, tenants.count, "tenant"),
  ];
}
