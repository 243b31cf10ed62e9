// The part of SnapshotMachine that keeps the requests and retries them.
#include "connect/connectors/capture/snapshot_machine.h"

#include <fmt/core.h>

#include <algorithm>
#include <iterator>
#include <ranges>

#include "common/foundation/base/check.h"
#include "common/foundation/base/try.h"

namespace highwater::connect::capture {
namespace {

// Most waits are short, so the status shows only a long delay, or one after this many others.
constexpr int unshown_delays = 2;
constexpr Milliseconds long_delay{1000};
// As SnapshotProgress::definition, an earlier release has marked a whole read with it.
constexpr std::string_view whole_read_mark = "whole";

}  // namespace

SnapshotMachine::SnapshotMachine(const Json& offset, SnapshotReader& reader, Gaps& gaps, SourceContext& context,
                                 std::function<Time()> clock)
    : reader_(reader),
      gaps_(gaps),
      context_(context),
      clock_(std::move(clock)),
      queue_(SnapshotQueue::from_offset(offset)) {
  const bool was_whole = queue_.progress.definition == whole_read_mark;
  if (was_whole) queue_.progress = {};
  if (was_whole || queue_.requests.empty() || !request().replaces) queue_.replacement.clear();
  if (!queue_.requests.empty() && !queue_.progress.last.empty()) gaps_.on_reading(request().table, Gaps::FromStart::no);
}

void SnapshotMachine::add_to(Json& offset) const {
  if (!whole_) return queue_.add_to(offset);
  // The query and the events that wait for it are lost with the task.
  SnapshotQueue unbegun = queue_;
  unbegun.replacement.clear();
  unbegun.add_to(offset);
}

void SnapshotMachine::check_invariants() const {
  const bool is_sending = phase_ == Phase::sending;
  HW_CHECK(queue_.replacement.empty() || (!queue_.requests.empty() && request().replaces));
  HW_CHECK((phase_ == Phase::idle && !window_) || queue_.has_work() || (whole_ && whole_->outlasts_pause));
  HW_CHECK(phase_ != Phase::querying || window_);
  HW_CHECK((chunk_ ? 1 : 0) + (failure_ ? 1 : 0) == (phase_ == Phase::fetched ? 1 : 0));
  HW_CHECK(whole_.has_value() == (is_sending || phase_ == Phase::placing));
  HW_CHECK(!whole_ || (!window_ && request().replaces));
  HW_CHECK(is_sending ? !queue_.replacement.empty() : !has_all_rows_ && !last_row_ && held_.empty());
  HW_CHECK(held_.empty() == (held_bytes_ == 0));
}

// -- Requests --

TaskResult<> SnapshotMachine::on_signal(const Signal& signal) {
  std::vector<std::string> tables;
  if (signal.type == "execute-snapshot") {
    HW_ASSIGN(tables, reader_.captured_tables());
  }
  has_changed_ = true;
  if (!queue_.receive(signal, tables, gaps_)) return {};
  store_queue();
  // No signal ends a replacement, so only a pause concerns a whole read.
  if (!whole_ || (queue_.is_paused && !whole_->outlasts_pause)) on_queue_change();
  return {};
}

TaskResult<> SnapshotMachine::take_signals() {
  while (queue_.has_room()) {
    const std::optional<Json> given = context_.take_signal();
    if (!given) break;
    HW_TRY(on_signal(signal_of_json(*given)));
    store_queue();
  }
  return {};
}

TaskResult<> SnapshotMachine::require(const std::string& table, Reread read, const std::string& condition) {
  if (read == Reread::none) return {};
  if (read == Reread::replace_next) recurring_.insert(table);
  const std::size_t count = queue_.requests.size();
  HW_ASSIGN(const bool restarts, queue_.require(table, read, gaps_, condition));
  if (queue_.requests.size() != count) store_queue();
  // The new request need not wait for the next attempt at postponed ones.
  if (restarts || (phase_ == Phase::idle && !postponed_.empty())) on_queue_change();
  return {};
}

void SnapshotMachine::refill(const std::string& table, KeyList keys) {
  // The first request may have passed the rows.
  const SnapshotRequest whole{.table = table, .refills = true};
  if (std::ranges::count(queue_.requests | std::views::drop(1), whole) == 0)
    queue_.requests.push_back({.table = table, .keys = std::move(keys), .refills = true});
  has_changed_ = true;
  if (queue_.requests.size() == 1 || (phase_ == Phase::idle && !postponed_.empty())) on_queue_change();
}

void SnapshotMachine::forget(const std::function<bool(const std::string&)>& is_gone) {
  std::erase_if(recurring_, is_gone);
  std::set<std::string> gone;
  for (const SnapshotRequest& one : queue_.requests)
    if (one.is_required && is_gone(one.table)) gone.insert(one.table);
  for (const std::string& table : gone) {
    has_changed_ = true;
    if (!queue_.cancel(table)) continue;
    held_.clear();  // they would follow the truncate event of the drop
    on_queue_change();
  }
  show_postponed();
}

bool SnapshotMachine::will_replace(const std::string& table) const {
  return std::ranges::any_of(queue_.requests, [&](const SnapshotRequest& one) {
    return one.table == table && one.replaces && (&one != &request() || queue_.replacement.empty());
  });
}

void SnapshotMachine::on_table_altered() { end_read(); }

void SnapshotMachine::on_table_renamed() {
  end_read();
  queue_.progress = {};
  has_changed_ = true;
}

void SnapshotMachine::suspend() {
  end_read();
  released_.clear();  // they may be of another log
}

void SnapshotMachine::store_queue() {
  has_changed_ = true;
  context_.request_commit();
}

// The first request is another one, or must be read anew from its progress.
void SnapshotMachine::on_queue_change() {
  store_queue();
  end_read();
  reader_.end_request();
  if (!queue_.has_work()) reader_.disconnect();
  needs_whole_ = shows_delay_ = false;
  retry_.reset();
  due_ = marks_.is_due() && request().table == resting_table_ ? rest_ends_ : Time();
  show_postponed();
  context_.report_waiting(queue_.refusal);
}

// Drops what was read and not sent.
void SnapshotMachine::end_read() {
  if (phase_ == Phase::sending) queue_.replacement.clear();
  phase_ = Phase::idle;
  window_.reset();
  chunk_.reset();
  failure_.reset();
  whole_.reset();
  has_all_rows_ = false;
  last_row_.reset();
  std::ranges::move(std::exchange(held_, {}), std::back_inserter(released_));
  held_bytes_ = 0;
  reader_.end_read();
}

// -- Retries --

void SnapshotMachine::delay(const std::string& status, std::optional<Milliseconds> interval) {
  const Milliseconds back_off(retry_.next_delay().ms());
  const Milliseconds wait = interval.value_or(back_off);
  due_ = clock_() + wait;
  const bool shows = !status.empty() && (shows_delay_ || wait >= long_delay || retry_.failures() > unshown_delays);
  if (std::exchange(shows_delay_, shows) || shows)
    context_.report_waiting(shows ? fmt::format("The incremental snapshot of {} {}", request().table, status)
                                  : queue_.refusal);
}

void SnapshotMachine::on_delay(const Delay& delayed) {
  if (delayed.keeps_window) {
    phase_ = Phase::idle;
  } else {
    end_read();
  }
  delay(delayed.reason.empty() ? "" : "waits for " + delayed.reason, delayed.interval);
}

void SnapshotMachine::on_readable() {
  if (std::exchange(shows_delay_, false)) context_.report_waiting(queue_.refusal);
  if (postponed_.erase(request().table) > 0) show_postponed();
}

TaskResult<> SnapshotMachine::on_failure(const ReadFailure& failure, std::vector<Record>& records) {
  using enum ReadFailure::Kind;
  const TaskError& error = failure.error;
  end_read();
  // The stream may still work, as when the server has no free connection. It notices an outage by itself.
  if (error.is_retriable()) {
    const bool has_interval = error.retry_after > Milliseconds(0);
    delay("will be repeated: " + error.text, has_interval ? std::optional(error.retry_after) : std::nullopt);
    return {};
  }
  if (request().is_required && error.cause == TaskError::Cause::no_row_order) return on_no_order(error, records);
  if (request().is_required && failure.kind == missing) {
    postpone_first("", error.retry_after);
    return {};
  }
  if (request().is_required && failure.kind == denied && gaps_.options().is_copy) {
    postpone_first(
        fmt::format(
            "{} has rows that were not sent to Kafka; they are sent once the connector's user may read them: {}",
            request().table, error.text),
        error.retry_after);
    return {};
  }
  if (failure.kind == dropped && request().replaces) reader_.append_truncate(records);
  if (failure.kind == missing || failure.kind == dropped) {
    queue_.skip_first(context_.log());
  } else {
    HW_TRY(queue_.give_up(error, gaps_));
  }
  on_queue_change();
  return {};
}

// Without an order, a table can only be replaced as a whole. An empty one needs no read.
TaskResult<> SnapshotMachine::on_no_order(const TaskError& error, std::vector<Record>& records) {
  SnapshotRequest& first = queue_.requests.front();
  const TablePolicy policy = gaps_.options().policy_for(first.table);
  if (!needs_whole_ &&
      (first.replaces || decide(TableEvent::gained_rows, HasKey::no, policy).reread == Reread::replace)) {
    first.replaces = true;
    first.condition.clear();
    on_queue_change();
    needs_whole_ = true;
    return {};
  }
  const TaskResult<bool> is_empty = first.replaces ? false : reader_.is_empty();
  if (!is_empty && is_empty.error().is_retriable()) return on_failure({is_empty.error()}, records);
  if (is_empty.value_or(false)) {
    queue_.complete_first(gaps_);
  } else {
    HW_TRY(queue_.give_up(is_empty ? error : is_empty.error(), gaps_));
  }
  on_queue_change();
  return {};
}

// A migration may rename the table back, or grant the right in its next step. forget() ends the request otherwise.
void SnapshotMachine::postpone_first(const std::string& problem, Milliseconds interval) {
  SnapshotRequest postponed = request();
  if (std::exchange(postponed_[postponed.table], problem) != problem && !problem.empty())
    context_.log().warn("{}", problem);
  queue_.finish_first();
  queue_.requests.push_back(std::move(postponed));
  on_queue_change();
  const auto is_postponed = [&](const SnapshotRequest& one) {
    return one.is_required && postponed_.contains(one.table);
  };
  if (std::ranges::all_of(queue_.requests, is_postponed)) due_ = clock_() + interval;
}

void SnapshotMachine::show_postponed() {
  std::erase_if(postponed_, [&](const auto& entry) {
    return std::ranges::count(queue_.requests, entry.first, &SnapshotRequest::table) == 0;
  });
  std::vector<TableGap> shown;
  for (const auto& [table, problem] : postponed_)
    if (!problem.empty()) shown.push_back({table, problem});
  gaps_.set_lasting(TableEvent::unsent, std::move(shown));
}

}  // namespace highwater::connect::capture
