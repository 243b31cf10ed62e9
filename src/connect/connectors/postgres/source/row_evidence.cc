#include "connect/connectors/postgres/source/row_evidence.h"

#include <fmt/core.h>

#include <optional>

#include "common/foundation/base/try.h"

namespace highwater::connect::postgres_source {
namespace {

constexpr int max_sampled_rows = 10'000;  // a rewrite puts its rows at the start of the file

// Nothing if the user may not look.
TaskResult<std::optional<bool>> finds_row(postgres::Connection& connection, const std::string& query) {
  const auto rows = connection.query(fmt::format("SET LOCAL row_security = off; {} LIMIT 1", query));
  if (!rows && may_pass(rows.error())) return retriable(rows.error().text);
  return rows ? std::optional(rows->size() > 0) : std::nullopt;
}

// For a FROM clause. The right to read a partitioned table covers its partitions only under its own name.
TaskResult<std::string> source_of(postgres::Connection& connection, const CapturedTable& table, const Heap& heap) {
  if (!table.is_partitioned) return table.source();
  const postgres_catalog::TableId id(heap.table);
  HW_ASSIGN(const auto name, postgres_catalog::find_name(connection, id));
  HW_ASSIGN(const auto attached, postgres_catalog::find_attachment(connection, heap.table));
  if (!name || !attached) return retriable("a partition was detached from its table");
  HW_ASSIGN(const bool is_readable, postgres_catalog::is_readable_table(connection, id));
  if (is_readable) return quoted_name(Relation{heap.table, name->schema, name->name});
  return fmt::format("{} WHERE tableoid = {} AND ({})", table.source(), heap.table, attached->bounds);
}

}  // namespace

bool may_pass(const TaskError& error) {
  namespace states = postgres::sql_states;
  return error.is_retriable() || error.sql_state == states::undefined_table ||
         error.sql_state == states::undefined_schema || error.sql_state == states::internal_error;
}

TaskResult<bool> has_rows(postgres::Connection& connection, const CapturedTable& table, std::string_view condition) {
  HW_ASSIGN(const auto found, finds_row(connection, fmt::format("SELECT FROM {} WHERE {}", table.source(), condition)));
  return found.value_or(true);
}

std::string written_before(const postgres_catalog::Command& command) {
  return fmt::format("age(xmin) > age('{0}'::xid) OR (xmin = '{0}'::xid AND cmin::text::int8 <= {1})",
                     command.transaction, command.number);
}

// VACUUM FULL, CLUSTER and SET TABLESPACE keep the ids of the rows' transactions. TRUNCATE keeps no row, and SET LOGGED
// or another rewrite by ALTER TABLE writes each anew, in the command that changes pg_class.
TaskResult<bool> explains_new_file(postgres::Connection& connection, const CapturedTable& table, const Heap& heap,
                                   const FileState& state, std::uint32_t horizon) {
  HW_ASSIGN(const std::string source, source_of(connection, table, heap));
  const std::string sample =
      fmt::format("SELECT FROM (SELECT xmin, cmin FROM {} LIMIT {}) sample WHERE ", source, max_sampled_rows);
  const postgres_catalog::Command& change = heap.changed_by;
  if (change.transaction == state.truncated_by()) {
    HW_ASSIGN(const auto is_rewritten,
              finds_row(connection, fmt::format("{}xmin = '{}'::xid AND cmin::text::int8 <= {}", sample,
                                                change.transaction, change.number)));
    return !is_rewritten.value_or(false);
  }
  if (horizon == 0) return false;
  HW_ASSIGN(const auto has_old_row,
            finds_row(connection, fmt::format("{}age(xmin) > age('{}'::xid)", sample, horizon)));
  return has_old_row.value_or(false);
}

}  // namespace highwater::connect::postgres_source
