#include "sql/runtime/rounding_watch.h"

#include <algorithm>
#include <utility>

#include "sql/runtime/capture_sample.h"

namespace highwater::sql {

RoundingWatch::RoundingWatch(const ServerSettings& settings, CommandLog& commands, PersistentQueries& queries,
                             ClientsPtr clients)
    : settings_(settings),
      commands_(commands),
      queries_(queries),
      clients_(std::move(clients)),
      task_(settings.runtime.create_task([this] { return step(); })) {
  queries.on_reconciled(task_.waker());
}

void RoundingWatch::stop() {
  is_stopping_ = true;
  task_.stop();
}

bool RoundingWatch::is_rounded(const std::string& topic, const std::string& column, const LogState& state) const {
  const std::pair key{topic, column};
  if (state.rounded_columns.contains(key)) return true;
  const MutexLock lock(mutex_);
  return seen_.contains(key);
}

// One table is sampled in each step, so that the queries' findings do not wait for all.
kafka::Milliseconds RoundingWatch::step() {
  constexpr kafka::Milliseconds retry{5000};
  const kafka::BlockingScope blocking;
  if (is_stopping_) return kafka::Task::until_woken;
  const LogStatePtr state = commands_.state();
  collect(*state);
  const auto& sources = state->engine.catalog().sources;
  std::erase_if(sampled_, [&](const auto& entry) { return !sources.contains(entry.first); });
  for (const auto& [name, source] : sources) {
    const auto is_open = [&](const Column& it) {
      return may_round_times(it) && !is_rounded(source->topic, it.name, *state);
    };
    if (!source->has_envelope || std::exchange(sampled_[name], source) == source ||
        std::ranges::none_of(source->columns, is_open))
      continue;
    sample(*source, *state);
    return kafka::Task::at_once;
  }
  RoundedColumns news;
  {
    const MutexLock lock(mutex_);
    news = seen_;
  }
  std::erase_if(news, [&](const auto& it) { return state->rounded_columns.contains(it); });
  if (news.empty() || (commands_.healthy() && commands_.note_rounded_columns(news))) return kafka::Task::until_woken;
  return retry;
}

void RoundingWatch::collect(const LogState& state) {
  for (const auto& [id, query] : state.engine.queries()) {
    for (const PersistentQuery* version : {&query, query.successor.get()}) {
      const auto counter = version != nullptr ? queries_.record_errors(*version) : std::nullopt;
      RoundedColumns found = counter ? counter->rounded() : RoundedColumns();
      const MutexLock lock(mutex_);
      seen_.merge(found);
    }
  }
}

// This covers push queries, and the rows that an earlier release has read. After an error, the queries still report.
void RoundingWatch::sample(const Source& table, const LogState& state) {
  RegistryPtr registry = settings_.registry;
  for (const auto& [id, query] : state.engine.queries())
    if (query.latest().plan->reads(table.name)) registry = settings_.registry_for(query.latest());
  const auto extent = ClusterEnvironment(*clients_, registry).describe_extent(table.topic, 0).value_or(std::nullopt);
  if (!extent || extent->starts == extent->ends) return;
  sample_rounded_times(*clients_, table, *extent, registry,
                       [this](const std::string& topic, const std::string& column) {
                         const MutexLock lock(mutex_);
                         seen_.emplace(topic, column);
                       });
}

}  // namespace highwater::sql
