#include "broker/machines/recovery/verdict.h"

#include <algorithm>
#include <utility>

#include "common/foundation/base/check.h"
#include "common/foundation/base/planted.h"

namespace highwater::recovery {

namespace {

using Kind = Verdict::Kind;

class Decision {
 public:
  explicit Decision(const LogEvidence& evidence)
      : evidence_(evidence),
        plan_(evidence.plan),
        finds_losses_(finds_losses(evidence.plan)),
        synced_(synced_offset(evidence)),
        local_start_(evidence.plan.log_start) {}

  Verdict run() {
    if (evidence_.journal.has_value()) examine_journal(*evidence_.journal);
    if (evidence_.folder.exists) {
      examine_folder(evidence_.folder);
    } else {
      examine_missing_folder(evidence_.folder);
    }
    if (evidence_.start.has_value() && !is_refused()) examine_start(*evidence_.start);
    if (evidence_.segment.has_value() && !is_refused()) examine_segment(*evidence_.segment);
    return std::move(verdict_);
  }

 private:
  bool is_refused() const { return verdict_.kind == Kind::refused; }
  void add(Action action) { verdict_.actions.push_back(action); }

  // Of equally grave findings, the first one is named.
  void find(Kind kind, Cause cause) {
    if (kind <= verdict_.kind && verdict_.cause != Cause::none) return;
    verdict_.kind = kind;
    verdict_.cause = cause;
  }

  void mark(Cause cause) {
    find(Kind::suspect, cause);
    add(Action::write_marker);
  }

  void refuse(Cause cause, Offset first_lost, Offset known_end) {
    find(Kind::refused, cause);
    verdict_.offset = first_lost;
    verdict_.known_end = std::max(known_end, synced_);
    if (plan_.finds_losses) add(Action::note_refusal);
  }
  void refuse(Cause cause, Offset first_lost) { refuse(cause, first_lost, first_lost + 1); }

  // -- The journal

  // The recovery point shows a hole only in the journal's own directory.
  void examine_journal(const JournalEvidence& journal) {
    if (journal.hole.has_value()) find(journal.is_elsewhere ? Kind::suspect : Kind::refused, Cause::journal_hole);
    if (journal.conflict.has_value()) {
      mark(Cause::journal_conflict);
    } else if (journal.unassigned.has_value()) {
      mark(Cause::journal_unassigned);
    } else if (journal.unknown_loss.has_value() && !journal.is_elsewhere) {
      mark(Cause::journal_lost);
    } else if (journal.hole.has_value() && journal.is_elsewhere) {
      mark(Cause::journal_hole);
    }
    if (journal.has_entries && !journal.is_elsewhere) add(Action::raise_recovery_point);
  }

  // -- The folder

  void examine_missing_folder(const FolderEvidence& folder) {
    const Cause cause = HW_PLANTED("lost_folder_leads") ? Cause::none : trace_loss(folder.traces);
    if (cause != Cause::none || folder.has_marker) mark(cause != Cause::none ? cause : Cause::marked);
    add(Action::create_folder);
  }

  Cause trace_loss(const std::vector<DirectoryTrace>& traces) {
    using Listed = DirectoryTrace::Listed;
    for (const DirectoryTrace& trace : traces) {
      // Checkpoints have no topic ids, so their entry may be that of a deleted topic or a removed replica.
      const Offset end = trace.listed == Listed::other ? 0 : trace.checkpointed_end;
      if (end <= 0 && trace.listed != Listed::yes) continue;
      verdict_.directory = trace.name;
      verdict_.offset = end;
      return Cause::folder_missing;
    }
    // A new replica is also noted like this in every other directory, so a directory that is lost explains it better.
    const auto witness = std::ranges::find_if(traces, &DirectoryTrace::has_journal_entries);
    for (const DirectoryTrace& trace : traces) {
      using State = DirectoryTrace::State;
      if (!trace.may_be_assigned || trace.state == State::current) continue;
      if (witness != traces.end() && trace.state != State::gone && trace.state != State::blank) continue;
      verdict_.directory = trace.name;
      if (trace.state == State::older_copy) return Cause::older_copy;
      if (trace.state == State::unlisted) return Cause::directory_unlisted;
      return trace.state == State::gone ? Cause::directory_gone : Cause::directory_blank;
    }
    if (witness == traces.end()) return Cause::none;
    verdict_.directory = witness->name;
    return Cause::folder_missing;
  }

  void examine_folder(const FolderEvidence& folder) {
    const bool knows_topic_id = folder.is_topic_id_listed && !folder.has_duplicates;
    if (folder.is_topic_id_damaged && knows_topic_id) add(Action::write_topic_id);
    if (const Cause doubt = doubt_end(folder); doubt != Cause::none) mark(doubt);
    if (folder.is_moved && folder.start_by_epochs > plan_.log_start) {
      verdict_.offset = folder.start_by_epochs;
      add(Action::raise_start);
    }
    if (folder.is_moved && !folder.is_topic_id_damaged && !folder.has_duplicates) add(Action::list_folder);
    if (folder.has_marker) find(Kind::suspect, Cause::marked);
    if (folder.is_topic_id_damaged && !knows_topic_id) find(Kind::refused, Cause::topic_id_unknown);
  }

  Cause doubt_end(const FolderEvidence& folder) const {
    if (folder.is_copied)
      return folder.was_replayed || shows_last_stop(folder) ? Cause::none : Cause::copied_without_journal;
    if (folder.ends == Ends::older_copy) return has_every_epoch(folder) ? Cause::none : Cause::older_copy;
    const bool is_known = folder.ends == Ends::known || (folder.ends == Ends::in_folders && shows_last_stop(folder));
    return is_known ? Cause::none : Cause::end_unknown;
  }

  // A sole replica whose partition has had no leader since the log's last epoch lacks nothing, even in a directory that
  // looks like an older copy. Apache Kafka leaves one if it is stopped between registering and loading logs.
  bool has_every_epoch(const FolderEvidence& folder) const {
    return plan_.is_only_replica && folder.is_leaderless && folder.ends_as_closed && folder.last_epoch != no_epoch &&
           folder.last_epoch == folder.leader_epoch - 1;
  }

  // The files of an earlier clean stop look the same. The leader epoch shows a later run of a sole replica; with peers,
  // the broker registers as stopped uncleanly, and the controller compares the logs.
  bool shows_last_stop(const FolderEvidence& folder) const {
    return folder.ends_as_closed && (!plan_.is_only_replica || folder.last_epoch >= folder.leader_epoch - 1);
  }

  // -- The start

  void examine_start(const StartEvidence& start) {
    if (!start.first_segment.has_value()) return examine_empty_folder();
    verdict_.log_start = verdict_.checkpointed_start = vote_on_start(start);
    if (start.tiered.has_value()) verdict_.log_start = std::max(verdict_.log_start, start.tiered->log_start);
    local_start_ = std::max(verdict_.log_start, start.tiered.has_value() ? start.tiered->local_start : 0);
    verdict_.local_start = local_start_;
    if (start.tiered.has_value()) add(Action::remove_uploaded);
    if (const auto base = lost_first_segment(start)) {
      find(Kind::sound, Cause::first_segment_missing);
      verdict_.offset = *base;
      // An empty segment keeps the start, so that followers do not delete those records too, and is repaired like any
      // other that ends early. Without a copy, it is reported until a backup fills it or its loss is accepted.
      add(Action::create_first_segment);
    }
    if (!start.orphans.empty()) add(Action::remove_orphans);
  }

  void examine_empty_folder() {
    local_start_ = plan_.protected_start != no_offset ? plan_.protected_start : plan_.log_start;
    verdict_.checkpointed_start = verdict_.log_start = verdict_.local_start = local_start_;
    if (ends_below(local_start_, synced_)) refuse(Cause::ends_early, local_start_, synced_);
  }

  // Followers delete what lies below their leader's start, so Kafka's checkpoint, which has no checksum, does not
  // decide alone. Ours is outdated after another program has used the directory. The median outvotes any one of three.
  Offset vote_on_start(const StartEvidence& start) const {
    if (plan_.protected_start == no_offset) return plan_.log_start;
    const auto [low, high] = std::minmax(plan_.log_start, plan_.protected_start);
    return std::clamp(start.first_epoch_start.value_or(plan_.protected_start), low, high);
  }

  // A full disk deletes segments before it checkpoints the start. It then removes the epochs first, except those of a
  // tiered log, whose loss after a crash shows as a gap behind the remote segments.
  std::optional<Offset> lost_first_segment(const StartEvidence& start) const {
    const Offset expected = std::max(local_start_, start.first_epoch_start.value_or(0));
    if (!plan_.finds_losses || expected >= *start.first_segment) return std::nullopt;
    std::optional<Offset> base;
    for (const Offset orphan : start.orphans)
      if (!base.has_value() || orphan <= expected) base = orphan;
    const bool is_start_known = evidence_.is_tiered
                                    ? start.tiered.has_value() && plan_.was_closed_cleanly
                                    : start.first_epoch_start.has_value() && plan_.protected_start != no_offset;
    if (!base.has_value() && is_start_known && !evidence_.is_compacted) base = expected;
    return base;
  }

  // -- A segment

  // Whether records below `known` are missing if the log ends at `end`.
  bool ends_below(Offset end, Offset known) const { return std::max({end, local_start_, plan_.covered}) < known; }

  void examine_segment(const SegmentEvidence& segment) {
    HW_CHECK(!segment.has_records_after || segment.next_base.has_value());
    HW_CHECK(!segment.may_be_torn || segment.fault != BatchFault::none);
    verdict_.position = segment.valid_bytes;
    if (segment.fault == BatchFault::unreadable) return refuse(Cause::unreadable, segment.end);
    if (plan_.was_closed_cleanly) return examine_closed_log(segment);
    const Cause torn = segment.fault != BatchFault::none ? examine_invalid_rest(segment) : examine_end(segment);
    if (is_refused()) return;
    const bool ends_log = torn != Cause::none || !segment.has_records_after;
    if (ends_log && is_offset_unconfirmed(segment)) return doubt_last_batch(segment);
    if (torn != Cause::none) {
      find(Kind::torn, torn);
      verdict_.offset = segment.end;
      cut(segment);
    }
    add(Action::persist);
  }

  // A power cut may keep later writes and lose an earlier one, none of them acknowledged. A zeroed block among
  // acknowledged writes looks the same, so what follows is kept, but the log is not suspect.
  void cut(const SegmentEvidence& segment) {
    if (plan_.sets_aside && (segment.fault != BatchFault::none || segment.has_records_after))
      add(Action::set_aside_rest);
    add(Action::cut);
  }

  void examine_closed_log(const SegmentEvidence& segment) {
    if (segment.fault != BatchFault::none) return refuse(Cause::invalid_after_clean_stop, segment.base);
    if (ends_below(segment.end, synced_)) return refuse(Cause::ends_early, segment.end);
    if (segment.skips_recovery_point) refuse(Cause::skips_synced_offset, segment.base);
  }

  // Both return why the log is cut behind the valid batches, unless they refuse it.
  Cause examine_invalid_rest(const SegmentEvidence& segment) {
    const bool doubts_end = finds_losses_ || segment.certain_end() < plan_.recovery_point;
    const Offset end = doubts_end ? segment.certain_end() : segment.end;
    if (end < plan_.recovery_point || ends_below(end, synced_)) {
      refuse(Cause::invalid_below_synced, end);
    } else if (finds_losses_ && evidence_.syncs_each_write && segment.has_records_after) {
      refuse(Cause::invalid_before_next_segment, end);
    } else if (finds_losses_ && !segment.may_be_torn) {
      refuse(Cause::invalid_but_whole, end);
    }
    return Cause::torn_write;
  }

  // No segment behind the one with the recovery point fills a gap below it. Compaction may have made the gap.
  Cause examine_end(const SegmentEvidence& segment) {
    const Offset end = std::max(segment.end, segment.base);
    const Cause shortened = segment.is_shorter_than_recorded ? Cause::shortened : Cause::none;
    if (segment.is_shorter_than_recorded && ends_below(end, plan_.recovery_point)) {
      refuse(Cause::ends_early, segment.end);
      return shortened;
    }
    if (segment.next_base.has_value() && evidence_.is_compacted) return shortened;
    const bool has_gap =
        finds_losses_ && segment.next_base.has_value() && std::max(segment.end, local_start_) < *segment.next_base;
    const bool may_be_end = !segment.next_base.has_value() || has_gap;
    if (ends_below(segment.end, plan_.recovery_point) || (may_be_end && ends_below(end, synced_))) {
      refuse(Cause::ends_early, segment.end);
      return shortened;
    }
    if (!has_gap || !segment.has_records_after) return shortened;
    if (evidence_.syncs_each_write) refuse(Cause::gap, segment.end, *segment.next_base);
    return Cause::gap;
  }

  Offset expected_base(const SegmentEvidence& segment) const {
    return std::max({segment.last_batch->previous_end, segment.base, local_start_});
  }

  // No checksum covers a base offset, and in a compacted log a raised one looks like a gap. The next batch would
  // overlap it; for the last batch, only a checkpoint or the next segment can show where it ends.
  bool is_offset_unconfirmed(const SegmentEvidence& segment) const {
    if (!finds_losses_ || !evidence_.is_compacted || !segment.last_batch.has_value()) return false;
    if (segment.last_batch->is_legacy || segment.last_batch->base <= expected_base(segment)) return false;
    return std::max({plan_.recovery_point, plan_.high_watermark, segment.next_base.value_or(0)}) < segment.end;
  }

  // With that batch, a follower would skip the offsets before it. Without a leader it may be the only copy, and the
  // metadata may name a leader that is dead.
  void doubt_last_batch(const SegmentEvidence& segment) {
    const Offset expected = expected_base(segment);
    verdict_.position = segment.last_batch->position;
    if (expected < synced_) return refuse(Cause::skips_synced_offset, expected);
    if (!plan_.has_other_leader) return refuse(Cause::unconfirmed_offset, expected, expected);
    mark(Cause::unconfirmed_offset);
    verdict_.offset = expected;
    add(Action::set_aside);
    cut(segment);
    add(Action::reload);
  }

  const LogEvidence& evidence_;
  const OpenPlan& plan_;
  const bool finds_losses_;
  const Offset synced_;
  Offset local_start_;
  Verdict verdict_;
};

void check_invariants(const Verdict& verdict) {
  const auto place_of = [&verdict](Action action) { return std::ranges::find(verdict.actions, action); };
  const auto none = verdict.actions.end();
  HW_CHECK(verdict.kind == Kind::sound || verdict.cause != Cause::none);
  HW_CHECK(place_of(Action::write_marker) == none || verdict.kind >= Kind::suspect);
  HW_CHECK(place_of(Action::write_marker) == none || place_of(Action::write_marker) < place_of(Action::create_folder));
  HW_CHECK(place_of(Action::write_marker) == none || place_of(Action::write_marker) < place_of(Action::cut));
  HW_CHECK(place_of(Action::write_marker) == none || place_of(Action::write_marker) < place_of(Action::list_folder));
  HW_CHECK(place_of(Action::cut) == none || verdict.kind == Kind::torn || verdict.kind == Kind::suspect);
  HW_CHECK(place_of(Action::set_aside_rest) == none || place_of(Action::set_aside_rest) < place_of(Action::cut));
  HW_CHECK(place_of(Action::persist) == none || verdict.kind != Kind::refused);
  HW_CHECK(verdict.checkpointed_start <= verdict.log_start && verdict.log_start <= verdict.local_start);
}

}  // namespace

bool finds_losses(const OpenPlan& plan) { return plan.finds_losses && !HW_PLANTED("damage_taken_for_torn_write"); }

Offset synced_offset(const LogEvidence& evidence) {
  const OpenPlan& plan = evidence.plan;
  const bool counts = finds_losses(plan) && (plan.was_closed_cleanly || evidence.syncs_each_write);
  return std::max(plan.recovery_point, counts ? plan.high_watermark : 0);
}

Verdict decide(const LogEvidence& evidence) {
  HW_CHECK(evidence.folder.exists || !(evidence.start.has_value() || evidence.segment.has_value()));
  HW_CHECK(!evidence.folder.exists || evidence.folder.traces.empty());
  Verdict verdict = Decision(evidence).run();
  check_invariants(verdict);
  return verdict;
}

RunVerdict decide_run(const RunEvidence& evidence) {
  using Checkpoint = RunEvidence::Checkpoint;
  HW_CHECK(evidence.has_marker || !evidence.marker.has_value());
  const auto is_outdated = [&evidence](std::optional<BrokerEpoch> epoch) {
    return epoch.has_value() && *epoch >= 0 && *epoch < evidence.registration.value_or(-1);
  };
  // Each start removes the marker. If the list has another epoch, only the marker may be wrong.
  const bool has_outdated_marker = is_outdated(evidence.marker);
  if (has_outdated_marker && evidence.list.value_or(*evidence.marker) == evidence.marker)
    return {.ends = Ends::older_copy, .lists_all = false};
  RunVerdict verdict{.is_clean = evidence.has_marker && !has_outdated_marker};
  if (!evidence.has_written_files || !evidence.registration.has_value()) return verdict;

  const bool has_list = evidence.list.has_value() && !is_outdated(evidence.list);
  const bool lists_stop = has_list && evidence.lists_stop;
  verdict.lists_all = verdict.is_clean ? lists_stop : has_list;
  if (verdict.is_clean || lists_stop) {
    // Without the marker, the high watermark is no evidence with page-cache durability.
    const bool is_final = evidence.recovery_points == Checkpoint::final ||
                          (verdict.is_clean && evidence.high_watermarks == Checkpoint::final);
    const bool is_confirmed = verdict.is_clean && evidence.marker_has_checksums;
    if (!(lists_stop && is_final) && !is_confirmed) verdict.ends = Ends::in_folders;
    return verdict;
  }
  // After a crash no file has the exact ends. One lost file is common enough, and the other two show what it would.
  const int lost = (has_list ? 0 : 1) + (evidence.recovery_points == Checkpoint::lost ? 1 : 0) +
                   (evidence.high_watermarks == Checkpoint::lost ? 1 : 0);
  if (lost > 1 || has_outdated_marker) verdict.ends = Ends::unknown;
  if (is_outdated(evidence.list)) verdict.ends = Ends::older_copy;
  return verdict;
}

}  // namespace highwater::recovery
