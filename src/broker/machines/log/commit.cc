#include "broker/machines/log/commit.h"

#include <utility>

#include "common/foundation/base/check.h"

namespace highwater::log {

// Every acknowledgement of a durable write depends on this function.
void Commit::advance_durable(Offset end) {
  HW_CHECK(end <= written_);
  durable_ = std::max(durable_, end);
}

void Commit::on_truncated(Offset end) {
  HW_CHECK(!is_writing_ahead_ && (phase_ == Phase::idle || phase_ == Phase::ended));
  written_ = std::min(written_, end);
  durable_ = std::min(durable_, end);
}

void Commit::on_written(Offset end) {
  if (end <= written_) return;
  written_ = end;
  has_rolled_back_ = false;
}

// Also for what was written before space ran out, or before the durability became stricter.
bool Commit::wants_sync(const CommitFacts& facts) const {
  const Offset due = facts.syncs_each_write ? written_ : std::min(overdue_end_, written_);
  return durable_ < due || is_sync_requested() || facts.wants_flush;
}

bool Commit::wants_commit(const CommitFacts& facts) const {
  return facts.is_ready && (facts.staged_bytes != 0 || !facts.has_file || wants_sync(facts));
}

std::uint64_t Commit::uncommitted_bytes(const CommitFacts& facts) const {
  return facts.staged_bytes + (facts.kept_from == durable_ ? facts.kept_bytes : facts.unsynced_bytes);
}

// Among large writes, one request may happen to be alone in its write. The journal would write it twice.
bool Commit::suits_journal(const CommitFacts& facts) const {
  const std::uint64_t bytes = facts.kept_bytes + facts.staged_bytes;
  return bytes < facts.journal_bytes_max && bytes < facts.large_bytes / (was_last_write_large_ ? 4 : 1);
}

CommitStep Commit::enter(Phase phase, CommitStep step) {
  phase_ = phase;
  return step;
}

CommitStep Commit::next(const CommitFacts& facts) {
  HW_CHECK(!is_waiting() && phase_ != Phase::writing);
  if (is_writing_ahead_) return CommitStep::wait_for_write_ahead;
  if (std::exchange(has_sent_entry_, false)) return enter(Phase::journaling, CommitStep::journal);
  if (std::exchange(has_failed_write_, false)) {
    has_rolled_back_ = true;
    return enter(Phase::ended, CommitStep::roll_back);
  }
  if (phase_ == Phase::idle || phase_ == Phase::new_group) return begin_group(facts);
  if (phase_ == Phase::collected && wants_commit(facts)) return begin_write(facts);
  if (phase_ == Phase::written && needs_durability_ && facts.is_ready) return make_durable(facts);
  return enter(Phase::new_group, CommitStep::end_group);
}

CommitStep Commit::begin_group(const CommitFacts& facts) {
  if (!wants_commit(facts)) return enter(Phase::idle, CommitStep::finish);
  phase_ = Phase::new_group;
  // Small writes go on through the journal meanwhile.
  if (is_sync_requested() && !is_syncing_in_background() && journaled_from_.has_value() && facts.syncs_each_write) {
    background_ = std::exchange(request_, SyncRequest::none);
    background_end_ = durable_;
    return CommitStep::sync_in_background;
  }
  // A large write gains nothing by collecting. A round must not wait for a sync in the background, which may be slow.
  const std::uint64_t bytes = uncommitted_bytes(facts);
  if (bytes < facts.scheduled_bytes || bytes >= facts.large_bytes || is_syncing_in_background() || !facts.has_file)
    return begin_write(facts);
  round_ = Round::waiting;
  return enter(Phase::collecting, CommitStep::collect);
}

CommitStep Commit::begin_write(const CommitFacts& facts) {
  if (!facts.has_slot) return CommitStep::wait_for_slot;
  // An entry must continue durable bytes; otherwise a replay would leave a hole before it.
  const bool continues = facts.kept_from == durable_ && facts.kept_bytes + facts.staged_bytes != 0;
  // On a disk that stays full, each attempt would cost an entry and its release.
  has_sent_entry_ = continues && facts.syncs_each_write && facts.has_file && facts.is_in_active_segment &&
                    !is_sync_requested() && round_ != Round::to_segment && !has_rolled_back_ && suits_journal(facts);
  needs_durability_ = facts.syncs_each_write || wants_sync(facts);
  if (facts.staged_bytes != 0) was_last_write_large_ = facts.staged_bytes >= facts.large_bytes;
  step_end_ = facts.end;
  return enter(Phase::writing, has_sent_entry_ ? CommitStep::write_with_entry : CommitStep::write);
}

CommitStep Commit::make_durable(const CommitFacts& facts) {
  if (!facts.has_slot) return CommitStep::wait_for_slot;
  step_end_ = written_;
  return enter(Phase::syncing, CommitStep::sync);
}

void Commit::on_round(Round route) {
  HW_CHECK(phase_ == Phase::collecting);
  round_ = route;
  phase_ = Phase::collected;
}

void Commit::on_write_ended(WriteResult result) {
  has_failed_write_ = result == WriteResult::failed;
  if (std::exchange(is_writing_ahead_, false)) return;
  HW_CHECK(phase_ == Phase::writing);
  // After a truncation, the log may end beyond its last batch.
  if (!has_failed_write_ && needs_durability_) on_written(step_end_);
  phase_ = Phase::written;
}

bool Commit::on_journaled() {
  HW_CHECK(phase_ == Phase::journaling);
  phase_ = Phase::ended;
  if (has_failed_write_ && written_ < step_end_) return false;
  journaled_from_ = synced_end();
  advance_durable(step_end_);
  return true;
}

void Commit::on_synced() {
  HW_CHECK(phase_ == Phase::syncing && !is_syncing_in_background());
  advance_durable(step_end_);
  on_segments_synced();
  phase_ = Phase::ended;
}

void Commit::end_step() {
  HW_CHECK(phase_ == Phase::journaling || phase_ == Phase::syncing);
  phase_ = phase_ == Phase::journaling ? Phase::written : Phase::ended;
}

// Outside a round, the batches must be able to join the next entry. The next round takes any size.
bool Commit::begin_write_ahead(const CommitFacts& facts) {
  if (facts.followers == Followers::none || !is_waiting() || is_writing_ahead_ || has_failed_write_) return false;
  if (!facts.is_ready || facts.staged_bytes == 0 || !facts.has_file || !facts.is_in_active_segment) return false;
  is_writing_ahead_ = facts.has_slot && (is_in_round() || (phase_ == Phase::journaling && suits_journal(facts)));
  return is_writing_ahead_;
}

void Commit::on_background_synced() {
  HW_CHECK(is_syncing_in_background());
  background_ = SyncRequest::none;
  journaled_from_ = durable_ > background_end_ ? std::optional(background_end_) : std::nullopt;
}

void Commit::on_segments_synced() {
  journaled_from_.reset();
  request_ = SyncRequest::none;
}

}  // namespace highwater::log
