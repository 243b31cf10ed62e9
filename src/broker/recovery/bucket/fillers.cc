#include "broker/recovery/bucket/fillers.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>

#include "broker/engine/log/storage/transactions/txn_index.h"
#include "broker/machines/log/producer_snapshot.h"
#include "broker/recovery/bucket/stored_segments.h"
#include "common/machines/configs/restore_keys.h"
#include "common/protocol/records/control_records.h"

namespace highwater::engine {
namespace {

// Its marker ends no transaction. Unlike a batch without records, every client knows how to pass it.
constexpr ProducerId unused_producer = configs::restored_number_max;

Uuid filler_id(const TopicPartition& partition, Offset begin) {
  Uuid id = Uuid::from_halves(static_cast<std::uint64_t>(partition.index) + 1, static_cast<std::uint64_t>(begin));
  for (std::size_t i = 0; i < id.bytes.size(); ++i) id.bytes[i] ^= partition.topic_id.bytes[i];
  return id;
}

}  // namespace

SegmentChain chain_segments(std::vector<ChainLink> links) {
  std::vector<ChainLink> kept;
  for (ChainLink& link : links) {
    while (!kept.empty() && kept.back().end < link.begin && kept.back().end <= kept.back().segment.last_offset)
      kept.pop_back();
    kept.push_back(std::move(link));
  }
  SegmentChain chain;
  if (!kept.empty()) chain.start = chain.end = kept.front().begin;
  for (ChainLink& link : kept) {
    if (chain.end < link.begin) chain.gaps.push_back({chain.end, link.begin, chain.segments.size() - 1});
    chain.end = link.end;
    chain.segments.push_back(std::move(link.segment));
  }
  return chain;
}

FillerObjects make_filler(const tiering::NamedPartition& partition, const Filler& filler, log::EpochCache epochs) {
  std::vector<std::uint8_t> batches;
  const auto add_marker = [&](Offset offset, ProducerId producer, const log::ProducerEntry& entry) {
    const records::BatchOptions options{.base_offset = offset,
                                        .leader_epoch = epochs.epoch_at(offset).value_or(no_epoch),
                                        .producer_id = producer,
                                        .producer_epoch = std::max<std::int16_t>(entry.epoch, 0)};
    const std::vector<std::uint8_t> batch = records::end_txn_batch(
        options, records::ControlType::abort, std::max(entry.coordinator_epoch, 0), filler.timestamp_ms);
    batches.insert(batches.end(), batch.begin(), batch.end());
  };
  std::multiset<Offset> undecided;
  log::ProducerTable producers;
  for (const auto& [producer, entry] : filler.continuing) {
    producers.load(producer, entry);
    undecided.insert(entry.txn_first_offset);
  }
  for (const auto& [producer, entry] : filler.aborted) undecided.insert(entry.txn_first_offset);
  TxnIndex aborts;
  Offset offset = filler.begin;
  for (const auto& [producer, entry] : filler.aborted) {
    add_marker(offset, producer, entry);
    undecided.erase(undecided.find(entry.txn_first_offset));
    aborts.append({producer, entry.txn_first_offset, offset, undecided.empty() ? offset + 1 : *undecided.begin()});
    ++offset;
  }
  if (offset < filler.end) add_marker(filler.end - 1, unused_producer, {});

  FillerObjects made;
  SegmentUpload& upload = made.upload;
  upload.segment = {partition.topic, partition.id, filler.begin, filler_id(partition.id, filler.begin), ""};
  upload.end_offset = filler.end - 1;
  upload.log_bytes = batches.size();
  upload.log_content = Slice::copy_of(batches);
  upload.producer_snapshot = Slice::copy_of(log::encode_snapshot(producers));
  if (!filler.aborted.empty()) upload.transaction_index = Slice::copy_of(aborts.encode());
  upload.max_timestamp_ms = filler.timestamp_ms;
  epochs.truncate_from_end(filler.end);
  upload.leader_epochs = Slice::copy_of(as_bytes(epochs.checkpoint_text()));
  epochs.truncate_from_start(filler.begin);
  for (const log::EpochEntry& entry : epochs.entries()) upload.epochs.emplace_back(entry.epoch, entry.start_offset);

  tiering::RemoteSegment& segment = made.segment;
  segment.id = upload.segment.id;
  segment.base_offset = filler.begin;
  segment.last_offset = upload.end_offset;
  segment.max_timestamp_ms = filler.timestamp_ms;
  segment.size_bytes = static_cast<std::int32_t>(batches.size());
  segment.state = tiering::SegmentState::copy_finished;
  segment.is_txn_index_empty = filler.aborted.empty();
  segment.epochs.assign(epochs.entries().begin(), epochs.entries().end());
  return made;
}

// The markers in a gap are lost. A transaction that is still open behind it must not get one there: its later records
// would pass for a new transaction, and be shown although it was aborted.
io::Task<Result<Filler>> FillerPlanner::fill_gap(const SegmentChain& chain, SegmentChain::Gap gap) {
  const tiering::RemoteSegment& before = chain.segments[gap.after];
  const tiering::RemoteSegment& next = chain.segments[gap.after + 1];
  auto open = co_await read_open_transactions(before);
  if (!open) co_return std::unexpected(open.error());
  const auto later = co_await read_open_transactions(next);
  if (!later) co_return std::unexpected(later.error());
  const auto stored = co_await read_stored_index(storage_, key_of(partition_, next), RemoteIndex::transaction);
  if (!stored) co_return std::unexpected(stored.error());
  TxnIndex aborts;
  if (!aborts.decode(stored->view()))
    co_return damaged_indexes(storage_, key_of(partition_, next), "its transaction index is invalid");
  Filler filler{gap.begin, gap.end, before.max_timestamp_ms, std::move(*open), {}};
  const auto keep_open = [&filler](ProducerId producer, Offset first_offset) {
    const auto found = filler.aborted.find(producer);
    if (found != filler.aborted.end() && found->second.txn_first_offset == first_offset)
      filler.continuing.insert(filler.aborted.extract(found));
  };
  for (const auto& [producer, entry] : *later) keep_open(producer, entry.txn_first_offset);
  for (const AbortedTxn& txn : aborts.entries()) keep_open(txn.producer_id, txn.first_offset);
  if (gap.end - gap.begin > INT32_MAX || std::cmp_greater(filler.aborted.size(), gap.end - gap.begin))
    co_return failure(fmt::format(
        "{}-{}: remote segments are missing from offset {} on, and no placeholder segment can be created for the "
        "missing offsets. To restore only the later records, move the segments before that offset out of the bucket",
        partition_.topic, partition_.id.index, gap.begin));
  co_return filler;
}

io::Task<Result<Filler>> FillerPlanner::fill_end(const tiering::RemoteSegment& last) {
  auto open = co_await read_open_transactions(last);
  if (!open) co_return std::unexpected(open.error());
  const Offset begin = last.last_offset + 1;
  const Offset end = begin + std::max<Offset>(std::ssize(*open), 1);
  co_return Filler{begin, end, last.max_timestamp_ms, std::move(*open), {}};
}

io::Task<Result<OpenTransactions>> FillerPlanner::read_open_transactions(const tiering::RemoteSegment& segment) {
  const RemoteSegmentKey key = key_of(partition_, segment);
  const auto snapshot = co_await read_stored_index(storage_, key, RemoteIndex::producer_snapshot);
  if (!snapshot) co_return std::unexpected(snapshot.error());
  log::ProducerTable producers;
  if (!log::load_snapshot(snapshot->view(), segment.last_offset + 1, {}, INT64_MAX / 2, producers))
    co_return damaged_indexes(storage_, key, "its producer snapshot is invalid");
  OpenTransactions open;
  producers.entries().each([this, &open](ProducerId producer, const log::ProducerEntry& entry) {
    // A client may have made its id up.
    if (producer < configs::restored_number_max / 2) seen_.next_id = std::max(seen_.next_id, producer + 1);
    if (entry.has_open_transaction()) open[producer] = entry;
    seen_.has_transactions = seen_.has_transactions || entry.has_open_transaction() || entry.coordinator_epoch >= 0;
  });
  co_return open;
}

}  // namespace highwater::engine
