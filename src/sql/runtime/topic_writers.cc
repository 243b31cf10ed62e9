#include "sql/runtime/topic_writers.h"

#include "sql/runtime/query_supervisor.h"
#include "sql/runtime/rows_topic.h"

namespace highwater::sql {

TopicWriters::TopicWriters(const ServerSettings& settings, const LogState& state, const ApplicationIds& stopped)
    : settings_(settings), state_(state) {
  for (const auto& [id, query] : state.engine.queries()) {
    const bool is_stopped = stopped && !stopped->empty() && stopped->contains(application_id(settings, query));
    if (writes_result(query) && !is_stopped) queries_.emplace(result_topic(settings, query), &query);
  }
}

streams::Writers TopicWriters::upstream_of(const Plan& plan) const {
  streams::Writers writers;
  for (std::vector<const Plan*> readers = {&plan}; !readers.empty();) {
    const Plan* reader = readers.back();
    readers.pop_back();
    for (const auto& [alias, source] : reader->analysis.sources) {
      const std::string topic = input_topic(settings_, *reader, *source);
      const bool is_result = queries_.contains(topic) || state_.result_topics.contains(topic);
      if (!is_result || writers.contains(topic)) continue;
      std::set<std::string>& ids = writers[topic];
      for (auto [entry, end] = queries_.equal_range(topic); entry != end; ++entry) {
        ids.insert(application_id(settings_, *entry->second));
        readers.push_back(entry->second->plan.get());
      }
    }
  }
  return writers;
}

}  // namespace highwater::sql
