// Shows whether every node has its data, and whether one of them may be stopped.
import { $, h, show } from "./dom.js";
import { TABLE_TYPE } from "./dynamodb.js";
import { setOutage } from "./table-health.js";

const catchingUp = ["refilling", "groups_missing", "catching_up"];

// report is the latest /admin/safety response, or null if the request failed.
export function drawSafety(report) {
  setOutage(report);
  const reasons = report?.problems.map((problem) => problem.message) ?? ["The members could not be surveyed."];
  show($("safety"), report?.safe_to_stop
    ? [h("b", null, "Safe to stop one node. "), "Every node has its data."]
    : [h("b", { class: "less" }, "Not safe to stop a node. "), reasons.slice(0, 3).join(" "), reasons.length > 3 && " …"]);
}

export function addSafetyBanners(report, addBanner) {
  const problems = report?.problems ?? [];
  const outage = report?.table_outage;
  const isExplained = ({ kind, type }) => kind === "no_majority" && type === TABLE_TYPE && outage?.start.length > 0;
  for (const { message, remedy } of [...outage ? [outage] : [], ...problems.filter((problem) => problem.severity === "error" && !isExplained(problem))])
    addBanner("bad", h("b", null, `${message} `), remedy);
  // A membership change has its own banner.
  if (problems.some(({ kind }) => kind === "ring_changing" || kind === "majority_lost")) return;
  const nodes = [...new Set(problems.filter(({ kind }) => catchingUp.includes(kind)).map(({ node }) => node))];
  if (nodes.length > 0) addBanner("busy", h("b", null, `${nodes.join(" and ")} ${nodes.length === 1 ? "is" : "are"} refilling. `),
    "Do not stop another node until this has finished.");
}
