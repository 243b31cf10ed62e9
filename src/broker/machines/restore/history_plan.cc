#include "broker/machines/restore/history_plan.h"

#include <fmt/format.h>

#include <algorithm>
#include <functional>
#include <iterator>
#include <optional>
#include <tuple>
#include <utility>

#include "broker/machines/tiering/segment_index.h"
#include "common/foundation/base/try.h"

namespace highwater::restore {

namespace {

using Entries = std::span<const log::EpochEntry>;

// The entries that apply to the extent's offsets.
Entries epochs_of(const Copy& copy, const Extent& extent) {
  const Entries all = extent.epochs.empty() ? copy.epochs.entries() : Entries(extent.epochs);
  auto first = std::ranges::upper_bound(all, extent.begin, {}, &log::EpochEntry::start_offset);
  if (first != all.begin()) --first;
  return {first, std::ranges::lower_bound(first, all.end(), extent.end, {}, &log::EpochEntry::start_offset)};
}

// The epoch of the newest record, and its end. An epoch without records says nothing about the history.
using Tip = std::pair<Epoch, Offset>;

std::optional<Tip> tip_of(const Copy& copy) {
  std::optional<Tip> tip;
  for (const Extent& extent : copy.extents) {
    if (extent.begin >= extent.end) continue;
    const Entries epochs = epochs_of(copy, extent);
    tip = std::max(tip, std::optional(Tip(epochs.empty() ? no_epoch : epochs.back().epoch, extent.end)));
  }
  return tip;
}

Result<void> check_identities(std::span<const Copy> copies) {
  const Copy* with_cluster = nullptr;
  const Copy* with_topic = nullptr;
  for (const Copy& copy : copies) {
    if (with_cluster == nullptr && !copy.cluster_id.empty()) with_cluster = &copy;
    if (with_topic == nullptr && !copy.topic_id.is_zero()) with_topic = &copy;
    if (!copy.cluster_id.empty() && copy.cluster_id != with_cluster->cluster_id)
      return failure(fmt::format("{} belongs to cluster {}, but {} belongs to cluster {}", with_cluster->name,
                                 with_cluster->cluster_id, copy.name, copy.cluster_id));
    if (!copy.topic_id.is_zero() && copy.topic_id != with_topic->topic_id)
      return failure(fmt::format("{} has the topic id {}, but {} has {}", with_topic->name,
                                 with_topic->topic_id.to_text(), copy.name, copy.topic_id.to_text()));
  }
  return {};
}

// A copy forgets the epochs below its log start, so an older one may know earlier ones.
log::EpochCache extend_back(const log::EpochCache& known, const log::EpochCache& older) {
  const std::optional<log::EpochEntry> first = known.earliest();
  if (!first.has_value()) return older;
  log::EpochCache joined;
  for (const log::EpochEntry& entry : older.entries())
    if (entry.start_offset < first->start_offset && entry.epoch <= first->epoch)
      joined.assign(entry.epoch, entry.start_offset);
  for (const log::EpochEntry& entry : known.entries())
    if (joined.latest().value_or(log::EpochEntry()).epoch < entry.epoch) joined.assign(entry.epoch, entry.start_offset);
  return joined;
}

struct Lineage {
  log::EpochCache epochs;
  Tip tip{no_epoch, 0};
};

Lineage find_lineage(std::span<const Copy> copies) {
  std::vector<std::pair<Tip, const Copy*>> newest_first;
  for (const Copy& copy : copies)
    if (const std::optional<Tip> tip = tip_of(copy)) newest_first.emplace_back(*tip, &copy);
  std::ranges::sort(newest_first, std::greater());
  Lineage lineage;
  if (!newest_first.empty()) lineage.tip = newest_first.front().first;
  for (const auto& [tip, copy] : newest_first) {
    log::EpochCache own = copy->epochs;
    own.truncate_from_end(tip.second);
    lineage.epochs = extend_back(lineage.epochs, own);
  }
  return lineage;
}

// Two logs that share an epoch are equal up to where it ends in either. Records without an epoch contradict nothing.
Offset agreed_end(const Extent& extent, Entries own, const Lineage& lineage) {
  const Entries known = lineage.epochs.entries();
  Offset end = own.empty() ? extent.end : own.front().start_offset;
  for (std::size_t i = 0; i < own.size(); ++i) {
    const auto shared = std::ranges::lower_bound(known, own[i].epoch, {}, &log::EpochEntry::epoch);
    if (shared == known.end() || shared->epoch != own[i].epoch) continue;
    end = std::min(i + 1 < own.size() ? own[i + 1].start_offset : extent.end,
                   std::next(shared) != known.end() ? std::next(shared)->start_offset : lineage.tip.second);
  }
  return std::clamp(end, extent.begin, extent.end);
}

// The usable parts of one copy's extents, as a sequence without overlaps.
std::vector<Piece> chain_of(const Copy& copy, std::vector<Piece> usable) {
  std::ranges::sort(usable, {}, [](const Piece& piece) { return std::pair(piece.begin, piece.extent); });
  // Only an extent that is used to its end has a producer snapshot and epochs of this history.
  const auto rank = [&copy](const Piece& piece) {
    return std::pair(piece.end == copy.extents[piece.extent].end, piece.end);
  };
  std::vector<Piece> chain;
  std::vector<Piece> open;
  Offset at = 0;
  for (auto next = usable.begin(); next != usable.end() || !open.empty();) {
    if (open.empty()) at = std::max(at, next->begin);
    for (; next != usable.end() && next->begin <= at; ++next)
      if (next->end > at) open.push_back(*next);
    if (open.empty()) continue;
    chain.push_back(*std::ranges::max_element(open, {}, rank));
    chain.back().begin = std::exchange(at, chain.back().end);
    std::erase_if(open, [at](const Piece& piece) { return piece.end <= at; });
  }
  return chain;
}

// Adds the offsets of `chain` that `taken` lacks. Both rise.
std::vector<Piece> fill_from(const std::vector<Piece>& taken, const std::vector<Piece>& chain) {
  std::vector<Piece> added;
  auto other = taken.begin();
  for (Piece piece : chain)
    while (piece.begin < piece.end) {
      while (other != taken.end() && other->end <= piece.begin) ++other;
      const bool overlaps = other != taken.end() && other->begin < piece.end;
      const Offset free_end = overlaps ? other->begin : piece.end;
      if (piece.begin < free_end) added.push_back({piece.begin, free_end, piece.copy, piece.extent});
      piece.begin = overlaps ? other->end : piece.end;
    }
  std::vector<Piece> merged;
  std::ranges::merge(taken, added, std::back_inserter(merged), {}, &Piece::begin, &Piece::begin);
  return merged;
}

void find_gaps(HistoryPlan& plan, Offset deleted_end, Offset known_end) {
  const auto add = [&](Offset begin, Offset end) {
    const Offset lost = std::clamp(deleted_end, begin, end);
    const Offset unused = std::clamp(known_end, lost, end);
    if (begin < lost) plan.gaps.push_back({begin, lost, Gap::Cause::deleted});
    if (lost < unused) plan.gaps.push_back({lost, unused, Gap::Cause::lost});
    if (unused < end) plan.gaps.push_back({unused, end, Gap::Cause::unused});
  };
  Offset at = plan.start;
  for (const Piece& piece : plan.pieces) add(std::exchange(at, piece.end), piece.begin);
  add(at, plan.next_offset);
}

// Joins the neighbours that come from one copy.
std::vector<Piece> runs_of(std::vector<Piece> pieces) {
  std::ranges::sort(pieces, {}, [](const Piece& piece) { return std::pair(piece.copy, piece.begin); });
  std::vector<Piece> runs;
  for (const Piece& piece : pieces) {
    if (runs.empty() || runs.back().copy != piece.copy || runs.back().end < piece.begin) runs.push_back(piece);
    runs.back().end = std::max(runs.back().end, piece.end);
  }
  return runs;
}

const char* gap_text(Gap::Cause cause) {
  if (cause == Gap::Cause::lost) return "are lost";
  return cause == Gap::Cause::deleted ? "had expired or were deleted"
                                      : "are skipped: the restored log has no records there";
}

}  // namespace

bool HistoryPlan::has_loss() const { return std::ranges::find(gaps, Gap::Cause::lost, &Gap::cause) != gaps.end(); }

Result<HistoryPlan> plan_history(std::span<const Copy> copies) {
  HW_TRY(check_identities(copies));
  Lineage lineage = find_lineage(copies);
  HistoryPlan plan{.last_epoch = lineage.tip.first};
  Offset deleted_end = 0;
  Offset known_end = lineage.tip.second;
  for (std::size_t i = 0; i < copies.size(); ++i) {
    const Copy& copy = copies[i];
    deleted_end = std::max(deleted_end, copy.log_start);
    known_end = std::max(known_end, copy.known_end);
    std::vector<Piece> usable;
    for (std::size_t j = 0; j < copy.extents.size(); ++j) {
      const Extent& extent = copy.extents[j];
      const Offset begin = std::max(extent.begin, copy.log_start);
      if (begin >= extent.end) continue;
      const Offset agreed = std::max(begin, agreed_end(extent, epochs_of(copy, extent), lineage));
      if (begin < agreed) usable.push_back({begin, agreed, i, j});
      if (agreed < extent.end) plan.diverged.push_back({agreed, extent.end, i, j});
      plan.next_offset = std::max(plan.next_offset, extent.end);
    }
    plan.pieces = fill_from(plan.pieces, chain_of(copy, std::move(usable)));
  }
  plan.next_offset = std::max({plan.next_offset, deleted_end, known_end});
  plan.start = std::min(deleted_end, plan.first_held());
  plan.end = plan.pieces.empty() ? plan.start : plan.pieces.back().end;
  find_gaps(plan, deleted_end, std::max(known_end, plan.end));
  plan.epochs = std::move(lineage.epochs);
  plan.epochs.truncate_from_start(plan.start);
  plan.epochs.truncate_from_end(plan.end);
  return plan;
}

const tiering::RemoteSegment& newest_segment(std::span<const tiering::RemoteSegment> segments) {
  return *std::ranges::max_element(segments, {}, [](const tiering::RemoteSegment& segment) {
    return Tip(segment.epochs.back().epoch, segment.last_offset);
  });
}

Result<Copy> bucket_copy(std::span<const tiering::RemoteSegment> segments, log::EpochCache epochs, Offset log_start,
                         Offset known_end) {
  Copy copy{.name = "the bucket", .log_start = log_start, .known_end = known_end};
  if (segments.empty()) return copy;
  const tiering::RemoteSegment& newest = newest_segment(segments);
  epochs.truncate_from_end(newest.last_offset + 1);
  const auto located = locate(newest, {epochs, newest.last_offset + 1});
  if (!located.has_value() || !located->is_whole()) return failure("its leader epochs are not those of the segment");
  // The epochs begin where the log started at that upload.
  copy.log_start = std::max(log_start, epochs.entries().front().start_offset);
  copy.epochs = std::move(epochs);
  for (const tiering::RemoteSegment& segment : segments)
    copy.extents.push_back({segment.epochs.front().start_offset, segment.last_offset + 1, segment.epochs});
  return copy;
}

std::vector<std::string> describe(const HistoryPlan& plan, std::span<const Copy> copies) {
  std::vector<std::tuple<Offset, Offset, std::string>> ranges;
  for (const Piece& run : runs_of(plan.pieces))
    ranges.emplace_back(run.begin, run.end, "come from " + copies[run.copy].name);
  for (const Gap& gap : plan.gaps) ranges.emplace_back(gap.begin, gap.end, gap_text(gap.cause));
  std::ranges::sort(ranges);
  for (const Piece& run : runs_of(plan.diverged))
    ranges.emplace_back(run.begin, run.end,
                        fmt::format("of {} are left out, because they diverge from the log of a later partition leader",
                                    copies[run.copy].name));
  std::vector<std::string> lines;
  lines.reserve(ranges.size() + 1);
  for (const auto& [begin, end, text] : ranges)
    lines.push_back(fmt::format("offsets {} to {} {}", begin, end - 1, text));
  lines.push_back(fmt::format("writing continues at offset {}", plan.next_offset));
  return lines;
}

}  // namespace highwater::restore
