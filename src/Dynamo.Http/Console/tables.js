// The view of the DynamoDB API's tables. It is read-only, because tables change only through that API.
import { $, h, show, table } from "./dom.js";
import { request } from "./api.js";
import { bytes, count } from "./format.js";

const TABLE_TYPE = "dynamodb-tables.written-only-through-the-dynamodb-api-of-this-cluster";
let isFetching = false;

// The name of the tables' bucket type is too long for a tab or a table cell.
export const typeLabel = (name) => name.replace(TABLE_TYPE, "dynamodb-tables…");

// The catalog needs a majority, so it is fetched beside the poll, and only while this view is visible.
export async function refreshTables() {
  if ($("view-tables").hidden || isFetching) return;
  isFetching = true;
  try {
    const { tables } = await request("/admin/tables");
    show($("tables"), tables.length === 0
      ? h("p", { class: "quiet" }, "There are no tables. Create one with an AWS SDK or the AWS CLI.")
      : [table("tables", columns, tables, ({ name }) => ({ "data-key": name })),
        h("p", { class: "quiet" }, "Counts and sizes are those of the last background sweep.")]);
  } catch (error) {
    show($("tables"), h("p", { class: "wrong", role: "alert" }, `The tables cannot be listed: ${error.message}`));
  } finally {
    isFetching = false;
  }
}

const describeIndex = ({ name, local, backfilling }) => h("div", null,
  `${name} (${local ? "local" : "global"}) `, backfilling && h("span", { class: "chip busy" }, "backfilling"));

const columns = [
  { title: "Table", cell: ({ name }) => name },
  { title: "State", cell: ({ status }) => h("span", { class: `chip ${status === "ACTIVE" ? "good" : "busy"}` }, status.toLowerCase()) },
  { title: "Key", cell: ({ keys }) => keys.join(", ") },
  { title: "Items", class: "number", cell: ({ items }) => (items === undefined ? "–" : count(items)) },
  { title: "Size", class: "number", cell: (row) => (row.bytes === undefined ? "–" : bytes(row.bytes)) },
  { title: "Indexes", cell: ({ indexes }) => (indexes.length === 0 ? "–" : indexes.map(describeIndex)) },
  { title: "TTL attribute", cell: (row) => row.ttl_attribute ?? "–" },
];
