// The entry point: polls the node every two seconds while the page is visible, and routes between views.
import { $, h, show } from "./dom.js";
import { HttpError, request, dropToken, hasToken, saveToken, pinNode } from "./api.js";
import { drawConvergence, drawLocalNode } from "./activity.js";
import { drawAvailability } from "./availability.js";
import { openBuckets } from "./buckets.js";
import { listenForFinds, openFind } from "./find.js";
import { bannerOf } from "./findings.js";
import { clock, plural } from "./format.js";
import { setCluster, listenForKeys, openKey } from "./keys.js";
import { drawLink, addLinkBanner } from "./link.js";
import { drawMembership, listenForChanges } from "./membership.js";
import { listenForNewTables } from "./new-table.js";
import { drawNodes, rows } from "./nodes.js";
import { styleIndex } from "./palette.js";
import { drawRing } from "./ring.js";
import { addSafetyBanners, drawSafety } from "./safety.js";
import { isOpenTable, openTables, refreshTables } from "./tables.js";
import { refreshTop } from "./top.js";
import { drawTraffic } from "./traffic.js";
import { drawTypes, listenForTypes } from "./types.js";
import { mayDiscardEdits } from "./unsaved.js";

const POLL_MS = 2000;
const views = ["ring", "keys", "tables", "top", "types", "membership"];
const state = {
  cluster: null, link: null, ring: null, ringKey: "", overview: null, isFetchingOverview: false, safety: null, isFetchingSafety: false,
  lastResponseAt: null, error: "", polling: null, timer: 0, opened: false,
};

function poll() {
  state.polling ??= pollOnce().finally(() => { state.polling = null; });
  return state.polling;
}

async function pollOnce() {
  clearTimeout(state.timer);
  try {
    const [cluster, node, stats, repair, linked] = await Promise.all([
      request("/admin/cluster"), request("/admin/node"), request("/stats"), request("/admin/repair").catch(() => null), request("/admin/link").catch(() => null),
    ]);
    await Promise.all([refreshRing(cluster), drawTypes()]);
    state.lastResponseAt = new Date();
    state.link = linked?.link;
    state.error = "";
    draw(cluster, node, stats, repair);
    refreshOverview();
    refreshSafety();
    refreshTables();
    refreshTop();
  } catch (error) {
    if (error instanceof HttpError && error.status === 401) return askForToken(error);
    state.error = error.message;
    drawSafety(state.safety = null);
    drawBanners();
  }
  schedulePoll();
  return undefined;
}

function schedulePoll() {
  clearTimeout(state.timer);
  if (!document.hidden && !$("token-dialog").open) state.timer = setTimeout(poll, POLL_MS);
}

// The overview queries every node, so it is fetched only while it is visible, and a slow node delays nothing else.
async function refreshOverview() {
  if ($("view-ring").hidden || state.isFetchingOverview) return;
  state.isFetchingOverview = true;
  state.overview = await request("/admin/overview").catch(() => null);
  state.isFetchingOverview = false;
  drawNodes(state.cluster, state.overview);
  if (state.overview) drawTraffic(state.overview);
  else for (const kind of ["gets", "puts"]) $(`scope-${kind}`).textContent = "could not be refreshed";
}

// The survey waits for unresponsive members, so it too runs beside the poll.
async function refreshSafety() {
  if (state.isFetchingSafety) return;
  state.isFetchingSafety = true;
  state.safety = await request("/admin/safety").catch(() => null);
  state.isFetchingSafety = false;
  drawSafety(state.safety);
  drawBanners();
}

// The ring is large, so fetch it only when the membership has changed.
async function refreshRing(cluster) {
  const { membership } = cluster;
  const ringKey = JSON.stringify([membership?.settled?.digest, membership?.next?.digest, cluster.members]);
  if (ringKey !== state.ringKey || !state.ring) {
    state.ring = await request("/admin/ring");
    state.ringKey = ringKey;
  }
  rows(cluster).forEach((row) => styleIndex(row.name));
}

function draw(cluster, node, stats, repair) {
  state.cluster = cluster;
  state.node = node;
  pinNode(cluster.self);
  setCluster(cluster);
  document.title = `${cluster.self} – Dynamo console`;
  $("node-name").textContent = cluster.self;
  $("cluster-name").textContent = `cluster ${cluster.name}`;
  const all = rows(cluster);
  const reachable = all.filter((row) => row.reachable).length;
  const down = new Set(all.filter((row) => !row.reachable).map((row) => row.name));
  const headline = `${reachable} of ${all.length} nodes reachable`;
  drawRing(state.ring, state.ringKey, down, headline);
  drawAvailability(state.ring, down);
  drawNodes(cluster, state.overview);
  drawConvergence(cluster, node, stats, repair, poll);
  drawLocalNode(node, stats);
  drawMembership(cluster);
  drawLink(state.link);
  drawBanners();
  if (!state.opened) { state.opened = true; route(); }
}

function drawBanners() {
  const list = [];
  const addBanner = (kind, ...content) => list.push(h("p", { class: `banner ${kind}` }, ...content));
  if (state.error) addBanner("bad", h("b", null, `${state.cluster?.self ?? "The node"} is not responding: ${state.error.replace(/\.$/, "")}. `),
    state.lastResponseAt ? `Showing data from ${clock(state.lastResponseAt)}. ` : "", "Retrying every two seconds.");
  if (state.cluster) addStatusBanners(addBanner);
  show($("banners"), list);
  document.body.classList.toggle("stale", state.error !== "" && state.lastResponseAt !== null);
  $("pulse").className = `pulse ${state.error ? "bad" : "good"}`;
  $("pulse").textContent = state.error ? "no response" : state.lastResponseAt ? "live" : "connecting";
}

function addStatusBanners(addBanner) {
  const { cluster, node } = state;
  addSafetyBanners(state.safety, addBanner);
  // The survey and the link have their own banners.
  for (const finding of node.findings.filter(({ check }) => !["refilling", "catching_up", "link"].includes(check)))
    addBanner(...bannerOf(finding));
  const unreachable = rows(cluster).filter((row) => !row.reachable && row.step !== "gone");
  const downMembers = unreachable.filter((row) => !row.states.includes("joining")).map((row) => row.name);
  const joiners = unreachable.filter((row) => row.states.includes("joining")).map((row) => row.name);
  if (joiners.length > 0) addBanner("busy", h("b", null, `${cluster.self} cannot reach ${joiners.join(" and ")} yet. `),
    "The change waits until the new node is running and has acknowledged it.");
  if (downMembers.length > 0) addBanner("bad", h("b", null, `${cluster.self} cannot reach ${downMembers.join(" and ")}. `),
    "Reads and writes of ordinary buckets continue on fallback nodes, which hand off their hints once the owner is reachable again.");
  addLinkBanner(state.link, addBanner);
  const { next, transfers_left: left } = cluster.membership ?? {};
  if (next) addBanner("busy", h("b", null, "The ring is changing. "), left > 0 ? `${plural(left, "exchange")} left at this node. ` : "",
    h("a", { href: "#membership" }, "See each node's progress"));
}

function askForToken(error) {
  $("token-wrong").textContent = dropToken() ? "The node rejected that token." : "";
  $("cluster-name").textContent = "waiting for the token";
  $("pulse").textContent = "no token";
  openDialog();
  return error;
}

function openDialog() {
  const dialog = $("token-dialog");
  if (!dialog.open) dialog.showModal();
  $("token").focus();
}

$("token-form").onsubmit = (event) => {
  event.preventDefault();
  saveToken($("token").value);
  $("token").value = "";
  $("other-token").hidden = true;
  $("token-dialog").close();
};

// Nothing can be shown without a token, so Escape must not close the dialog.
$("token-dialog").oncancel = (event) => { if (!hasToken()) event.preventDefault(); };
$("token-dialog").onclose = () => poll();

document.addEventListener("denied", () => { $("other-token").hidden = false; });
$("other-token").onclick = () => { $("token-wrong").textContent = ""; openDialog(); };

// event is undefined unless the user has navigated.
function route(event) {
  const [address, query = ""] = location.hash.slice(1).split(location.hash.startsWith("#tables/") ? /\?(.*)/ : /\?(?=type=|prefix=)/);
  // The values stay percent-encoded.
  const { type = "", prefix = "" } = Object.fromEntries(query.split("&").map((pair) => pair.split("=")));
  const [view, bucket, key] = address.split("/");
  // A change of the fragment cannot be cancelled, only undone.
  if (event && !(view === "tables" && isOpenTable(bucket)) && !mayDiscardEdits()) {
    history.pushState(null, "", event.oldURL);
    return;
  }
  const current = view === "find" ? "keys" : views.includes(view) ? view : "ring";
  for (const name of views) {
    $(`view-${name}`).hidden = name !== current;
    const link = document.querySelector(`nav [data-view="${name}"]`);
    if (name === current) link.setAttribute("aria-current", "page");
    else link.removeAttribute("aria-current");
  }
  // Wait for the first response, which reveals whether a token is required.
  if (!state.opened) return;
  openTables(current === "tables" ? address.split("/").slice(1) : null, query);
  if (view === "find" && bucket) openFind(address.split("/").slice(1), type, prefix);
  else if (current === "keys" && key !== undefined) openKey(bucket, key, type);
  else if (current === "keys" && (event || !$("key-result").hasChildNodes())) openBuckets(type);
  else if (current === "top") refreshTop();
  else if (current === "types") poll();
  else if (current === "ring") refreshOverview();
}

window.addEventListener("hashchange", route);
document.addEventListener("visibilitychange", () => { if (!document.hidden) poll(); else clearTimeout(state.timer); });
document.querySelector(".skip").onclick = (event) => { event.preventDefault(); $("main").focus(); };
listenForKeys();
listenForFinds();
listenForNewTables();
listenForTypes(poll);
listenForChanges(poll);
route();
poll();
