#include "broker/machines/tiering/metadata_partition.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <iterator>
#include <string_view>
#include <utility>

#include "broker/machines/tiering/fences.h"
#include "common/protocol/records/batch_scan.h"
#include "common/protocol/records/record_reader.h"

namespace highwater::tiering {

namespace {

constexpr records::ReadLimits batch_limits{.record_max = 16 << 20, .output_max = 64 << 20};
constexpr std::string_view superseding_mark = "highwater.superseded";

RemoteSegment as_started(RemoteSegment segment) {
  segment.state = SegmentState::copy_started;
  segment.custom_metadata.reset();
  return segment;
}

SegmentUpdate as_update(const RemoteSegment& segment) {
  return {segment.id, segment.state, segment.broker, segment.event_timestamp_ms, segment.custom_metadata};
}

// Returns the segments that `index` lacked, or had in an earlier state.
std::set<Uuid> merge_into(SegmentIndex& index, const SegmentIndex& other) {
  std::set<Uuid> changed;
  for (const SegmentIndex::Segments* segments : {&other.finished(), &other.unfinished()})
    for (const RemoteSegment* segment : *segments) {
      const bool is_added = index.add(as_started(*segment));
      const bool is_fenced = index.lower_standing(segment->id, segment->standing);
      if (index.update(as_update(*segment)) || is_added || is_fenced) changed.insert(segment->id);
    }
  return changed;
}

}  // namespace

std::vector<SegmentChange> records_of(const RemoteSegment& segment) {
  std::vector<SegmentChange> changes{as_started(segment)};
  if (segment.standing != Standing::sound)
    std::ranges::move(fence_records(std::array{&segment}, segment.standing), std::back_inserter(changes));
  if (segment.state != SegmentState::copy_started) changes.emplace_back(as_update(segment));
  return changes;
}

std::vector<SegmentChange> superseding_records(Offset end) {
  RemoteSegment record;
  record.id = claims_partition.topic_id;
  record.base_offset = record.last_offset = end;
  record.epochs = {{0, end}};
  record.custom_metadata.emplace(superseding_mark);
  return started_and_deleted(std::move(record));
}

void MetadataPartition::track(const TopicPartition& partition) {
  const auto [at, is_new] = tracked_.try_emplace(partition);
  if (!is_new) return;
  if (seen_.contains(partition) || seen_.size() == seen_max) {
    is_replay_wanted_ = true;
  } else {
    at->second.fed_by = Cursor::tail;
  }
}

bool MetadataPartition::continue_replay() {
  if (replay_.has_value() || !std::exchange(is_replay_wanted_, false)) return replay_.has_value();
  Offset first = tail_;
  for (auto& [id, tracked] : tracked_) {
    if (tracked.fed_by.has_value()) continue;
    tracked.fed_by = Cursor::replay;
    const auto seen = seen_.find(id);
    first = std::min(first, seen == seen_.end() ? 0 : seen->second.first_offset);
  }
  replay_ = first;
  end_replay_at_tail();
  return replay_.has_value();
}

void MetadataPartition::end_replay_at_tail() {
  if (!replay_.has_value() || *replay_ < tail_) return;
  replay_.reset();
  for (auto& [id, tracked] : tracked_)
    if (tracked.fed_by == Cursor::replay) tracked.fed_by = Cursor::tail;
}

MetadataPartition::Applied MetadataPartition::apply(Cursor cursor, ByteView batches, RecordObserver* observer) {
  Applied applied;
  const auto skip = [&applied](Offset offset, std::string_view why) {
    if (applied.unreadable_records++ == 0) applied.problem = fmt::format("offset {}: {}", offset, why);
  };
  records::BatchScanner scanner(batches);
  while (cursor == Cursor::tail || replay_.has_value()) {
    const std::optional<records::RawBatch> raw = scanner.next();
    if (!raw.has_value() && scanner.end() <= records::ScanEnd::truncated) break;
    if (!raw.has_value() || !raw->has_header() || !raw->view().crc_ok() || raw->first_field() > INT64_MAX / 2)
      return {true, applied.unreadable_records, fmt::format("the batch at offset {} is damaged", position(cursor)),
              std::move(applied.shrunk)};
    const records::BatchView batch = raw->view();
    if (batch.last_offset() < position(cursor)) continue;
    records::RecordReader reader(batch, batch_limits);
    while (!batch.is_control()) {
      const auto record = reader.next();
      if (!record.has_value()) skip(batch.base_offset(), "the batch is malformed");
      if (!record.has_value() || !record->has_value()) break;
      auto decoded = decode_record((*record)->value.bytes);
      if (!decoded.has_value()) skip((*record)->offset, decoded.error().text);
      if (!decoded.has_value() || !decoded->has_value()) continue;
      if (observer != nullptr) observer->on_record(batch.base_offset(), **decoded);
      apply_record(cursor, batch.base_offset(), std::move(**decoded), applied);
    }
    skip_to(cursor, batch.last_offset() + 1);
    if (cursor == Cursor::tail) tail_epoch_ = batch.leader_epoch();
  }
  return applied;
}

void MetadataPartition::skip_to(Cursor cursor, Offset offset) {
  if (cursor == Cursor::tail) {
    tail_ = offset;
    tail_epoch_ = no_epoch;
  } else if (replay_.has_value()) {
    replay_ = offset;
    end_replay_at_tail();
  }
}

void MetadataPartition::replay_from(Offset offset) {
  for (auto& [id, tracked] : tracked_)
    if (tracked.fed_by == Cursor::replay) tracked.index = SegmentIndex();
  skip_to(Cursor::replay, offset);
}

void MetadataPartition::apply_record(Cursor cursor, Offset batch_offset, MetadataRecord record, Applied& applied) {
  if (record.partition.id == claims_partition) {
    if (cursor != Cursor::tail) return;
    claims_.apply(record.change);
    const auto* segment = std::get_if<RemoteSegment>(&record.change);
    if (segment != nullptr && segment->custom_metadata == superseding_mark)
      superseded_end_ = std::max(superseded_end_, std::min(segment->base_offset, batch_offset));
    return;
  }
  if (cursor == Cursor::tail) note_seen(record, batch_offset);
  const auto at = tracked_.find(record.partition.id);
  if (at == tracked_.end() || at->second.fed_by != cursor) return;
  Tracked& tracked = at->second;
  if (const auto* update = std::get_if<SegmentUpdate>(&record.change)) {
    const std::size_t finished = tracked.index.finished().size();
    tracked.index.update(*update);
    if (tracked.index.finished().size() < finished) applied.shrunk.insert(at->first);
    if (tracked.before_restart != nullptr) tracked.before_restart->update(*update);
  } else {
    auto& segment = std::get<RemoteSegment>(record.change);
    if (as_fence(segment).has_value()) {
      applied.shrunk.insert(at->first);
      if (tracked.before_restart != nullptr) tracked.before_restart->add(segment);
    }
    tracked.index.add(std::move(segment));
  }
}

void MetadataPartition::note_seen(const MetadataRecord& record, Offset batch_offset) {
  if (!std::holds_alternative<RemoteSegment>(record.change)) return;
  if (const auto known = seen_.find(record.partition.id); known != seen_.end()) {
    if (std::exchange(known->second.is_collected, false)) ++seen_changes_;
    const std::optional<Fence> fence = as_fence(std::get<RemoteSegment>(record.change));
    if (fence.has_value() && fence->standing == Standing::disabled && !std::exchange(known->second.is_disabling, true))
      ++seen_changes_;
  } else if (seen_.size() < seen_max) {
    seen_.emplace(record.partition.id, Seen{record.partition.topic, batch_offset});
    ++seen_changes_;
  }
}

void MetadataPartition::note_collected(const TopicPartition& partition) {
  if (const auto known = seen_.find(partition); known != seen_.end()) known->second.is_collected = true;
}

void MetadataPartition::note_disabled(const TopicPartition& partition) {
  if (const auto known = seen_.find(partition); known != seen_.end()) known->second.is_disabling = false;
}

void MetadataPartition::restart() {
  for (auto& [id, tracked] : tracked_) {
    if (tracked.is_loaded) {
      tracked.before_restart = std::make_unique<SegmentIndex>(std::move(tracked.index));
    } else {
      if (tracked.before_restart == nullptr) tracked.before_restart = std::make_unique<SegmentIndex>();
      merge_into(*tracked.before_restart, tracked.index);
    }
    tracked.index = SegmentIndex();
    tracked.fed_by = Cursor::tail;
    tracked.is_loaded = false;
    tracked.lost.clear();
  }
  seen_.clear();
  claims_.restart();
  tail_ = superseded_end_ = 0;
  tail_epoch_ = no_epoch;
  replay_.reset();
  ++restarts_;
}

bool MetadataPartition::is_at_tail(const TopicPartition& partition) const {
  return tracked_.at(partition).fed_by == Cursor::tail;
}

void MetadataPartition::finish_load(const TopicPartition& partition) {
  Tracked& tracked = tracked_.at(partition);
  tracked.is_loaded = true;
  tracked.was_loaded = true;
  const auto known = std::exchange(tracked.before_restart, nullptr);
  if (known == nullptr) return;
  for (const Uuid& id : merge_into(tracked.index, *known)) {
    const RemoteSegment& segment = *tracked.index.find(id);
    tracked.lost.insert({segment.last_offset, segment.standing == Standing::sound, id});
  }
}

const SegmentIndex* MetadataPartition::find_index(const TopicPartition& partition) const {
  const auto at = tracked_.find(partition);
  if (at == tracked_.end() || !at->second.was_loaded) return nullptr;
  return at->second.is_loaded ? &at->second.index : at->second.before_restart.get();
}

std::vector<SegmentChange> MetadataPartition::lost_records(const TopicPartition& partition, std::size_t max) {
  Tracked& tracked = tracked_.at(partition);
  std::vector<SegmentChange> changes;
  for (auto at = tracked.lost.begin(); at != tracked.lost.end() && max > 0;) {
    const RemoteSegment* segment = tracked.index.find(at->id);
    at = segment == nullptr ? tracked.lost.erase(at) : std::next(at);
    if (segment == nullptr) continue;
    std::ranges::move(records_of(*segment), std::back_inserter(changes));
    --max;
  }
  return changes;
}

std::size_t MetadataPartition::on_restored(const TopicPartition& partition, const std::vector<SegmentChange>& written) {
  std::size_t count = 0;
  for (const SegmentChange& change : written)
    if (const auto* segment = std::get_if<RemoteSegment>(&change))
      for (const bool was_sound : {false, true})
        count += tracked_.at(partition).lost.erase({segment->last_offset, was_sound, segment->id});
  return count;
}

}  // namespace highwater::tiering
