#include "connect/connectors/postgres/source/left_out_columns.h"

#include <fmt/core.h>

#include <algorithm>

namespace highwater::connect::postgres_source {

// Another column that the publication does not list is the user's choice.
std::vector<LeftOutColumn> describe_left_out_columns(const CapturedTable& table, const Attributes& attributes,
                                                     const Table& events, const Options& options) {
  const std::vector<RelationColumn> published = table.published(attributes).columns;
  std::vector<LeftOutColumn> problems;
  for (const Attribute& attribute : attributes) {
    const std::string column = events.full_name() + "." + attribute.column.name;
    const auto sent = std::ranges::find(published, attribute.column.name, &RelationColumn::name);
    if (!options.columns.admits(column)) continue;
    if (std::ranges::any_of(options.masks, [&](const auto& mask) { return mask.columns.matches(column); })) continue;
    if (sent == published.end() && attribute.is_generated)
      problems.emplace_back(
          attribute.column.name,
          fmt::format(
              "The generated column {} is not published. Only a STORED one can be, on PostgreSQL 18 with "
              "publish_generated_columns = stored; otherwise generate the column in the target table too, and list it "
              "in column.exclude.list",
              column));
    if (sent != published.end() && !events.uses(static_cast<std::size_t>(sent - published.begin())))
      problems.emplace_back(
          attribute.column.name,
          fmt::format(
              "The column {} is left out; list its type in highwater.text.types, or the column in column.exclude.list",
              column));
  }
  return problems;
}

}  // namespace highwater::connect::postgres_source
