#include "connect/connectors/postgres/source/chosen_key.h"

#include <fmt/core.h>

#include <algorithm>

#include "common/foundation/base/try.h"

namespace highwater::connect::postgres_source {

TaskResult<std::string> find_key_problem(postgres::Connection& connection, const CapturedTable& table,
                                         const Attributes& attributes, const Options& options) {
  const std::string name = full_name(table.relation);
  const auto names = map_items(attributes, [](const Attribute& attribute) { return attribute.column.name; });
  const std::vector<std::size_t> cells = options.key_cells(name, names);
  if (cells.empty()) return "";
  const auto is_in_key = [&](std::int64_t number) {
    return std::ranges::any_of(cells, [&](std::size_t cell) { return attributes[cell].number == number; });
  };
  HW_ASSIGN(const auto indexes,
            postgres_catalog::read_indexes(connection, postgres_catalog::TableId(table.relation.id)));
  if (std::ranges::none_of(indexes, [&](const postgres_catalog::Index& index) {
        return index.is_unique && std::ranges::all_of(index.columns, is_in_key);
      }))
    return capture::describe_shared_key(name);
  const auto is_identity = [&](std::size_t cell) { return attributes[cell].key_position.has_value(); };
  if (table.has_full_identity || !table.has_identity || std::ranges::all_of(cells, is_identity)) return "";
  return fmt::format(
      "Updates and deletes of {} lack the old values of message.key.columns; give it REPLICA IDENTITY FULL", name);
}

}  // namespace highwater::connect::postgres_source
