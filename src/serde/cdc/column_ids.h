// Gives the columns of one table's name their ids; see column_id() in column_types.h. Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "common/foundation/json/json.h"

namespace highwater::cdc {

// The ids that differ from the names of their columns, by those names.
using OtherIds = std::map<std::string, std::string>;

class ColumnIds {
 public:
  static constexpr std::size_t max_dropped = 1600;  // the id of an earlier one can come back

  struct Column {
    std::string name;  // empty once it is dropped
    std::string id;
    std::int64_t number = 0;  // by which the database knows it, if it has one

    bool operator==(const Column&) const = default;
  };
  struct Successor {
    std::string name;
    std::string former_name;  // empty or unknown for a new column
    std::int64_t number = 0;
  };

  ColumnIds() = default;
  explicit ColumnIds(const Json& stored);
  // Knows only these columns.
  static ColumnIds with(const OtherIds& ids);
  Json to_json() const;

  // `present` are all columns of the table now.
  void follow(std::span<const Successor> present);
  // The numbers were those of another table.
  void forget_numbers();

  // The dropped ones come first, in the order in which they left.
  const std::vector<Column>& columns() const { return columns_; }
  // For a name that no column has, the id that a new one would get.
  std::string id_of(const std::string& name) const;
  OtherIds other_ids(std::span<const std::string> names) const;

  bool operator==(const ColumnIds&) const = default;

 private:
  std::vector<Column> columns_;
};

// The id of a column that has left before it was known. No other column gets it.
std::string unknown_column_id(const std::string& name);
// The name from which the id was made. The rest of the id tells the columns of that name apart.
std::string_view first_name_of(std::string_view id);

}  // namespace highwater::cdc
