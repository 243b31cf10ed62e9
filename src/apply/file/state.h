// The objects of a cluster as a file declares them (docs/tools/apply.md). Values may contain references to secrets.
#pragma once

#include <highwater/admin.h>

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <tuple>
#include <vector>

#include "apply/file/scope.h"
#include "common/foundation/json/json.h"

namespace highwater::declared {

// "FILE, line N". Empty for what was read from a cluster.
using Place = std::string;

struct Value {
  std::string text;
  Place place = {};
};
using Values = std::map<std::string, Value>;

struct Topic {
  Place place = {};
  std::optional<std::int32_t> partitions = {};
  std::optional<std::int16_t> replicas = {};
  Values config = {};
};

// Only its settings. The group need not exist.
struct Group {
  Place place = {};
  Values config = {};
};

struct User {
  Place place = {};
  std::map<std::string, std::optional<std::int32_t>> mechanisms = {};  // with their iterations
  Value password = {};
};

struct AclOrder {
  static auto key(const kafka::Acl& acl) {
    return std::tie(acl.principal, acl.resource, acl.name, acl.pattern, acl.host, acl.permission, acl.operation);
  }
  bool operator()(const kafka::Acl& left, const kafka::Acl& right) const { return key(left) < key(right); }
};
using Acls = std::map<kafka::Acl, Place, AclOrder>;

struct Quota {
  Place place = {};
  kafka::Quotas limits = {};
};

struct SchemaReference {
  std::string name;
  std::string subject;
  std::int32_t version = 1;  // a position in the file's list, if that is long enough; otherwise the registry's number
};

struct SchemaVersion {
  Place place = {};
  std::string type = "AVRO";
  std::string text = {};
  std::vector<SchemaReference> references = {};
  Json metadata = {};
  Json rule_set = {};
};

// The members of the registry's PUT /config.
struct RegistryConfig {
  Place place = {};
  Json members = Json::object();
};

struct Subject {
  Place place = {};
  RegistryConfig config = {};
  std::vector<SchemaVersion> versions = {};  // oldest first
};

struct Connector {
  Place place = {};
  std::optional<std::string> state = {};  // running, paused or stopped
  Values config = {};
  std::string owner = {};    // empty: State::owner
  std::string cluster = {};  // of Connect; empty: any
};

// SQL statements. A SET lasts to its end.
struct Script {
  Place place = {};
  std::string text = {};
  std::string file = {};   // empty if the text stands at `place`
  std::string owner = {};  // empty: State::owner
};

struct State {
  std::set<std::string> sections;  // that the files have, even if empty
  Scope scope;
  Value owner;      // of connectors and queries; if it is empty, their owners stay
  Values settings;  // the dynamic defaults of all brokers
  std::map<std::string, Topic> topics;
  std::set<std::string> unmanaged_topics;  // neither changed nor pruned
  std::optional<std::int16_t> minimum_replicas;
  Place minimum_replicas_place;
  std::map<std::string, Group> groups;
  std::map<std::string, User> users;
  Acls acls;
  bool has_own_acls = false;                      // otherwise only KafkaUsers grant rights, each to itself
  std::map<std::string, Place> kafka_principals;  // of KafkaUsers, with and without CN=
  std::map<kafka::QuotaEntity, Quota> quotas;
  RegistryConfig registry;
  std::map<std::string, Subject> subjects;
  std::map<std::string, Connector> connectors;
  bool has_strimzi_resources = false;  // or an empty list of them
  std::set<std::string> unmanaged_connectors;
  std::vector<Script> sql;
  std::set<std::string> included_files;        // that `file` names
  std::map<std::string, std::string> secrets;  // of Kubernetes Secrets among the files, by NAME/KEY
};

// Those that Strimzi's resources can fill.
inline constexpr std::string_view strimzi_sections[] = {"topics", "users", "acls", "quotas", "connectors"};

// Stands for the default user, client or address of a quota.
inline constexpr std::string_view default_entity = "<default>";

}  // namespace highwater::declared
