// Which persistent queries write a topic, by their application ids. A query waits for those of its inputs.
#pragma once

#include <highwater/streams/application.h>

#include "sql/runtime/command_log.h"

namespace highwater::sql {

using ApplicationIds = std::shared_ptr<const std::set<std::string>>;

class TopicWriters {
 public:
  // `state` must outlive it. No query waits for those that are `stopped` by a deleted topic.
  TopicWriters(const ServerSettings& settings, const LogState& state, const ApplicationIds& stopped = {});

  // Of the plan's sources, of these writers' sources, and so on. A topic whose queries are terminated has an empty set.
  streams::Writers upstream_of(const Plan& plan) const;

 private:
  const ServerSettings& settings_;
  const LogState& state_;
  std::multimap<std::string, const PersistentQuery*> queries_;  // by the topic that they write
};

}  // namespace highwater::sql
