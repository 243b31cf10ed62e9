// The part of SnapshotMachine that orders rows against the stream.
#include <algorithm>
#include <iterator>

#include "common/foundation/base/check.h"
#include "common/foundation/base/planted.h"
#include "common/foundation/base/try.h"
#include "connect/connectors/capture/snapshot_machine.h"

namespace highwater::connect::capture {
namespace {

constexpr Milliseconds longest_check_interval{50};  // of a running query
constexpr Milliseconds shortest_rest{1000};
constexpr Milliseconds longest_rest{60'000};

void insert_at(std::vector<Record>& records, std::size_t place, std::vector<Record> added) {
  records.insert(records.begin() + static_cast<std::ptrdiff_t>(place), std::make_move_iterator(added.begin()),
                 std::make_move_iterator(added.end()));
}

bool is_insert(const Record& record) {
  return !record.value.value.is_null() && record.value.value[envelope_field::op].as_string() == "c";
}

}  // namespace

SnapshotMachine::Time SnapshotMachine::due() const {
  if (!released_.empty() || (phase_ == Phase::sending && !has_all_rows_)) return {};
  if (phase_ == Phase::idle && queue_.has_work() && reader_.may_start()) return due_;
  if (phase_ != Phase::querying) return Time::max();
  const Time now = clock_();
  return now + std::min<Time::duration>((now - window_->opened) / 4, longest_check_interval) + Milliseconds(1);
}

TaskResult<> SnapshotMachine::advance(std::vector<Record>& records, Stream stream) {
  release_events(records, 0);
  if (phase_ == Phase::sending) hold_events(records);
  if (window_) HW_TRY(follow_events(records));
  if (stream == Stream::between_transactions) {
    const bool was_fetched = phase_ == Phase::fetched;
    HW_TRY(settle(records));
    // A query in the foreground would keep the rows that were just delivered from being sent.
    if (!was_fetched || reader_.reads_in_background()) HW_TRY(start_read(records));
    HW_TRY(settle(records));
  }
  if (whole_) HW_TRY(continue_whole(records));
  release_events(records, records.size());
  check_invariants();
  return {};
}

// No event of a whole read may be repeated for its end.
void SnapshotMachine::on_batch(std::span<const Record> records) {
  if (!whole_) marks_.observe(records);
}

// -- Reading --

TaskResult<> SnapshotMachine::start_read(std::vector<Record>& records) {
  if (phase_ != Phase::idle || !queue_.has_work() || !reader_.may_start() || clock_() < due_) return {};
  const bool begins = marks_.is_due();
  const bool is_first = begins || (queue_.progress.last.empty() && queue_.replacement.empty());
  gaps_.on_reading(request().table, Gaps::FromStart{!window_ && (begins || queue_.progress.last.empty())});
  HW_ASSIGN(ReadResult result, reader_.start({request(), begins ? SnapshotProgress() : queue_.progress, is_first,
                                              needs_whole_, retry_.failures()}));
  if (auto* running = std::get_if<Running>(&result)) {
    HW_CHECK(reader_.reads_in_background());
    if (!window_) window_ = Window{.query = std::move(*running)};
    window_->opened = clock_();
    phase_ = Phase::querying;
    return {};
  }
  return accept(std::move(result), records);
}

TaskResult<> SnapshotMachine::accept(ReadResult result, std::vector<Record>& records) {
  if (auto* chunk = std::get_if<Chunk>(&result)) return accept_chunk(std::move(*chunk), records);
  if (const auto* delayed = std::get_if<Delay>(&result)) on_delay(*delayed);
  if (auto* whole = std::get_if<WholeTable>(&result)) {
    whole_ = std::move(*whole);
    phase_ = Phase::placing;
  }
  if (auto* failure = std::get_if<ReadFailure>(&result)) {
    if (!failure->awaits_stream) return on_failure(*failure, records);
    failure_ = std::move(*failure);
    phase_ = Phase::fetched;
  }
  return {};
}

TaskResult<> SnapshotMachine::accept_chunk(Chunk chunk, std::vector<Record>& records) {
  on_readable();
  mark_repair(request(), chunk.records);
  // Without a window, nothing was streamed since the query began. So its rows can follow a truncate event at once.
  if (!window_) {
    if (const auto rejected = reject_rows(std::exchange(chunk.bad_rows, {})); !rejected)
      return on_failure({rejected.error()}, records);
    if (marks_.is_due()) begin_replacement(records);
  }
  chunk_ = std::move(chunk);
  phase_ = Phase::fetched;
  return {};
}

// -- Chunks --

// An event since the start of the query may be newer than its row, which is therefore left out. Where the key does not
// identify a row, the chunk precedes such an event instead.
TaskResult<> SnapshotMachine::follow_events(std::vector<Record>& records) {
  const bool has_unique_key = window_->query.has_unique_key;
  for (const Record& record : records)
    if (record.topic == window_->query.topic) window_->changed_keys.insert(record.key.value);
  const bool needs_chunk = window_->changed_keys.size() > (has_unique_key ? max_changed_keys : 0);
  if (phase_ == Phase::querying) HW_TRY(accept(reader_.poll(SnapshotReader::Blocks{needs_chunk}), records));
  if (needs_chunk && phase_ == Phase::idle) end_read();
  if (phase_ != Phase::fetched || window_->changed_keys.empty()) return {};
  const auto keys = std::exchange(window_->changed_keys, {});
  const auto is_changed = [&](const Record& record) { return keys.contains(record.key.value); };
  if (!chunk_ || marks_.is_due() || HW_PLANTED("chunk_keeps_changed_rows")) return {};
  if (has_unique_key) {
    std::erase_if(chunk_->records, is_changed);
  } else if (std::ranges::any_of(chunk_->records, is_changed)) {
    return check_and_deliver(records, 0);
  }
  return {};
}

void SnapshotMachine::on_unseen_transaction(std::vector<Record>& records) {
  HW_CHECK(!window_);
  if (chunk_) deliver(records, records.size());
}

// Between transactions.
TaskResult<> SnapshotMachine::settle(std::vector<Record>& records) {
  if (phase_ != Phase::fetched || !reader_.is_reached()) return {};
  if (failure_) return on_failure(ReadFailure(*failure_), records);
  if (!marks_.is_due()) return check_and_deliver(records, records.size());
  // This chunk has only shown that rows can follow. The truncate event removes those that had events in its window.
  begin_replacement(records);
  if (!HW_PLANTED("chunk_older_than_its_truncate")) end_read();
  return {};
}

TaskResult<> SnapshotMachine::reject_rows(std::vector<std::string> bad_rows) {
  for (const std::string& reason : bad_rows) HW_TRY(reject_row(request().table, reason, gaps_, context_));
  return {};
}

TaskResult<> SnapshotMachine::check_and_deliver(std::vector<Record>& records, std::size_t place) {
  if (const auto rejected = reject_rows(std::exchange(chunk_->bad_rows, {})); !rejected)
    return on_failure({rejected.error()}, records);
  deliver(records, place);
  return {};
}

void SnapshotMachine::deliver(std::vector<Record>& records, std::size_t place) {
  HW_CHECK(!marks_.is_due() && chunk_->bad_rows.empty());
  Chunk chunk = std::move(*chunk_);
  end_read();
  retry_.reset();
  has_changed_ = true;
  insert_at(records, place, std::move(chunk.records));
  if (chunk.is_last) return complete(records);
  queue_.progress = std::move(chunk.progress);
}

// -- Whole reads --

// An insert refers to no row, so a table that only grows needs no memory.
void SnapshotMachine::hold_events(std::vector<Record>& records) {
  for (Record& record : std::exchange(records, {})) {
    const bool passes = record.topic != whole_->topic || (held_.empty() && last_row_ && is_insert(record)) ||
                        HW_PLANTED("event_overtakes_whole_read");
    if (!passes) held_bytes_ += event_overhead_bytes + record.value.value.memory_bytes();
    (passes ? records : held_).push_back(std::move(record));
  }
}

void SnapshotMachine::release_events(std::vector<Record>& records, std::size_t place) {
  if (!released_.empty()) insert_at(records, place, std::exchange(released_, {}));
}

TaskResult<> SnapshotMachine::continue_whole(std::vector<Record>& records) {
  using enum SnapshotReader::Placement;
  if (phase_ == Phase::placing) {
    const auto placement = reader_.place();
    if (!placement) return accept(reader_.classify(placement.error()), records);
    if (*placement == spoiled) on_delay({.reason = "a pause in writes to the table, or for the read lock"});
    if (*placement != exact) return {};
    on_readable();
    begin_replacement(records);
    phase_ = Phase::sending;
  }
  const TaskResult<> sent = send_whole(records);
  return sent ? sent : accept(reader_.classify(sent.error()), records);
}

TaskResult<> SnapshotMachine::send_whole(std::vector<Record>& records) {
  const std::size_t first = records.size();
  if (last_row_) records.push_back(*std::exchange(last_row_, std::nullopt));
  if (!has_all_rows_) {
    std::vector<std::string> bad_rows;
    HW_ASSIGN(has_all_rows_, reader_.read_rows(records, bad_rows));
    HW_TRY(reject_rows(std::move(bad_rows)));
  }
  if (has_all_rows_ && (reader_.is_reached() || blocks_stream())) {
    insert_at(records, records.size(), std::exchange(held_, {}));
    complete(records);
  } else if (records.size() > first) {
    last_row_ = std::move(records.back());
    records.pop_back();
  }
  return {};
}

// -- Marks --

// Only once it is known that the rows can follow.
void SnapshotMachine::begin_replacement(std::vector<Record>& records) {
  const std::int64_t now_us = reader_.append_truncate(records);
  marks_.begin(records.back(), now_us);
  replacement_began_ = clock_();
  has_changed_ = true;
}

// After the last rows, while the queue has the progress before them.
void SnapshotMachine::complete(std::vector<Record>& records) {
  if (!marks_.end(records)) {
    // Only an empty first chunk shows that the table is empty.
    if (!std::exchange(queue_.progress, {}).last.empty() && !HW_PLANTED("empty_last_chunk_empties_table")) return;
    reader_.append_truncate(records);
    marks_.end(records);
  }
  if (request().replaces && recurring_.contains(request().table)) {
    const Time now = clock_();
    resting_table_ = request().table;
    rest_ends_ = now + std::clamp<Time::duration>(now - replacement_began_, shortest_rest, longest_rest);
  }
  queue_.complete_first(gaps_);
  on_queue_change();
}

}  // namespace highwater::connect::capture
