// What in the server, the publication and the tables would keep consumers from a complete copy. It changes nothing.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "connect/connectors/postgres/source/options.h"

namespace highwater::connect::postgres_source {

// Sentences without a full stop, each with its remedy.
struct Findings {
  std::vector<std::string> obstacles;
  std::vector<std::string> risks;  // they depend on the data, or concern tables that the user may not care about
  std::string refusal;             // in any mode: a table cannot be captured with its hidden columns
  std::string slot_problem;        // that a migration solves
  bool ignores_filter = false;     // the mode is `filtered`, but the existing publication has all tables
  std::optional<std::vector<std::string>> captured;  // the full names of the tables that the lists admit
};

// After an error, `findings` has those that were found until then.
TaskResult<> find_obstacles(const Options& options, const TaskContext& context, Findings& findings);

}  // namespace highwater::connect::postgres_source
