#include "sql/runtime/cluster.h"

#include <fmt/core.h>
#include <highwater/runtime.h>

#include <algorithm>
#include <utility>

#include "common/foundation/base/cache_capacity.h"
#include "common/foundation/base/whole_number.h"
#include "common/io/linux/clock.h"
#include "common/io/linux/wait.h"
#include "common/protocol/api/error_code.h"
#include "serde/cdc/compaction.h"
#include "service/host/cluster_user.h"
#include "sql/formats/schemas.h"
#include "sql/runtime/capture_sample.h"
#include "sql/runtime/event_time.h"
#include "sql/types/microseconds.h"

namespace highwater::sql {
namespace {

constexpr std::size_t max_cached_users = 64;
constexpr const char* compaction_lag_key = "min.compaction.lag.ms";
constexpr std::int64_t max_history_ms = std::int64_t{36'500} * 86'400'000;  // stands for no limit
constexpr std::int64_t week_ms = std::int64_t{7} * 86'400'000;
constexpr const char* future_limit_key = "message.timestamp.after.max.ms";

bool has_code(const kafka::Error& error, api::ErrorCode code) { return error.code == api::wire_code(code); }

}  // namespace

std::unexpected<Error> cluster_error(std::string_view context, const kafka::Error& error) {
  using enum api::ErrorCode;
  using Kind = kafka::Error::Kind;
  ErrorKind kind = ErrorKind::unavailable;
  if (error.kind == Kind::refused || error.kind == Kind::config || error.kind == Kind::damaged)
    kind = ErrorKind::invalid;
  for (const auto code : {topic_authorization_failed, group_authorization_failed, cluster_authorization_failed,
                          transactional_id_authorization_failed, sasl_authentication_failed})
    if (has_code(error, code)) kind = ErrorKind::denied;
  return std::unexpected(Error{kind, fmt::format("{}: {}", context, error.text)});
}

bool is_unknown_topic(const kafka::Error& error) { return has_code(error, api::ErrorCode::unknown_topic_or_partition); }

SqlResult<void> require(const services::User& user, api::AclOperation operation, std::string_view topic) {
  const services::Permission permission{operation, api::AclResource::topic, topic};
  const Result<bool> allowed = user.may(permission);
  if (!allowed) return unavailable(allowed.error().text);
  if (*allowed) return {};
  return std::unexpected(Error{ErrorKind::denied, services::denial_message(user, permission)});
}

kafka::Partitions all_partitions(const std::string& topic, std::int64_t count) {
  kafka::Partitions partitions;
  for (std::int32_t index = 0; index < count; ++index) partitions.insert({topic, index});
  return partitions;
}

kafka::Record as_record(const InsertedRecord& record, const KeyPlacer& placer) {
  return {.topic = record.topic,
          .key = record.key,
          .value = record.value,
          .partition = placer.partition_of(record.key),
          .timestamp = record.timestamp};
}

SqlResult<ClientsPtr> Clients::open(kafka::Config config, const kafka::Runtime& runtime) {
  config.insert({{"default.api.timeout.ms", "15000"}, {"max.block.ms", "15000"}, {"linger.ms", "1"}});
  // Otherwise a producer's periodic metadata request recreates a deleted topic.
  config["allow.auto.create.topics"] = "false";
  auto admin = kafka::Admin::open(config, runtime);
  if (!admin) return cluster_error("Cannot create a client", admin.error());
  return std::make_shared<Clients>(std::move(config), runtime, std::move(*admin));
}

SqlResult<ProducerPtr> Clients::producer_for(const std::string& topic) {
  const auto facts = admin_.describe_topic(topic);
  if (!facts) return cluster_error(fmt::format("Cannot write to topic '{}'", topic), facts.error());
  const std::pair identity(facts->id, facts->partitions.size());
  ProducerPtr replaced;  // closed after the lock is released
  const std::lock_guard lock(mutex_);
  if (!producer_ || produced_.emplace(topic, identity).first->second != identity) {
    auto opened = kafka::Producer::open(config_, runtime_);
    if (!opened) return cluster_error("Cannot create a producer", opened.error());
    const auto close = [](kafka::Producer* producer) {
      producer->close(kafka::Milliseconds(1000));
      delete producer;
    };
    replaced = std::exchange(producer_, ProducerPtr(new kafka::Producer(std::move(*opened)), close));
    produced_ = {{topic, identity}};
  }
  return producer_;
}

KeyPlacer Clients::placer_for(const Source& target) {
  if (target.derived || target.window || target.columns_of(RecordPart::key).empty()) return {};
  const auto facts = admin_.describe_topic(target.topic);
  if (!facts || facts->partitions.size() < 2) return {};
  const std::pair identity(facts->id, facts->partitions.size());
  std::unique_lock lock(mutex_);
  const std::int64_t now = io::read_monotonic().nanoseconds;
  std::erase_if(placers_, [now](const auto& entry) { return entry.second.expires_at <= now; });
  if (const auto known = placers_.find(identity); known != placers_.end()) return known->second.placer;
  lock.unlock();
  const KeyPlacer placer = sample_key_placer(*this, target.topic);
  lock.lock();
  placers_[identity] = {placer, io::deadline_after(kafka::Milliseconds(2'000)).nanoseconds};
  return placer;
}

SqlResult<kafka::Partitions> Clients::partitions_of(const std::string& topic) {
  const auto facts = admin_.describe_topic(topic);
  if (!facts) return cluster_error(fmt::format("Cannot read topic '{}'", topic), facts.error());
  return all_partitions(topic, std::ssize(facts->partitions));
}

// The id is read first, so that a topic which is replaced meanwhile counts as recreated.
SqlResult<std::map<kafka::Partition, kafka::Position>> Clients::end_of(const std::string& topic, std::int64_t end) {
  const auto facts = admin_.describe_topic(topic);
  if (!facts) return cluster_error(fmt::format("Cannot read topic '{}'", topic), facts.error());
  HW_ASSIGN(kafka::Consumer consumer, open_consumer());
  const auto ends = consumer.offsets_for(all_partitions(topic, std::ssize(facts->partitions)), end);
  if (!ends) return cluster_error(fmt::format("Cannot find the end of topic '{}'", topic), ends.error());
  std::map<kafka::Partition, kafka::Position> positions;
  for (const auto& [partition, offset] : *ends) positions[partition] = {facts->id, offset};
  return positions;
}

SqlResult<kafka::Consumer> Clients::open_consumer(kafka::Config overrides) const {
  kafka::Config own = std::move(overrides);
  own.insert(config_.begin(), config_.end());
  own.insert({{"isolation.level", "read_committed"},
              {"auto.offset.reset", "earliest"},
              {"fetch.max.bytes", "2097152"},
              {"max.poll.records", "5000"}});
  auto consumer = kafka::Consumer::open(own, runtime_);
  if (!consumer) return cluster_error("Cannot create a consumer", consumer.error());
  return std::move(*consumer);
}

kafka::Result<kafka::Producer> Clients::open_producer(kafka::Config overrides) const {
  overrides.insert(config_.begin(), config_.end());
  return kafka::Producer::open(overrides, runtime_);
}

kafka::Result<kafka::Offsets> Clients::stable_ends(const kafka::Partitions& partitions) {
  std::unique_lock lock(mutex_);
  std::unique_ptr<kafka::Consumer> lister = std::move(idle_lister_);
  lock.unlock();
  if (!lister) {
    SqlResult<kafka::Consumer> opened = open_consumer();
    if (!opened) return std::unexpected(kafka::Error{.text = opened.error().text});
    lister = std::make_unique<kafka::Consumer>(std::move(*opened));
  }
  kafka::Result<kafka::Offsets> ends = lister->offsets_for(partitions, kafka::latest);
  lock.lock();
  if (ends) lister.swap(idle_lister_);
  lock.unlock();  // before a consumer is closed
  return ends;
}

SqlResult<ClientsPtr> ClientCache::of(const services::User& user) {
  ClientsPtr evicted;  // closed after the lock is released
  const std::lock_guard lock(mutex_);
  if (!entries_.contains(user.id())) {
    if (entries_.size() >= cache_capacity(max_cached_users)) {
      const auto oldest =
          std::ranges::min_element(entries_, {}, [](const auto& entry) { return entry.second.last_use; });
      evicted = entries_.extract(oldest).mapped().clients;
    }
    HW_ASSIGN(ClientsPtr clients, Clients::open(user.client_config(config_), runtime_));
    entries_[user.id()].clients = std::move(clients);
  }
  Entry& entry = entries_[user.id()];
  entry.last_use = ++uses_;
  return entry.clients;
}

void ClientCache::clear() {
  std::map<std::string, Entry> evicted;  // closed after the lock is released
  const std::lock_guard lock(mutex_);
  evicted.swap(entries_);
}

SqlResult<std::optional<TopicSettings>> ClusterEnvironment::describe_topic(const std::string& name) {
  if (deleted_.contains(name)) return std::nullopt;
  if (const auto created = created_.find(name); created != created_.end()) return TopicSettings{created->second};
  const auto facts = admin_.describe_topic(name);
  if (!facts && is_unknown_topic(facts.error())) return std::nullopt;
  if (!facts) return cluster_error(fmt::format("Cannot describe topic '{}'", name), facts.error());
  TopicSettings settings{.partitions = static_cast<std::int32_t>(facts->partitions.size()), .id = facts->id};
  if (!facts->partitions.empty()) settings.replicas = static_cast<std::int32_t>(facts->partitions[0].replicas.size());
  // Without DESCRIBE_CONFIGS the retention stays unknown.
  auto config = admin_.describe_settings(kafka::Owner::topic, name);
  if (!config) return settings;
  const auto text = [&](const char* key) { return (*config)[key].value.value_or(""); };
  settings.retention_ms = whole_number<std::int64_t>(text("retention.ms"));
  settings.cleanup_policy = text("cleanup.policy");
  const std::int64_t history = settings.cleanup_policy.contains("compact")
                                   ? whole_number<std::int64_t>(text(compaction_lag_key)).value_or(0)
                                   : settings.retention_ms.value_or(0);
  settings.history_ms = history < 0 ? max_history_ms : std::min(history, max_history_ms);
  settings.is_bounded = settings.retention_ms == -1 && text("retention.bytes") == "-1" &&
                        (*config)[cdc::history_setting].source == kafka::SettingSource::topic;
  return settings;
}

SqlResult<std::optional<TopicExtent>> ClusterEnvironment::describe_extent(const std::string& name,
                                                                          std::int64_t age_ms) {
  if (deleted_.contains(name)) return std::nullopt;
  const auto facts = admin_.describe_topic(name);
  if (!facts && is_unknown_topic(facts.error())) return std::nullopt;
  const std::string context = fmt::format("Cannot describe topic '{}'", name);
  if (!facts) return cluster_error(context, facts.error());
  const kafka::Partitions partitions = all_partitions(name, std::ssize(facts->partitions));
  const auto starts = admin_.list_offsets(partitions, kafka::earliest);
  const auto ends = admin_.list_offsets(partitions, kafka::latest);
  const auto newer = admin_.list_offsets(partitions, std::max<std::int64_t>(io::read_wall().ms - age_ms, 0));
  TopicExtent extent{.id = facts->id};
  for (const kafka::Partition& partition : partitions) {
    for (const auto* listed : {&starts, &ends, &newer})
      if (const auto& offset = listed->at(partition); !offset) return cluster_error(context, offset.error());
    extent.starts.push_back(*starts.at(partition));
    extent.ends.push_back(*ends.at(partition));
    const std::int64_t first_newer = *newer.at(partition);
    extent.has_newer = extent.has_newer || first_newer >= 0;
    extent.has_older = extent.has_older || (first_newer >= 0 ? first_newer : extent.ends.back()) > extent.starts.back();
  }
  return extent;
}

SqlResult<void> ClusterEnvironment::create_topic(const std::string& name, const TopicSettings& settings) {
  kafka::NewTopic topic{.name = name, .partitions = settings.partitions};
  if (settings.replicas > 0) topic.replicas = static_cast<std::int16_t>(settings.replicas);
  if (settings.retention_ms) topic.settings["retention.ms"] = std::to_string(*settings.retention_ms);
  if (!settings.cleanup_policy.empty()) topic.settings["cleanup.policy"] = settings.cleanup_policy;
  // Sources without retention let a later lookup compute the table again, so it need not keep its versions as long.
  const std::int64_t lag =
      settings.history_ms < max_history_ms ? settings.history_ms : settings.history_ms - max_history_ms + week_ms;
  if (lag > 0) topic.settings[compaction_lag_key] = std::to_string(lag);
  // It covers wrong time zones. A later timestamp would keep its segment, and all after it, for that much longer.
  if (settings.is_result) topic.settings[future_limit_key] = std::to_string(week_ms);
  auto created = admin_.create_topic(topic);
  // The brokers' max.compaction.lag.ms or their policy takes precedence, and older ones lack the second setting.
  for (const char* key : {compaction_lag_key, future_limit_key}) {
    const bool is_refused = !created && (has_code(created.error(), api::ErrorCode::invalid_config) ||
                                         has_code(created.error(), api::ErrorCode::policy_violation));
    if (is_refused && topic.settings.erase(key) > 0) created = admin_.create_topic(topic);
  }
  if (!created && !has_code(created.error(), api::ErrorCode::topic_already_exists))
    return cluster_error(fmt::format("Cannot create topic '{}'", name), created.error());
  wait_until(name, Presence::present);
  return {};
}

std::int64_t ClusterEnvironment::now_ms() const { return io::read_wall().ms; }

SqlResult<std::optional<Columns>> ClusterEnvironment::captured_columns(const Source& source) {
  HW_ASSIGN(const std::optional<TopicExtent> extent, describe_extent(source.topic, 0));
  if (!extent || extent->starts == extent->ends) return columns_as_registered(source, registry_);
  return sample_captured_columns(clients_, source, *extent, registry_);
}

SqlResult<bool> ClusterEnvironment::has_lost_only_truncated(const Source& source) {
  HW_ASSIGN(const std::optional<TopicExtent> extent, describe_extent(source.topic, 0));
  if (!extent || std::ranges::all_of(extent->starts, [](std::int64_t start) { return start == 0; })) return true;
  return begins_with_truncate(clients_, source, *extent);
}

SqlResult<void> ClusterEnvironment::check_captured_keys(const Source& source) {
  HW_ASSIGN(const std::optional<TopicExtent> extent, describe_extent(source.topic, 0));
  if (!extent || extent->starts == extent->ends) return {};
  return check_sampled_keys(clients_, source, *extent, registry_);
}

std::int64_t ClusterEnvironment::event_time_delay_ms(const Source& source) {
  return sample_event_time_delay(clients_, source, registry_);
}

SqlResult<void> ClusterEnvironment::delete_topic(const Source& source) {
  const std::string context = fmt::format("{} was dropped, but ", quote_identifier(source.name));
  if (const auto deleted = admin_.delete_topic(source.topic); !deleted && !is_unknown_topic(deleted.error()))
    return cluster_error(context + "its topic was not deleted", deleted.error());
  wait_until(source.topic, Presence::absent);
  for (const RecordPart part : {RecordPart::key, RecordPart::value}) {
    if (!registry_ || !uses_registry(source.format_of(part).kind)) continue;
    const auto removed = registry_->remove_subject(source.subject(part));
    if (!removed && removed.error().kind != serde::Error::Kind::not_found)
      return invalid(
          fmt::format("{}subject '{}' was not deleted: {}", context, source.subject(part), removed.error().text));
  }
  return {};
}

void ClusterEnvironment::wait_until(const std::string& topic, Presence wanted) {
  const bool exists = wanted == Presence::present;
  const kafka::BlockingScope blocking;
  const Instant deadline = io::deadline_after(kafka::Milliseconds(5000));
  while (admin_.describe_topic(topic).has_value() != exists && !io::has_passed(deadline))
    io::wait_until(io::deadline_after(kafka::Milliseconds(20)));
}

}  // namespace highwater::sql
