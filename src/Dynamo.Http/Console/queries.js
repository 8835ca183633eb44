// The two tabs that read items: a scan or a query by key, and a PartiQL statement.
import { h, show } from "./dom.js";
import { call, indexesOf, keysOf, typeNames } from "./dynamodb.js";
import { actionForm, button, card, field, select, submit, textInput } from "./forms.js";
import { ItemGrid, PAGE_SIZE } from "./item-grid.js";

const operators = ["=", "<", "<=", ">", ">=", "between", "begins with"];
const STATEMENT_PAGE_MS = 2000;
const MAX_STATEMENT_LIMIT = 400;

export function itemsTab(page) {
  const grid = new ItemGrid("items", page);
  const source = h("select", { id: "query-source", onchange: drawKeys });
  const keyFields = h("div", { class: "contents" });
  const descending = h("input", { id: "query-descending", type: "checkbox" });
  const orderField = h("label", { class: "check" }, descending, "descending");
  let inputs = [];

  function drawKeys() {
    const index = indexesOf(page.table).find(({ IndexName }) => IndexName === source.value);
    inputs = keysOf(page.table, index).map(keyInput);
    keyFields.replaceChildren(...inputs.flatMap((input) => input.fields));
    orderField.hidden = !inputs.some(({ key }) => key.isSort);
  }

  function update() {
    const chosen = source.value;
    show(source, h("option", { value: "" }, "the table"),
      indexesOf(page.table).map(({ IndexName }) => h("option", { value: IndexName, "data-key": IndexName }, IndexName)));
    source.value = chosen;
    if (source.selectedIndex >= 0) return;
    source.value = "";
    drawKeys();
  }

  function run() {
    const query = keyCondition(inputs);
    const request = {
      TableName: page.name, IndexName: source.value || undefined, Limit: PAGE_SIZE,
      ...query && { ...query, ScanIndexForward: !descending.checked },
    };
    return grid.open({
      keys: inputs.map(({ key }) => key.name),
      async read(start) {
        const { Items, LastEvaluatedKey } = await call(query ? "Query" : "Scan", { ...request, ExclusiveStartKey: start });
        return { items: Items, next: LastEvaluatedKey };
      },
    });
  }

  update();
  drawKeys();
  run();
  const form = actionForm("query", run, h("div", { class: "key-form" },
    field("Read from", source), keyFields, orderField, submit("Run"), button("new-item", "New item", () => grid.editor.create())));
  return { update, element: h("div", { class: "cards" }, card("query", "Scan or query", form), grid.elements) };
}

function keyInput(key, position) {
  const title = `${key.name} (${key.type === "B" ? "Base64" : typeNames[key.type]})`;
  const value = textInput({ id: `query-key-${position}`, placeholder: position === 0 ? "empty for a scan" : key.isSort && "any" });
  if (!key.isSort) return { key, value, fields: [field(title, value, "wide")] };
  const upper = textInput({ id: `query-upper-${position}` });
  const upperField = h("label", { class: "wide", hidden: true }, "and", upper);
  const operator = select({ id: `query-operator-${position}`, onchange: () => { upperField.hidden = operator.value !== "between"; } },
    operators.filter((name) => key.type !== "N" || name !== "begins with").map((name) => [name, name]));
  return { key, value, operator, upper, fields: [field("Sort key is", operator), field(title, value, "wide"), upperField] };
}

// Returns the members of a Query for the keys that are filled in, or null if none is.
function keyCondition(inputs) {
  const names = {};
  const values = {};
  const parts = inputs.filter(({ value }) => value.value !== "").map(({ key, value, operator, upper }, i) => {
    const operand = (placeholder, input) => {
      values[placeholder] = { [key.type]: key.type === "S" ? input.value : input.value.trim() };
      return placeholder;
    };
    names[`#k${i}`] = key.name;
    const first = operand(`:v${i}`, value);
    if (operator?.value === "between") return `#k${i} BETWEEN ${first} AND ${operand(`:w${i}`, upper)}`;
    return operator?.value === "begins with" ? `begins_with(#k${i}, ${first})` : `#k${i} ${operator?.value ?? "="} ${first}`;
  });
  return parts.length === 0 ? null
    : { KeyConditionExpression: parts.join(" AND "), ExpressionAttributeNames: names, ExpressionAttributeValues: values };
}

export function statementTab(page) {
  const grid = new ItemGrid("rows", page);
  const text = h("textarea", {
    id: "statement-text", rows: 3, required: true, spellcheck: "false", value: `SELECT * FROM "${page.name}"`,
    onkeydown: (event) => { if (event.key === "Enter" && (event.ctrlKey || event.metaKey)) text.form.requestSubmit(); },
  });

  // The statement may write, so its first page is requested once, here, and never again by the grid.
  async function run() {
    const statement = text.value;
    grid.clear();
    const first = await readStatement(statement);
    await grid.open({
      keys: [], isReadOnly: true, whenEmpty: "The statement succeeded, and returned no items.",
      read: (token) => (token ? readStatement(statement, token) : first),
    });
  }

  const form = actionForm("statement", run, field("Statement (Ctrl+Enter runs it)", text), h("div", null, submit("Run")));
  return { element: h("div", { class: "cards" }, card("statement", "PartiQL", form), grid.elements) };
}

// A limit counts the items that are examined, so a selective WHERE needs several calls to fill a page.
async function readStatement(Statement, start) {
  const deadline = performance.now() + STATEMENT_PAGE_MS;
  const items = [];
  let [next, Limit] = [start, PAGE_SIZE];
  do {
    const response = await call("ExecuteStatement", { Statement, Limit, NextToken: next });
    items.push(...response.Items);
    next = response.NextToken;
    Limit = Math.min(2 * Limit, MAX_STATEMENT_LIMIT);
  } while (next && items.length < PAGE_SIZE && performance.now() < deadline);
  return { items, next };
}
