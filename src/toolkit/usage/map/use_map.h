// What writes, reads or needs each topic, who owns it, and whether it may be deleted
// (docs/dev/decisions/0033-one-map-of-use.md). Pure; toolkit/usage/survey.h collects the evidence.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "toolkit/usage/map/dependent.h"
#include "toolkit/usage/map/evidence.h"

namespace highwater::usage {

struct Use {
  const Dependent* dependent = nullptr;  // belongs to the map
  Role role = Role::needs;
  std::string purpose;
};
// Such as "connector orders-sink writes it (dead letters)".
std::string text_of(const Use& use);

// A part of the map that is missing.
struct Gap {
  std::string source;  // "groups", "producers", "connect", "sql" or "registry"
  std::string text;    // why, and what to do; without a final period
  // False for the registry: a schema loses nothing when its topic is deleted.
  bool prevents_deletion = true;
  bool is_failure = false;            // of a service that the caller has named
  std::set<std::string> topics = {};  // that it concerns; empty for all

  bool concerns(std::string_view topic) const { return topics.empty() || topics.contains(std::string(topic)); }
};

struct TopicOwner {
  std::vector<std::string> principals;  // empty if none is known
  std::string reason;                   // such as "owns connector orders-source, which writes it"
};

struct Verdict {
  enum class State : std::uint8_t { unused, in_use, unknown };
  State state = State::unused;
  // The uses that keep the topic, or else the gaps; at most five and a count of the rest. Without a final period.
  std::string reason;
  std::string remedy = {};  // if only groups without members keep it: how to delete the first. Without a final period

  bool is_unused() const { return state == State::unused; }
};
// "unused", "in use" or "unknown".
std::string_view name_of(Verdict::State state);

class UseMap {
 public:
  // Says whether the same plan removes the dependent before the topic. It is not asked about hidden ones.
  using IsRemoved = std::function<bool(const Dependent&)>;

  explicit UseMap(Evidence evidence);

  // With all their topics, for a graph. Also those without topics, if the caller may see them.
  const std::vector<Dependent>& dependents() const { return dependents_; }
  const std::vector<Gap>& gaps() const { return gaps_; }

  // These are for a topic that the caller may describe.

  // Writers first, then readers.
  std::vector<Use> uses_of(std::string_view topic) const;
  TopicOwner owner_of(std::string_view topic) const;
  // Whether deleting the topic or its records would take something away. Schemas do not count.
  Verdict verdict_on(std::string_view topic, const IsRemoved& is_removed = {}) const;
  // {"verdict", "reason", "owners", "owner_reason", "uses": [{"kind", "name", "hidden", "role", "purpose", "owner",
  // "state", "trouble"}], "unknown": [{"source", "text"}]}
  Json to_json(std::string_view topic) const;

 private:
  void add_reports(Evidence& evidence);
  void add_groups(ClusterEvidence& cluster);
  void add_named_topics(const ClusterEvidence& cluster);
  void add_producers(const ClusterEvidence& cluster);
  void add(Dependent dependent);
  bool is_used_by(std::string_view topic, Kind kind) const;

  std::vector<Dependent> dependents_;
  std::map<std::string, std::vector<std::size_t>, std::less<>> by_topic_;  // indexes of dependents_
  std::vector<DeleteRight> delete_rights_;
  std::vector<Gap> gaps_;
};

}  // namespace highwater::usage
