#include "broker/engine/log/storage/retention/segment_expiry.h"

#include <fmt/format.h>

#include <algorithm>
#include <string_view>

#include "broker/engine/log/storage/disk/disk_budget.h"
#include "broker/engine/log/storage/reading/log_lookup.h"
#include "broker/engine/log/storage/reading/log_read.h"
#include "broker/engine/log/storage/segments/segment_view.h"
#include "common/protocol/records/batch_scan.h"

namespace highwater::engine {

log::RetentionLimits SegmentExpiry::total_retention() const {
  if (!state_.settings.cleanup_delete) return {};
  return {state_.settings.retention_ms, state_.settings.retention_bytes};
}

// Local retention also applies to a topic without any cleanup.policy, since it loses nothing.
log::RetentionLimits SegmentExpiry::retention_limits() const {
  constexpr std::int64_t as_total = -2;
  const log::RetentionLimits total{state_.settings.retention_ms, state_.settings.retention_bytes};
  if (!state_.has_local_retention()) return total_retention();
  return {state_.settings.local_retention_ms == as_total ? total.age_ms : state_.settings.local_retention_ms,
          state_.settings.local_retention_bytes == as_total ? total.size_bytes : state_.settings.local_retention_bytes};
}

io::Task<std::vector<SegmentExpiry::Deletable>> SegmentExpiry::find_deletable(Offset high_watermark) {
  return judge_segments(high_watermark, state_.has_local_retention() ? Retain::locally : Retain::at_all);
}

io::Task<std::vector<SegmentExpiry::Deletable>> SegmentExpiry::find_expired_uploads(Offset high_watermark) {
  std::vector<Deletable> deletable;
  if (state_.has_local_retention() && std::max(state_.local_start(), state_.uploaded_end.value_or(0)) <= state_.start())
    deletable = co_await judge_segments(high_watermark, Retain::at_all);
  if (!deletable.empty() && deletable.back().why == log::Fate::below_start) deletable.clear();
  co_return deletable;
}

io::Task<std::vector<SegmentExpiry::Deletable>> SegmentExpiry::judge_segments(Offset high_watermark, Retain scope) {
  const bool is_local = scope == Retain::locally;
  log::LogExtent extent{state_.local_start(), high_watermark, SegmentView(state_).size_bytes()};
  if (is_local) extent.uploaded_end = state_.uploaded_end.value_or(0);
  log::Retention retention(extent, is_local ? retention_limits() : total_retention(), state_.reactor.expiry_now());
  std::vector<Deletable> deletable;
  if (!state_.ready()) co_return deletable;  // a truncation is in progress; the next check repeats this
  if (state_.is_tiered()) {
    const Offset first = co_await start_with_epoch();
    if (!state_.ready()) co_return deletable;
    if (first > state_.start() && first <= high_watermark) {
      deletable.push_back({no_offset, first, log::Fate::below_start});  // only the start moves
      co_return deletable;
    }
  }
  for (Segment* segment = state_.segment_after(no_offset); segment != nullptr;
       segment = state_.segment_after(segment->base)) {
    const Segment* next = state_.segment_after(segment->base);
    log::OldSegment old;
    // Kafka keeps an active segment whose records are all deleted. On a full disk it may be the only space to free.
    const bool is_emptied = segment->size != 0 && state_.start() == state_.end() && is_reclaiming(state_.disk);
    old.place = next == nullptr && !is_emptied ? log::OldSegment::Place::last : log::OldSegment::Place::before_others;
    old.end = next == nullptr ? state_.end() : next->base;
    old.size_bytes = segment->size;
    log::Fate fate = retention.judge(old);
    if (fate == log::Fate::ask_newest) {
      const Segment::Pin pin(*segment);
      auto newest = co_await times_.newest_in(*segment);
      // A record from the future must not keep an uploaded segment, and all later ones, on the disk (KAFKA-20609).
      if (is_local && newest.has_value() && *newest > state_.reactor.wall_now().ms) {
        const auto modified = co_await times_.modified_at(*segment);
        if (modified.has_value()) newest = modified->ms;
      }
      if (!newest.has_value()) break;  // a segment of unknown age stays
      old.newest_ms = *newest;
      fate = retention.judge(old);
      // A disk that is short of space is checked too often for this warning.
      if (fate == log::Fate::stays && *newest > state_.reactor.wall_now().ms &&
          is_local == state_.has_local_retention() && !is_reclaiming(state_.disk)) {
        const std::string name = co_await describe(*segment);
        state_.logger.warn("{}: {} contains future timestamp(s), making it ineligible to be deleted", state_.directory,
                           name);
        break;
      }
    }
    if (fate == log::Fate::stays || (fate == log::Fate::awaits_upload && next != nullptr)) break;
    deletable.push_back({segment->base, old.end, fate, is_local || fate == log::Fate::below_start});
    if (fate == log::Fate::awaits_upload) break;
  }
  co_return deletable;
}

// Records of message formats 0 and 1 have no epoch either, so the first batch is read.
io::Task<Offset> SegmentExpiry::start_with_epoch() {
  const Offset start = state_.start();
  const Offset first = state_.admission.epochs().earliest().value_or(log::EpochEntry()).start_offset;
  const bool is_candidate = start == state_.local_start() && start < first && first < state_.written_end();
  // An empty first segment stands for lost records.
  if (!is_candidate || state_.segment_at(start)->size == 0) co_return no_offset;
  const std::uint64_t version = state_.version();
  const ReadLimits limits{
      .from = start, .upper = first + 1, .max_bytes = 1, .first = ReadLimits::FirstBatch::whole, .is_checked = true};
  const auto read = co_await reader_.read(limits);
  if (!read.has_value() || read->slices.empty() || state_.version() != version) co_return no_offset;
  const auto batch = records::BatchScanner(read->slices.front().view()).next();
  co_return batch.has_value() && batch->first_field() == first ? first : no_offset;
}

// As LogSegment.toString.
io::Task<std::string> SegmentExpiry::describe(Segment& segment) {
  const Segment::Pin pin(segment);
  const auto modified = co_await times_.modified_at(segment);
  co_return fmt::format("LogSegment(baseOffset={}, size={}, lastModifiedTime={}, largestRecordTimestamp={})",
                        segment.base, segment.size, modified.value_or(WallTime{}).ms, segment.largest.timestamp);
}

io::Task<void> SegmentExpiry::log_deletions(std::vector<Deletable> deletable, Logger to) {
  std::string below;
  std::uint64_t left = SegmentView(state_).size_bytes();
  for (const Deletable& one : deletable) {
    Segment* segment = state_.segment_at(one.base);
    if (segment->base != one.base) continue;
    left -= segment->size;
    const bool is_timed = segment->largest.timestamp >= 0;
    const std::string name = co_await describe(*segment);
    const std::string_view scope = one.keeps_start ? "local " : "";
    const log::RetentionLimits limits = one.keeps_start ? retention_limits() : total_retention();
    switch (one.why) {
      case log::Fate::below_start:
        below += (below.empty() ? "" : ",") + name;
        break;
      case log::Fate::too_large:
        to.info("Deleting segment {} due to {}log retention size {} breach. {} size after deletion will be {}.", name,
                scope, limits.size_bytes, one.keeps_start ? "Local log" : "Log", left);
        break;
      case log::Fate::too_old:
        to.info("Deleting segment {} due to {}log retention time {}ms breach based on the {}", name, scope,
                limits.age_ms,
                is_timed ? "largest record timestamp in the segment" : "last modified time of the segment");
        break;
      case log::Fate::needs_space:
        to.info("Deleting segment {} because the disk is short of space; remote storage has its records", name);
        break;
      case log::Fate::stays:
      case log::Fate::ask_newest:
      case log::Fate::awaits_upload:
        break;
    }
  }
  if (!below.empty()) to.info("Deleting segments due to log start offset {} breach: {}", state_.start(), below);
}

}  // namespace highwater::engine
