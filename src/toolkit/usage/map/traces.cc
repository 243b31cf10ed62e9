#include "toolkit/usage/map/traces.h"

#include <fmt/format.h>

#include "common/protocol/api/topic_use.h"

namespace highwater::usage {

Traces::Traces(Service service, const ClusterEvidence& cluster) : service_(service) {
  for (const std::string& topic : cluster.topics)
    if (is_state_topic(topic)) topics_.insert(topic);
  if (service == Service::registry) return;
  if (const auto hidden = cluster.hidden_state_topics.find(service); hidden != cluster.hidden_state_topics.end())
    hidden_topics_ = hidden->second;
  for (const GroupEvidence& group : cluster.groups) {
    if (group.protocol != (service == Service::connect ? api::connect_group_protocol : api::sql_group_protocol))
      continue;
    if (group.is_hidden) {
      ++hidden_groups_;
    } else {
      groups_.insert(group.id);
    }
  }
}

bool Traces::is_state_topic(std::string_view topic) const {
  if (service_ == Service::registry) return topic == "_schemas";
  return service_ == Service::connect ? api::is_connect_config_topic(topic) : api::is_sql_command_topic(topic);
}

void Traces::explain(const Report& report) {
  if (report.is_apache) ++apache_clusters_;
  if (!report.group.empty() && groups_.erase(report.group) == 0 && hidden_groups_ > 0) --hidden_groups_;
  if (is_state_topic(report.state_topic) && topics_.erase(report.state_topic) == 0 && hidden_topics_ > 0)
    --hidden_topics_;
}

bool Traces::empty() const {
  return std::ssize(groups_) + hidden_groups_ <= apache_clusters_ &&
         std::ssize(topics_) + hidden_topics_ <= apache_clusters_;
}

std::string Traces::example() const {
  if (apache_clusters_ > 0) {
    if (std::ssize(groups_) > apache_clusters_) return fmt::format(" (one of the groups {})", fmt::join(groups_, ", "));
    return std::ssize(topics_) > apache_clusters_ ? fmt::format(" (one of the topics {})", fmt::join(topics_, ", "))
                                                  : "";
  }
  if (!groups_.empty()) return fmt::format(" (group {})", *groups_.begin());
  return topics_.empty() ? "" : fmt::format(" (topic {})", *topics_.begin());
}

}  // namespace highwater::usage
