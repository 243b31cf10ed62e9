#include "broker/engine/log/storage/retention/segment_expiry.h"

#include <fmt/format.h>

#include <algorithm>
#include <string_view>

#include "broker/engine/log/storage/disk/disk_budget.h"
#include "broker/engine/log/storage/log_store.h"
#include "broker/engine/log/storage/retention/tiered_log.h"

namespace highwater::engine {

log::RetentionLimits SegmentExpiry::total_retention() const {
  if (!store_.settings().cleanup_delete) return {};
  return {store_.settings().retention_ms, store_.settings().retention_bytes};
}

// Local retention also applies to a topic without any cleanup.policy, since it loses nothing.
log::RetentionLimits SegmentExpiry::retention_limits() const {
  constexpr std::int64_t as_total = -2;
  const log::RetentionLimits total{store_.settings().retention_ms, store_.settings().retention_bytes};
  if (!store_.has_local_retention()) return total_retention();
  return {
      store_.settings().local_retention_ms == as_total ? total.age_ms : store_.settings().local_retention_ms,
      store_.settings().local_retention_bytes == as_total ? total.size_bytes : store_.settings().local_retention_bytes};
}

io::Task<std::vector<SegmentExpiry::Leaving>> SegmentExpiry::find_leaving(Offset high_watermark) {
  return judge_segments(high_watermark, store_.has_local_retention() ? Retain::locally : Retain::at_all);
}

io::Task<std::vector<SegmentExpiry::Leaving>> SegmentExpiry::find_expired_uploads(Offset high_watermark) {
  std::vector<Leaving> leaving;
  if (store_.has_local_retention() &&
      std::max(store_.local_start(), store_.uploaded_end().value_or(0)) <= store_.start())
    leaving = co_await judge_segments(high_watermark, Retain::at_all);
  if (!leaving.empty() && leaving.back().why == log::Fate::below_start) leaving.clear();
  co_return leaving;
}

io::Task<std::vector<SegmentExpiry::Leaving>> SegmentExpiry::judge_segments(Offset high_watermark, Retain scope) {
  const bool is_local = scope == Retain::locally;
  log::LogExtent extent{store_.local_start(), high_watermark, store_.size_bytes()};
  if (is_local) extent.uploaded_end = store_.uploaded_end().value_or(0);
  log::Retention retention(extent, is_local ? retention_limits() : total_retention(), store_.reactor().expiry_now());
  std::vector<Leaving> leaving;
  if (!store_.ready()) co_return leaving;  // it is cut just now: the next look finds the same
  if (store_.is_tiered()) {
    TieredLog tiered(store_);
    const Offset first = co_await tiered.start_with_epoch();
    if (!store_.ready()) co_return leaving;
    if (first > store_.start() && first <= high_watermark) {
      leaving.push_back({no_offset, first, log::Fate::below_start});  // only the start moves
      co_return leaving;
    }
  }
  for (Segment* segment = store_.segment_after(no_offset); segment != nullptr;
       segment = store_.segment_after(segment->base)) {
    const Segment* next = store_.segment_after(segment->base);
    log::OldSegment old;
    // Kafka keeps an active segment whose records are all deleted. On a full disk it may be the only space to free.
    const bool is_emptied = segment->size != 0 && store_.start() == store_.end() && is_reclaiming(store_.disk());
    old.place = next == nullptr && !is_emptied ? log::OldSegment::Place::last : log::OldSegment::Place::before_others;
    old.end = next == nullptr ? store_.end() : next->base;
    old.size_bytes = segment->size;
    log::Fate fate = retention.judge(old);
    if (fate == log::Fate::ask_newest) {
      const Segment::Pin pin(*segment);
      auto newest = co_await times_.newest_in(*segment);
      // A record from the future must not keep an uploaded segment, and all later ones, on the disk (KAFKA-20609).
      if (is_local && newest.has_value() && *newest > store_.reactor().wall_now().ms) {
        const auto modified = co_await times_.modified_at(*segment);
        if (modified.has_value()) newest = modified->ms;
      }
      if (!newest.has_value()) break;  // what cannot be told of is no reason to delete it
      old.newest_ms = *newest;
      fate = retention.judge(old);
      // A disk that is short of space is checked too often for this warning.
      if (fate == log::Fate::stays && *newest > store_.reactor().wall_now().ms &&
          is_local == store_.has_local_retention() && !is_reclaiming(store_.disk())) {
        const std::string name = co_await describe(*segment);
        store_.logger().warn("{}: {} contains future timestamp(s), making it ineligible to be deleted",
                             store_.directory(), name);
        break;
      }
    }
    if (fate == log::Fate::stays || (fate == log::Fate::awaits_upload && next != nullptr)) break;
    leaving.push_back({segment->base, old.end, fate, is_local || fate == log::Fate::below_start});
    if (fate == log::Fate::awaits_upload) break;
  }
  co_return leaving;
}

// As LogSegment.toString.
io::Task<std::string> SegmentExpiry::describe(Segment& segment) {
  const Segment::Pin pin(segment);
  const auto modified = co_await times_.modified_at(segment);
  co_return fmt::format("LogSegment(baseOffset={}, size={}, lastModifiedTime={}, largestRecordTimestamp={})",
                        segment.base, segment.size, modified.value_or(WallTime{}).ms, segment.largest.timestamp);
}

io::Task<void> SegmentExpiry::tell_of(std::vector<Leaving> leaving, Logger to) {
  std::string below;
  std::uint64_t left = store_.size_bytes();
  for (const Leaving& one : leaving) {
    Segment* segment = store_.segment_at(one.base);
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
  if (!below.empty()) to.info("Deleting segments due to log start offset {} breach: {}", store_.start(), below);
}

}  // namespace highwater::engine
