// The aborted transactions of a remote range. An index entry lies in the segment of the marker, which may be any later
// one, remote or local. An index without a checksum is not used: the markers themselves are read instead.
#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <utility>

#include "broker/engine/log/storage/retention/tiered_log.h"
#include "broker/engine/remote/reads/remote_log.h"
#include "broker/engine/replication/partition/remote_copies.h"
#include "broker/machines/log/batch_facts.h"
#include "broker/machines/log/producer_snapshot.h"

namespace highwater::engine {
namespace {

constexpr std::size_t decided_ends_max = 1024;
constexpr std::size_t marker_run_bytes_max = std::size_t{2} << 20;
constexpr std::size_t first_marker_read_bytes = std::size_t{64} << 10;
constexpr std::size_t marker_read_bytes_max = std::size_t{1} << 20;
constexpr Duration local_check_wait = Duration::from_seconds(2);

// What the batches of a range say about their transactions.
struct Outcomes {
  struct Ended {
    ProducerId producer = no_producer_id;
    Offset first_offset = 0;  // within the range
    Offset marker = 0;
    log::TxnOutcome outcome = log::TxnOutcome::abort;
  };
  std::vector<Ended> ended;
  std::map<ProducerId, Offset> open;
};

Outcomes outcomes_in(const LogRead& read) {
  Outcomes outcomes;
  for (const Slice& slice : read.slices) {
    records::for_each_batch(slice.view(), [&outcomes](const records::RawBatch& batch) {
      const log::BatchFacts facts = log::facts_of(batch);
      if (facts.scope != log::BatchScope::transactional) return;
      if (facts.kind == log::BatchKind::data) {
        // Compaction keeps a producer's last batch without its records, and perhaps without an index entry.
        if (batch.view().record_count() != 0) outcomes.open.try_emplace(facts.producer_id, facts.base_offset);
        return;
      }
      const auto begun = outcomes.open.extract(facts.producer_id);
      if (!begun.empty() && facts.marker.has_value())
        outcomes.ended.push_back({facts.producer_id, begun.mapped(), facts.base_offset, facts.marker->outcome});
    });
  }
  return outcomes;
}

// The index has no checksum; the markers do. Returns the offset of a marker that it contradicts.
std::optional<Offset> find_contradiction(const Outcomes& outcomes, const std::vector<AbortedTxn>& aborted) {
  std::map<std::pair<ProducerId, Offset>, Offset> first_offsets;
  for (const AbortedTxn& txn : aborted) first_offsets[{txn.producer_id, txn.last_offset}] = txn.first_offset;
  for (const Outcomes::Ended& txn : outcomes.ended) {
    const auto next = first_offsets.lower_bound({txn.producer, txn.marker});
    const bool has_next = next != first_offsets.end() && next->first.first == txn.producer;
    const bool agrees = txn.outcome == log::TxnOutcome::abort
                            ? has_next && next->first.second == txn.marker && next->second <= txn.first_offset
                            : !has_next || next->second > txn.marker;
    if (!agrees) return txn.marker;
  }
  return std::nullopt;
}

}  // namespace

io::Task<RemoteLog::Status> RemoteLog::add_aborted(Source source, const RangeRequest& request, RemoteRange& range) {
  const Outcomes outcomes =
      outcomes_in(range.run.cut({.from = request.from, .upper = range.end, .max_bytes = SIZE_MAX}));
  auto search = co_await search_txn_index(source, request, request.from, range);
  if (!search.has_value()) co_return std::unexpected(search.error());
  if (const auto marker = find_contradiction(outcomes, range.aborted))
    co_return std::unexpected(
        damaged(source, SegmentObject::indexes,
                fmt::format("its transaction index contradicts the transaction marker at offset {}", *marker)));
  if (outcomes.open.empty()) co_return Status{};

  bool has_checked_local_index = false;
  for (bool has_seen_snapshot = false; *search == TxnIndex::Search::goes_on;) {
    const auto replica = find_replica(request);
    if (!replica.has_value()) co_return std::unexpected(replica.error());
    LogStore& store = replica->partition.store();
    const Offset from = source.end;
    const auto next = replica->index.first_with_txn_index(from, replica->history);
    const Offset begin = next.has_value() ? std::max(next->begin, from) : store.local_start();
    // The snapshot usually shows that the transactions have ended, which bounds the search by their length.
    if (begin < store.local_start() && !std::exchange(has_seen_snapshot, true)) {
      const Offset decided = co_await decided_end(source);
      if (decided >= range.end) break;
      continue;
    }
    const Status covered = check_covered(*replica, from, std::min(begin, store.local_start()));
    if (!covered.has_value()) co_return covered;
    if (begin >= store.local_start() && !store.tiered().are_remote_aborts_checked()) {
      if (std::exchange(has_checked_local_index, true))
        co_return std::unexpected(RemoteFault{RemoteFault::Kind::not_ready});
      co_await check_local_index(request.partition);
      continue;
    }
    if (begin >= store.local_start()) {
      // Restoring the producers may have brought back an open transaction.
      if (replica->partition.last_stable_offset() < range.end)
        co_return std::unexpected(RemoteFault{RemoteFault::Kind::outdated});
      for (const AbortedTxn& txn : store.aborted_between(request.from, range.end))
        if (txn.last_offset >= from) range.aborted.push_back(txn);
      break;
    }
    auto later = find_source(*replica, begin);
    if (!later.has_value()) co_return std::unexpected(later.error());
    source = std::move(*later);
    has_seen_snapshot = false;
    search = co_await search_txn_index(source, request, begin, range);
    if (!search.has_value()) co_return std::unexpected(search.error());
  }
  co_return Status{};
}

// Adds the entries whose markers lie in [from, source.end).
io::Task<Result<TxnIndex::Search, RemoteFault>> RemoteLog::search_txn_index(const Source& source,
                                                                            const RangeRequest& request, Offset from,
                                                                            RemoteRange& range) {
  if (source.segment.is_txn_index_empty) co_return TxnIndex::Search::goes_on;
  const auto is_unchecked = co_await storage_.is_unchecked(source.key, RemoteIndex::transaction);
  if (!is_unchecked.has_value()) co_return std::unexpected(fault_of(source, is_unchecked.error()));
  if (*is_unchecked) {
    auto search = co_await search_markers(request, source.end, range);
    co_return search;
  }
  const auto bytes = co_await storage_.read_index(source.key, RemoteIndex::transaction);
  if (!bytes.has_value()) co_return std::unexpected(fault_of(source, bytes.error()));
  TxnIndex index;
  const bool is_decoded = index.decode(bytes->view());
  const std::size_t count = index.entries().size();
  index.keep_possible(source.segment.base_offset, source.segment.last_offset + 1);
  if (!is_decoded || index.entries().size() != count)
    co_return std::unexpected(damaged(source, SegmentObject::indexes, "its transaction index has an impossible entry"));
  index.truncate_to(source.end);
  co_return index.collect(from, range.end, range.aborted);
}

// Replaces the range's entries by those of the markers below `end`. Their first offsets lie within the range.
io::Task<Result<TxnIndex::Search, RemoteFault>> RemoteLog::search_markers(RangeRequest request, Offset end,
                                                                          RemoteRange& range) {
  const LogRead read = range.run.cut({.from = request.from, .upper = range.end, .max_bytes = SIZE_MAX});
  Outcomes outcomes = outcomes_in(read);
  range.aborted.clear();
  for (const TxnMarker& marker : markers_in(read)) {
    if (!marker.is_abort) continue;
    const auto txn = std::ranges::lower_bound(outcomes.ended, marker.offset, {}, &Outcomes::Ended::marker);
    const bool has_records = txn != outcomes.ended.end() && txn->marker == marker.offset;
    range.aborted.push_back({marker.producer, has_records ? txn->first_offset : marker.offset, marker.offset});
  }
  request.from = range.end;
  request.position = range.end_position;
  request.bytes = first_marker_read_bytes;
  while (!outcomes.open.empty() && request.from < end) {
    const auto run = co_await read_markers(request);
    if (!run.has_value()) co_return std::unexpected(run.error());
    for (const TxnMarker& marker : run->markers) {
      if (marker.offset < request.from || marker.offset >= end) continue;
      const auto begun = outcomes.open.extract(marker.producer);
      if (!begun.empty() && marker.is_abort) range.aborted.push_back({marker.producer, begun.mapped(), marker.offset});
    }
    request.from = run->end;
    request.position = run->end_position;
    request.bytes = std::min(2 * request.bytes, marker_read_bytes_max);
  }
  co_return outcomes.open.empty() ? TxnIndex::Search::complete : TxnIndex::Search::goes_on;
}

// The run may begin before request.from.
io::Task<Result<RemoteLog::MarkerRun, RemoteFault>> RemoteLog::read_markers(const RangeRequest& request) {
  const auto replica = find_replica(request);
  if (!replica.has_value()) co_return std::unexpected(replica.error());
  const auto source = find_source(*replica, request.from);
  if (!source.has_value()) co_return std::unexpected(source.error());
  const std::pair<Uuid, Offset> key(source->segment.id, request.from);
  if (auto known = marker_runs_.upper_bound(key); known != marker_runs_.begin()) {
    const Offset end = (--known)->second.end;
    if (known->first.first == key.first && request.from < end && end <= source->end) co_return known->second;
  }
  const auto range = co_await read_batches(*source, request);
  if (!range.has_value()) co_return std::unexpected(range.error());
  MarkerRun run{markers_in(range->run.cut({.from = request.from, .upper = range->end, .max_bytes = SIZE_MAX})),
                range->end, range->end_position};
  if (marker_run_bytes_ >= marker_run_bytes_max) {
    marker_runs_.clear();
    marker_run_bytes_ = 0;
  }
  marker_run_bytes_ += sizeof(key) + sizeof(run) + run.markers.size() * sizeof(TxnMarker);
  marker_runs_.insert_or_assign(key, run);
  co_return run;
}

std::vector<RemoteLog::TxnMarker> RemoteLog::markers_in(const LogRead& read) {
  std::vector<TxnMarker> markers;
  for (const Slice& slice : read.slices) {
    records::for_each_batch(slice.view(), [&markers](const records::RawBatch& batch) {
      const log::BatchFacts facts = log::facts_of(batch);
      if (facts.scope != log::BatchScope::transactional || facts.kind == log::BatchKind::data) return;
      const bool is_abort = facts.marker.has_value() && facts.marker->outcome == log::TxnOutcome::abort;
      markers.push_back({facts.producer_id, facts.base_offset, is_abort});
    });
  }
  return markers;
}

io::Task<void> RemoteLog::check_local_index(TopicPartition partition) {
  HostedPartition& hosted = **partitions_.serving(partition);
  LogStore& store = hosted.partition->store();
  hosted.users.begin();
  co_await store.check_txn_index(store.tiered().txn_check_offset(), reactor_.now() + local_check_wait);
  const bool is_checked = store.tiered().are_remote_aborts_checked();
  hosted.users.end();
  // The SnapshotRestorer does this too, but for one log after the other.
  RemoteCopies* const copies = partitions_.remote_copies();
  if (!is_checked && copies != nullptr) (void)co_await copies->compare_empty_snapshot(partition);
}

// All transactions that began below the result have their markers in this segment or before. -1 if that is unknown.
io::Task<Offset> RemoteLog::decided_end(const Source& source) {
  const tiering::RemoteSegment& segment = source.segment;
  if (source.end <= segment.last_offset) co_return no_offset;
  if (const auto known = decided_ends_.find(segment.id); known != decided_ends_.end()) co_return known->second;
  const auto bytes = co_await storage_.read_index(source.key, RemoteIndex::producer_snapshot);
  log::ProducerTable open;
  // At that time, every producer without an open transaction has expired.
  if (!bytes.has_value() || !log::load_snapshot(bytes->view(), source.end, WallTime{INT64_MAX}, 0, open).has_value())
    co_return no_offset;
  if (decided_ends_.size() >= decided_ends_max) decided_ends_.clear();
  co_return decided_ends_[segment.id] = open.first_undecided_offset().value_or(source.end);
}

}  // namespace highwater::engine
