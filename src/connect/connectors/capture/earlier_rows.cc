#include "connect/connectors/capture/earlier_rows.h"

#include <fmt/core.h>
#include <highwater/admin.h>

#include <algorithm>

#include "common/foundation/base/try.h"
#include "connect/api/kafka_source.h"
#include "connect/connectors/capture/repeats.h"

namespace highwater::connect::capture {
namespace {

constexpr std::string_view lookup = "Looking for the connector's earlier records";

// A snapshot query may leave out rows that are right.
bool may_replace(const std::string& table, TableEvent event, const Options& options) {
  return !options.snapshot_queries.contains(table) &&
         decide(event, HasKey::no, options.policy_for(table)).reread == Reread::replace;
}

}  // namespace

TaskResult<EarlierEvents> EarlierEvents::find(const Options& options, SourceContext& context,
                                              const std::string& state_topic) {
  KafkaSourceContext& worker = kafka_context(context);
  // The producer's user may describe the topics that it writes.
  kafka::Config settings = worker.worker_client(ClientKind::producer);
  settings["default.api.timeout.ms"] = settings["request.timeout.ms"] = "10000";
  HW_ASSIGN(auto admin, task_result(lookup, kafka::Admin::open(settings, worker.runtime())));
  HW_ASSIGN(const auto metadata, task_result(lookup, admin.describe_all_topics()));
  kafka::Partitions partitions;
  for (const auto& [topic, facts] : metadata.topics)
    if (facts && (topic == state_topic || topic.starts_with(options.prefix + ".")))
      for (const kafka::PartitionFacts& partition : facts->partitions) partitions.insert({topic, partition.index});
  EarlierEvents events{.has_transforms = worker.has_transforms()};
  if (!partitions.empty()) {
    for (const auto& [partition, end] : admin.list_offsets(partitions, kafka::latest)) {
      if (!end && end.error().is_transient()) return kafka_error(lookup, end.error());
      if (end && *end > 0) events.topics.insert(partition.topic);
    }
  }
  const auto own = worker.other_connector(context.connector_name());
  if (!own) return retriable(own.error().text);
  events.has_run = events.topics.erase(state_topic) > 0 || !own->topics.empty();
  return events;
}

void EarlierRows::on_first_offset(const EarlierEvents& events, std::span<const CapturedTable> tables, Log log,
                                  const std::function<bool(const std::string&)>& is_captured, Gaps& gaps) {
  const Options& options = gaps.options();
  std::set<std::string> other_topics = events.topics;
  for (const auto& [name, read, exists] : tables) {
    other_topics.erase(options.topic_of(name));
    if (!events.may_have(name, options)) continue;
    const bool is_replaced =
        events.has_run && read == InSnapshot::yes && may_replace(name, TableEvent::doubtful_rows, options);
    if (events.has_run) stale_.insert(name);
    if (!is_replaced && log == Log::lost)
      gaps.add(name, TableEvent::doubtful_rows,
               fmt::format("{} has events from before the connector started without a stored offset (its topic has "
                           "records of an earlier run). Changes between the two runs were not captured, so consumers "
                           "may miss changes or keep rows that were deleted",
                           name));
  }
  if (log == Log::complete) return;
  for (const std::string& topic : other_topics)
    if (const std::string name = topic.substr(options.prefix.size() + 1);
        std::ranges::count(name, '.') == 1 && is_captured(name))
      gaps.add(name, TableEvent::dropped,
               name +
                   " has events from before the connector started without a stored offset (its topic has records of an "
                   "earlier run), and no longer exists in the database, so consumers may keep the rows of the dropped "
                   "table");
}

TaskResult<bool> EarlierRows::on_lost_log(const CapturedTable& table, Gaps& gaps) {
  HW_ASSIGN(const bool removes_rows, gaps.on_lost_log(table.name, table.read));
  if (!removes_rows || !table.exists || gaps.options().merges_topics) return removes_rows;
  stale_.insert(table.name);
  return false;
}

bool EarlierRows::replaces(const std::string& table, HasKey key, Gaps& gaps) const {
  const Options& options = gaps.options();
  const bool is_stale = stale_.contains(table);
  if (is_stale && may_replace(table, TableEvent::doubtful_rows, options)) return true;
  if (key == HasKey::yes || !options.is_copy || !(is_stale || is_repeated_)) return false;
  if (may_replace(table, TableEvent::repeated_rows, options)) return true;
  gaps.add(table, TableEvent::repeated_rows, Repeats::describe(table));
  return false;
}

}  // namespace highwater::connect::capture
