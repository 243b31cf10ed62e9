// The branches of UNION ALL run in one task, and so do all reads of a topic. If one branch is such a read and another
// has repartitioned that topic, the task reads its own output, for which it cannot wait.
#pragma once

#include <cstddef>
#include <variant>
#include <vector>

#include "sql/plan/plan.h"
#include "sql/plan/step_order.h"

namespace highwater::sql {

// Whether the read at `index` needs a repartition of its own to prevent that.
inline bool closes_union_cycle(const Plan& plan, std::size_t index) {
  if (plan.rules.layout.lacks_source_repartitions) return false;
  const Source& source = *source_of(plan.steps[index]);
  struct Inputs {
    bool has_read = false;   // without an exchange since
    bool has_topic = false;  // from any read
    bool has_moved_topic = false;
  };
  std::vector<Inputs> all;
  for (const Step& step : plan.steps) {
    const Source* read = source_of(step);
    Inputs own{.has_read = all.size() == index, .has_topic = read != nullptr && read->topic == source.topic};
    for (const std::size_t input : step.inputs) {
      own.has_read = own.has_read || all[input].has_read;
      own.has_topic = own.has_topic || all[input].has_topic;
      own.has_moved_topic = own.has_moved_topic || all[input].has_moved_topic;
    }
    if (const auto* exchange = std::get_if<ExchangeStep>(&step.operation);
        exchange != nullptr && !exchange->topic.empty())
      own = {.has_topic = own.has_topic, .has_moved_topic = own.has_topic};
    if (std::holds_alternative<UnionStep>(step.operation) && own.has_read && own.has_moved_topic) return true;
    all.push_back(own);
  }
  return false;
}

}  // namespace highwater::sql
