// How an aggregate function is defined. The layout of each state is stored data: see docs/dev/formats/sql.md.
#pragma once

#include <cstddef>
#include <span>
#include <string_view>

#include "common/foundation/base/properties.h"
#include "sql/functions/aggregate.h"
#include "sql/functions/signature.h"

namespace highwater::sql {

// The parameters of type INTEGER and BOOLEAN are options: they must be constants, and are not passed with each row.
struct AggregateSetup {
  std::span<const Type> inputs;
  Type result;
  std::size_t count = 1;
  bool ignores_nulls = true;
  const Properties& properties;
  bool wraps_around = true;  // a sum of integers; otherwise it fails
  double fraction = 0.5;
};

inline constexpr std::size_t max_collected_values = 1'000'000;

struct AggregateDefinition {
  std::string_view signature;
  AggregatePtr (*create)(const AggregateSetup&);
};

template <class Function, auto... options>
AggregatePtr create_aggregate(const AggregateSetup& setup) {
  return std::make_shared<Function>(setup, options...);
}

std::span<const AggregateDefinition> numeric_aggregates();
std::span<const AggregateDefinition> collecting_aggregates();
std::span<const AggregateDefinition> distinct_count_aggregates();
std::span<const AggregateDefinition> variance_aggregates();
std::span<const AggregateDefinition> sorting_aggregates();

}  // namespace highwater::sql
