// The order in which the stores of a table keep its keys: that of ORDER BY under PostgreSQL's rules, with NULL last.
// Only local state has these bytes (docs/dev/formats/sql.md).
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "sql/catalog/source.h"
#include "sql/expression/binder.h"
#include "sql/formats/row.h"

namespace highwater::sql {

// A key that has no place, such as a label that its enum lacks, begins with this. All others precede it.
inline constexpr std::string_view unplaced_keys = "\2";
// The bytes of some columns and this follow all keys that begin with their values, and precede the later ones.
inline constexpr char after_all_columns = '\xff';

// Immutable, and usable by several threads at once.
class KeyOrder {
 public:
  explicit KeyOrder(const Source& table);

  // Orders with one name give the same bytes.
  const std::string& name() const { return name_; }
  // The collation of a column, as effective_collation() gives it. Nothing if the column's values cannot be ordered.
  const std::optional<std::string>& collation(std::size_t column) const { return columns_[column].collation; }

  // The key may be null.
  void append(const Row* key, std::string& out) const;
  // Returns false if the value has no place.
  bool append_column(std::size_t column, const Value& value, std::string& out) const;

 private:
  struct KeyColumn {
    BoundExpr sort_key;  // reads a row with only the column. Empty if the value is its own
    std::optional<std::string> collation;
    bool is_byte_text = false;  // the usual text key, for which `sort_key` would only take longer
  };

  std::vector<KeyColumn> columns_;
  std::string name_;
};

// That by which these rules compare values of the type. Empty for ksqlDB's order, and for a type that needs none.
std::string effective_collation(const Type& type, const ExpressionRules& rules);

}  // namespace highwater::sql
