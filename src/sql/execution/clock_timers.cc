#include "sql/execution/clock_timers.h"

#include <array>
#include <optional>
#include <utility>

#include "sql/formats/internal_format.h"

namespace highwater::sql {
namespace {

constexpr std::string_view clock_backlog_name = "b";

}  // namespace

ClockTimers::ClockTimers(streams::ProcessorContext& context, std::string_view store, Widths widths, Handler handler)
    : context_(streams::TaskContext::of(context)),
      state_(context, store, std::nullopt),
      queue_(context, store),
      widths_(widths),
      handler_(std::move(handler)) {
  state_.open({});
  std::string_view stored = state_.get({});
  now_ = take_number(stored);
  backlog_ = state_.get(clock_backlog_name);
  if (!backlog_.empty() || queue_.earliest() <= now_) defer();
  // After a retraction, the alarm could otherwise ask for a cut that changes nothing.
  context_.on_flush([this] { queue_.earliest(); });
  context_.task().add_alarm({.due = [this] { return is_deferred_ ? streams::max_time : queue_.lower_bound(); },
                             .ring =
                                 [this](std::int64_t time) {
                                   advance(time);
                                   if (!catch_up()) defer();
                                 }});
}

void ClockTimers::prepare() {
  // The change may retract those rows.
  emit_backlog(Pace::at_once);
  advance(context_.task().clock());
}

void ClockTimers::advance(std::int64_t time) {
  if (time <= now_) return;
  now_ = time;
  value_.clear();
  append_number(value_, now_);
  state_.put({}, value_);
}

void ClockTimers::open(const Row& row) {
  bytes_.clear();
  encode_internal(row, bytes_);
  digest_.clear();
  append_digest(digest_, bytes_);
}

std::int64_t ClockTimers::add_copies(std::int64_t time, std::int64_t count) {
  std::string_view stored = queue_.get(time, digest_);
  const std::int64_t copies = take_number(stored) + count;
  value_.clear();
  if (copies > 0) {
    append_number(value_, copies);
    value_ += bytes_;
  }
  queue_.put(time, digest_, value_);
  return copies;
}

std::int64_t ClockTimers::noted_time() {
  std::string_view stored = state_.get(digest_);
  return take_number(stored);
}

void ClockTimers::note_time(std::int64_t time) {
  value_.clear();
  if (time != 0) append_number(value_, time);
  state_.put(digest_, value_);
}

void ClockTimers::defer() {
  is_deferred_ = true;
  context_.defer(streams::TaskContext::Priority::before_parents, [this] {
    is_deferred_ = !catch_up();
    return !is_deferred_;
  });
}

bool ClockTimers::catch_up() {
  emit_backlog(Pace::bounded);
  const auto fire = [this](std::int64_t time, std::string_view digest, std::string_view value) {
    const std::int64_t copies = take_number(value);
    digest_ = digest;
    bytes_ = value;
    handler_(time, state_.decode(value, widths_.input, row_), copies);
  };
  if (backlog_.empty()) queue_.fire(now_, fire, [this] { return backlog_.empty() && context_.task().may_continue(); });
  return backlog_.empty() && !may_be_overdue();
}

void ClockTimers::emit(const RowChange& change, std::int64_t copies) { emit(change, copies, Pace::bounded); }

void ClockTimers::emit(const RowChange& change, std::int64_t copies, Pace pace) {
  // Without the first copy, most commits would store a backlog.
  forward(context_, change);
  while (--copies > 0 && (pace == Pace::at_once || context_.task().may_continue())) forward(context_, change);
  if (copies == 0) return;
  append_number(backlog_, copies);
  append_number(backlog_, change.timestamp);
  for (const Row* row : {change.old_row, change.new_row}) {
    append_number(backlog_, row != nullptr ? 1 : 0);
    append_row(backlog_, row);
  }
  state_.put(clock_backlog_name, backlog_);
}

void ClockTimers::emit_backlog(Pace pace) {
  if (backlog_.empty()) return;
  const std::string stored = std::exchange(backlog_, {});
  state_.put(clock_backlog_name, {});
  std::string_view in = stored;
  const std::int64_t copies = take_number(in);
  RowChange change{.timestamp = take_number(in)};
  std::array<Row, 2> rows;
  for (const auto& [target, row] : {std::pair{&change.old_row, rows.data()}, {&change.new_row, &rows[1]}}) {
    if (take_number(in) != 0) *target = row;
    take_row(in, widths_.output, *row, context_);
  }
  if (copies > 0 && !context_.task().error()) emit(change, copies, pace);
}

}  // namespace highwater::sql
