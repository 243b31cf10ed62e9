#include "connect/connectors/iceberg/sink/stored_rows.h"

#include <algorithm>
#include <vector>

#include "common/foundation/base/try.h"
#include "connect/connectors/iceberg/scan/table_snapshot.h"
#include "connect/connectors/iceberg/table/metadata.h"

namespace highwater::connect::iceberg {
namespace {

bool may_hold(const iceberg_scan::FileBounds& bounds, const WantedValues& wanted) {
  const Field& column = wanted.column;
  // Writers disagree on the order of UUIDs.
  if (!column.is_primitive() || column.kind == Kind::uuid) return true;
  const auto parsed = [&](std::string_view bytes) { return from_bound(column, bytes); };
  const auto lower = bounds.lower(column.id).and_then(parsed), upper = bounds.upper(column.id).and_then(parsed);
  const auto first = lower ? wanted.values.lower_bound(*lower) : wanted.values.begin();
  return first != wanted.values.end() && (!upper || *first <= *upper);
}

}  // namespace

TaskResult<std::optional<std::int64_t>> read_stored_rows(CatalogTable& table, const std::string& branch,
                                                         const TableSchema& schema,
                                                         std::span<const std::size_t> columns,
                                                         const WantedValues& wanted,
                                                         const std::function<void(const Value&)>& visit,
                                                         const std::function<void(const std::string&)>& on_file) {
  const auto changed = [] {
    return retriable("The table was dropped or its columns were changed; its uncommitted records are read again");
  };
  HW_ASSIGN(const std::optional<Json> json, table.load(Snapshots::heads));
  const auto metadata = TableMetadata::parse(json.value_or(Json()));
  if (!metadata) return changed();
  const Snapshot* head = metadata->head(branch);
  if (head == nullptr || positive_property(head->summary, "total-equality-deletes", 0) > wanted.max_deletes)
    return std::nullopt;
  const std::vector<Field>& current = metadata->schema.root.children;
  std::vector<std::size_t> scanned;
  for (const std::size_t column : columns) {
    const auto found = std::ranges::find(current, schema.root.children[column]);
    if (found == current.end()) return changed();
    scanned.push_back(static_cast<std::size_t>(found - current.begin()));
  }
  ScannedFiles files(table);
  const std::string unreadable =
      "Cannot read the unchanged values that update events omit (such as TOAST columns) from the table: ";
  const auto snapshot = iceberg_scan::TableSnapshot::open(
      *json, metadata->refs.contains(branch) ? branch : "main", files,
      [&](const iceberg_scan::FileBounds& bounds) { return may_hold(bounds, wanted); });
  if (!snapshot) return files.error_or(unreadable + snapshot.error().text);
  if (snapshot->stored_rows() > wanted.max_rows) return std::nullopt;
  Value row = Value::container(Type::structure, schema.root.children.size());
  const auto on_row = [&](std::span<const Value> values) {
    const std::span<Value> slots = row.mutable_items();
    for (std::size_t index = 0; index < columns.size(); ++index) slots[columns[index]] = values[index];
    visit(row);
    return Result<void>();
  };
  const auto done = snapshot->scan(scanned, on_row, [&](const iceberg_scan::ContentFile& file) {
    if (on_file) on_file(file.manifest);
  });
  if (!done) return files.error_or(unreadable + done.error().text);
  return head->id;
}

}  // namespace highwater::connect::iceberg
