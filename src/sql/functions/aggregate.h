// An aggregate function for given argument types. Immutable and thread-safe: the caller stores each group's state.
#pragma once

#include <memory>
#include <span>

#include "common/foundation/base/result.h"
#include "sql/types/type.h"

namespace highwater::sql {

class Aggregate {
 public:
  struct Signature {
    Type result;
    Type state;
    bool can_undo = false;  // needed to aggregate a table
  };

  explicit Aggregate(Signature signature) : signature_(std::move(signature)) {}
  virtual ~Aggregate() = default;

  const Type& type() const { return signature_.result; }
  const Type& state_type() const { return signature_.state; }
  bool can_undo() const { return signature_.can_undo; }

  virtual Value initial() const = 0;
  // A failure, such as a sum that overflows its DECIMAL, leaves the state unchanged.
  virtual Result<void> add(Value& state, std::span<const Value> arguments) const = 0;
  virtual Result<void> undo(Value& state, std::span<const Value> arguments) const;
  // Joins two sessions.
  virtual Result<void> merge(Value& state, const Value& later) const = 0;
  virtual Value result(const Value& state) const;

 private:
  Signature signature_;
};
using AggregatePtr = std::shared_ptr<const Aggregate>;

}  // namespace highwater::sql
