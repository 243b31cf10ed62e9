// Compares a declared state with a cluster. Planning changes nothing, and has the cluster validate what it can.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <vector>

#include "apply/cluster/targets.h"
#include "apply/file/findings.h"
#include "apply/file/secrets.h"
#include "apply/file/state.h"

namespace highwater::declared {

struct Change {
  enum class Kind : std::uint8_t { create, update, remove };
  Kind kind = Kind::create;
  std::string object;                // "topic orders"
  std::vector<std::string> details;  // without secrets
  Place place;
  std::function<Result<void>()> run = {};  // refers to the Targets and the State
  // Instead of `run`: what is created or deleted, so that many such changes can share a request.
  std::optional<kafka::Acl> acl = {};
  std::optional<kafka::NewTopic> topic = {};
};

struct PlanOptions {
  std::set<std::string> prune = {};  // the sections whose undeclared objects are deleted
  bool resets_secrets = false;       // also sets those that cannot be compared
  std::int64_t throttle = 0;         // for new replicas, in bytes per second and broker
};

struct Planner {
  Targets& targets;
  const State& wanted;
  const PlanOptions& options;
  Secrets& secrets;
  Findings findings = {};
  std::vector<Change> changes = {};                   // in the order in which they must run
  std::vector<Change> removals = {};                  // run after them, in reverse order
  std::map<Place, std::string> missing_secrets = {};  // with how to supply each

  bool prunes(const std::string& section) const { return options.prune.contains(section); }
  void remove(std::string object, std::function<Result<void>()> run);
  // Nothing if a secret is not supplied, so that the cluster keeps its value.
  std::optional<std::string> resolve(const Value& value);
  // The same where the cluster has no value to keep: then that is an error.
  std::optional<std::string> require(const Value& value);
  // For keys that an object has and the file lacks. Returns whether to remove them.
  bool drops_keys(const Place& place, const std::string& object, const std::vector<std::string>& keys);
};

// A failure is one of the cluster. What is wrong with the file goes to Planner::findings.
Result<void> plan_topics(Planner& planner);
Result<void> plan_replicas(Planner& planner, const kafka::Metadata& metadata);
Result<void> plan_groups(Planner& planner);
// Takes the dead-letter topics of the declared groups out of `pruned`.
void spare_dead_letter_topics(Planner& planner, std::set<std::string>& pruned);
Result<void> plan_users(Planner& planner);
Result<void> plan_acls(Planner& planner);
Result<void> plan_quotas(Planner& planner);
Result<void> plan_schemas(Planner& planner);
Result<void> plan_connectors(Planner& planner);
// All of them. Afterwards `changes` ends with the removals.
Result<void> plan(Planner& planner);

// Makes the changes in their order. The error names the one that failed, and how many were made.
Result<void> execute(kafka::Admin& admin, std::span<const Change> changes);

// These write references in place of secrets.
Result<void> export_topics(Targets& targets, State& state);
bool may_describe_all_topics(Targets& targets);
Result<void> export_groups(Targets& targets, State& state);
Result<void> export_access(Targets& targets, State& state);
Result<void> export_schemas(const Service& registry, State& state);
Result<void> export_connectors(const Service& connect, State& state);

}  // namespace highwater::declared
