// The tab that restores a table to a point in time, or deletes it, and the card that restores a deleted table.
import { $, announce, h } from "./dom.js";
import { call, timeOf } from "./dynamodb.js";
import { actionForm, card, disableRow, field, submit, textInput } from "./forms.js";

export function recoveryTab(page) {
  const content = h("div");
  let wasEnabled;

  function update() {
    const isEnabled = page.recovery ? page.recovery.PointInTimeRecoveryStatus === "ENABLED" : wasEnabled ?? false;
    if (isEnabled === wasEnabled) return;
    wasEnabled = isEnabled;
    const hadFocus = content.contains(document.activeElement);
    content.replaceChildren(...isEnabled
      ? [restoreForm(page, `${page.name}-restored`, "The items are restored into a new table. This table does not change."), disableForm(page)]
      : [enableForm(page)]);
    if (hadFocus) $("head-restore").focus();
  }

  return {
    update,
    element: h("div", { class: "halves" }, card("restore", "Restore to a point in time", content), card("delete-table", "Delete the table", deleteForm(page))),
  };
}

// backup is the SYSTEM backup that a table leaves if it is deleted with recovery enabled.
export const deletedTableCard = (page, backup) => card("restore", "Restore to a point in time", restoreForm(page, page.name,
  `The table was deleted at ${timeOf(backup.BackupCreationDateTime)}, and can be restored until ${timeOf(backup.BackupExpiryDateTime)}.`));

async function setRecovery(page, PointInTimeRecoveryEnabled) {
  await call("UpdateContinuousBackups", { TableName: page.name, PointInTimeRecoverySpecification: { PointInTimeRecoveryEnabled } });
  await page.refresh();
}

const enableForm = (page) => actionForm("enable-recovery", () => setRecovery(page, true),
  h("p", null, "Point-in-time recovery is off. Once it is on, the table can be restored to any later time."),
  h("div", null, submit("Enable recovery")));

const disableForm = (page) => disableRow("disable-recovery", "recovery", "This discards the recovery window.", () => setRecovery(page, false));

function restoreForm(page, defaultName, note) {
  const target = textInput({ id: "restore-name", required: true, value: defaultName });
  const time = textInput({ id: "restore-time", placeholder: "empty for the latest time" });
  const restore = async () => {
    const name = target.value.trim();
    const when = time.value.trim() === "" ? { UseLatestRestorableTime: true } : { RestoreDateTime: parseTime(time.value.trim()) };
    await call("RestoreTableToPointInTime", { SourceTableName: page.name, TargetTableName: name, ...when });
    announce(`The table ${name} is being restored.`);
    if (name === page.name) await page.refresh();
    else location.hash = `#tables/${name}`;
  };
  return actionForm("restore", restore, h("p", null, note),
    h("div", { class: "pair" }, field("Name of the new table", target), field("Time in UTC (YYYY-MM-DD hh:mm:ss)", time)),
    h("div", null, submit("Restore")));
}

// Returns seconds since 1970. It accepts the times that the page shows, so that one can be pasted, and ISO 8601.
function parseTime(text) {
  const [, date, clock, offset = "Z"] = /^(\d{4}-\d\d-\d\d)[ T](\d\d:\d\d(?::\d\d(?:\.\d+)?)?) ?(?:UTC|Z|([+-]\d\d:\d\d))?$/i.exec(text) ?? [];
  const milliseconds = date ? Date.parse(`${date}T${clock}${offset}`) : NaN;
  // Browsers turn February 30 into a day of March.
  if (Number.isNaN(milliseconds) || !new Date(date).toISOString().startsWith(date))
    throw new Error(`"${text}" is not a valid time in the form YYYY-MM-DD hh:mm:ss.`);
  return milliseconds / 1000;
}

function deleteForm(page) {
  const name = textInput({ id: "delete-table-name", required: true });
  const remove = async () => {
    if (name.value.trim() !== page.name) throw new Error(`Not deleted: the name of this table is ${page.name}.`);
    await call("DeleteTable", { TableName: page.name });
    announce(`The table ${page.name} is deleted.`);
    location.hash = "#tables";
  };
  return actionForm("delete-table", remove,
    h("p", null, "This deletes all its items and indexes."), field("Type the table's name to confirm", name),
    h("div", null, submit("Delete the table", "danger")));
}
