#include "broker/machines/tiering/metadata_compaction.h"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>
#include <tuple>
#include <variant>

#include "broker/machines/tiering/fences.h"

namespace highwater::tiering {

namespace {

constexpr std::int64_t records_per_segment = 2;
constexpr std::int64_t records_per_note = 3;  // see started_and_deleted()

std::size_t segments_in(const SegmentIndex& index) { return index.finished().size() + index.unfinished().size(); }

void apply_change(SegmentIndex& index, const SegmentChange& change) {
  if (const auto* segment = std::get_if<RemoteSegment>(&change)) {
    index.add(*segment);
  } else {
    index.update(std::get<SegmentUpdate>(change));
  }
}

void append_records(std::vector<MetadataRecord>& records, const NamedPartition& partition,
                    std::vector<SegmentChange> changes) {
  for (SegmentChange& change : changes) records.push_back({partition, std::move(change)});
}

}  // namespace

MetadataCompaction::MetadataCompaction(Offset log_start, Offset cut, const KnownTopics& topics)
    : cut_(cut), topics_(topics) {
  reader_.skip_to(MetadataPartition::Cursor::tail, log_start);
}

Result<void> MetadataCompaction::apply(ByteView batches) {
  const MetadataPartition::Applied applied = reader_.apply(MetadataPartition::Cursor::tail, batches, this);
  if (applied.is_damaged || applied.unreadable_records > 0) return failure(applied.problem);
  if (segments_ > segments_max) return failure(fmt::format("it has more than {} segments", segments_max));
  return {};
}

void MetadataCompaction::on_record(Offset batch_offset, const MetadataRecord& record) {
  const auto* update = std::get_if<SegmentUpdate>(&record.change);
  if (record.partition.id == claims_partition) {
    if (batch_offset >= cut_) later_claims_.apply(record.change);
    // The claim's first record has been applied by now.
    if (update != nullptr && reader_.claims().is_known(update->id))
      claims_.emplace(update->event_timestamp_ms, update->id);
    if (claims_.size() > claims_kept) claims_.erase(claims_.begin());
    return;
  }
  Views& views = partitions_[record.partition.id];
  views.topic = record.partition.topic;
  segments_ -= segments_in(views.whole) + views.discarded.size();
  apply_change(views.whole, record.change);
  if (batch_offset >= cut_) apply_change(views.later, record.change);
  if (update != nullptr) {
    const RemoteSegment* segment = views.whole.find(update->id);
    if (segment != nullptr && views.whole.was_discarded(update->id)) views.discarded.try_emplace(update->id, *segment);
    if (update->state == SegmentState::delete_finished && views.copied.contains(update->id))
      views.deleted.insert(update->id);
    if (views.discarded.size() >= 2 * SegmentIndex::discarded_max)
      std::erase_if(views.discarded, [&views](const auto& entry) { return !views.whole.was_discarded(entry.first); });
  }
  segments_ += segments_in(views.whole) + views.discarded.size();
}

std::int64_t MetadataCompaction::needed_records() const {
  std::int64_t count = records_per_note * std::ssize(claims_);
  for (const auto& [id, views] : partitions_) {
    count += records_per_segment * static_cast<std::int64_t>(segments_in(views.whole));
    if (!topics_.exists(id.topic_id)) continue;
    if (views.whole.deleted_end() > 0) count += records_per_note;
    for (const auto& entry : views.discarded)
      if (entry.second.base_offset >= views.whole.deleted_end()) count += records_per_note;
  }
  return count;
}

void MetadataCompaction::begin_pass() {
  next_partition_ = partitions_.empty() ? std::nullopt : std::optional(partitions_.begin()->first);
  pending_.clear();
  pending_claims_.assign(claims_.begin(), claims_.end());
}

// In the order of MetadataPartition::lost_records(), for Apache Kafka's lookup.
void MetadataCompaction::begin_partition(std::vector<MetadataRecord>& records) {
  const auto at = partitions_.find(*next_partition_);
  next_partition_ = std::next(at) == partitions_.end() ? std::nullopt : std::optional(std::next(at)->first);
  current_ = at->first;
  const Views& views = at->second;
  std::vector<std::tuple<Offset, bool, Uuid>> order;
  const auto add = [&order](const RemoteSegment& segment) {
    order.emplace_back(segment.last_offset, segment.standing == Standing::sound, segment.id);
  };
  for (const SegmentIndex* index : {&views.whole, &views.later})
    for (const SegmentIndex::Segments* segments : {&index->finished(), &index->unfinished()})
      for (const RemoteSegment* segment : *segments)
        if (index == &views.whole || views.whole.find(segment->id) == nullptr) add(*segment);
  if (topics_.exists(current_.topic_id)) {
    for (const auto& [id, segment] : views.discarded)
      if (views.whole.find(id) == nullptr && views.later.find(id) == nullptr) add(segment);
    if (views.later.deleted_end() < views.whole.deleted_end())
      append_records(records, {views.topic, current_},
                     deleted_end_records(current_.topic_id, views.whole.deleted_end()));
  }
  std::ranges::sort(order);
  for (const auto& entry : order) pending_.push_back(std::get<Uuid>(entry));
}

std::vector<SegmentChange> MetadataCompaction::difference(Views& views, const Uuid& id) const {
  const RemoteSegment* const whole = views.whole.find(id);
  const RemoteSegment* const later = views.later.find(id);
  const RemoteSegment* const known = whole != nullptr ? whole : later;
  if (known == nullptr) {
    const auto discarded = views.discarded.find(id);
    if (discarded == views.discarded.end() || views.later.was_discarded(id) || !views.whole.was_discarded(id) ||
        discarded->second.base_offset < views.whole.deleted_end())
      return {};
    return started_and_deleted(std::get<RemoteSegment>(records_of(discarded->second).front()));
  }
  if (whole == nullptr || views.deleted.contains(id)) {
    const auto step = [known](SegmentState state) {
      return SegmentUpdate{known->id, state, known->broker, known->event_timestamp_ms, known->custom_metadata};
    };
    return {step(SegmentState::delete_started), step(SegmentState::delete_finished)};
  }
  if (later != nullptr && later->state == whole->state && later->standing == whole->standing) return {};
  views.copied.insert(id);
  return records_of(*whole);
}

std::vector<MetadataRecord> MetadataCompaction::next_records(std::size_t max) {
  std::vector<MetadataRecord> records;
  for (; max > 0 && !has_passed(); --max) {
    if (!pending_claims_.empty()) {
      const auto [time_ms, id] = pending_claims_.front();
      pending_claims_.pop_front();
      if (!later_claims_.is_known(id))
        append_records(records, {std::string(claims_topic), claims_partition},
                       claim_records(id, *reader_.claims().marker(), no_node, WallTime{time_ms}));
    } else if (pending_.empty()) {
      begin_partition(records);
    } else {
      Views& views = partitions_.at(current_);
      append_records(records, {views.topic, current_}, difference(views, pending_.front()));
      pending_.pop_front();
    }
  }
  return records;
}

}  // namespace highwater::tiering
