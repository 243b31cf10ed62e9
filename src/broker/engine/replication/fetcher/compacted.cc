// Following a compacted log: a follower that may have missed tombstones copies the whole log again (catch_up.h).
#include <algorithm>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "broker/engine/quorum/metadata_log/compaction_changes.h"
#include "broker/engine/replication/fetcher/leader_loop.h"
#include "common/foundation/base/whole_number.h"
#include "common/link/call.h"
#include "common/protocol/messages/describe_configs_request.h"
#include "common/protocol/messages/describe_configs_response.h"

namespace highwater::engine {

namespace {

constexpr std::uint32_t attempts_before_error = 5;

void log_slow_copy(const Logger& logger, const Partition::Identity& partition, std::uint32_t attempts) {
  if (attempts < attempts_before_error)
    return logger.warn(
        "{}-{} will be copied again: its leader has compacted it, and replication took too long for the topic's "
        "delete.retention.ms",
        partition.topic, partition.id.index);
  logger.error(
      "{}-{} stays out of sync: its leader has compacted it during each of {} attempts to replicate it. Raise the "
      "topic's delete.retention.ms to twice the time needed to replicate the partition, or raise the replication "
      "throttle",
      partition.topic, partition.id.index, attempts);
}

std::int64_t tombstone_retention_ms(const LogStore& store) {
  return store.settings().cleanup_compact ? store.settings().delete_retention_ms : Completeness::not_compacted;
}

// The leader's defaults may differ from this broker's. Nothing if it does not answer; not_compacted if it refuses.
io::Task<std::optional<std::int64_t>> ask_tombstone_retention_ms(std::shared_ptr<link::Channel> leader,
                                                                 std::string topic) {
  messages::DescribeConfigsRequest request;
  auto& resource = request.resources.emplace_back();
  resource.resource_type = static_cast<std::int8_t>(metadata::ResourceType::topic);
  resource.resource_name = wire::Text(topic);
  resource.configuration_keys =
      std::vector<wire::Text>{wire::Text("cleanup.policy"), wire::Text("delete.retention.ms")};
  const link::CallOptions options;
  auto answer = co_await link::call<messages::DescribeConfigsResponse>(leader, std::move(request), options);
  if (!answer.has_value()) co_return std::nullopt;
  bool is_compacted = false;
  std::int64_t retention_ms = 0;
  for (const auto& result : answer->value.results) {
    for (const auto& config : result.configs) {
      const std::string value = config.value.has_value() ? config.value->str() : std::string();
      if (config.name.str() == "cleanup.policy") is_compacted = value.contains("compact");
      if (config.name.str() == "delete.retention.ms") retention_ms = whole_number<std::int64_t>(value).value_or(0);
    }
  }
  co_return is_compacted ? std::max<std::int64_t>(retention_ms, 0) : Completeness::not_compacted;
}

bool has_leaders_records(const LogStore& store, const LeaderResponse& answer) {
  return store.end() > std::max(store.local_start(), answer.log_start);
}

FetchedRange range_of(const LogStore& store, ByteView records, const LeaderResponse& answer) {
  FetchedRange range{records, answer.fetched_from, store.settings().cleanup_compact};
  if (store.settings().mirror.empty() || answer.fetched_from < answer.high_watermark) return range;
  // A new leader's high watermark may lie below what it has compacted of earlier epochs.
  const auto first = records::BatchScanner(records).next();
  range.is_as_mirrored = first && first->has_header() && first->view().leader_epoch() == answer.leader_epoch;
  return range;
}

}  // namespace

bool LeaderLoop::needs_evidence(const Partition& partition, ByteView records, const LeaderResponse& answer) {
  const LogStore& store = partition.store();
  return answer.fetched_from == store.end() && has_leaders_records(store, answer) &&
         range_of(store, records, answer).has_gap();
}

io::Task<LeaderLoop::Evidence> LeaderLoop::find_evidence(TopicPartition id) {
  std::optional<Completeness> complete = co_await shared_.in_sync_points.find(id);
  const Partition* const partition = find(id);
  if (partition == nullptr) co_return Evidence::not_yet;
  const auto own = followed_.at(id).catch_up.completeness(partition->store().end());
  if (own.has_value() && (!complete.has_value() || own->metadata_offset >= complete->metadata_offset)) complete = own;
  if (!complete.has_value() || shared_.compaction_changes == nullptr) co_return Evidence::none;

  // After a restart, this machine's clock may be behind.
  const WallTime image_time{shared_.image->timestamp_ms()};
  const WallTime now{std::max(reactor_.wall_now().ms, image_time.ms)};
  if (!complete->is_recent(now, tombstone_retention_ms(partition->store()))) co_return Evidence::none;
  const MetadataAge::Verdict age = shared_.metadata_age.check(reactor_.wall_now(), image_time);
  if (age != MetadataAge::Verdict::current)
    co_return age == MetadataAge::Verdict::wait ? Evidence::not_yet : Evidence::none;
  const std::string topic = partition->identity().topic;
  auto asking =
      shared_.cores.call<bool>(shared_.self, 0,
                               [changes = shared_.compaction_changes, topic = std::string(topic),
                                after = complete->metadata_offset, last = shared_.image->offset()](Reply<bool> reply) {
                                 changes->is_unchanged(topic, after, last, std::move(reply));
                               });
  const bool is_unchanged = co_await std::move(asking);
  if (!is_unchanged) co_return Evidence::none;
  const std::optional<std::int64_t> leaders_ms = co_await ask_tombstone_retention_ms(channel_, topic);
  if (!leaders_ms.has_value()) co_return Evidence::not_yet;
  co_return complete->is_recent(now, *leaders_ms) ? Evidence::recently_complete : Evidence::none;
}

// Every topic is checked, because compaction may have been turned off after it made a gap.
CatchUp::Decision LeaderLoop::judge_gaps(const Partition& partition, ByteView records, const LeaderResponse& answer,
                                         Evidence evidence) {
  using Action = CatchUp::Action;
  const LogStore& store = partition.store();
  const CatchUp::Decision unjudged{Action::append, records.size()};  // Partition::copy() refuses these
  if (answer.leader_epoch != partition.leader_epoch()) return unjudged;
  FetchedRange range = range_of(store, records, answer);
  const bool is_survey = answer.fetched_from != store.end();
  // Batches that are invalid, or of a later epoch, are not appended and prove nothing.
  if (is_survey || range.has_gap())
    range.batches = records.first(store.admission().plan(records, answer.leader_epoch).bytes);
  const bool is_refused = range.batches.empty() && !records.empty();
  if (is_refused && is_survey) return {Action::wait};
  const bool has_records = has_leaders_records(store, answer);
  if (is_refused && has_records) return unjudged;
  CatchUp& catch_up = followed_.at(partition.identity().id).catch_up;
  const Completeness asked{asked_at_, asked_metadata_, tombstone_retention_ms(store)};
  const CatchUp::Decision decision = catch_up.on_response(
      {range, store.end(), has_records, answer.high_watermark, asked, evidence == Evidence::recently_complete});
  if (decision.action == Action::too_slow) log_slow_copy(logger_, partition.identity(), catch_up.failed_attempts() + 1);
  return is_refused ? unjudged : decision;
}

void LeaderLoop::note_appended(const Partition& partition) {
  using Last = CatchUp::LastRecord;
  const FetchPosition position = partition.fetch_position();
  const Last last = position.last_epoch == partition.leader_epoch() ? Last::of_leaders_epoch : Last::of_earlier_epoch;
  followed_.at(partition.identity().id).catch_up.on_appended(position.offset, last);
}

io::Task<void> LeaderLoop::copy_again(TopicPartition id, Offset start) {
  using OldRecords = ReplicaManager::OldRecords;
  const OldRecords old = followed_.at(id).catch_up.is_copying() ? OldRecords::from_leader : OldRecords::own;
  ++shared_.counters.restarts;
  auto restarting = shared_.cores.call<ErrorCode>(shared_.self, shared_.self, [&](Reply<ErrorCode> reply) {
    shared_.host.copy_again(id, start, old, std::move(reply));
  });
  const ErrorCode error = co_await std::move(restarting);
  const auto followed = followed_.find(id);
  if (followed == followed_.end()) co_return;
  if (error != ErrorCode::none) co_return rest(id);
  rest_for(id, followed->second.catch_up.on_restarted(start));
}

}  // namespace highwater::engine
