#include "broker/recovery/repair/patch.h"

#include <fmt/format.h>

#include <algorithm>

#include "broker/machines/log/mirror_batches.h"
#include "common/foundation/base/planted.h"

namespace highwater::engine {

Patch::Patch(const DamagedRange& range, Offset log_start, End end, std::uint64_t bytes_max)
    : range_(range),
      end_(end),
      bytes_max_(bytes_max),
      next_(std::max(range.first, log_start)),
      taken_end_(range.first) {}

Result<void> Patch::check(const records::RawBatch& batch, Offset high_watermark, const BatchRules& rules) const {
  if (const auto fault = fault_of(batch, taken_end_, rules))
    return failure(fmt::format("its batch at offset {} is invalid ({})", next_, text_of(*fault)));
  const log::BatchFacts facts = log::facts_of(batch);
  // Batches of one leader epoch are the same on all replicas, committed or not.
  if (high_watermark < range_.past && (range_.epoch == no_epoch || facts.leader_epoch != range_.epoch))
    return failure(fmt::format("its high watermark is only {}", high_watermark));
  const bool crosses_end = facts.base_offset < range_.past && facts.last_offset >= range_.past && end_ == End::fixed;
  if (facts.last_offset < next_ || crosses_end)
    return failure("its batches begin or end at different offsets than the local replica's");
  return {};
}

// A file gets at least one batch, and so does a range that has bytes.
bool Patch::has_room(std::uint64_t bytes) const {
  return bytes_ + bytes <= bytes_max_ || (bytes_ == 0 && (range_.begin == 0 || range_.begin != range_.end));
}

Result<std::vector<Slice>> Patch::take(const Slice& fetched, Offset high_watermark, const BatchRules& rules) {
  BatchRules peer_rules = rules;
  peer_rules.limit = INT64_MAX;
  peer_rules.recovery_point = 0;
  const Offset from = next_;
  std::vector<Slice> taken;
  records::BatchScanner scanner(fetched.view());
  for (auto batch = scanner.next(); batch.has_value() && !is_complete(); batch = scanner.next()) {
    if (auto fits = check(*batch, high_watermark, peer_rules); !fits.has_value()) {
      if (next_ == from) return std::unexpected(std::move(fits.error()));
      break;  // another peer may have the rest
    }
    const log::BatchFacts facts = log::facts_of(*batch);
    // A log must end with a batch, even if the peer has compacted away the one that it ended with.
    const bool is_within = facts.base_offset < range_.past || end_ == End::open;
    if (is_within && !has_room(batch->bytes.size())) {
      range_.past = next_;
      is_shortened_ = true;
      return taken;
    }
    const bool is_thinned = batch->is_current() && batch->view().record_count() <= batch->view().last_offset_delta() &&
                            (rules.is_compacted || !log::is_mirrored_gap(batch->view()));
    lacks_records_ = lacks_records_ || facts.base_offset > next_ || is_thinned;
    next_ = taken_end_ = facts.last_offset + 1;
    const bool is_ours = !rules.is_compacted || range_.only_batch.value_or(facts.base_offset) == facts.base_offset;
    if (!is_within || !is_ours) continue;
    taken.push_back(fetched.part(batch->position, batch->bytes.size()));
    bytes_ += batch->bytes.size();
    if (facts.leader_epoch >= 0 && (epochs_.empty() || epochs_.back().epoch != facts.leader_epoch))
      epochs_.push_back({facts.leader_epoch, facts.base_offset});
  }
  if (next_ == from && high_watermark < range_.past)
    return failure(fmt::format("its high watermark is only {}", high_watermark));
  if (next_ == from) return failure(fmt::format("it returns no batch at offset {}", from));
  // The offsets behind our only batch were a gap.
  if (rules.is_compacted && next_ > range_.only_batch.value_or(INT64_MAX)) next_ = std::max(next_, range_.past);
  return taken;
}

bool Patch::fills_range(const BatchRules& rules) const {
  const bool is_same_size = bytes_ != 0 && bytes_ == range_.end - range_.begin;
  // Bytes that held only records below the log's start are simply dropped.
  const bool is_deleted = taken_end_ == range_.first && range_.fault != Fault::missing;
  if (!rules.is_compacted) return is_same_size || !lacks_records_;
  if (HW_PLANTED("empty_patch_accepted") && range_.fault != Fault::missing) return true;
  // With nothing of ours behind it, batches as they were written are right too.
  return is_same_size || is_deleted || (end_ == End::open && !lacks_records_);
}

std::optional<log::EpochCache> corrected_epochs(const log::EpochCache& known, const Patch& patch) {
  const auto agrees = [&known](const log::EpochEntry& entry) {
    return known.epoch_at(entry.start_offset).value_or(entry.epoch) == entry.epoch;
  };
  if (std::ranges::all_of(patch.epochs(), agrees)) return std::nullopt;
  log::EpochCache corrected = known;
  corrected.truncate_from_end(patch.range().first);
  for (const log::EpochEntry& entry : patch.epochs()) corrected.assign(entry.epoch, entry.start_offset);
  for (const log::EpochEntry& entry : known.entries()) {
    const bool rises = entry.epoch > corrected.latest().value_or(log::EpochEntry{}).epoch;
    if (entry.start_offset >= patch.range().past && rises) corrected.assign(entry.epoch, entry.start_offset);
  }
  return corrected;
}

}  // namespace highwater::engine
