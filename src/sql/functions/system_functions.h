// What expressions can ask PostgreSQL's catalog and a client's session. Thread-safe.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "sql/functions/scalar.h"
#include "sql/types/system_type.h"

namespace highwater::sql {

class SystemFunctions {
 public:
  // The overloads of a function, whose bodies find this object in SignatureMatch::system. Empty if there is none.
  virtual ScalarFunctions find(std::string_view name) const = 0;
  // For the types of names_object().
  virtual SqlResult<Value> find_object(Oid type, std::string_view name) const = 0;
  virtual std::string object_name(Oid type, std::int64_t oid) const = 0;

  // A value or an array of such a type, with the names as strings.
  Value with_names(Oid type, const Value& value) const;

 protected:
  ~SystemFunctions() = default;
};

// Such as CURRENT_USER, which are parsed as columns.
bool is_session_keyword(const Expr& column);

}  // namespace highwater::sql
