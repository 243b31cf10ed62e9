// The database types of those columns whose values in a change event do not compare as they do in the database. A
// header carries them, so that keys, values and schemas stay Debezium's; see docs/dev/formats/connectors.md.
#pragma once

#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace highwater::cdc {

inline constexpr std::string_view column_types_header = "__highwater.types";
// A table without rows has no event. Its schemas are registered as those of a topic with this suffix, so that they do
// not restrict the real topic's first schema. A parameter of the value's schema stands in for the header.
inline constexpr char empty_table_suffix[] = ".empty";

struct ColumnType {
  std::string field;
  std::string type;  // such as "char(3)" or "citext"; of the elements for an array

  bool operator==(const ColumnType&) const = default;
};

// A column keeps its id when it is renamed, and no other column of its table ever gets that id. The id is the name of
// the field, unless the header has this entry for it.
ColumnType column_id_entry(const std::string& field, std::string_view id);
bool is_column_id(const ColumnType& entry);
std::string column_id(std::span<const ColumnType> stated, std::string_view field);

std::string column_types_text(const std::vector<ColumnType>& columns);
// Also finds the text within JSON, as a header converter may have written it. Skips what is malformed.
std::vector<ColumnType> parse_column_types(std::string_view text);

}  // namespace highwater::cdc
