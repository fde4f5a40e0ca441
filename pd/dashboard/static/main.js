// Polls PD while the page is visible. The URL's fragment holds the key range of the map.

import { Failure, getGc, getKeyMap, getOverview, getPlacement } from "./api.js";
import { div, show } from "./dom.js";
import { keyMapPanel } from "./key_map.js";
import { gcPanel, placementPanel, storesPanel, summaryPanel, tenantsPanel, workPanel } from "./panels.js";

const REFRESH_MS = 3000;

let everLoaded = false;

/** @returns {Promise<void>} */
async function refreshMap() {
  const range = location.hash;
  const map = await getKeyMap(range.slice(1));
  if (range === location.hash) show("map", ...keyMapPanel(map, range !== ""));
}

/** @returns {Promise<void>} */
async function refresh() {
  const overview = await getOverview();
  if (overview instanceof Failure) {
    show("alert", div("error", `${overview.message}. ${everLoaded ? "The data below is out of date. " : ""}Retrying…`));
    return;
  }
  everLoaded = true;
  show("alert");
  show("identity", `ID ${overview.cluster_id} · PD leader ${overview.leader} · version ${overview.version}`);
  show("updated", `Updated ${new Date().toLocaleTimeString()}`);
  show("summary", ...summaryPanel(overview));
  show("work", ...workPanel(overview));
  show("tenants", ...tenantsPanel(overview));
  if (!overview.bootstrapped) {
    show("stores", div("empty", "No store has joined yet. Start a tikv-server with this PD's address."));
    for (const id of ["map", "placement", "gc"]) show(id, div("empty", "Waiting for the first store."));
    return;
  }
  show("stores", ...storesPanel(overview));
  await Promise.all([
    refreshMap(),
    getPlacement().then((placement) => show("placement", ...placementPanel(placement))),
    getGc().then((gc) => show("gc", ...gcPanel(gc, overview.now_ms))),
  ]);
}

/** @returns {Promise<void>} */
async function poll() {
  try {
    await refresh();
  } catch (error) {
    show("alert", div("error", `Cannot show PD's response (${error}). If PD was upgraded, reload the page.`));
  }
  // A hidden page gets no animation frames.
  setTimeout(() => requestAnimationFrame(poll), REFRESH_MS);
}

addEventListener("hashchange", refreshMap);
poll();
