// The part of CopyMachine that tries waiting changes again, and gives them up.
#include <fmt/core.h>

#include <algorithm>

#include "connect/connectors/table_copy/copy_machine.h"

namespace highwater::connect::table_copy {
namespace {

constexpr std::int64_t min_retry_pause_ms = 200;
constexpr std::int64_t retry_pause_factor = 4;  // of the time that retries take
constexpr std::int64_t min_queue_pause_ms = 10;
constexpr std::int64_t idle_refusals_ms = 50;  // what refusals may take in a round of the queues, while no records come
constexpr std::size_t queue_batch_growth = 8;
constexpr std::string_view too_many_orphans =
    "The sink cannot continue: too many records wait on a foreign key for their parent rows. This can happen if the "
    "sink lags and the parent rows were already deleted. Drop the foreign key in the target database, restart the "
    "task, and add the key again once the sink has caught up";
constexpr std::string_view cycle_advice =
    "A foreign key and a second unique index can block each other, as after a change of a referenced key. Drop that "
    "index in the copy, restart the task, and add the index again once the sink has caught up";

}  // namespace

Milliseconds CopyMachine::idle_limit() const {
  std::int64_t due_ms = dropped_columns_.due_ms();
  if (!waiting_.empty())
    due_ms = std::min({due_ms, deadline_ms(), waiting_.has_conflicts() ? retry_ms_ : INT64_MAX,
                       waiting_.blocked_tables().empty() ? INT64_MAX : queues_ms_});
  return std::min(removals_.idle_limit(), Milliseconds(std::max<std::int64_t>(0, due_ms - steady_ms())));
}

TaskResult<> CopyMachine::drain(const kafka::Partition& partition) {
  for (bool has_progress = true; has_progress;) {
    HW_ASSIGN(has_progress, retry_conflicts(Attempt::last));
  }
  for (const Entry& entry : waiting_.take(partition)) HW_TRY(give_up(entry));
  return {};
}

TaskResult<> CopyMachine::wait_for_row(const std::string& table, const std::optional<std::string>& reason) {
  if (!reason) stalled_.erase(table);
  if (!reason) return {};
  const Time since = stalled_.try_emplace(table, clock_()).first->second;
  return steady_ms() < waiting_.deadline_ms(since, Refusal::Cause::missing_row) ? TaskResult<>() : fatal(*reason);
}

TaskResult<> CopyMachine::review_waiting(std::span<const Record> batch) {
  HW_TRY(review_queues(batch.empty() ? idle_refusals_ms : 0));
  note_full_partitions();
  HW_TRY(expire_waiting());
  note_full_partitions();
  context_.pause_reading(full_partitions_);
  return {};
}

// Of the oldest waiting change. A row in its way may be one that a truncate event has yet to remove.
std::int64_t CopyMachine::deadline_ms() const {
  const Entry& entry = waiting_.oldest();
  if (!entry.is_conflict() || (removals_.empty() && !is_rereading_)) return waiting_.deadline_ms();
  return std::max(waiting_.deadline_ms(), entry.since.steady_ms + (WaitingChanges::max_timeouts * options_.timeout_ms));
}

TaskResult<> CopyMachine::expire_waiting() {
  const std::int64_t now_ms = steady_ms();
  const auto is_due = [&] { return !waiting_.empty() && (waiting_.is_full() || deadline_ms() <= now_ms); };
  if (waiting_.has_conflicts() && (is_due() || retry_ms_ <= now_ms)) {
    HW_ASSIGN(const bool has_progress, retry_conflicts(is_due() ? Attempt::last : Attempt::early));
    retry_ms_ =
        has_progress ? 0 : steady_ms() + std::max(min_retry_pause_ms, retry_pause_factor * (steady_ms() - now_ms));
    // Those that were written may have been in the way of others.
    if (has_progress) queues_ms_ = 0;
    if (has_progress && waiting_.has_conflicts()) return {};
  }
  if (waiting_.is_full()) {
    const auto is_repair = [](const Entry& entry) { return origins::is_from_repair(entry.record); };
    for (const Entry& entry : waiting_.take_if(is_repair)) HW_TRY(give_up(entry));
  }
  for (std::set<std::string> searched; is_due(); waiting_.erase(waiting_.oldest().number)) {
    const Entry& entry = waiting_.oldest();
    const auto [topic, is_new] = searched.emplace(entry.record.origin->topic);
    HW_ASSIGN(const bool has_forgotten,
              is_new&& entry.is_captured ? forget_truncated(*topic, entry.record.origin->timestamp) : false);
    if (has_forgotten) {
      // The removal can now end, and may be what the others wait for.
      waiting_.on_resumed(steady_ms());
      break;
    }
    if (entry.is_conflict() && deadline_ms() > now_ms) {
      return cannot_write(entry.record, fmt::format("{}. Over {} of records conflict with other rows of the target "
                                                    "table, which exceeds the limit for records that wait for a retry",
                                                    entry.refusal.reason, held_bytes_text));
    }
    if (entry.is_captured && entry.queue != Queue::none && !full_partitions_.empty())
      return cannot_write(entry.record, fmt::format("{}. {}", entry.refusal.reason, too_many_orphans));
    HW_TRY(give_up(entry));
  }
  context_.report_waiting(reason_to_wait());
  return {};
}

TaskResult<> CopyMachine::give_up(const Entry& entry) {
  if (!entry.is_conflict() && options_.keeps_incomplete_rows)
    return gaps().report_rows(entry.row.first, "placeholder", entry.refusal.reason);
  const bool fails = entry.is_conflict() && entry.is_captured && !origins::is_from_repair(entry.record);
  std::string other = entry.refusal.is_foreign_key ? "" : removals_.obstacle();
  for (const Entry* waiting : fails ? waiting_.conflicts() : WaitingChanges::Entries())
    if (waiting->refusal.is_foreign_key != entry.refusal.is_foreign_key) other = waiting->refusal.reason;
  if (fails && !other.empty())
    return cannot_write(entry.record,
                        fmt::format("{}. Also waiting: {}. {}", entry.refusal.reason, other, cycle_advice));
  return refuse({.record = &entry.record, .table = entry.row.first, .is_captured = entry.is_captured}, entry.refusal);
}

std::string CopyMachine::reason_to_wait() const {
  if (!waiting_.empty() && waiting_.oldest().is_conflict()) {
    const kafka::Partitions full = waiting_.full_partitions();
    return fmt::format(
        "A record violates a constraint of the target table (such as a unique or foreign key), so it waits for changes "
        "of other rows that may resolve the conflict{}: {}",
        full.empty() ? "" : fmt::format(", and topic {} is not read meanwhile", full.begin()->topic),
        waiting_.oldest().refusal.reason);
  }
  const auto is_long = [this](Time since) { return steady_ms() > since.steady_ms + options_.timeout_ms; };
  if ((!waiting_.empty() && is_long(waiting_.oldest().since)) ||
      std::ranges::any_of(stalled_, [&](const auto& table) { return is_long(table.second); }))
    return "An update omits unchanged values, and refers to a missing row of the target table. The sink postpones the "
           "update until the source has sent the later changes of that row, which may supply the values or delete the "
           "row";
  return removals_.obstacle();
}

TaskResult<std::vector<RowChange>> CopyMachine::plan_entries(const WaitingChanges::Entries& entries) {
  std::vector<RowChange> changes;
  for (const Entry* entry : entries) {
    HW_ASSIGN(changes.emplace_back(), plan_again(entry->record));
    changes.back().entry = entry->number;
  }
  return changes;
}

// Returns whether one was written.
TaskResult<bool> CopyMachine::retry_conflicts(Attempt attempt) {
  Round round;
  for (const std::string& table : attempt == Attempt::last ? waiting_.blocked_tables() : std::vector<std::string>())
    HW_TRY(write_queue(table, Queue::untried, INT64_MAX, round));
  WaitingChanges::Entries entries = waiting_.conflicts();
  std::erase_if(entries, [&](const Entry* entry) {
    return attempt == Attempt::early && entry->queue != Queue::none && waiting_.is_blocked(entry->row.first);
  });
  HW_ASSIGN(std::vector<RowChange> changes, plan_entries(entries));
  for (RowChange& change : changes) change.spelling = RowChange::Spelling::same;
  // Together first, because a deferred constraint may admit only that.
  for (std::size_t index = 0, count = changes.size(); index < changes.size(); count = 1) {
    HW_ASSIGN(const WriteResult result, target_.write(std::span(changes).subspan(index, count)));
    if (result.refusal && count > 1) continue;
    for (std::size_t done = 0; done < count - result.deferred; ++done, ++index) {
      RowChange& change = changes[index];
      bool is_written = !result.refusal && !std::ranges::binary_search(result.unmatched, done, {},
                                                                       &std::pair<std::size_t, Refusal>::first);
      if (!is_written && !change.removes() &&
          (attempt == Attempt::last || waiting_.may_respell(*entries[index], steady_ms()))) {
        // The delete of the key's other spelling has not come, so the source may have both rows.
        change.spelling = RowChange::Spelling::takes_over;
        HW_ASSIGN(const WriteResult respelled, target_.write({&change, 1}));
        is_written = !respelled.refusal && respelled.unmatched.empty();
      }
      if (is_written) waiting_.on_applied(change, row_of(change));
      round.written += is_written ? 1U : 0U;
    }
  }
  return round.written > 0;
}

// -- Blocked tables --

// A pause that merely lasts is no progress: what its changes wait for may be among its own unread records.
void CopyMachine::note_full_partitions() {
  kafka::Partitions full = waiting_.full_partitions();
  if (full != full_partitions_) waiting_.on_loading(steady_ms());
  full_partitions_ = std::move(full);
}

// Refusals get a small share of the time, since the parents are more likely among the unread records.
TaskResult<> CopyMachine::review_queues(std::int64_t allowed_ms) {
  const std::vector<std::string> tables = waiting_.blocked_tables();
  if (tables.empty() || steady_ms() < queues_ms_) return {};
  Round round;
  for (const std::string& table : tables)
    for (const Queue queue : {Queue::refused, Queue::untried})
      HW_TRY(write_queue(table, queue, allowed_ms / (2 * std::ssize(tables)), round));
  if (round.written == 0 && allowed_ms > 0 && has_deferred_keys_ && waiting_.has_conflicts()) {
    // Rows that reference each other can only be written together.
    const std::int64_t begun_ms = steady_ms();
    HW_ASSIGN(std::vector<RowChange> changes, plan_entries(waiting_.conflicts()));
    HW_ASSIGN(const WriteResult result, write_and_note(changes));
    if (!result.refusal) round.written += changes.size() - result.deferred - result.unmatched.size();
    round.refusals_ms += steady_ms() - begun_ms;
  }
  const bool has_unblocked = waiting_.blocked_tables().size() < tables.size();
  if (has_unblocked) retry_ms_ = 0;
  const bool goes_on = has_unblocked || (round.written > 0 && allowed_ms > 0);
  queues_ms_ = goes_on ? 0 : steady_ms() + std::max(min_queue_pause_ms, retry_pause_factor * round.refusals_ms);
  return {};
}

// In growing batches, until a change is refused and refusals have taken `allowed_ms`.
TaskResult<> CopyMachine::write_queue(const std::string& table, Queue queue, std::int64_t allowed_ms, Round& round) {
  const std::int64_t earlier_ms = round.refusals_ms;
  for (std::size_t limit = 1;;) {
    const std::int64_t begun_ms = steady_ms();
    HW_ASSIGN(std::vector<RowChange> changes, plan_entries(waiting_.next_of(table, queue, limit)));
    if (changes.empty()) return {};
    HW_ASSIGN(const WriteResult result, write_and_note(changes));
    if (!result.refusal) {
      round.written += changes.size() - result.deferred - result.unmatched.size();
      limit = std::min(options_.batch_size, queue_batch_growth * changes.size());
      continue;
    }
    round.refusals_ms += steady_ms() - begun_ms;
    limit = std::max<std::size_t>(1, result.refusal->index.value_or(changes.size() / 2));
    if (changes.size() > 1 && result.refusal->index != 0) continue;
    HW_ASSIGN(const bool is_settled, settle_refusal(changes.front(), *result.refusal));
    if (is_settled && round.refusals_ms - earlier_ms >= allowed_ms) return {};
  }
}

}  // namespace highwater::connect::table_copy
