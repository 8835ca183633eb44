// The page of one table: its definition, and tabs for its items, PartiQL, its stream, and restoring or deleting it.
import { $, h, show, table as grid } from "./dom.js";
import { listBackups } from "./backups.js";
import { call, indexesOf, keysOf, streamViews, timeOf, typeNames } from "./dynamodb.js";
import { bytes, count } from "./format.js";
import { card, statusChip } from "./forms.js";
import { itemsTab, statementTab } from "./queries.js";
import { deletedTableView, recoveryTab } from "./recovery.js";
import { streamTab } from "./stream.js";

const REFRESH_MS = 10000;

// A tab is a function of the page. It returns { element }, and may add update(), for a refreshed definition.
const tabs = new Map([
  ["items", ["Items", itemsTab]], ["partiql", ["PartiQL", statementTab]], ["stream", ["Stream", streamTab]],
  ["recovery", ["Restore or delete", recoveryTab]],
]);

export class TablePage {
  // The TableDescription, TimeToLiveDescription and PointInTimeRecoveryDescription; null until they are read.
  table = null;
  ttl = null;
  recovery = null;
  // The backups and deleted tables with this name.
  backups = [];
  isClosed = false;
  #deletedView = null;
  #tab = "";
  #contentId = null;
  #opened = new Map();
  #dueAt = 0;
  #lastRefresh = 0;
  #summary = h("div", { id: "table-facts" }, h("p", { class: "quiet" }, "Reading the table …"));
  #links = h("p", { class: "tabs", id: "table-tabs" });
  #content = h("div");

  constructor(name, tab) {
    this.name = name;
    $("table-page").replaceChildren(
      h("p", { class: "crumbs" }, h("a", { href: "#tables" }, "Tables"), " / ", name),
      card("table", name, this.#summary), this.#links, this.#content);
    this.openTab(tab);
  }

  close() {
    this.isClosed = true;
    $("table-page").replaceChildren();
  }

  // A tab stays as the user left it, so that an edit survives a look at another.
  openTab(tab) {
    this.#tab = tabs.has(tab) ? tab : "items";
    show(this.#links, this.table && [...tabs].map(([id, [title]]) =>
      h("a", { href: `#tables/${this.name}/${id}`, "aria-current": id === this.#tab && "true" }, title)));
    if (!this.table) return;
    // A table that is being restored can only be deleted.
    if (!this.#opened.has(this.#tab) && (this.table.TableStatus !== "CREATING" || this.#tab === "recovery")) {
      const opened = tabs.get(this.#tab)[1](this);
      this.#opened.set(this.#tab, opened);
      this.#content.append(opened.element);
    }
    for (const [id, { element, update }] of this.#opened) {
      element.hidden = id !== this.#tab;
      update?.();
    }
  }

  refreshIfDue() {
    if (performance.now() >= this.#dueAt) this.refresh();
  }

  async refresh() {
    const id = ++this.#lastRefresh;
    const isCurrent = () => id === this.#lastRefresh && !this.isClosed;
    this.#dueAt = Infinity;
    const listing = listBackups(this.name).catch(() => this.backups);
    try {
      const named = { TableName: this.name };
      const { Table } = await call("DescribeTable", named);
      // The items can be browsed even if these fail, as they may during an upgrade.
      const [ttl, continuous] = await Promise.all(["DescribeTimeToLive", "DescribeContinuousBackups"].map((operation) => call(operation, named).catch(() => null)));
      const backups = await listing;
      if (!isCurrent()) return;
      this.backups = backups;
      this.#showContentOf(Table.TableId);
      this.table = Table;
      this.ttl = ttl?.TimeToLiveDescription;
      this.recovery = continuous?.ContinuousBackupsDescription.PointInTimeRecoveryDescription;
      this.#dueAt = isChanging(this) ? 0 : performance.now() + REFRESH_MS;
      show(this.#summary, Table.RestoreSummary?.RestoreInProgress && restoreBanner(Table.RestoreSummary), facts(this), indexes(Table));
      this.openTab(this.#tab);
    } catch (error) {
      const isMissing = error.code === "ResourceNotFoundException";
      const backups = isMissing ? await listing : [];
      if (!isCurrent()) return;
      this.#dueAt = 0;
      show(this.#summary, h("p", { class: "wrong", role: "alert" }, isMissing ? "There is no such table." : `The table cannot be read: ${error.message}`));
      if (backups.length === 0) return;
      this.table = null;
      this.backups = backups;
      const contentId = backups.map((backup) => backup.BackupArn).join();
      if (contentId !== this.#contentId) this.#deletedView = deletedTableView(this);
      this.#showContentOf(contentId, this.#deletedView.element);
      this.#deletedView.update();
      this.openTab(this.#tab);
    }
  }

  // The tabs no longer apply once their table is deleted, or another has taken its name.
  #showContentOf(id, ...content) {
    if (id === this.#contentId) return;
    const hadFocus = this.#content.contains(document.activeElement);
    this.#contentId = id;
    this.#opened.clear();
    this.#content.replaceChildren(...content);
    if (hadFocus) $("head-table").focus();
  }
}

const isChanging = ({ table, recovery }) => table.TableStatus !== "ACTIVE" || indexesOf(table).some((index) => index.Backfilling)
  || (recovery?.PointInTimeRecoveryStatus === "ENABLED" && !recovery.EarliestRestorableDateTime);

const restoreBanner = ({ SourceTableArn, RestoreDateTime }) => h("p", { class: "banner busy" },
  `Restoring ${SourceTableArn.split("/").at(-1)} as of ${timeOf(RestoreDateTime)}. The items appear when that is complete.`);

const describeKeys = (keys, isSort) => keys.filter((key) => key.isSort === isSort)
  .map(({ name, type }) => `${name} (${typeNames[type]})`).join(", ") || "none";

function facts({ table, ttl, recovery }) {
  const fact = (title, ...content) => h("div", null, h("dt", null, title), h("dd", null, content));
  const stream = table.StreamSpecification;
  return h("dl", { class: "summary" },
    fact("State", statusChip(table.TableStatus)),
    fact("Partition key", describeKeys(keysOf(table), false)), fact("Sort key", describeKeys(keysOf(table), true)),
    fact("Items at the last sweep", `${count(table.ItemCount)} (${bytes(table.TableSizeBytes)})`),
    fact("TTL attribute", !ttl ? "unknown" : ttl.TimeToLiveStatus === "ENABLED" ? ttl.AttributeName : "none"),
    fact("Stream", stream?.StreamEnabled ? streamViews[stream.StreamViewType] : "off"),
    fact("Recovery window", recoveryWindow(recovery)));
}

function recoveryWindow(recovery) {
  if (!recovery) return "unknown";
  if (recovery.PointInTimeRecoveryStatus !== "ENABLED") return "off";
  const { EarliestRestorableDateTime: earliest, LatestRestorableDateTime: latest } = recovery;
  return earliest && latest ? [h("div", null, `${timeOf(earliest)} to`), h("div", null, timeOf(latest))] : "starting";
}

const projections = { ALL: () => "all attributes", KEYS_ONLY: () => "keys", INCLUDE: (names) => `keys, ${names.join(", ")}` };

const indexes = (table) => indexesOf(table).length > 0 && h("div", { class: "scrolls" }, grid("indexes", [
  { title: "Index", cell: (index) => index.IndexName },
  { title: "Kind", cell: (index) => [index.IndexStatus ? "global " : "local", index.Backfilling && h("span", { class: "chip busy" }, "backfilling")] },
  { title: "Partition key", cell: (index) => describeKeys(keysOf(table, index), false) },
  { title: "Sort key", cell: (index) => describeKeys(keysOf(table, index), true) },
  { title: "Projection", cell: ({ Projection }) => projections[Projection.ProjectionType](Projection.NonKeyAttributes) },
  { title: "Items", class: "number", cell: (index) => count(index.ItemCount) },
  { title: "Size", class: "number", cell: (index) => bytes(index.IndexSizeBytes) },
], indexesOf(table), (index) => ({ "data-key": index.IndexName })));
