// The WITH clause of a CREATE or an INSERT. read() refuses unknown names and values of the wrong type.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "sql/syntax/statement.h"

namespace highwater::sql {

class WithClause {
 public:
  static SqlResult<WithClause> read(const Statement& statement);

  bool has(const std::string& name) const { return entries_.contains(name); }
  // Empty if the property is not set.
  std::string text(const std::string& name) const;
  std::optional<std::int64_t> number(const std::string& name) const;
  std::optional<bool> flag(const std::string& name) const;
  Position position(const std::string& name) const;

 private:
  std::map<std::string, WithProperty> entries_;
};

}  // namespace highwater::sql
