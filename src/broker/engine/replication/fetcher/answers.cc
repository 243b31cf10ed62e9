// What becomes of a leader's answer, partition by partition. Kafka: AbstractFetcherThread.processFetchRequest.
#include <algorithm>
#include <array>
#include <utility>

#include "broker/engine/replication/fetcher/leader_loop.h"
#include "broker/machines/log/following.h"
#include "common/foundation/base/planted.h"

namespace highwater::engine {

namespace {

// Bytes that are checked and copied in one turn of the loop (rule L1).
constexpr std::size_t turn_bytes_max = std::size_t{1} << 20;

// After a smaller response the leader probably has nothing more to send.
constexpr std::size_t catching_up_bytes_min = std::size_t{256} << 10;

// Leader and follower hear of an election, a new topic or its end at different times: no reason for a line.
constexpr std::array passing = {ErrorCode::fenced_leader_epoch,    ErrorCode::unknown_leader_epoch,
                                ErrorCode::not_leader_or_follower, ErrorCode::unknown_topic_or_partition,
                                ErrorCode::unknown_topic_id,       ErrorCode::inconsistent_topic_id};

// Only whole batches count, so the next one may not have fitted.
bool is_near_limit(std::uint64_t bytes, std::int32_t limit) { return bytes > static_cast<std::uint64_t>(limit) / 2; }

}  // namespace

io::Task<void> LeaderLoop::take(const messages::FetchResponse& response, std::uint64_t request) {
  const std::uint64_t before = shared_.counters.copied_bytes;
  std::uint64_t turn_began = before;
  for (const auto& topic : response.responses) {
    for (const PartitionData& data : topic.partitions) {
      const TopicPartition partition{topic.topic_id, data.partition_index};
      co_await take_partition(partition, data, request);
      if (shared_.counters.copied_bytes - turn_began < turn_bytes_max) continue;
      co_await reactor_.sleep_until(reactor_.now());
      turn_began = shared_.counters.copied_bytes;
    }
  }
  const std::uint64_t copied = shared_.counters.copied_bytes - before;
  if (is_near_limit(copied, shared_.options.response_bytes_max)) pacer_.on_more_available();
  is_idle_ = copied < catching_up_bytes_min;
  if (!differing_.empty()) co_await cut_differing();
  if (!out_of_range_.empty()) co_await come_back_into_range();
  if (!to_rebuild_.empty()) co_await begin_rebuilds();
}

io::Task<void> LeaderLoop::take_partition(TopicPartition id, const PartitionData& data, std::uint64_t request) {
  const FetchWish* const wish = session_.find(id);
  const auto followed = followed_.find(id);
  // It may have left, or follow in another epoch by now: then it is due already.
  if (wish == nullptr || followed == followed_.end() || wish->leader_epoch != followed->second.epoch) co_return;
  make_due(id, followed->second);
  if (!session_.accept(id, request, data.read_offset, data.next_offset)) co_return;
  if (data.error_code != 0) co_return take_error(id, data.error_code);
  const log::EpochEnd leaders{data.diverging_epoch.epoch, data.diverging_epoch.end_offset};
  if (leaders.epoch != no_epoch && leaders.end_offset != no_offset) {
    if (HW_PLANTED("watermark_before_cut")) co_await copy(id, *wish, data);
    differing_.emplace_back(id, leaders);
    co_return;
  }
  co_await copy(id, *wish, data);
}

io::Task<void> LeaderLoop::copy(TopicPartition id, FetchWish asked, const PartitionData& data) {
  using Kind = CopyOutcome::Kind;
  Partition* partition = find(id);
  if (partition == nullptr) co_return;
  if (!partition->watches.empty() || !partition->idle_sessions.empty()) consumer_seen_ = reactor_.now();
  ByteView records = data.records.has_value() ? data.records->view() : ByteView{};
  LeaderResponse answer{leader_, asked.leader_epoch, asked.offset, data.high_watermark, data.log_start_offset};
  Evidence evidence = Evidence::none;
  const bool lacks_evidence = needs_evidence(*partition, records, answer);
  if (!records.empty()) followed_.at(id).needed_evidence = lacks_evidence;
  if (lacks_evidence) {
    evidence = co_await find_evidence(id);
    partition = find(id);
    if (partition == nullptr) co_return;
    if (evidence == Evidence::not_yet) {
      count_copied(id, records.size());
      co_return rest_for(id, Duration::from_ms(MetadataAge::current_ms / 4));
    }
  }
  const CatchUp::Decision decision = judge_gaps(*partition, records, answer, evidence);
  if (decision.action != CatchUp::Action::append) {
    count_copied(id, records.size());
    if (decision.action == CatchUp::Action::wait) {
      pipeline_.on_response_too_short();
      rest(id);
    }
    if (decision.action == CatchUp::Action::copy_again) co_await copy_again(id, answer.log_start);
    co_return;
  }
  records = records.first(decision.bytes);
  CopyOutcome outcome = partition->copy(records, answer);
  if (outcome.kind == Kind::begins_before) {
    const ErrorCode error = co_await restart(id, outcome.first);
    settle_cut(id, error);
    partition = find(id);
    if (error != ErrorCode::none || partition == nullptr) co_return;
    answer.fetched_from = outcome.first;
    outcome = partition->copy(records, answer);
  }
  switch (outcome.kind) {
    case Kind::copied:
      note_appended(*partition);
      if (outcome.bytes == 0) {
        // Batches of a newer epoch than ours: the metadata will tell.
        if (!records.empty()) rest(id);
        co_return;
      }
      followed_.at(id).failures = 0;
      count_copied(id, outcome.bytes);
      pacer_.on_write(followed_.at(id).unsynced, partition->store().end(), outcome.bytes);
      partition->watch_commit(commits_);
      if (is_near_limit(outcome.bytes, asked.max_bytes)) pacer_.on_more_available();
      co_return;
    case Kind::outdated:
      co_return;
    case Kind::begins_before:
    case Kind::corrupt:
      logger_.error("Found invalid messages during fetch for partition {}-{} offset {}", partition->identity().topic,
                    id.index, asked.offset);
      break;
    case Kind::not_now:
      break;
  }
  rest(id);
}

void LeaderLoop::count_copied(const TopicPartition& id, std::size_t bytes) {
  shared_.counters.copied_bytes += bytes;
  if (shared_.host.follower_throttle().covers(id)) shared_.host.follower_throttle().record(bytes, reactor_.now());
}

void LeaderLoop::take_error(const TopicPartition& id, std::int16_t code) {
  const ErrorCode error = api::error_from_wire(code);
  if (error == ErrorCode::offset_out_of_range || error == ErrorCode::offset_moved_to_tiered_storage)
    followed_.at(id).catch_up.stop_survey();
  if (error == ErrorCode::offset_out_of_range) {
    out_of_range_.insert(id);
    return;
  }
  if (error == ErrorCode::offset_moved_to_tiered_storage) {
    to_rebuild_.emplace(id, Rebuild::behind);
    return;
  }
  const Partition* const partition = find(id);
  if (partition != nullptr && followed_.at(id).failures == 0 && std::ranges::find(passing, error) == passing.end())
    logger_.error("Error for partition {}-{} at offset {}: {}", partition->identity().topic, id.index,
                  partition->store().end(), api::error_name(error));
  rest(id);
}

io::Task<void> LeaderLoop::cut_differing() {
  std::vector<std::pair<TopicPartition, io::Future<ErrorCode>>> cuts;
  for (const auto& [id, leaders] : std::exchange(differing_, {})) {
    const Partition* const partition = find(id);
    if (partition == nullptr) continue;
    const Offset log_end = partition->store().end();
    const Offset end = log::shared_end(partition->store().admission().epochs(), log_end, leaders);
    // A leader that names nothing to cut would be asked the same for ever.
    if (end >= log_end) {
      rest(id);
      continue;
    }
    if (needs_rebuild_for_cut(*partition, end)) continue;
    ++shared_.counters.cuts;
    cuts.emplace_back(id, truncate(id, end));
  }
  for (auto& [id, cut] : cuts) {
    const ErrorCode error = co_await std::move(cut);
    settle_cut(id, error);
  }
  // The leader's watermark came with the end to cut to, when it said nothing about this log yet. A leader with a
  // session tells it only when it moves: a new session hears it again (Apache Kafka's leaders, too). So does a
  // partition that a pipelined fetch restarts.
  if (!cuts.empty() && !session_.is_pipelined()) session_.restart();
}

io::Future<ErrorCode> LeaderLoop::truncate(const TopicPartition& id, Offset end) {
  return shared_.cores.call<ErrorCode>(
      shared_.self, shared_.self, [&](Reply<ErrorCode> reply) { shared_.host.truncate(id, end, std::move(reply)); });
}

io::Future<ErrorCode> LeaderLoop::restart(const TopicPartition& id, Offset start) {
  ++shared_.counters.restarts;
  return shared_.cores.call<ErrorCode>(
      shared_.self, shared_.self, [&](Reply<ErrorCode> reply) { shared_.host.restart(id, start, std::move(reply)); });
}

void LeaderLoop::settle_cut(const TopicPartition& id, ErrorCode error) {
  if (error == ErrorCode::none) {
    make_due(id);
  } else {
    rest(id);
  }
}

}  // namespace highwater::engine
