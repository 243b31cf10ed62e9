// An object that writes, reads or needs topics, and the report in which a service lists its own
// (docs/dev/formats/topic-use.md). Pure.
#pragma once

#include <compare>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "common/foundation/json/json.h"

namespace highwater::usage {

enum class Kind : std::uint8_t {
  service,  // a service or the brokers, with their state topics
  connector,
  mirror,
  query,
  stream,  // of SQL
  table,
  consumer_group,
  share_group,
  streams_group,
  schema,    // a subject
  producer,  // any client that has written in the last minute; its name may be unknown
};
// Such as "connector" or "share group".
std::string_view name_of(Kind kind);

enum class Role : std::uint8_t { writes, reads, needs };
std::string_view name_of(Role role);

struct TopicRole {
  std::string topic;
  Role role = Role::needs;
  std::string purpose = {};  // such as "dead letters"; empty for ordinary records

  auto operator<=>(const TopicRole&) const = default;
};

// Why a connector, mirror or query makes no progress, although nobody has paused it.
struct Trouble {
  std::string condition;  // "held", "failed", "stalled", or "retrying", which may pass in a moment
  std::string reason;
  std::string remedy;
};
// From the member "problem" of a service's status; nothing if that is null.
std::optional<Trouble> parse_trouble(const Json& problem);

struct Dependent {
  Kind kind = Kind::connector;
  std::string name = {};
  // The caller may not see it. It has only its kind, and its roles on the topics that she may describe.
  bool is_hidden = false;
  std::string owner = {};  // as "User:ann" or "Group:sales"; empty if it has none
  std::string state = {};  // in lower case, such as "running", "stopped" or "empty"
  std::optional<Trouble> trouble = {};
  std::string group = {};  // with which a connector or query reads; the map does not list that group again
  std::set<TopicRole> topics = {};
  std::string source_cluster_id = {};  // of a mirror, which reads topics of the same names there
  // Of a service or its work: why owners are not checked. Earlier releases would take a `trouble` for a fault.
  std::optional<Trouble> warning = {};
};
// Such as "connector orders-sink" or "a query that you may not see".
std::string label_of(const Dependent& dependent);
Json to_json(const Dependent& dependent);

enum class Service : std::uint8_t { connect, sql, registry };
// "connect", "sql" or "registry".
std::string_view name_of(Service service);
// Such as "Connect".
std::string_view title_of(Service service);

inline constexpr std::string_view report_path = "/highwater/uses";

struct Report {
  Service service = Service::connect;
  // By which the brokers can tell that this Connect cluster or SQL service exists. Each is empty until it does.
  std::string group = {};
  std::string state_topic = {};
  std::string cluster_id = {};
  std::vector<Dependent> dependents = {};
  std::set<std::string> mirrored_clusters = {};  // the sources of all its mirrors, also of hidden ones
  bool is_apache = false;                        // it has a group and a state topic, but does not name them
};
Json to_json(const Report& report);
Result<Report> parse_report(const Json& json);

// For a service: the topics that its dependents name.
std::vector<std::string> topics_of(const std::vector<Dependent>& dependents);
// For a service: removes the other topics, and all that a hidden dependent must not tell.
void restrict_to(const std::set<std::string>& describable, std::vector<Dependent>& dependents);
// Removes the dependents that do not use the topic.
void keep_dependents_of(std::string_view topic, std::vector<Dependent>& dependents);

}  // namespace highwater::usage
