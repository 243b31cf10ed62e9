// Asks the brokers which topics each group uses: with one request per broker, or on Apache Kafka with several per
// group.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "client/admin/client.h"
#include "toolkit/usage/map/evidence.h"

namespace highwater::usage {

// As in ClusterEvidence.
struct GroupSurvey {
  std::vector<GroupEvidence> groups;
  std::string failure;
  std::map<Service, int> hidden_state_topics;
};

// With `protocols`, the groups may lack their topics.
enum class Depth : std::uint8_t { protocols, topics };
// The groups that the caller may describe.
enum class Visible : std::uint8_t { some, all };

io::Task<GroupSurvey> ask_groups(client::admin::Client client, Depth depth, Visible visible);

}  // namespace highwater::usage
