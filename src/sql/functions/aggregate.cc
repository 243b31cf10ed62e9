#include "sql/functions/aggregate.h"

namespace highwater::sql {

Result<void> Aggregate::undo(Value& /*state*/, std::span<const Value> /*arguments*/) const {
  return failure("This function cannot aggregate a table");
}

Value Aggregate::result(const Value& state) const { return state; }

}  // namespace highwater::sql
