// The parts of CREATE INDEX that other statements lack.
#pragma once

#include <string>
#include <vector>

#include "sql/syntax/statement.h"

namespace highwater::sql {

class TokenCursor;

struct IndexClause {
  std::string name;  // may be empty
  bool is_unique = false;
  bool is_hash = false;
  std::vector<ColumnDefinition> included = {};  // only names. Every index has all columns
};

// Reads what follows the view's name, and returns the columns.
std::vector<ColumnDefinition> read_index_columns(TokenCursor& in, IndexClause& clause);

}  // namespace highwater::sql
