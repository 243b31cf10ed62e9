#include "cli/restore/partition_history.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <functional>
#include <iterator>
#include <map>
#include <optional>
#include <utility>

#include "broker/engine/log/storage/segments/batch_sequence.h"
#include "broker/engine/log/storage/segments/segment_scanner.h"
#include "broker/machines/log/batch_facts.h"
#include "broker/recovery/bucket/stored_segments.h"
#include "broker/recovery/integrity/damaged_ranges.h"
#include "common/foundation/base/try.h"

namespace highwater::tools::topic_restore {
namespace {

constexpr std::size_t damage_notes_max = 10;
constexpr Offset lost_offsets_max = 1'000'000'000;  // a group may commit any number

engine::SegmentScanner batches_of(const StoredSegment& segment) {
  return {*segment.content, 0, segment.bytes, SegmentContent::read_bytes};
}

// `accept-loss` writes such a batch for the offsets that it gives up.
bool is_given_up(const records::RawBatch& batch) {
  return batch.is_current() && batch.view().record_count() == 0 && batch.view().leader_epoch() == no_epoch;
}

struct SharedOffset {
  Offset offset = no_offset;
  std::array<std::size_t, 2> extents = {};
};

// The highest offset that both copies hold.
SharedOffset last_shared(const restore::Copy& one, const restore::Copy& other) {
  const auto by_end = [](const restore::Copy& copy) {
    std::multimap<Offset, std::size_t, std::greater<>> order;
    for (std::size_t i = 0; i < copy.extents.size(); ++i) order.emplace(copy.extents[i].end, i);
    return order;
  };
  const auto ones = by_end(one);
  const auto others = by_end(other);
  for (auto a = ones.begin(), b = others.begin(); a != ones.end() && b != others.end();) {
    const Offset last = std::min(a->first, b->first) - 1;
    if (last < std::max(one.log_start, other.log_start)) break;
    if (one.extents[a->second].begin > last) {
      ++a;
    } else if (other.extents[b->second].begin > last) {
      ++b;
    } else {
      return {last, {a->second, b->second}};
    }
  }
  return {};
}

// Nothing unless the batch with that offset is sound, and as its producer wrote it.
Result<std::optional<engine::BatchIdentity>> mark_at(const StoredSegment& segment, Offset offset) {
  for (auto batches = batches_of(segment);;) {
    HW_ASSIGN(const auto batch, batches.read_next());
    if (!batch.has_value()) return std::nullopt;
    if (!batch->has_header() || batch->view().last_offset() < offset) continue;
    const records::BatchView view = batch->view();
    const bool is_original = view.record_count() > view.last_offset_delta() && !view.has_delete_horizon();
    if (view.base_offset() > offset || !is_original || !is_intact(*batch)) return std::nullopt;
    return engine::identify_batch(batch->bytes);
  }
}

}  // namespace

// One call of read(). After the first hole it passes no more batches, and only looks for further holes.
class PartitionHistory::PieceReading {
 public:
  PieceReading(PartitionHistory& history, Offset from, const OnBatch& reader)
      : history_(history), reader_(reader), passed_end_(from) {}

  // False if the reader wants no more.
  Result<bool> read(const restore::Piece& piece) {
    piece_ = piece;
    source_ = &history_.sources_[history_.source_of_[piece.copy][piece.extent]];
    rules_ = engine::offsets_within(source_->segment.base, source_->segment.end);
    checker_ = engine::BatchSequence(rules_);
    is_behind_damage_ = has_gaps_ = false;
    resumed_at_ = 0;
    auto batches = batches_of(source_->segment);
    for (bool is_within = true; checker_.next() < piece.end || (is_within && checker_.is_in_doubt());) {
      is_within = checker_.next() < piece.end;  // otherwise the batch only confirms the one before it
      HW_ASSIGN(const auto batch, read_next(batches));
      if (!batch.has_value()) break;
      if (!admit(*batch) || !is_within) continue;
      if (has_gaps_ || history_.is_compacted_) HW_TRY(check_offsets());
      HW_ASSIGN(const bool wants_more, pass(*batch));
      if (!wants_more) return false;
    }
    // A segment with gaps was compacted once, whatever the topic's policy is now.
    const bool may_end_early = history_.is_compacted_ || has_gaps_;
    if (is_behind_damage_ || batches.position() != source_->segment.bytes || !may_end_early)
      add_hole(checker_.next(), piece.end);
    return true;
  }

  std::vector<Hole> holes;
  bool has_passed_misplaced = false;  // its true offsets may be outside the piece, and then leave no hole

 private:
  // Behind a damaged length or magic, it continues where the scan of every other command does.
  Result<std::optional<records::RawBatch>> read_next(engine::SegmentScanner& batches) {
    const StoredSegment& segment = source_->segment;
    HW_ASSIGN(const auto batch, batches.read_next());
    if (batch.has_value() || (batches.position() == segment.bytes && !is_behind_damage_)) return batch;
    if (!source_->damage.has_value()) {
      HW_ASSIGN(source_->damage,
                engine::find_damaged_ranges(*segment.content, segment.bytes, segment.base, segment.end));
    }
    const std::uint64_t passed = std::max(resumed_at_, checker_.last().has_value() ? checker_.last()->position : 0);
    const auto range = std::ranges::upper_bound(*source_->damage, passed, {}, &engine::DamagedRange::end);
    if (range == source_->damage->end()) return batch;
    is_behind_damage_ = true;
    resumed_at_ = range->end;
    batches.seek(resumed_at_);
    return batches.read_next();
  }

  // A batch that has moved within a gap overlaps no other.
  Result<void> check_offsets() {
    if (std::exchange(source_->are_offsets_checked, true)) return {};
    HW_ASSIGN(const bool is_doubtful, source_->segment.content->may_have_wrong_offsets());
    if (is_doubtful) history_.doubtful_segments_.push_back(source_->segment.name);
    return {};
  }

  bool admit(const records::RawBatch& batch) {
    std::optional fault = engine::Fault::offset_too_high;
    if (!source_->misplaced.contains(batch.position)) fault = checker_.add(batch, batch.position);
    is_behind_damage_ = is_behind_damage_ || fault.has_value();
    if (fault == engine::Fault::offset_too_low && checker_.is_in_doubt() &&
        is_sound_within(batch, checker_.last()->next_before, rules_.limit)) {
      source_->misplaced.insert(checker_.retract());
      has_passed_misplaced = true;
      fault = checker_.add(batch, batch.position);
    }
    if (fault.has_value()) return false;
    const log::BatchFacts& facts = checker_.last()->facts;
    if (std::exchange(is_behind_damage_, false)) {
      add_hole(checker_.last()->next_before, facts.base_offset);
    } else if (checker_.is_in_doubt()) {
      has_gaps_ = true;
    }
    if (is_given_up(batch) && history_.is_held_elsewhere(piece_.copy, facts.base_offset, checker_.next()))
      add_hole(facts.base_offset, checker_.next(), false);
    return true;
  }

  Result<bool> pass(const records::RawBatch& batch) {
    const bool begins_later = batch.is_current() && batch.view().base_offset() >= piece_.end;
    if (!holes.empty() || begins_later || checker_.next() <= std::max(piece_.begin, passed_end_)) return true;
    passed_end_ = checker_.next();
    return reader_(batch);
  }

  void add_hole(Offset begin, Offset end, bool is_damage = true) {
    const restore::Piece offsets{std::max(begin, piece_.begin), std::min(end, piece_.end), piece_.copy, piece_.extent};
    if (offsets.begin < offsets.end) holes.push_back({offsets, is_damage});
  }

  PartitionHistory& history_;
  const OnBatch& reader_;
  Offset passed_end_;
  restore::Piece piece_;
  Source* source_ = nullptr;
  engine::BatchRules rules_;
  engine::BatchSequence checker_{rules_};
  std::uint64_t resumed_at_ = 0;
  bool is_behind_damage_ = false;
  bool has_gaps_ = false;
};

void PartitionHistory::add(restore::Copy copy, std::vector<StoredSegment> segments) {
  std::vector<std::size_t>& numbers = source_of_.emplace_back();
  for (StoredSegment& segment : segments) {
    numbers.push_back(sources_.size());
    sources_.push_back({std::move(segment)});
  }
  copies_.push_back(std::move(copy));
}

Result<void> PartitionHistory::make_plan() {
  HW_ASSIGN(plan_, restore::plan_history(copies_));
  return {};
}

Result<void> PartitionHistory::extend_lost_end(Offset end) {
  if (plan_.gaps.empty() || end <= plan_.next_offset || end - plan_.next_offset > lost_offsets_max) return {};
  const restore::Gap& last = plan_.gaps.back();
  if (last.cause != restore::Gap::Cause::lost || last.end != plan_.next_offset) return {};
  std::ranges::max_element(copies_, {}, &restore::Copy::known_end)->known_end = end;
  return make_plan();
}

Result<bool> PartitionHistory::read(Offset from, const OnBatch& on_batch, const OnGap& on_gap) {
  PieceReading reading(*this, from, on_batch);
  const restore::Piece* before = nullptr;
  for (const restore::Piece& piece : plan_.pieces) {
    if (before != nullptr && before->end < piece.begin) on_gap(Interruption::gap);
    if (before != nullptr && is_compacted_ && before->copy != piece.copy) on_gap(Interruption::seam);
    before = &piece;
    if (piece.end <= from) continue;
    HW_ASSIGN(const bool wants_more, reading.read(piece));
    if (!wants_more) break;
  }
  if (reading.holes.empty()) return !reading.has_passed_misplaced;
  // From the end, so that an extent keeps its number for the holes before.
  for (auto hole = reading.holes.rbegin(); hole != reading.holes.rend(); ++hole) remove(*hole);
  HW_TRY(make_plan());
  return false;
}

Result<void> PartitionHistory::compare_copies() const {
  std::set<std::size_t> used;
  for (const restore::Piece& piece : plan_.pieces) used.insert(piece.copy);
  for (auto one = used.begin(); one != used.end(); ++one)
    for (auto other = std::next(one); other != used.end(); ++other) {
      const SharedOffset shared = last_shared(copies_[*one], copies_[*other]);
      if (shared.offset == no_offset) continue;
      const StoredSegment& first = sources_[source_of_[*one][shared.extents[0]]].segment;
      const StoredSegment& second = sources_[source_of_[*other][shared.extents[1]]].segment;
      HW_ASSIGN(const auto a, mark_at(first, shared.offset));
      HW_ASSIGN(const auto b, mark_at(second, shared.offset));
      if (a.has_value() && b.has_value() && engine::are_rival_batches(*a, *b, shared.offset))
        return failure(
            fmt::format("{} and {} have different records at offset {}, so two clusters have written them. Restore "
                        "from only one of these two sources",
                        first.name, second.name, shared.offset));
    }
  return {};
}

bool PartitionHistory::is_held_elsewhere(std::size_t copy, Offset begin, Offset end) const {
  for (std::size_t other = 0; other < copies_.size(); ++other)
    for (const restore::Extent& extent : copies_[other].extents)
      if (other != copy && std::max({begin, extent.begin, copies_[other].log_start}) < std::min(end, extent.end))
        return true;
  return false;
}

void PartitionHistory::remove(const Hole& hole) {
  const restore::Piece& offsets = hole.offsets;
  restore::Copy& copy = copies_[offsets.copy];
  const std::size_t source = source_of_[offsets.copy][offsets.extent];
  restore::Extent rest = copy.extents[offsets.extent];
  rest.begin = offsets.end;
  copy.extents[offsets.extent].end = std::min(offsets.begin, rest.end);
  copy.known_end = std::max(copy.known_end, offsets.end);
  if (rest.begin < rest.end) {
    copy.extents.push_back(std::move(rest));
    source_of_[offsets.copy].push_back(source);
  }
  if (hole.is_damage && damage_.size() < damage_notes_max)
    damage_.push_back(fmt::format("offsets {} to {} cannot be read from {}", offsets.begin, offsets.end - 1,
                                  sources_[source].segment.name));
}

}  // namespace highwater::tools::topic_restore
