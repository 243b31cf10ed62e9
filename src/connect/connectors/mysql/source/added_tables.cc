#include "connect/connectors/mysql/source/added_tables.h"

#include <fmt/core.h>

#include "common/foundation/base/try.h"
#include "connect/connectors/capture/earlier_rows.h"
#include "connect/connectors/mysql/client/quoting.h"

namespace highwater::connect::mysql_source {
namespace {

// The stream has all rows of those that were created since, so they are left out.
TaskResult<std::vector<TableId>> list_tables_outside_history(const Position& position, mysql::Connection& connection,
                                                             const Server& server, const Schemas& schemas,
                                                             const Options& options, const TaskContext& context) {
  if (options.stores_all()) return {};
  HW_ASSIGN(std::vector<TableId> tables, list_tables(connection));
  std::erase_if(tables, [&](const TableId& id) { return !options.captures(id) || schemas.catalog().find(id); });
  if (tables.empty()) return tables;
  HW_ASSIGN(const auto changed, find_changed_tables(connection, position, server, options, context));
  std::erase_if(tables, [&](const TableId& id) { return changed.contains(id); });
  return tables;
}

// Also if that cannot be told.
bool may_have_rows(mysql::Connection& connection, const TableId& id) {
  const auto rows = connection.query(fmt::format("SELECT 1 FROM {} LIMIT 1", mysql::quote_name(id.database, id.table)));
  return !rows || rows->size() > 0;
}

}  // namespace

TaskResult<> follow_filters(const capture::StoredFilters& filters, const Position& position,
                            mysql::Connection& connection, const Server& server, const Schemas& schemas,
                            IncrementalReader& incremental, const Options& options, capture::Gaps& gaps,
                            SourceContext& context) {
  using enum capture::TableEvent;
  if (!filters.have_changed()) return {};
  HW_ASSIGN(const capture::EarlierEvents earlier,
            capture::EarlierEvents::find(options, context, options.history_topic));
  HW_ASSIGN(std::vector<TableId> tables,
            list_tables_outside_history(position, connection, server, schemas, options, context));
  for (TableId& id : schemas.captured_tables()) tables.push_back(std::move(id));
  for (const TableId& id : tables) {
    const std::string name = id.to_string();
    if (filters.left_out_table(name, "database")) {
      if (earlier.may_have(name, options) && options.snapshot_mode != "no_data")
        HW_TRY(incremental.on_event(id, doubtful_rows, name + " may have changed while the table filters excluded it"));
      const bool is_in_snapshot = options.snapshot_tables.empty() || options.snapshot_tables.matches(name);
      if (is_in_snapshot && may_have_rows(connection, id) && capture::reads_added_table(name, gaps))
        HW_TRY(incremental.on_event(id, gained_rows, name + " has rows from before it was added to the filters"));
    } else if (const auto definition = schemas.catalog().find(id); definition && filters.have_other_columns()) {
      const auto columns = map_items(definition->columns, &mysql_schema::Column::name);
      if (filters.left_out_any(name, columns))
        HW_TRY(incremental.on_event(
            id, altered_values,
            "The earlier events of " + name + " lack a column that the column filters now include"));
    }
  }
  return {};
}

}  // namespace highwater::connect::mysql_source
