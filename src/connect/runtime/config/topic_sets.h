// Which topics a connector can come to use, as far as its configuration tells. Pure. The result may be too large, but
// never too small.
#pragma once

#include <compare>
#include <set>
#include <string>
#include <string_view>

#include "connect/runtime/config/connector_config.h"

namespace highwater::connect {

struct TopicSet {
  std::string name;
  bool is_prefix = false;  // all topics that begin with the name

  // As the table of a cdc::Gap.
  std::string pattern() const { return is_prefix ? name + '*' : name; }
  auto operator<=>(const TopicSet&) const = default;
};
using TopicSets = std::set<TopicSet>;

// Contains every topic that the regular expression matches whole.
TopicSets topics_matching(std::string_view pattern);
// What a sink reads, or a source writes after its transforms. `config` is valid.
TopicSets data_topics(const ConnectorConfig& config);
// Where its transforms may send the records of these topics.
TopicSets routed_topics(const ConnectorConfig& config, TopicSets sets);

}  // namespace highwater::connect
