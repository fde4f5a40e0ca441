// What the page reads from PD. Sizes are in bytes, traffic in bytes per second, and keys in hex.

/**
 * @typedef {object} Store
 * @property {string} id
 * @property {string} address
 * @property {string} zone Empty if the store has no such label.
 * @property {string[]} labels The others, as "key=value".
 * @property {string} state Up, Disconnected, Down or Offline.
 * @property {number} capacity
 * @property {number} available
 * @property {boolean} low_space
 * @property {number} leaders
 * @property {number} replicas
 * @property {?Progress} removal
 * @property {?Progress} progress Of filling it, or of replacing its replicas because it is dead.
 */

/**
 * @typedef {object} Progress
 * @property {"preparing" | "removing" | "repairing"} action
 * @property {number} done From 0 to 1.
 * @property {?number} left_seconds
 */

/**
 * @typedef {object} Operator
 * @property {string} region
 * @property {string} name
 * @property {string} step The current one.
 * @property {number} steps_done
 * @property {number} steps
 * @property {number} age_seconds
 */

/**
 * @typedef {object} Tenant
 * @property {string} name
 * @property {boolean} ready
 * @property {number} size
 * @property {number} quota 0 if there is no limit, as for `rate`.
 * @property {boolean} over_quota
 * @property {number} units_per_second
 * @property {number} rate
 * @property {{rights: number, rate: number, quota: number}} refused
 */

/**
 * @typedef {object} Overview
 * @property {string} cluster_id
 * @property {string} leader
 * @property {string} version
 * @property {number} now_ms By PD's clock.
 * @property {boolean} bootstrapped
 * @property {string} zone_label
 * @property {{count: number, size: number, without_quorum: number, with_down_peer: number}} regions
 * @property {{state: string, waiting_for: string}} replication `state` is empty unless the mode is dr-auto-sync.
 * @property {{count: number, oldest: Operator[]}} operators
 * @property {Store[]} stores
 * @property {{mode: string, count: number, top: Tenant[]}} [tenants] An older leader sends none.
 */

/**
 * @typedef {object} Bucket Consecutive regions; see key_map.h.
 * @property {string} start
 * @property {string} end
 * @property {string} first_region
 * @property {string} first_leader The store that leads the first region, or "0".
 * @property {number} regions
 * @property {number} unhealthy
 * @property {number} size
 * @property {number} read
 * @property {number} written
 * @property {number[]} leaders By row.
 * @property {number[]} replicas By row.
 */

/** @typedef {{rows: string[], buckets: Bucket[]}} KeyMap */

/**
 * @typedef {object} Placement
 * @property {boolean} satisfied
 * @property {boolean} checking Some regions have not been checked yet.
 * @property {number} violating_regions
 * @property {{group_id: string, id: string, reason: string}[]} unsatisfiable_rules
 * @property {{region_id: number, group_id: string, rule_id: string, reason: string}[]} regions
 */

/**
 * @typedef {object} GcScope
 * @property {string} keyspace Empty for the cluster's own safe point.
 * @property {string} run_by "pd", "tidb" or "nobody".
 * @property {string} lifetime
 * @property {?string} gc_safe_point_time
 * @property {string} phase
 * @property {string} blocked_by
 * @property {string} error
 */

/** @typedef {{scopes: GcScope[]}} Gc */

const TIMEOUT_MS = 15_000;

/** A request that failed. */
export class Failure {
  /**
   * @param {number} status The HTTP status; 0 if there was no usable response.
   * @param {string} message
   */
  constructor(status, message) {
    this.status = status;
    this.message = message;
  }
}

/**
 * @template T
 * @param {string} path Relative to the page.
 * @returns {Promise<T | Failure>} Never rejects.
 */
async function get(path) {
  try {
    const response = await fetch(path, { cache: "no-store", signal: AbortSignal.timeout(TIMEOUT_MS) });
    if (response.ok) return await response.json();
    const text = (await response.text()).trim().slice(0, 300);
    return new Failure(response.status, `PD answered with status ${response.status}: ${text}`);
  } catch (error) {
    return new Failure(0, error instanceof SyntaxError ? "The response is not JSON" : "PD is not reachable");
  }
}

/** @type {() => Promise<Overview | Failure>} */
export const getOverview = () => get("api/overview");

/** @type {(range: string) => Promise<KeyMap | Failure>} `range` is "start=HEX&end=HEX", or empty. */
export const getKeyMap = (range) => get(`api/keys?${new URLSearchParams(range)}`);

/** @type {() => Promise<Placement | Failure>} */
export const getPlacement = () => get("../pd/api/v1/config/placement-status?limit=20");

/** @type {() => Promise<Gc | Failure>} */
export const getGc = () => get("../pd/api/v1/gc/status");
