// Read bounds and offset lookups.
#include <fmt/format.h>

#include <algorithm>

#include "broker/engine/replication/partition/partition.h"
#include "broker/engine/replication/partition/validation_thread.h"
#include "broker/machines/replica/read_replica.h"
#include "common/foundation/base/planted.h"

namespace highwater::engine {

namespace {

constexpr std::size_t short_listing_bytes = std::size_t{1} << 20;
constexpr std::size_t producers_per_slice = 1000;

// ListOffsets -4, -5 and -6. The last two are -1 without remote storage, and until the leader knows what is uploaded.
Offset tier_boundary(const LogStore& store, std::int64_t timestamp) {
  if (timestamp == earliest_local_timestamp) return store.local_start();
  const std::optional<Offset> uploaded = store.tiered().uploaded_end();
  if (!uploaded.has_value()) return no_offset;
  if (timestamp == earliest_pending_upload_timestamp) return std::max(*uploaded, store.start());
  return *uploaded > store.start() ? *uploaded - 1 : no_offset;
}

}  // namespace

void Partition::note_fetch(const ReadPart& part, const ReadOptions& options) {
  // An offset that is not in this log says nothing of what the follower holds.
  ReadOutcome checked;
  const bool is_here = prepare_read(part, options, checked).readable;
  if (!is_here && !(checked.diverging.has_value() && HW_PLANTED("differing_log_counts"))) return;
  const bool is_ahead = part.committed_end != no_offset && !HW_PLANTED("unsynced_offset_counts");
  leader_->on_follower_fetch({.follower = options.replica,
                              .broker_epoch = options.replica_epoch,
                              .next_wanted = is_ahead ? part.committed_end : part.offset,
                              .log_start = part.log_start_offset,
                              .at = reactor_.now(),
                              .ahead_offset = is_ahead ? part.offset : no_offset});
  settle();
}

void Partition::note_repeated_fetch(NodeId follower, Offset offset, Instant at) {
  if (leader_.has_value()) leader_->on_repeated_fetch(follower, offset, at);
}

bool Partition::is_idle(const ReadPart& part, const ReadOptions& options, const ReadOutcome& outcome) const {
  if (outcome.error != ErrorCode::none || outcome.readable_end == no_offset || part.offset < outcome.readable_end)
    return false;
  // Other partitions of the read may have waited for the disk since.
  ReadOutcome now;
  if (!prepare_read(part, options, now).readable || now.readable_end != outcome.readable_end) return false;
  if (now.high_watermark != outcome.high_watermark || now.log_start_offset != outcome.log_start_offset) return false;
  return options.replica < 0 || leader_->is_idle(options.replica, part.offset, reactor_.now());
}

void Partition::note_sent(NodeId follower, const ReadOutcome& outcome) {
  if (leader_.has_value()) leader_->on_told(follower, {outcome.high_watermark, outcome.log_start_offset});
}

bool Partition::owes_news(NodeId follower) const {
  return leader_.has_value() && leader_->owes_news(follower, store_.start());
}

Offset Partition::lowest_start() const {
  return leader_.has_value() ? leader_->lowest_start(store_.start()) : store_.start();
}

ErrorCode Partition::check_reader(Epoch callers_epoch, const ReadOptions& options) const {
  const ErrorCode error = check_leader(callers_epoch);
  if (options.lacks_lease && error == ErrorCode::none && may_be_replaced()) return ErrorCode::not_leader_or_follower;
  const bool follows = error == ErrorCode::not_leader_or_follower && !resigned_;
  if (!follows || options.replica >= 0 || !options.may_read_from_follower) return error;
  return truncating_to_.has_value() ? ErrorCode::offset_not_available : ErrorCode::none;
}

Partition::ReadBounds Partition::prepare_read(const ReadPart& part, const ReadOptions& options,
                                              ReadOutcome& outcome) const {
  outcome.error = check_reader(part.current_leader_epoch, options);
  if (outcome.error != ErrorCode::none) return {};
  if (options.replica >= 0) {
    // Partition.followerReplicaOrThrow.
    if (leader_->find_follower(options.replica) == nullptr) {
      outcome.error =
          part.current_leader_epoch == no_epoch ? ErrorCode::not_leader_or_follower : ErrorCode::unknown_leader_epoch;
      return {};
    }
    if (leader_->is_outdated(options.replica, options.replica_epoch)) {
      outcome.error = ErrorCode::not_leader_or_follower;
      return {};
    }
  }
  outcome.high_watermark = high_watermark_;
  outcome.last_stable_offset = last_stable_offset();
  outcome.log_start_offset = store_.start();
  if (!options.rack.empty() && leader_.has_value() && options.replica < 0) {
    outcome.preferred_replica =
        replica::preferred_replica(*leader_, identity_.self, brokers_, {options.rack, part.offset});
    if (outcome.preferred_replica != no_node) return {};
  }
  const bool in_range = part.offset >= store_.start() && part.offset <= store_.end();
  if (part.last_fetched_epoch != no_epoch) {
    const log::EpochEnd end = store_.admission().epochs().end_offset_for(part.last_fetched_epoch, store_.end());
    const bool known = end.epoch != no_epoch && end.end_offset != no_offset;
    if (!known || part.offset < store_.start()) {
      outcome.error = ErrorCode::offset_out_of_range;
      return {};
    }
    if (end.epoch < part.last_fetched_epoch || end.end_offset < part.offset) {
      outcome.diverging = DivergingEpoch{end.epoch, end.end_offset};
      return {};
    }
  }
  if (!in_range) {
    outcome.error = ErrorCode::offset_out_of_range;
    return {};
  }
  ReadBounds bounds;
  bounds.is_remote = part.offset < store_.local_start();
  if (bounds.is_remote && options.replica >= 0) {
    outcome.error = ErrorCode::offset_moved_to_tiered_storage;
    return {};
  }
  bounds.readable = true;
  if (options.replica >= 0) {
    // A follower may read uncommitted records, but none that a full disk could still roll back.
    bounds.upper = store_.written_end();
    if (part.committed_end != no_offset && part.max_bytes == 0) bounds.upper = std::min(bounds.upper, part.offset);
    outcome.has_offset_update = owes_news(options.replica);
  } else {
    bounds.upper = options.isolation == Isolation::read_committed ? last_stable_offset() : high_watermark_;
    if (HW_PLANTED("watermark_off_by_one")) ++bounds.upper;
    if (HW_PLANTED("open_transaction_shown")) bounds.upper = high_watermark_;
  }
  outcome.readable_end = bounds.upper;
  return bounds;
}

void Partition::add_aborted(Offset from, Offset upper, ReadOutcome& outcome) const {
  for (const AbortedTxn& txn : store_.aborted_between(from, upper))
    if (txn.first_offset >= from || !HW_PLANTED("aborted_before_the_fetch_forgotten"))
      outcome.aborted.push_back({txn.producer_id, txn.first_offset});
}

// OFFSET_NOT_AVAILABLE until the watermark has reached the beginning of this leader's epoch (KIP-207).
ErrorCode Partition::find_latest(Isolation isolation, OffsetResult& answer) const {
  if (!leader_->watermark_is_ours()) return ErrorCode::offset_not_available;
  answer.offset = isolation == Isolation::read_committed ? last_stable_offset() : high_watermark_;
  answer.leader_epoch = leader_epoch_;
  return ErrorCode::none;
}

ErrorCode Partition::check_lookup(const OffsetQuery& query) const {
  // Tools ask any replica with this id. Kafka: ListOffsetsRequest.DEBUGGING_REPLICA_ID.
  constexpr NodeId debugging_replica = -2;
  const ErrorCode error = check_leader(query.current_leader_epoch);
  if (error != ErrorCode::not_leader_or_follower || query.replica != debugging_replica) return error;
  const bool reads_records = query.timestamp >= 0 || query.timestamp == max_timestamp;
  return reads_records && truncating_to_.has_value() ? ErrorCode::offset_not_available : ErrorCode::none;
}

Offset Partition::lookup_limit(const OffsetQuery& query, Isolation isolation) const {
  if (query.replica != no_node) return store_.written_end();
  return isolation == Isolation::read_committed ? last_stable_offset() : high_watermark_;
}

io::Task<OffsetResult> Partition::find_offset(OffsetQuery query, Isolation isolation) {
  OffsetResult answer;
  answer.error = check_lookup(query);
  if (answer.error != ErrorCode::none) co_return answer;
  if (query.timestamp == latest_timestamp && query.replica != no_node) {
    answer.offset = store_.end();
    answer.leader_epoch = leader_epoch_;
    co_return answer;
  }
  if (query.timestamp == latest_timestamp) {
    answer.error = find_latest(isolation, answer);
    co_return answer;
  }
  if (query.timestamp == earliest_timestamp || (query.timestamp == earliest_local_timestamp && !store_.is_tiered())) {
    answer.offset = store_.start();
    const auto epoch = store_.admission().epochs().earliest();
    if (epoch.has_value() && epoch->start_offset <= store_.start()) answer.leader_epoch = epoch->epoch;
    co_return answer;
  }
  if (query.timestamp <= earliest_local_timestamp && query.timestamp >= earliest_pending_upload_timestamp) {
    answer.offset = tier_boundary(store_, query.timestamp);
    if (answer.offset != no_offset)
      answer.leader_epoch = store_.admission().epochs().epoch_at(answer.offset).value_or(no_epoch);
    co_return answer;
  }
  if (query.timestamp < 0 && query.timestamp != max_timestamp) {
    answer.error = ErrorCode::unsupported_version;
    co_return answer;
  }
  const Offset limit = lookup_limit(query, isolation);
  Result<std::optional<LogStore::Found>, StoreError> found = std::optional<LogStore::Found>{};
  if (query.timestamp == max_timestamp) {
    found = co_await store_.find_largest_time();
  } else {
    found = co_await store_.find_by_time(query.timestamp, limit);
  }
  if (!found.has_value()) {
    // A leader that was replaced meanwhile may be truncating its log.
    answer.error = check_lookup(query);
    if (answer.error == ErrorCode::none) answer.error = ErrorCode::kafka_storage_error;
  } else if (found->has_value() && (*found)->offset < limit) {
    answer.timestamp = (*found)->timestamp;
    answer.offset = (*found)->offset;
    answer.leader_epoch = (*found)->leader_epoch;
  } else if (!leader_.has_value()) {
    answer.error = check_lookup(query);
  } else if (query.replica == no_node && !leader_->watermark_is_ours()) {
    answer.error = ErrorCode::offset_not_available;
  }
  co_return answer;
}

EpochResult Partition::find_epoch_end(const EpochQuery& query) const {
  EpochResult answer;
  answer.error = check_leader(query.current_leader_epoch);
  if (answer.error != ErrorCode::none) return answer;
  const log::EpochEnd end = store_.admission().epochs().end_offset_for(query.leader_epoch, store_.end());
  if (end.epoch == no_epoch) return answer;
  answer.leader_epoch = end.epoch;
  answer.end_offset = end.end_offset;
  return answer;
}

bool Partition::add_producers(ProducersResult& answer, std::size_t listed_before) const {
  if (!online_) {
    answer = {.error = ErrorCode::kafka_storage_error};
    return false;
  }
  const log::ProducerTable& table = store_.admission().producers();
  // The handler copies the list into its response, and then encodes that.
  const std::size_t needed =
      ((3 * table.size()) + (2 * listed_before) - answer.producers.size()) * sizeof(ActiveProducer);
  if (needed > short_listing_bytes &&
      validation_thread_.memory().has_reached(MemoryPressure::refuse_new, static_cast<std::int64_t>(needed))) {
    answer = {.error = ErrorCode::throttling_quota_exceeded};
    return false;
  }
  if (answer.producers.empty()) answer.producers.reserve(table.size());
  const ProducerId after = answer.producers.empty() ? INT64_MIN : answer.producers.back().producer_id;
  const auto some = table.entries().items_after(after, producers_per_slice);
  for (const auto& [id, entry] : some) {
    answer.producers.push_back({id, entry.epoch, entry.last_sequence(), entry.last_timestamp, entry.coordinator_epoch,
                                entry.txn_first_offset});
  }
  return some.size() == producers_per_slice;
}

}  // namespace highwater::engine
