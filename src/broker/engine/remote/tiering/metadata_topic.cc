#include "broker/engine/remote/tiering/metadata_topic.h"

#include <fmt/format.h>

#include <algorithm>

#include "common/foundation/base/backoff.h"
#include "common/protocol/messages/create_topics_request.h"
#include "common/protocol/messages/create_topics_response.h"

namespace highwater::engine {

namespace {

// About six seconds: enough for an election.
constexpr std::int32_t attempts_max = 12;
constexpr Duration first_pause = Duration::from_ms(20);
constexpr Duration longest_pause = Duration::from_seconds(1);
constexpr Duration creation_timeout = Duration::from_seconds(30);
constexpr std::string_view topic_key_prefix = "rlmm.config.remote.log.metadata.topic.";
constexpr api::ErrorCode leader_changed = api::ErrorCode::not_leader_or_follower;

std::string_view advice_on(api::ErrorCode error) {
  return error == api::ErrorCode::topic_authorization_failed
             ? " (the brokers' principal needs CREATE, READ and WRITE on that topic)"
             : "";
}

std::unexpected<Failure> request_failure(std::string_view verb, std::int32_t index, NodeId leader,
                                         api::ErrorCode error) {
  return failure(fmt::format("{} {}-{} on broker {} failed with {}{}", verb, tiering::metadata_topic, index, leader,
                             api::error_name(error), advice_on(error)));
}

}  // namespace

RemoteMetadataTopic::RemoteMetadataTopic(Deps deps, configs::RemoteMetadataTopicSettings settings,
                                         RemoteMetadataClient::Options options)
    : deps_(std::move(deps)),
      settings_(settings),
      client_(deps_.reactor, deps_.image, std::move(options)),
      tasks_(deps_.reactor.ready()) {}

std::int32_t RemoteMetadataTopic::index_of(const TopicPartition& partition) const {
  return tiering::metadata_partition_of(partition, settings_.num_partitions);
}

const metadata::TopicImage* RemoteMetadataTopic::usable_topic() const {
  const metadata::TopicImage* topic = deps_.image->find_topic(tiering::metadata_topic);
  return topic != nullptr && std::cmp_equal(topic->partitions.size(), settings_.num_partitions) ? topic : nullptr;
}

void RemoteMetadataTopic::on_topic_change() {
  const metadata::TopicImage* topic = usable_topic();
  const Uuid id = topic != nullptr ? topic->id : Uuid();
  const bool is_other = std::exchange(topic_id_, id) != id;
  for (auto& [index, reader] : readers_) {
    if (is_other && reader.state.position(Cursor::tail) > 0)
      restart(index, "the remote log metadata topic was deleted or recreated, or its partition count has changed");
    if (const Leader leader = leader_of(index); std::exchange(reader.leader, leader) != leader) {
      fail_waiters(reader, fmt::format("the leader of {}-{} has changed", tiering::metadata_topic, index));
      reader.rests_until = {};
    }
    start_reading(index);
  }
}

void RemoteMetadataTopic::track(const TopicPartition& partition) {
  tracked_.insert(partition);
  state_of(partition).track(partition);
  start_reading(index_of(partition));
}

void RemoteMetadataTopic::untrack(const TopicPartition& partition) {
  tracked_.erase(tracked_.find(partition));
  if (!tracked_.contains(partition)) state_of(partition).untrack(partition);
}

void RemoteMetadataTopic::watch(std::set<std::int32_t> partitions) {
  watched_ = std::move(partitions);
  for (const std::int32_t index : watched_) start_reading(index);
}

const tiering::SegmentIndex* RemoteMetadataTopic::find_index(const TopicPartition& partition) const {
  const auto reader = readers_.find(index_of(partition));
  return reader == readers_.end() ? nullptr : reader->second.state.find_index(partition);
}

// Creates the topic if it is missing.
Result<RemoteMetadataTopic::Leader> RemoteMetadataTopic::find_leader(std::int32_t index) {
  const metadata::TopicImage* topic = deps_.image->find_topic(tiering::metadata_topic);
  if (topic == nullptr) {
    if (deps_.reactor.now() >= next_creation_ && !std::exchange(is_creating_, true)) tasks_.spawn(create_topic());
    return failure(fmt::format("{} does not exist{}", tiering::metadata_topic, creation_problem_));
  }
  if (usable_topic() == nullptr)
    return failure(fmt::format("{} has {} partitions, but {}num.partitions is {}", tiering::metadata_topic,
                               topic->partitions.size(), topic_key_prefix, settings_.num_partitions));
  const Leader leader = leader_of(index);
  if (leader.node == no_node) return failure(fmt::format("{}-{} has no leader", tiering::metadata_topic, index));
  return leader;
}

RemoteMetadataTopic::Leader RemoteMetadataTopic::leader_of(std::int32_t index) const {
  const metadata::TopicImage* topic = usable_topic();
  const metadata::PartitionImage* partition = topic != nullptr ? topic->find_partition(index) : nullptr;
  return partition != nullptr ? Leader{topic->id, partition->leader, partition->leader_epoch} : Leader();
}

io::Task<void> RemoteMetadataTopic::create_topic() {
  messages::CreateTopicsRequest request;
  request.timeout_ms = static_cast<std::int32_t>(creation_timeout.ms());
  auto& topic = request.topics.emplace_back();
  topic.name = tiering::metadata_topic;
  topic.num_partitions = settings_.num_partitions;
  topic.replication_factor = settings_.replication_factor;
  topic.configs.push_back({"cleanup.policy", "delete"});
  topic.configs.push_back({"min.insync.replicas", std::to_string(settings_.min_isr)});
  topic.configs.push_back({"remote.storage.enable", "false"});
  topic.configs.push_back({"retention.bytes", "-1"});
  topic.configs.push_back({"retention.ms", std::to_string(settings_.retention_ms)});
  ControllerCaller caller;
  caller.deadline = deps_.reactor.now() + creation_timeout;
  const auto response = co_await deps_.controller.ask<messages::CreateTopicsResponse>(request, std::move(caller));
  is_creating_ = false;
  next_creation_ = deps_.reactor.now() + first_pause;
  creation_problem_.clear();
  for (const auto& result : response.topics) {
    const api::ErrorCode error = api::error_from_wire(result.error_code);
    if (error == api::ErrorCode::none || error == api::ErrorCode::topic_already_exists) continue;
    next_creation_ = deps_.reactor.now() + longest_pause;
    creation_problem_ = fmt::format(" and cannot be created: {}",
                                    result.error_message ? result.error_message->view() : api::error_text(error));
    creation_problem_ += advice_on(error);
    if (error == api::ErrorCode::invalid_replication_factor)
      creation_problem_ += fmt::format(" Start more brokers, or lower {}replication.factor", topic_key_prefix);
  }
}

// False after the last attempt.
io::Task<bool> RemoteMetadataTopic::back_off(std::int32_t failures) {
  if (failures == attempts_max) {
    ++deps_.counters.metadata_errors;
    co_return false;
  }
  const Duration pause = exponential_backoff(first_pause, longest_pause, failures, deps_.reactor.random());
  co_await deps_.reactor.sleep_until(deps_.reactor.now() + pause);
  co_return true;
}

io::Task<Result<void>> RemoteMetadataTopic::load(TopicPartition partition) {
  for (std::int32_t failures = 1;; ++failures) {
    auto loaded = co_await try_load(partition);
    if (loaded.has_value()) co_return loaded;
    const bool goes_on = co_await back_off(failures);
    if (!goes_on) co_return loaded;
  }
}

// A fetch would not do: the high watermark of a new leader may lag, which only ListOffsets reports (KIP-207).
io::Task<Result<void>> RemoteMetadataTopic::try_load(TopicPartition partition) {
  const std::int32_t index = index_of(partition);
  Reader& reader = readers_[index];
  const std::uint64_t restarts = reader.state.restarts();
  const Result<Leader> leader = find_leader(index);
  if (!leader.has_value()) co_return std::unexpected(leader.error());
  const OffsetResult end = co_await client_.offsets().latest(leader->node, std::string(tiering::metadata_topic), index);
  if (end.error != api::ErrorCode::none) co_return request_failure("reading", index, leader->node, end.error);
  Result<void> reached = co_await reach(index, *leader, end.offset);
  while (reached.has_value() && !reader.state.is_at_tail(partition)) {
    if (!is_leader(index, *leader)) co_return request_failure("reading", index, leader->node, leader_changed);
    auto [promise, future] = deps_.reactor.make_future<Result<void>>();
    reader.leader = *leader;
    reader.replay_waiters.push_back(std::move(promise));
    start_reading(index);
    if (!reader.state.is_at_tail(partition)) reached = co_await std::move(future);
  }
  if (!reached.has_value()) co_return reached;
  if (reader.state.restarts() != restarts) co_return request_failure("reading", index, leader->node, leader_changed);
  if (reader.log_start > std::max(reader.state.superseded_end(), reader.reported_start)) {
    reader.reported_start = reader.log_start;
    deps_.logger.warn(
        "{}-{} begins at offset {}: its earlier records were deleted, so the remote segments that only they described "
        "are unknown",
        tiering::metadata_topic, index, reader.log_start);
  }
  reader.state.finish_load(partition);
  co_return reached;
}

io::Task<Result<void>> RemoteMetadataTopic::write(tiering::NamedPartition partition,
                                                  std::vector<tiering::SegmentChange> changes,
                                                  std::optional<Uuid> only_topic) {
  RemoteMetadataClient::Append append;
  append.partition = index_of(partition.id);
  for (const tiering::SegmentChange& change : changes) append.values.push_back(encode_record(partition, change));
  for (std::int32_t failures = 1;; ++failures) {
    const metadata::TopicImage* topic = usable_topic();
    if (only_topic.has_value() && topic != nullptr && topic->id != *only_topic)
      co_return failure(fmt::format("{} was deleted and created again", tiering::metadata_topic));
    auto written = co_await try_write(append);
    if (written.has_value()) co_return written;
    const bool goes_on = co_await back_off(failures);
    if (!goes_on) co_return written;
  }
}

io::Task<Result<void>> RemoteMetadataTopic::try_write(RemoteMetadataClient::Append append) {
  const std::int32_t index = append.partition;
  const Result<Leader> leader = find_leader(index);
  if (!leader.has_value()) co_return std::unexpected(leader.error());
  append.topic = leader->topic;
  const RemoteMetadataClient::Appended end = co_await client_.append(leader->node, std::move(append));
  if (!end.has_value()) co_return request_failure("writing to", index, leader->node, end.error());
  auto reached = co_await reach(index, *leader, *end);
  co_return reached;
}

// Under another leader the log might never reach `end`, so a change of leader fails the wait.
io::Task<Result<void>> RemoteMetadataTopic::reach(std::int32_t index, Leader asked, Offset end) {
  Reader& reader = readers_[index];
  if (!is_leader(index, asked)) co_return request_failure("reading", index, asked.node, leader_changed);
  if (reader.state.position(Cursor::tail) >= end) co_return Result<void>();
  auto [promise, future] = deps_.reactor.make_future<Result<void>>();
  reader.leader = asked;
  reader.tail_waiters.emplace(end, std::move(promise));
  auto reached = co_await std::move(future);
  co_return reached;
}

}  // namespace highwater::engine
