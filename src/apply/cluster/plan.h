// Compares a declared state with a cluster. Planning changes nothing, and has the cluster validate what it can.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "apply/cluster/targets.h"
#include "apply/file/findings.h"
#include "apply/file/secrets.h"
#include "apply/file/state.h"
#include "toolkit/usage/map/use_map.h"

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
  std::string principal = {};  // of a user who is deleted
};

// Of a connector or query that is as the files declare it, but makes no progress.
struct Problem {
  std::string object;
  std::string kind;  // held, failed or stalled
  std::string cause;
  std::string remedy;
};

struct PlanOptions {
  std::set<std::string> prune = {};  // the sections whose undeclared objects are deleted
  bool resets_secrets = false;       // also sets those that cannot be compared
  // For new replicas, in bytes per second and broker. Without it, the rate of running moves stays.
  std::optional<std::int64_t> throttle = {};
};

// What the plan will do, for later steps that ask the cluster as it is now.
struct Effects {
  std::map<std::string, std::int32_t> new_partitions;  // of topics that are created or grow
  std::set<std::string> new_schemas;                   // the subjects
  std::set<std::string> referenced_subjects;
  std::set<std::pair<usage::Kind, std::string>> removed;
  std::vector<kafka::Acl> remaining_acls;
  // By connector: whether its change ends its use of a topic.
  std::map<std::string, std::function<bool(const std::string&)>> ends_use;
  // Each says whether its object, such as "connector x", will use a topic.
  std::vector<std::pair<std::string, std::function<bool(const std::string&)>>> topic_users;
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
  std::vector<Problem> problems = {};
  std::set<std::string> endangered = {};  // objects whose change expires records or lowers durability
  Effects effects = {};
  std::optional<usage::UseMap> surveyed = {};
  bool has_undecided_removal = false;  // a topic or subject stays only because its use is unknown

  bool prunes(const std::string& section) const { return options.prune.contains(section); }
  void remove(std::string object, std::function<Result<void>()> run);
  // Nothing if a secret is not supplied, so that the cluster keeps its value.
  std::optional<std::string> resolve(const Value& value);
  // The same where the cluster has no value to keep: then that is an error.
  std::optional<std::string> require(const Value& value);
  // For keys that an object has and the file lacks. Returns whether to remove them.
  bool drops_keys(const Place& place, const std::string& object, const std::vector<std::string>& keys);
  // `own`, or else the owner of all files. Empty if there is none, or if the service has no login.
  std::string owner_for(const std::string& own, Login login);
  // `problem` is that member of a service's status, and may be null.
  void report(const std::string& object, const Json& problem);
  // Asks the brokers and services once.
  Result<const usage::UseMap*> uses();
};

// For Change::details. `old` may be empty.
std::string owner_detail(const std::string& old, const std::string& owner);

// A failure is one of the cluster. What is wrong with the file goes to Planner::findings.
Result<void> plan_topics(Planner& planner);
Result<void> plan_replicas(Planner& planner, const kafka::Metadata& metadata);
Result<void> plan_groups(Planner& planner);
Result<void> plan_users(Planner& planner);
Result<void> plan_acls(Planner& planner);
Result<void> plan_quotas(Planner& planner);
Result<void> plan_schemas(Planner& planner);
Result<void> plan_connectors(Planner& planner);
Result<void> plan_sql(Planner& planner);
// These need the Effects of all the others.
Result<void> prune_topics(Planner& planner);
Result<void> prune_subjects(Planner& planner);
Result<void> review_revocations(Planner& planner);
// All of them. Afterwards `changes` ends with the removals.
Result<void> plan(Planner& planner);

// Makes the changes in their order. The error names the one that failed, and how many were made.
Result<void> execute(kafka::Admin& admin, std::span<const Change> changes);

}  // namespace highwater::declared
