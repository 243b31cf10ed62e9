#include "broker/recovery/repair/compacted_repair.h"

#include <algorithm>
#include <utility>

#include "broker/engine/replication/replica_manager/replica_manager.h"
#include "broker/recovery/integrity/refused_read.h"

namespace highwater::engine {

namespace {

RepairResult postponed(std::string problem) {
  return {.outcome = RepairResult::Outcome::postponed, .problem = std::move(problem)};
}

}  // namespace

io::Task<RepairResult> CompactedRepair::run(DamagedRange last, std::vector<PeerReader::Peer> sources) {
  bool is_planned = false;
  if (damaged_.is_open()) {
    is_planned = co_await plan_open_log();
  } else {
    is_planned = co_await plan_refused_log(last);
  }
  if (!is_planned)
    co_return postponed(
        "the log has changed since the damage was found, or the segment is not yet below the high watermark");
  RepairResult result;
  std::string problems;
  for (const PeerReader::Peer& source : sources) {
    Repairs repairs;
    result = co_await copy_from(source, repairs);
    for (const auto& repair : repairs) co_await repair->remove_files();
    if (result.outcome != RepairResult::Outcome::no_good_copy) co_return result;
    problems += (problems.empty() ? "" : "; ") + result.problem;
  }
  co_return RepairResult{.problem = "the whole compacted part of the log must be copied from one replica; " + problems};
}

// All closed segments: a follower may also have copied them after its leader had compacted them.
io::Task<bool> CompactedRepair::plan_open_log() {
  const bool is_closed = co_await targets_.close(damaged_);
  HostedPartition* hosted = targets_.find_unchanged(damaged_);
  if (!is_closed || hosted == nullptr) co_return false;
  const SegmentView segments = hosted->partition->store().segments();
  for (const Segment* at = segments.after(no_offset); at != nullptr && segments.is_closed(*at);
       at = segments.after(at->base)) {
    if (segments.limit_of(*at) > hosted->partition->high_watermark()) break;
    SegmentTarget target = targets_.of_open_log(*hosted, *at);
    const DamagedRange range = target.whole(Fault::changed);
    if (range.past > target.log_start) parts_.push_back({std::move(target), range});
  }
  const Offset needed = std::max(damaged_.rules.limit, hosted->partition->compacted_to.value_or(0));
  co_return !parts_.empty() && parts_.back().range.past >= needed;
}

// Up to the damage, and whatever this replica has compacted behind it. The rest may be uncommitted.
io::Task<bool> CompactedRepair::plan_refused_log(DamagedRange last) {
  const HostedPartition* hosted = targets_.find_unchanged(damaged_);
  if (hosted == nullptr) co_return false;
  const Offset compacted_to = hosted->found.log->compacted_to.value_or(0);
  const auto bases = co_await list_segments(reactor_.files(), damaged_.directory);
  if (!bases.has_value()) co_return false;
  for (std::size_t i = 0; i < bases->size(); ++i) {
    const Offset base = (*bases)[i];
    const bool is_compacted = i + 1 < bases->size() && base < compacted_to;
    if (base > damaged_.rules.base && !is_compacted) break;
    auto target = co_await targets_.of_refused_segment(damaged_, *bases, i);
    if (!target.has_value()) co_return false;
    DamagedRange range = target->whole(Fault::changed);
    if (base == damaged_.rules.base && !is_compacted) {
      range.end = last.end;
      range.past = last.past;
    }
    if (range.past > target->log_start) parts_.push_back({std::move(*target), range});
  }
  co_return !parts_.empty();
}

io::Task<RepairResult> CompactedRepair::copy_from(PeerReader::Peer source, Repairs& repairs) {
  RepairResult result{.outcome = RepairResult::Outcome::replaced, .has_found_copy = true};
  std::vector<SegmentRepair*> in_order;
  SegmentRepair* damaged = nullptr;
  for (const Part& part : parts_) {
    SegmentRepair& repair =
        *repairs.emplace_back(std::make_unique<SegmentRepair>(reactor_, targets_, peers_, part.target));
    const bool is_prepared = co_await repair.prepare_copy(part.range, source);
    if (!is_prepared) co_return repair.result();
    result.copied_bytes += repair.result().copied_bytes;
    if (part.target.rules.base == damaged_.rules.base) {
      damaged = &repair;
    } else {
      in_order.push_back(&repair);
    }
  }
  if (damaged != nullptr) in_order.push_back(damaged);
  const bool is_dirty = co_await mark_as_dirty();
  if (!is_dirty) co_return postponed("the log has changed, or the cleaner's checkpoint cannot be written");
  if (Integrity* integrity = find_integrity()) integrity->is_being_replaced = true;
  std::optional<std::uint64_t> version = damaged_.version;
  for (SegmentRepair* repair : in_order) {
    const bool is_installed = co_await repair->install(version);
    if (is_installed) continue;
    result = repair->result();
    break;
  }
  if (Integrity* integrity = find_integrity()) integrity->is_being_replaced = false;
  co_return result;
}

// The peer may have compacted less. The next pass must see all keys again, also after a crash.
io::Task<bool> CompactedRepair::mark_as_dirty() {
  HostedPartition* hosted = targets_.find_unchanged(damaged_);
  if (hosted == nullptr) co_return false;
  (damaged_.is_open() ? hosted->partition->compacted_to : hosted->found.log->compacted_to) = damaged_.log_start;
  const auto noted = co_await host_.note_compacted(*hosted->partition, damaged_.log_start);
  co_return noted.has_value();
}

Integrity* CompactedRepair::find_integrity() {
  HostedPartition* hosted = targets_.partitions().find(damaged_.id);
  if (hosted == nullptr || hosted->partition == nullptr) return nullptr;
  Integrity& integrity = hosted->partition->integrity;
  return integrity.generation == damaged_.generation ? &integrity : nullptr;
}

}  // namespace highwater::engine
