// Displays and resolves siblings. Every write sends the context of the versions displayed.
import { $, announce, h } from "./dom.js";
import { request, headerText } from "./api.js";
import { findAddress } from "./find.js";
import { asHex, asText, bytes, encodeName, fromBase64, moment, plural } from "./format.js";
import { named } from "./palette.js";

export function siblingCards(target) {
  const { siblings } = target.seen;
  return h("div", { class: "siblings" }, siblings.map((sibling, i) => h("article", { class: "sibling", "data-vtag": sibling.vtag },
    h("h4", null, siblings.length > 1 ? `Sibling ${i + 1}` : "Value"),
    preview(sibling), versionFacts(sibling, (field, term) => findAddress(target.bucket, encodeName(field, false), encodeName(term, false), "", target.type)),
    siblings.length > 1 && h("button", { type: "button", onclick: (e) => keep(target, sibling, e.currentTarget) },
      `Keep only sibling ${i + 1}`))));
}

function preview(sibling) {
  if (sibling.value === undefined) return h("p", { class: "quiet" }, `${bytes(sibling.bytes)}: too long to be shown here.`);
  const data = fromBase64(sibling.value);
  const text = asText(data);
  return h("pre", { class: "value", tabindex: 0, "aria-label": "Value" }, data.length === 0 ? "(empty)" : text ?? asHex(data));
}

// If search is given, each index term links to a query for that term.
export const versionFacts = (sibling, search) => h("dl", { class: "facts tight" },
  fact("Written", moment(sibling.timestamp)),
  fact("Dot", h("span", null, named(sibling.dot.node), " ", h("code", null, `${sibling.dot.generation.slice(0, 8)}… : ${sibling.dot.counter}`))),
  fact("Vtag", h("code", null, sibling.vtag)),
  sibling.tombstone ? fact("Kind", "tombstone") : [
    fact("Content type", h("code", null, sibling.content_type || "application/octet-stream")),
    sibling.content_encoding && fact("Encoding", h("code", null, sibling.content_encoding)),
    fact("Length", bytes(sibling.bytes)),
    Object.entries(sibling.index).map(([field, terms]) => fact(`Index ${field}`, h("ul", { class: "terms" }, terms.map((term) => h("li", null,
      search ? h("a", { href: search(field, term), title: `Keys with this term in ${field}` }, term || "(empty)") : term))))),
    sibling.headers.Link && fact("Links", sibling.headers.Link),
    metadataOf(sibling).map(([name, text]) => fact(`Meta ${name}`, text)),
  ]);

// Entries with a colon in the name are internal: they store links and other headers.
const metadataOf = (sibling) => Object.entries(sibling.metadata ?? {}).filter(([name]) => !name.includes(":"));

const fact = (name, value) => h("div", null, h("dt", null, name), h("dd", null, value));

// Proposes a merged value: distinct texts, terms and links, and all metadata with later versions winning.
function proposal(siblings) {
  const ordered = [...siblings].sort((a, b) => a.timestamp - b.timestamp);
  const texts = ordered.map((x) => (x.value === undefined ? null : asText(fromBase64(x.value)))).filter((text) => text !== null);
  return {
    text: [...new Set(texts)].join("\n"),
    isComplete: texts.length === siblings.length,
    type: ordered.at(-1)?.content_type || "text/plain; charset=utf-8",
    metadata: Object.fromEntries(ordered.flatMap(metadataOf)),
    index: [...new Set(ordered.flatMap((x) => Object.entries(x.index ?? {}).flatMap(([field, terms]) => terms.map((term) => `${field}: ${term}`))))],
    links: [...new Set(ordered.map((x) => x.headers?.Link).filter(Boolean))].join(", "),
  };
}

export function editor(target) {
  const { siblings, counter, context } = target.seen;
  const labels = siblings.length > 1 ? ["Merge the siblings", "Put the merged value"]
    : siblings.length === 1 ? ["Replace the value", "Put"] : ["Store a value", "Put"];
  const exists = siblings.length > 0;
  if (counter !== null) return h("div", { class: "buttons" }, deleteKeyButton(target));
  const merged = proposal(siblings);
  return h("form", { class: "editor", id: "editor", onsubmit: (event) => { event.preventDefault(); put(target, merged.links); } },
    h("h4", null, labels[0]),
    !merged.isComplete && h("p", { class: "quiet" }, "Binary and large values are omitted from the text below."),
    h("label", null, "Text", h("textarea", { id: "new-text", rows: 4, spellcheck: "false", value: merged.text })),
    h("div", { class: "pair" },
      h("label", null, "Content type", h("input", { id: "new-type", required: true, value: merged.type, autocomplete: "off", spellcheck: "false" })),
      h("label", null, "Metadata, one name: value per line", h("textarea", {
        id: "new-meta", rows: 1, spellcheck: "false", value: Object.entries(merged.metadata).map(([n, v]) => `${n}: ${v}`).join("\n"),
      }))),
    h("label", null, "Index fields, one name_bin: text or name_int: number per line", h("textarea", {
      id: "new-index", rows: Math.max(1, Math.min(4, merged.index.length)), spellcheck: "false", value: merged.index.join("\n"),
    })),
    h("p", { class: "quiet" }, context
      ? `It replaces ${siblings.length > 1 ? "all the values shown" : "the value shown"}.`
      : "There is no context yet: if another client writes concurrently, both values are kept."),
    h("div", { class: "buttons" }, h("button", { type: "submit", class: "main", id: "put" }, labels[1]), exists && deleteKeyButton(target)),
    h("p", { id: "put-wrong", class: "wrong", role: "alert" }));
}

const deleteKeyButton = (target) => deleteButton("the key", () => write(target, { method: "DELETE" }, "The key is deleted."));

// A delete button that requires a second, confirming click.
export function deleteButton(what, act) {
  const button = h("button", { type: "button", id: "delete", class: "danger" }, `Delete ${what}`);
  let isConfirming = false;
  button.onblur = () => { isConfirming = false; button.textContent = `Delete ${what}`; };
  button.onclick = () => {
    if (isConfirming) return act();
    isConfirming = true;
    button.textContent = "Yes, delete it now";
    announce(`Press again to delete ${what}.`);
    return undefined;
  };
  return button;
}

function put(target, links) {
  const headers = { "Content-Type": headerText($("new-type").value || "application/octet-stream") };
  if (links) headers.Link = links;
  for (const [id, what] of [["new-meta", "metadata"], ["new-index", "index fields"]]) {
    for (const line of $(id).value.split("\n").filter((text) => text.trim() !== "")) {
      const [, name, text] = /^\s*([A-Za-z0-9!#$%&'*+.^_`|~-]+)\s*: ?(.*)$/.exec(line) ?? [];
      if (!name) return showError(`A line of ${what} must be a name, a colon and a value; this one is not: ${line}`);
      if (id === "new-meta") headers[`X-Riak-Meta-${name}`] = headerText(text.trim());
      else addTerm(headers, `X-Dynamo-Index-${name.toLowerCase()}`, text);
    }
  }
  return write(target, { method: "PUT", headers, body: new TextEncoder().encode($("new-text").value) }, "The value is stored.");
}

// This header percent-encodes terms, so they may contain any character, including commas.
function addTerm(headers, name, term) {
  const encoded = term === "" ? '""' : encodeName(term, false);
  headers[name] = headers[name] ? `${headers[name]},${encoded}` : encoded;
}

async function keep(target, sibling, button) {
  // Uses aria-disabled, because disabling the button would remove its focus.
  if (button.getAttribute("aria-disabled") === "true") return;
  button.setAttribute("aria-disabled", "true");
  try {
    // Fetch a large value in full, so that it is written back byte for byte.
    const all = sibling.value !== undefined ? sibling
      : (await request(`${target.inspect}whole=true`)).siblings.find((x) => x.vtag === sibling.vtag);
    if (!all) throw new Error("That sibling no longer exists; look the key up again.");
    await write(target, { method: "PUT", headers: all.headers, body: fromBase64(all.value) }, "The siblings are resolved.");
  } catch (error) {
    showError(error.message);
  } finally {
    button.setAttribute("aria-disabled", "false");
  }
}

async function write(target, options, done) {
  const headers = { ...options.headers };
  if (target.seen.context) headers["X-Riak-Vclock"] = target.seen.context;
  const quorum = $("quorum").value;
  const before = target.seen.siblings.length;
  try {
    await request(`${target.path}${quorum ? `?w=${quorum}` : ""}`, { ...options, headers });
    await target.reload();
    announce(before > 1 ? `${done} ${plural(before, "sibling")} replaced.` : done);
  } catch (error) {
    showError(error.message);
  }
}

function showError(message) {
  const element = $("put-wrong");
  if (element) element.textContent = message;
  else announce(message);
}
