#include "connect/runtime/tasks/topic_histories.h"

#include <algorithm>
#include <utility>

#include "common/foundation/base/try.h"
#include "common/foundation/base/whole_number.h"
#include "connect/api/change_headers.h"
#include "connect/api/clocks.h"
#include "connect/runtime/tasks/truncate_events.h"
#include "serde/cdc/compaction.h"

namespace highwater::connect {
namespace {

constexpr std::int64_t policy_lifetime_ms = 60'000;
constexpr std::int64_t removal_interval_ms = 600'000;
constexpr std::size_t max_stored_truncates = 32;  // of a topic

Json new_topics_key() { return Json::object({{"new_topics", true}}); }

}  // namespace

TaskResult<> TopicHistories::start(IsNew is_new) {
  const kafka::BlockingScope scope;
  const auto stored = environment_.offsets.read(owner());
  if (!stored) return retriable("Reading the offsets failed: " + stored.error().text);
  uncommitted_.clear();
  truncates_.clear();
  removal_due_ms_ = 0;
  for (const auto& [id, entry] : *stored) {
    if (entry.partition.contains("compacted_topic"))
      created_compacted_.insert(entry.partition["compacted_topic"].text());
    const Json list = Json::parse(entry.offset["truncates"].text()).value_or(Json());
    for (const Json& item : list.items())
      add(truncates_[entry.partition["kafka_topic"].text()], {item.at(0).as_int().value_or(0), item.at(1).text()});
  }
  bounds_new_topics_ = stored->contains(partition_id(new_topics_key()));
  if (bounds_new_topics_ || is_new == IsNew::no) return {};
  const SourceOffset entry{new_topics_key(), Json::object({{"bounded", true}})};
  if (const auto written = environment_.offsets.write(owner(), {&entry, 1}); !written)
    return retriable("Storing the offsets failed: " + written.error().text);
  bounds_new_topics_ = true;
  return {};
}

TaskResult<kafka::Admin*> TopicHistories::admin() {
  if (!admin_) {
    HW_ASSIGN(admin_, open_task_admin(runner_.config().producer, environment_.runtime, probe_timeout));
  }
  return &*admin_;
}

bool TopicHistories::create(kafka::NewTopic topic, RowKey key, const kafka::Config& client) {
  if (!bounds_new_topics_ || !has_topic_for_each_table(runner_.config())) return false;
  bound_history(topic, key);
  if (!topic.settings.contains(cdc::history_setting)) return false;
  const kafka::BlockingScope scope;
  const auto producers = admin();
  if (!producers) return false;
  const auto existing = (*producers)->describe_topic(topic.name);
  if (existing || (!is_unknown_topic(existing.error()) && !existing.error().is_transient())) return false;
  // A user who cannot see that the topic is compacted would send records that it refuses.
  if (const auto seen = (*producers)->describe_settings(kafka::Owner::topic, topic.name);
      key == RowKey::yes && !seen && !is_unknown_topic(seen.error())) {
    const SourceOffset entry{Json::object({{"compacted_topic", topic.name}}), Json::object({{"bounded", true}})};
    if (!environment_.offsets.write(owner(), {&entry, 1})) return false;
    created_compacted_.insert(topic.name);
  }
  if (const auto created = ensure_topic(client, environment_.runtime, topic); !created) {
    runner_.log().warn("Cannot create topic {} with a bounded history: {}", topic.name, created.error().text);
    return false;
  }
  // Some brokers may not know the topic yet.
  kafka::Settings settings;
  for (const auto& [name, value] : topic.settings)
    settings[name] = {.value = value, .source = kafka::SettingSource::topic};
  policies_[topic.name] = policy_from(std::move(settings));
  return true;
}

// -- Policies --

TopicHistories::Policy TopicHistories::policy_from(kafka::Settings settings) {
  const std::string cleanup = settings["cleanup.policy"].value.value_or("");
  const kafka::Setting& history = settings[cdc::history_setting];
  return {.is_compacted = cleanup.contains("compact"),
          .removes_truncated = cleanup.contains("delete") && settings["retention.ms"].value == "-1" &&
                               history.source == kafka::SettingSource::topic,
          .history_ms = whole_number<std::int64_t>(history.value.value_or("")).value_or(0),
          .read_ms = monotonic_ms()};
}

TaskResult<TopicHistories::Policy> TopicHistories::policy_of(const std::string& topic, Age age) {
  const auto known = policies_.find(topic);
  const bool may_be_old = known != policies_.end() && age == Age::recent;
  if (may_be_old && monotonic_ms() < known->second.read_ms + policy_lifetime_ms) return known->second;
  const kafka::BlockingScope scope;
  HW_ASSIGN(kafka::Admin* const producers, admin());
  auto settings = producers->describe_settings(kafka::Owner::topic, topic);
  if (settings) return policies_[topic] = policy_from(std::move(*settings));
  if (settings.error().is_transient() && !is_unknown_topic(settings.error()) && !may_be_old)
    return lookup_error(topic, settings.error());
  Policy& policy = policies_[topic];
  if (created_compacted_.contains(topic)) policy = {.is_compacted = true, .history_ms = default_history_ms};
  policy.read_ms = monotonic_ms();
  return policy;
}

TaskResult<bool> TopicHistories::is_compacted(const std::string& topic, Age age) {
  HW_ASSIGN(const Policy policy, policy_of(topic, age));
  return policy.is_compacted;
}

std::optional<Milliseconds> TopicHistories::compaction_lag(const std::string& topic) {
  const TaskResult<Policy> found = policy_of(topic, Age::recent);
  // A needless read does no harm, and the next row does not wait for Kafka again.
  const Policy policy =
      found ? *found
            : policies_[topic] = {.is_compacted = true, .history_ms = default_history_ms, .read_ms = monotonic_ms()};
  return policy.is_compacted ? std::optional(Milliseconds(policy.history_ms)) : std::nullopt;
}

// -- Truncates --

// Of a day's events, the first and the last suffice.
void TopicHistories::add(Truncates& truncates, Truncate truncate) {
  const std::size_t count = truncates.size();
  if (count == max_stored_truncates || (count > 1 && truncate.time_ms - truncates[count - 2].time_ms < day_ms))
    truncates.pop_back();
  truncates.push_back(std::move(truncate));
}

void TopicHistories::on_truncate(const Record& event, std::int64_t now_ms) {
  const auto ends = std::ranges::find(event.headers, partition_ends_header, &Header::key);
  if (ends != event.headers.end() && value_or_default(policies_, event.topic).removes_truncated &&
      has_topic_for_each_table(runner_.config()))
    add(uncommitted_[event.topic], {now_ms, std::string(ends->value.value.as_string())});
}

void TopicHistories::on_committed() {
  for (auto& [topic, truncates] : std::exchange(uncommitted_, {})) {
    for (Truncate& truncate : truncates) add(truncates_[topic], std::move(truncate));
    unstored_.insert(topic);
  }
  store_changes();
}

void TopicHistories::store_changes() {
  if (unstored_.empty()) return;
  std::vector<SourceOffset> changes;
  for (const std::string& topic : unstored_) {
    const Json list = json_array(value_or_default(truncates_, topic),
                                 [](const Truncate& one) { return Json::array({one.time_ms, one.ends}); });
    changes.push_back({Json::object({{"kafka_topic", topic}}),
                       list.items().empty() ? Json() : Json::object({{"truncates", list.dump()}})});
  }
  if (blocking([&] { return environment_.offsets.write(owner(), changes); })) unstored_.clear();
}

void TopicHistories::remove_truncated() {
  if (truncates_.empty() || monotonic_ms() < removal_due_ms_) return;
  removal_due_ms_ = monotonic_ms() + removal_interval_ms;
  const kafka::BlockingScope scope;
  for (auto& [topic, truncates] : truncates_) {
    const TaskResult<> removed = remove_truncated(topic, truncates);
    if (!removed && removed.error().is_retriable()) break;
    if (!removed && warned_.insert(topic).second)
      runner_.log().warn("Topic {} keeps the events of truncated rows. {}", topic, removed.error().text);
  }
  std::erase_if(truncates_, [](const auto& entry) { return entry.second.empty(); });
  store_changes();
}

TaskResult<> TopicHistories::remove_truncated(const std::string& topic, Truncates& truncates) {
  HW_ASSIGN(const Policy policy, policy_of(topic, Age::current));
  const std::int64_t now_ms = wall_clock_ms();
  const auto young =
      std::ranges::find_if(truncates, [&](const Truncate& one) { return now_ms - one.time_ms < policy.history_ms; });
  if (young == truncates.begin()) return {};
  HW_ASSIGN(kafka::Admin* const producers, admin());
  const auto facts = producers->describe_topic(topic);
  if (!facts && !is_unknown_topic(facts.error())) return kafka_error("Looking up the topic", facts.error());
  const std::optional<cdc::PartitionEnds> ends = cdc::parse_partition_ends(std::prev(young)->ends);
  kafka::Offsets below;
  // The offsets are of no other topic of that name.
  if (facts && ends && !facts->id.empty() && ends->topic_id == facts->id && policy.removes_truncated &&
      has_topic_for_each_table(runner_.config())) {
    for (std::int32_t index = 0; const std::int64_t end : ends->offsets) below[{topic, index++}] = end;
  }
  if (!below.empty()) {
    if (const auto removed = producers->delete_records(below); !removed)
      return kafka_error("Removing them, which needs the right to delete the topic,", removed.error());
  }
  truncates.erase(truncates.begin(), young);
  unstored_.insert(topic);
  return {};
}

}  // namespace highwater::connect
