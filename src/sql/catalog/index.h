// A further order of a materialized view's rows (docs/sql/sql-pull-queries.md).
#pragma once

#include <cstddef>
#include <memory>
#include <string>
#include <vector>

#include "sql/catalog/source.h"

namespace highwater::sql {

inline constexpr std::size_t max_index_columns = 32;
inline constexpr std::size_t max_indexes_per_view = 16;

struct Index {
  std::string name;  // without the schema, which is that of the view
  std::string view;
  std::vector<std::string> columns;
  bool is_unique = false;
  bool is_hash = false;  // as it was declared. It has an order all the same

  bool operator==(const Index&) const = default;
  // A statement that creates it. The view has that schema, which is empty for public.
  std::string statement(const std::string& schema) const;
};
using IndexPtr = std::shared_ptr<const Index>;

// The name that the statement has, or else the first that PostgreSQL would try.
std::string index_name_of(const Statement& create);
// The view as if its key were that of the index: its columns, and then the view's other key columns.
Source with_key_of(const Index& index, const Source& view);

}  // namespace highwater::sql
