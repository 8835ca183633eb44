// The link with another cluster, as far as this node sees to it. Every node brings a part of the keys over.
import { $, h, show } from "./dom.js";
import { count } from "./format.js";

const fact = (name, value) => h("div", null, h("dt", null, name), h("dd", null, value));
const command = (words) => h("code", null, `dynamo link${words}`);

// What partitions that are still to be compared lack, and since when, nobody knows.
const behind = ({ behind_seconds: seconds, partitions_to_compare: left }) => (
  seconds > 0 ? `${seconds.toFixed(1)} s${left > 0 ? " or more" : ""}` : left > 0 ? "not known yet" : "–");

export function drawLink(link) {
  if (!link) {
    show($("link"), h("p", { class: "quiet" }, "The cluster is not linked with another one. ", command(" add NAME HOST:PORT"), " links it."));
    return;
  }
  const [word, kind] = link.paused ? ["paused", "busy"] : link.problem ? ["held up", "bad"] : ["well", "good"];
  show($("link"),
    h("dl", { class: "facts" },
      fact(`Writes on their way to ${link.name}`, h("span", { class: `chip ${kind}` }, word)),
      fact("Behind", behind(link)),
      fact("Keys waiting", count(link.behind_keys)),
      fact("Partitions to compare", count(link.partitions_to_compare))),
    link.problem && h("p", { class: "wrong" }, link.problem),
    h("p", { class: "quiet" }, "This is this node's part. ", command(""), " adds up all nodes of both sides, and pauses, resumes or removes the link."));
}

// For the banners of all views.
export function sayLink(link, say) {
  if (link?.problem) say(link.paused ? "busy" : "bad", h("b", null, `Writes wait for ${link.name}. `), `${link.problem} `,
    h("a", { href: "#membership" }, "See the link"));
}
