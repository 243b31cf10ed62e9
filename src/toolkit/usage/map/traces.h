// The signs in a cluster that a Connect cluster or SQL service has work: its group and its main state topic. A service
// that has left one must answer before any topic counts as unused.
#pragma once

#include <set>
#include <string>

#include "toolkit/usage/map/evidence.h"

namespace highwater::usage {

class Traces {
 public:
  Traces(Service service, const ClusterEvidence& cluster);

  // Removes those of the report's service. Call it once for each Connect cluster or SQL service.
  void explain(const Report& report);
  bool empty() const;
  // Such as " (group connect-cluster)"; empty if the caller may see none of them.
  std::string example() const;

 private:
  bool is_state_topic(std::string_view topic) const;

  Service service_;
  std::set<std::string> groups_;
  std::set<std::string> topics_;
  int hidden_groups_ = 0;
  int hidden_topics_ = 0;
  int apache_clusters_ = 0;  // each explains any one group and one topic
};

}  // namespace highwater::usage
