// Operators that hold changes back until a commit, and pass on only their net effect. They do so only in exactly-once
// tasks: a replay combines other changes, and could not retract what the crashed run had written.
#pragma once

#include <cstdint>
#include <string>

#include "sql/execution/relational_operators.h"
#include "streams/operators/task_context.h"

namespace highwater::sql {

inline bool combines_per_commit(const streams::Task& task) {
  const streams::TaskOptions& options = task.options();
  return options.is_exactly_once && options.combines_updates && options.skips_versions;
}

// Replaces the changes from A to B and from B to C by one from A to C.
// A view that is filling has mostly additions, and holding those gains little unless a topic or a join follows.
enum class Additions : std::uint8_t { wait, pass };
streams::NodeId add_change_combiner(const StepInput& input, streams::Graph& graph,
                                    Additions additions = Additions::wait);

// For the keys and values of a result: passes on none that reflects only a part of a cut, if the task holds results.
// While that spans commits, they wait in a store.
struct ResultBufferOptions {
  bool hides_parts = false;    // nor any that reflects only a part of a record's work
  std::string join_store;      // of a join in the same task; empty without one
  bool has_own_store = false;  // unless it has that of a join
};
streams::NodeId add_result_buffer(const StepInput& input, const ResultBufferOptions& options, streams::Graph& graph);

}  // namespace highwater::sql
