// What the brokers and the services have told one caller about the use of topics.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "toolkit/usage/map/dependent.h"

namespace highwater::usage {

struct GroupEvidence {
  std::string id;  // if it is hidden, only the prefix that a service gives its groups, or empty
  bool is_hidden = false;
  std::string type;      // "classic", "consumer", "share" or "streams"
  std::string protocol;  // such as "consumer" or "connect"
  std::string state;     // in lower case
  std::set<TopicRole> topics;
};

// An ACL that allows deleting topics.
struct DeleteRight {
  std::string name;
  bool is_prefix = false;
  std::string principal;
};

struct WriteEvidence {
  std::set<std::string> topics;   // with a record of the last minute
  std::set<std::string> unknown;  // a leader did not tell
};

struct ProducerEvidence {
  std::string topic;
  std::string client_id;
  std::string user;
  std::string address;
};

struct ClusterEvidence {
  std::string id;
  std::set<std::string> topics;  // that the caller may describe
  std::vector<GroupEvidence> groups;
  std::string group_failure;  // why `groups` may lack some; empty if it is complete
  // The state topics of Connect clusters and SQL services that the caller may not describe: one for each.
  std::map<Service, int> hidden_state_topics;
  std::map<std::string, std::string> mirrored;  // the mirror that each read-only topic names
  std::vector<DeleteRight> delete_rights;       // empty unless the caller may list ACLs
  WriteEvidence writes;
  std::vector<ProducerEvidence> producers;  // empty unless the caller may describe the cluster
};

// Of one address of a service.
struct Answer {
  Service service = Service::connect;
  // The caller has named the address. Otherwise it is a default, at which there need be no service.
  bool is_configured = true;
  Result<Report> report;
  // If it mirrors this cluster to another: the topics that the caller may not describe there, and its report lacks.
  std::set<std::string> withheld_topics = {};
};

struct Evidence {
  ClusterEvidence cluster;
  std::vector<Answer> answers;
  std::map<Service, std::string> settings;  // the option or key that names each service's address
};

}  // namespace highwater::usage
