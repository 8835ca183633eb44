// The node table: each node's state as seen from this node, and its share. It doubles as the ring's legend.
import { $, bar, h, show } from "./dom.js";
import { count } from "./format.js";
import { swatch } from "./palette.js";
import { light, pin, pinned } from "./ring.js";

const labels = {
  joining: ["joining", "busy"], leaving: ["leaving", "busy"], gone: ["removed", "bad"], down: ["unreachable", "bad"],
  here: ["this node", "here"], up: ["reachable", "good"], missing: ["never started", "bad"],
};

// Returns a row for every member of the current and the next ring.
export function rows(cluster) {
  const { membership } = cluster;
  const listed = membership ? membership.nodes : cluster.members.map((m) => ({
    ...m, weight_next: m.weight, partitions: m.share, partitions_next: m.share, step: "settled",
  }));
  return listed.map((row) => ({ ...row, cluster: cluster.id, isHere: row.name === cluster.self, states: statesOf(row, cluster.self) }));
}

function statesOf(row, self) {
  if (row.step === "gone") return ["gone"];
  const states = [];
  if (row.step === "leaving" || (row.weight > 0 && row.weight_next === 0)) states.push("leaving");
  else if (row.weight === 0) states.push("joining");
  if (isMissing(row)) states.push("missing");
  else if (!row.reachable) states.push("down");
  else if (states.length === 0) states.push(row.name === self ? "here" : "up");
  return states;
}

// A joining node that has never been seen.
export const isMissing = (row) => row.weight === 0 && row.weight_next > 0 && !row.reachable && !row.url;

export const chip = (kind) => h("span", { class: `chip ${labels[kind][1]}` }, labels[kind][0]);

export function drawNodes(cluster) {
  const all = rows(cluster);
  const isMoving = all.some((row) => row.partitions !== row.partitions_next);
  const hasZones = all.some((row) => row.zone);
  const hasRoundTrips = all.some((row) => row.round_trip_ms > 0);
  const maxPartitions = Math.max(1, ...all.map((row) => Math.max(row.partitions, row.partitions_next)));
  show($("nodes"),
    h("table", { class: "nodes" },
      h("thead", null, h("tr", null,
        h("th", { scope: "col" }, "Node"), h("th", { scope: "col" }, "State"),
        h("th", { scope: "col", class: "number" }, isMoving ? "Partitions, now and after" : "Partitions"),
        h("th", { scope: "col", class: "number" }, "Weight"), hasZones && h("th", { scope: "col" }, "Zone"),
        hasRoundTrips && h("th", { scope: "col", class: "number" }, "Round trip"))),
      h("tbody", null, all.map((row) => nodeRow(row, cluster.partitions, maxPartitions, isMoving, hasZones, hasRoundTrips)))),
    h("p", { class: "quiet" }, "Reachability is as seen from this node. Select a name to highlight its partitions; ",
      "the arrow opens its own console."));
}

function nodeRow(row, partitions, maxPartitions, isMoving, hasZones, hasRoundTrips) {
  const { name } = row;
  return h("tr", { "data-key": name, onpointerenter: () => light(name), onpointerleave: () => light(null) },
    h("th", { scope: "row" }, h("span", { class: "named" },
      h("button", {
        type: "button", class: "look", "aria-pressed": String(pinned() === name), title: `Show the partitions of ${name}`,
        onfocus: () => light(name), onblur: () => light(null), onclick: (e) => toggle(e.currentTarget, name),
      }, swatch(name), name),
      !row.isHere && consoleLink(row, `Console of ${name}`))),
    h("td", null, row.states.map(chip)),
    h("td", { class: "number" },
      h("span", { class: "figures" }, share(row, isMoving)),
      bar(row.partitions, maxPartitions),
      h("span", { class: "quiet" }, `${(100 * row.partitions / partitions).toFixed(1)} %`)),
    h("td", { class: "number" }, row.weight === row.weight_next ? row.weight : `${row.weight} → ${row.weight_next}`),
    hasZones && h("td", null, row.zone || "–"),
    hasRoundTrips && h("td", { class: "number" }, row.round_trip_ms > 0 ? `${row.round_trip_ms} ms` : "near"));
}

const share = (row, isMoving) => (isMoving && row.partitions !== row.partitions_next
  ? `${count(row.partitions)} → ${count(row.partitions_next)}` : count(row.partitions));

function toggle(button, name) {
  pin(name);
  for (const other of document.querySelectorAll("button.look"))
    other.setAttribute("aria-pressed", String(other === button && pinned() === name));
}

// The URL is reported by the other node, so only http(s) URLs become links. The query names the intended node, in case
// the address leads to a different one.
export function consoleLink({ name, cluster, url }, label, fragment = "") {
  if (!/^https?:\/\/[^\s]+$/i.test(url ?? "")) return null;
  const target = new URLSearchParams({ node: name, cluster });
  return h("a", { class: "out", href: `${url}/?${target}${fragment}`, rel: "noreferrer noopener", title: label, "aria-label": label }, "↗");
}
