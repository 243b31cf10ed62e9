// Decides which connectors move between two clusters, and by which steps. Pure. After any prefix of a plan's steps, a
// new plan in either direction is safe: at most one instance runs, and it starts from the valid offsets.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <variant>
#include <vector>

#include "connect/migration/plan/translation.h"

namespace highwater::connect::migration {

enum class Direction : bool { forward, back };

// Each can be repeated.
enum class Operation : std::uint8_t {
  create_new,  // stopped
  prepare,     // what must happen while the old instance runs
  stop_old,
  take_over,  // the slot and the offsets
  start_new,
  watch_new,  // fails if a task does at its start
  stop_new,
  return_offsets,
  release,  // restores the slot
  delete_new,
  start_old,
  watch_old,
};
// A phase is stored.
using Step = std::variant<Phase, Operation>;

enum class Outcome : std::uint8_t { move, moved, stay, conflict };

struct ConnectorPlan {
  std::string name;
  Outcome outcome = Outcome::stay;
  std::vector<std::string> reasons;  // why it does not move
  std::vector<std::string> notes;
  Translation translation;
  Progress progress;  // to be stored with each phase
  std::vector<Step> steps;
};

struct Plan {
  std::vector<ConnectorPlan> connectors;
  Properties worker_settings;          // that the new cluster lacks
  std::vector<std::string> obstacles;  // to every move
  std::vector<std::string> notes;
};

// KIP-875.
bool has_offsets_api(const Cluster& cluster);
// Of an array of offsets. Only the cluster that has begun a snapshot can continue it.
bool has_unfinished_snapshot(const Json& offsets);
Plan make_plan(const Cluster& old_cluster, const Cluster& new_cluster, std::span<const Evidence> connectors,
               Direction direction);
// The entries of a PATCH that turns one array of offsets into another.
Json offset_changes(const Json& present, const Json& wanted);

}  // namespace highwater::connect::migration
