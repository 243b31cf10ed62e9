// Restarts a follower behind the records that its leader has only in remote storage (KIP-405, KIP-1023). The store is
// read in a task of its own, so that the other partitions are fetched meanwhile. Kafka: TierStateMachine.
#include <algorithm>
#include <cstddef>
#include <map>
#include <string>
#include <string_view>
#include <utility>

#include "broker/engine/replication/fetcher/leader_loop.h"
#include "broker/engine/replication/partition/hosted_partitions.h"
#include "broker/engine/replication/partition/remote_copies.h"
#include "common/link/call.h"
#include "common/machines/configs/values.h"
#include "common/protocol/messages/offset_for_leader_epoch_request.h"
#include "common/protocol/messages/offset_for_leader_epoch_response.h"

namespace highwater::engine {

namespace {

constexpr std::size_t rebuilds_max = 16;
// The first failures are normal: the metadata of the remote segments is still being read.
constexpr std::uint32_t silent_rebuild_failures = 10;
constexpr Duration rebuild_log_interval = Duration::from_seconds(60);

bool starts_at_last_tiered_offset(const metadata::MetadataImage& image, const FetcherOptions& options) {
  for (const std::string& broker : {std::to_string(options.node_id), std::string()}) {
    const metadata::ConfigValues& values = image.configs(metadata::ResourceType::broker, broker);
    const auto set = values.find("follower.fetch.last.tiered.offset.enable");
    if (set == values.end()) continue;
    if (const auto value = configs::parse_boolean(set->second)) return *value;
  }
  return options.starts_at_last_tiered_offset;
}

}  // namespace

// Cutting there would lose the producers' state, and a restart there would hide the remote records below.
bool LeaderLoop::needs_rebuild_for_cut(const Partition& partition, Offset end) {
  if (end <= partition.store().start() || end >= partition.store().local_start()) return false;
  to_rebuild_[partition.identity().id] = Rebuild::diverged;
  return true;
}

io::Task<void> LeaderLoop::begin_rebuilds() {
  const std::map<TopicPartition, Rebuild> wanted = std::exchange(to_rebuild_, {});
  Ranges ranges;
  std::map<TopicPartition, Epoch> asked_in;
  for (const auto& [id, why] : wanted) {
    const Partition* const partition = find(id);
    if (partition == nullptr) continue;
    if (followed_.at(id).is_rebuilding || rebuilds_ + ranges.size() >= rebuilds_max) {
      rest(id);
      continue;
    }
    ranges[id] = {};
    asked_in[id] = partition->leader_epoch();
  }
  co_await ask_resume_offsets(ranges);
  co_await ask_epochs_before(ranges);
  for (const auto& [id, leaders] : ranges) {
    const Partition* const partition = find(id);
    if (partition == nullptr || partition->leader_epoch() != asked_in.at(id)) continue;
    const Rebuild why = wanted.at(id);
    const bool has_remote = leaders.start < leaders.resume_at;
    ++shared_.counters.remote_rebuilds;
    if (leaders.start < 0 || leaders.resume_at < leaders.start || (has_remote && leaders.epoch < 0)) {
      fail_rebuild(id, "the leader did not return its local log start offset");
    } else if (why == Rebuild::behind && leaders.local_start <= partition->store().end()) {
      rest(id);
    } else {
      Followed& followed = followed_.at(id);
      session_.remove(id);
      followed.is_due = false;
      followed.is_rebuilding = true;
      ++rebuilds_;
      tasks_.spawn(rebuild(id, leaders, why));
    }
  }
}

// The log start first: neither offset falls, and the local start is never below it.
io::Task<void> LeaderLoop::ask_resume_offsets(Ranges& ranges) {
  bool told = co_await ask_offsets(earliest_timestamp, &LeadersRange::start, ranges);
  if (told) told = co_await ask_offsets(earliest_local_timestamp, &LeadersRange::local_start, ranges);
  const bool may_skip_uploaded = told && starts_at_last_tiered_offset(*shared_.image, shared_.options);
  Ranges empty_logs;
  for (auto& [id, range] : ranges) {
    range.resume_at = range.local_start;
    const Partition* const partition = find(id);
    if (!may_skip_uploaded || partition == nullptr || followed_.at(id).copies_local_log) continue;
    if (partition->store().segments().size_bytes() == 0) empty_logs[id] = {};
  }
  // A leader that does not know this offset yet, or this query, is followed from its local start.
  co_await ask_offsets(earliest_pending_upload_timestamp, &LeadersRange::resume_at, empty_logs);
  for (const auto& [id, pending] : empty_logs) {
    LeadersRange& range = ranges.at(id);
    if (pending.resume_at <= range.resume_at || pending.epoch < 0 || range.local_start < 0) continue;
    range.resume_at = pending.resume_at;
    range.epoch = pending.epoch;
  }
}

// Replaces the epoch at resume_at by that of the record before it, or by no_epoch.
io::Task<void> LeaderLoop::ask_epochs_before(Ranges& ranges) {
  messages::OffsetForLeaderEpochRequest request;
  request.replica_id = shared_.options.node_id;
  std::map<std::string, Uuid, std::less<>> topics;
  std::map<TopicPartition, Epoch> epochs;
  for (auto& [id, range] : ranges) {
    const Partition* const partition = find(id);
    if (partition == nullptr || range.epoch <= 0 || range.resume_at <= range.start) continue;
    const std::string& name = partition->identity().topic;
    if (topics.emplace(name, id.topic_id).second) request.topics.emplace_back().topic = wire::Text(name);
    request.topics.back().partitions.push_back({id.index, partition->leader_epoch(), range.epoch - 1});
    epochs[id] = std::exchange(range.epoch, no_epoch);
  }
  if (topics.empty()) co_return;
  const link::CallOptions options;
  const auto answer =
      co_await link::call<messages::OffsetForLeaderEpochResponse>(channel_, std::move(request), options);
  if (!answer.has_value()) co_return;
  for (const auto& topic : answer->value.topics) {
    const auto id = topics.find(topic.topic.str());
    if (id == topics.end()) continue;
    for (const auto& earlier : topic.partitions) {
      const auto asked = epochs.find({id->second, earlier.partition});
      if (asked == epochs.end() || earlier.error_code != 0 || earlier.end_offset < 0) continue;
      LeadersRange& range = ranges.at(asked->first);
      range.epoch = earlier.end_offset >= range.resume_at ? earlier.leader_epoch : asked->second;
    }
  }
}

// After a divergence the log continues exactly at the leader's offset: the rest of that remote segment may be the very
// records that the leader lacks (KAFKA-15241).
io::Task<void> LeaderLoop::rebuild(TopicPartition id, LeadersRange leaders, Rebuild why) {
  using Until = RemoteCopies::HistoryQuery::Until;
  const auto position = [this, id] {
    const Partition* const partition = find(id);
    if (partition == nullptr) return std::pair(no_epoch, no_offset);
    return std::pair(partition->leader_epoch(), partition->store().end());
  };
  const auto before = position();
  RemoteCopies* const copies = shared_.host.hosted().remote_copies();
  Result<RemoteHistory> history = RemoteHistory{leaders.start, leaders.start};
  if (leaders.start < leaders.resume_at) {
    if (copies == nullptr) {
      history = failure("this broker has no remote storage (remote.log.storage.system.enable)");
    } else if (find(id) == nullptr || !find(id)->store().is_tiered()) {
      history = failure("the topic does not have remote.storage.enable=true on this broker");
    } else {
      const bool may_skip = why == Rebuild::behind && !followed_.at(id).copies_local_log;
      const RemoteCopies::HistoryQuery query{id, leaders.start, leaders.resume_at, leaders.epoch,
                                             may_skip ? Until::segment_end : Until::end};
      history = co_await copies->read_history(query);
      Result<void> checked;
      if (history.has_value()) checked = co_await check_reliance(id, leaders, *history);
      if (!checked.has_value()) history = std::unexpected(checked.error());
    }
  }
  ErrorCode error = ErrorCode::none;
  if (history.has_value() && before.first != no_epoch && position() == before) {
    const Offset end = history->end;
    auto restarted = shared_.cores.call<ErrorCode>(shared_.self, shared_.self, [&](Reply<ErrorCode> reply) {
      shared_.host.restart(id, *history, std::move(reply));
    });
    error = co_await std::move(restarted);
    const Partition* const partition = shared_.host.find(id);
    if (error == ErrorCode::none && partition != nullptr) {
      ++shared_.counters.restarts;
      logger_.info("{}-{} continues at offset {}; its earlier records, from offset {} on, are in remote storage",
                   partition->identity().topic, id.index, end, leaders.start);
    }
  }
  --rebuilds_;
  if (const auto followed = followed_.find(id); followed != followed_.end()) followed->second.is_rebuilding = false;
  if (history.has_value()) {
    settle_cut(id, error);
  } else {
    fail_rebuild(id, history.error().text);
  }
  has_newcomers_ = true;
  wake();
}

// The records that this replica discards, and those that it does not copy from its leader's disk, must be in the store.
io::Task<Result<void>> LeaderLoop::check_reliance(TopicPartition id, LeadersRange leaders,
                                                  const RemoteHistory& history) {
  const Partition* const partition = find(id);
  if (partition == nullptr) co_return failure("this broker is no longer a follower");
  RemoteCopies& copies = *shared_.host.hosted().remote_copies();
  const RemoteCopies::Reliance discarded{id, std::max(partition->store().local_start(), leaders.start),
                                         std::min(partition->store().end(), leaders.local_start),
                                         shared_.options.node_id};
  Result<void> checked = co_await copies.check_objects(discarded, history.epochs);
  if (!checked.has_value())
    co_return failure("this replica keeps its local records, which may be the last copy: " + checked.error().text);
  const RemoteCopies::Reliance skipped{id, leaders.local_start, history.end};
  checked = co_await copies.check_objects(skipped, history.epochs);
  if (const auto followed = followed_.find(id); followed != followed_.end() && !checked.has_value())
    followed->second.copies_local_log = true;
  co_return checked;
}

void LeaderLoop::fail_rebuild(const TopicPartition& id, std::string_view problem) {
  ++shared_.counters.remote_rebuild_errors;
  if (const Partition* const partition = find(id)) {
    Followed& followed = followed_.at(id);
    const bool is_due =
        followed.rebuild_logged == Instant() || reactor_.now() >= followed.rebuild_logged + rebuild_log_interval;
    if (followed.failures >= silent_rebuild_failures && is_due) {
      followed.rebuild_logged = reactor_.now();
      logger_.error("Error building remote log auxiliary state for {}-{}: {}", partition->identity().topic, id.index,
                    problem);
    }
  }
  rest(id);
}

}  // namespace highwater::engine
