// The topics of a plan in a cluster: their full names, ids and partition counts.
#pragma once

#include <highwater/runtime.h>

#include <cstdint>
#include <string>
#include <vector>

#include "streams/operators/plan.h"
#include "streams/runtime/settings.h"

namespace highwater::streams {

struct ClusterTopic {
  std::string name;
  std::string id;  // empty for a sink that was not looked up or not found
  std::int32_t partitions = 0;

  bool operator==(const ClusterTopic&) const = default;
};

struct TopicLayout {
  std::vector<ClusterTopic> topics;      // indexed like the plan's topics
  std::vector<ClusterTopic> changelogs;  // like its stores; unnamed for a global one
  ClusterTopic position_log;             // has an id after ensure_position_log()

  // Checks the source topics and creates the missing internal ones.
  static Result<TopicLayout> prepare(kafka::Admin& admin, const Plan& plan, const Settings& settings);
  // Looks all topics up again. A missing one gives a transient error; see needs_repair() for the other changes.
  Result<TopicLayout> refreshed(kafka::Admin& admin, const Plan& plan, const Settings& settings) const;
  // Repartition topics and changelogs.
  std::vector<ClusterTopic> internal_topics(const Plan& plan) const;
};

bool is_source(const Plan& plan, std::size_t topic);
bool needs_position_log(const Plan& plan, const Settings& settings);
// Creates it, also after a deletion: the workers write their positions again.
Result<void> ensure_position_log(kafka::Admin& admin, const Settings& settings, ClusterTopic& topic);
bool is_missing_topic(const Error& error);
std::unexpected<Error> lost_internal_topic(const std::string& name);
// Sets the id and the partition count. `role` begins the error's text, as "Source".
Result<void> look_up(kafka::Admin& admin, std::string_view role, ClusterTopic& topic);
Result<void> delete_internal_topics_and_group(kafka::Admin& admin, const Plan& plan, const Settings& settings);

}  // namespace highwater::streams
