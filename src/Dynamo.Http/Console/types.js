// The bucket types view: lists, creates and activates types.
import { $, announce, h, show } from "./dom.js";
import { request, post } from "./api.js";

const columns = { n_val: "Replicas", r: "r", w: "w" };
const datatypeLabels = { set: "sets", map: "maps", counter: "counters", gset: "grow-only sets", hll: "HyperLogLogs" };
let refresh = () => {};

export function listenForTypes(poll) {
  refresh = poll;
  $("type-form").onsubmit = (event) => { event.preventDefault(); create(); };
}

// Types rarely change, so they are fetched only while this view is visible.
export async function drawTypes() {
  if ($("view-types").hidden) return;
  const { types } = await request("/admin/types");
  show($("types"), h("table", null,
    h("thead", null, h("tr", null, ["Type", "Holds", ...Object.values(columns), "Concurrent writes", "State"].map((t) => h("th", { scope: "col" }, t)))),
    h("tbody", null, types.map(typeRow))));
}

const typeRow = ({ name, active, props }) => h("tr", { "data-key": name },
  h("th", { scope: "row" }, name),
  h("td", null, datatypeLabels[props.datatype] ?? "values"),
  Object.keys(columns).map((column) => h("td", null, props[column])),
  h("td", null, props.datatype ? "merged" : props.allow_mult && !props.last_write_wins ? "kept as siblings" : "last write wins"),
  h("td", null, active ? h("span", { class: "chip good" }, "active")
    : h("button", { type: "button", onclick: () => attempt("activate", { type: name }, `Buckets of ${name} can be used.`) }, "Activate")));

function create() {
  const props = { n_val: Number($("type-n").value), r: $("type-r").value, w: $("type-w").value, last_write_wins: $("type-last").checked };
  if ($("type-data").value) props.datatype = $("type-data").value;
  return attempt("create", { type: $("type-name").value, props }, "Created; its buckets can be used when it is activated.");
}

async function attempt(verb, body, done) {
  try {
    await post(`/admin/types/${verb}`, body);
    $("type-wrong").textContent = "";
    announce(done);
    await refresh();
  } catch (error) {
    $("type-wrong").textContent = error.message;
  }
}
