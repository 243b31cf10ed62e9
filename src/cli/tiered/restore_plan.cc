#include "cli/tiered/restore_plan.h"

#include <algorithm>
#include <optional>
#include <set>
#include <utility>

#include "broker/engine/log/storage/txn_index.h"
#include "broker/machines/log/producer_snapshot.h"
#include "broker/machines/tiering/segment_index.h"
#include "common/machines/configs/restore_keys.h"
#include "common/protocol/records/control_records.h"

namespace highwater::tools::tiered {
namespace {

// Its marker ends no transaction. Unlike a batch without records, every client knows how to pass it.
constexpr ProducerId unused_producer = configs::restored_number_max;

Uuid filler_id(const TopicPartition& partition, Offset begin) {
  Uuid id = Uuid::from_halves(static_cast<std::uint64_t>(partition.index) + 1, static_cast<std::uint64_t>(begin));
  for (std::size_t i = 0; i < id.bytes.size(); ++i) id.bytes[i] ^= partition.topic_id.bytes[i];
  return id;
}

}  // namespace

const tiering::RemoteSegment& newest_segment(std::span<const tiering::RemoteSegment> segments) {
  return *std::ranges::max_element(segments, {}, [](const tiering::RemoteSegment& segment) {
    return std::pair(segment.epochs.back().epoch, segment.last_offset);
  });
}

Result<LogPlan> plan_log(std::span<const tiering::RemoteSegment> segments, log::EpochCache epochs, Offset saved_start) {
  LogPlan plan{saved_start, saved_start, saved_start};
  if (segments.empty()) return plan;
  const tiering::RemoteSegment& newest = newest_segment(segments);
  const Offset end = newest.last_offset + 1;
  epochs.truncate_from_end(end);
  const tiering::History history{epochs, end};
  if (const auto located = locate(newest, history); !located.has_value() || !located->is_whole())
    return failure("its leader epochs are not those of the segment");
  plan.known_start = std::max(saved_start, epochs.entries().front().start_offset);
  for (const tiering::RemoteSegment& segment : segments) plan.deleted += segment.last_offset < plan.known_start ? 1 : 0;
  if (plan.known_start >= end) return plan;

  tiering::SegmentIndex index;
  for (tiering::RemoteSegment segment : segments) {
    const auto located = locate(segment, history);
    if (segment.last_offset >= plan.known_start && (!located.has_value() || !located->is_whole())) ++plan.diverged;
    const tiering::SegmentUpdate finished{.id = segment.id, .custom_metadata = segment.custom_metadata};
    segment.state = tiering::SegmentState::copy_started;
    index.add(std::move(segment));
    index.update(finished);
  }
  std::vector<tiering::Located> chain;
  for (Offset at = plan.known_start; at < end; at = chain.back().end) {
    const tiering::Located next = *index.first_from(at, history);  // at least the newest one
    if (next.begin > at) {
      // Only the producer snapshot at a segment's own end tells which transactions are open at the gap.
      while (!chain.empty() && !chain.back().is_whole()) chain.pop_back();
      std::erase_if(plan.gaps, [&chain](const LogPlan::Gap& gap) { return gap.after + 1 >= chain.size(); });
      if (!chain.empty()) plan.gaps.push_back({chain.back().end, next.begin, chain.size() - 1});
    }
    chain.push_back(next);
  }
  plan.start = std::max(plan.known_start, chain.front().begin);
  plan.end = end;
  for (const tiering::Located& link : chain) plan.segments.push_back(*link.segment);
  epochs.truncate_from_start(plan.start);
  plan.epochs = std::move(epochs);
  return plan;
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
  engine::TxnIndex aborts;
  Offset offset = filler.begin;
  for (const auto& [producer, entry] : filler.aborted) {
    add_marker(offset, producer, entry);
    undecided.erase(undecided.find(entry.txn_first_offset));
    aborts.append({producer, entry.txn_first_offset, offset, undecided.empty() ? offset + 1 : *undecided.begin()});
    ++offset;
  }
  if (offset < filler.end) add_marker(filler.end - 1, unused_producer, {});

  FillerObjects made;
  engine::SegmentUpload& upload = made.upload;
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

}  // namespace highwater::tools::tiered
