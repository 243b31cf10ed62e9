#include "connect/connectors/postgres/source/column_state.h"

#include <fmt/core.h>
#include <fmt/ranges.h>

#include <set>
#include <string_view>
#include <utility>
#include <vector>

#include "common/foundation/base/try.h"

namespace highwater::connect::postgres_source {
namespace {

constexpr std::string_view dropped_name = "-----";

// One statement, so that it sees a rewrite together with the change of the column. A partitioned table has no values.
constexpr std::string_view column_states_query = R"(
SELECT c.oid, relfilenode, hashtext(string_agg(attnum || ':' || a.xmin, ',' ORDER BY attnum)) | 1,
       string_agg(CASE WHEN attisdropped THEN '-----' ELSE lpad(to_hex(hashtext(attname) & 1048575), 5, '0') END, '' ORDER BY attnum),
       (SELECT string_agg(lpad(to_hex(hashtext(enumlabel) & 1048575), 5, '0'), '' ORDER BY e.oid) FROM pg_enum e WHERE enumtypid = ANY (ARRAY(
          SELECT unnest(ARRAY[t.oid, typelem, typbasetype]) FROM pg_attribute x JOIN pg_type t ON t.oid = x.atttypid WHERE x.attrelid = c.oid))),
       coalesce(max(attnum) FILTER (WHERE atthasmissing OR (relkind = 'p' AND atthasdef)), 0)
FROM pg_class c JOIN pg_attribute a ON attrelid = c.oid AND attnum > 0 WHERE c.oid = ANY ('{{{}}}') GROUP BY c.oid, relfilenode)";

}  // namespace

// A change of type that keeps the file keeps the values; one with USING does not, even to the same type.
bool ColumnState::advance(ColumnState next) {
  if (next.xmin_hash == 0) return false;
  constexpr std::size_t width = dropped_name.size();
  if (xmin_hash == next.xmin_hash) {
    files = next.files;
    const std::string old_labels = std::exchange(labels, next.labels);
    return !labels.starts_with(old_labels);
  }
  bool is_changed = files != next.files || next.last_filled > names.size() / width;
  std::set<std::string> earlier;
  for (std::size_t at = 0; at < next.names.size(); at += width) {
    const std::string name = next.names.substr(at, width);
    if (at + width > names.size()) {
      is_changed = is_changed || (name != dropped_name && earlier.contains(name));
      continue;
    }
    const std::string& old = *earlier.insert(names.substr(at, width)).first;
    is_changed = is_changed || (name != dropped_name && name != old);
    if (name == dropped_name) next.names.replace(at, width, old);
  }
  return std::exchange(*this, std::move(next)).xmin_hash != 0 && is_changed;
}

TaskResult<std::map<std::uint32_t, ColumnState>> read_column_states(postgres::Connection& connection,
                                                                    std::span<const CapturedTable> tables) {
  std::vector<std::uint32_t> ids;
  for (const CapturedTable& table : tables) {
    ids.push_back(table.relation.id);
    ids.insert(ids.end(), table.partitions.begin(), table.partitions.end());
  }
  HW_ASSIGN(const postgres::Rows rows, connection.query(fmt::format(column_states_query, fmt::join(ids, ","))));
  std::map<std::uint32_t, ColumnState> states;
  for (int row = 0; row < rows.size(); ++row)
    states[static_cast<std::uint32_t>(rows.integer(row, 0))] = {rows.integer(row, 2), rows.integer(row, 1),
                                                                rows.text(row, 3), rows.text(row, 4),
                                                                static_cast<std::size_t>(rows.integer(row, 5))};
  for (const CapturedTable& table : tables)
    for (const std::uint32_t partition : table.partitions) states[table.relation.id].files += states[partition].files;
  return states;
}

}  // namespace highwater::connect::postgres_source
