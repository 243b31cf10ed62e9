// The part of CopyMachine that plans and writes a batch.
#include "connect/connectors/table_copy/copy_machine.h"

#include <fmt/core.h>

#include <algorithm>

#include "common/foundation/base/check.h"
#include "connect/api/change_headers.h"

namespace highwater::connect::table_copy {
namespace {

using Cause = Refusal::Cause;
using Rows = CopyOptions::Rows;
using Truncates = CopyOptions::Truncates;

constexpr int max_widenings = 100;  // for one change
constexpr std::int64_t searched_offsets = 50'000;
constexpr std::int64_t max_late_ms = 1000;  // of a put() after idle_limit(), unless the task was paused

bool begins_reread(const Record& record) { return !origins::header_text(record, reread_begin_header).empty(); }
bool ends_reread(const Record& record) { return !origins::header_text(record, reread_end_header).empty(); }

}  // namespace

std::unexpected<TaskError> cannot_write(const Record& record, std::string_view reason) {
  const kafka::Received& origin = *record.origin;
  return fatal(fmt::format("Cannot write the record at topic {}, partition {}, offset {}: {}", origin.topic,
                           origin.partition, origin.offset, reason));
}

TaskResult<> CopyMachine::put(std::span<Record> records) {
  const std::span<const Record> dropped = context_.dropped_events();
  // A call without records is not repeated.
  HW_TRY(target_.begin_put(records, std::exchange(is_repeated_, !records.empty() || !dropped.empty())));
  HW_CHECK(planned_ <= records.size() && written_ <= changes_.size());
  if (!waiting_.empty() && steady_ms() > deadline_ms() + max_late_ms) waiting_.on_resumed(steady_ms());
  if (planned_ == 0 && misses_truncates()) HW_TRY(gaps().check_dropped_truncates());
  for (; planned_ < records.size(); ++planned_) HW_TRY(plan_record(records[planned_]));
  if (written_ == 0) waiting_.on_received(changes_, steady_ms());
  if (!records.empty() && origins::is_snapshot_row(records.back())) waiting_.on_loading(steady_ms());
  if (TaskResult<> written = write_between_truncates(); !written) {
    if (!written.error().is_retriable() && options_.has_transactions) keep_written(records);
    return written;
  }
  if (options_.truncates == Truncates::apply && options_.rows == Rows::replaced &&
      !std::exchange(has_reread_ends_, is_repeated_)) {
    for (const Record& record : dropped) removals_.add_reread_end(record);
    for (const Record& record : records) removals_.add_reread_end(record);
  }
  HW_TRY(removals_.run());
  // The time that a slow target has taken is no silence of the source.
  if (!waiting_.empty()) waiting_.on_received(changes_, steady_ms());
  HW_TRY(review_waiting(records));
  HW_TRY(dropped_columns_.run(steady_ms()));
  HW_TRY(target_.end_put());
  HW_CHECK(written_ == changes_.size());
  waiting_.check_invariants();
  changes_.clear();
  completed_.clear();
  planned_ = written_ = 0;
  is_repeated_ = has_reread_ends_ = false;
  return {};
}

void CopyMachine::hold_back(kafka::Offsets& offsets) {
  waiting_.hold_back(offsets);
  removals_.hold_back(offsets);
  dropped_columns_.hold_back(offsets);
}

void CopyMachine::close(const kafka::Partitions& removed) {
  for (const kafka::Partition& partition : removed) waiting_.take(partition);
  removals_.close(removed);
  dropped_columns_.close(removed);
}

// -- Records --

bool CopyMachine::misses_truncates() const {
  return options_.truncates != Truncates::ignore && (options_.deletes || options_.rows == Rows::added);
}

// After an error, it has added no change.
TaskResult<> CopyMachine::plan_record(const Record& record) {
  if (origins::is_for_other_sink(record, context_.connector_name())) return {};
  HW_TRY(report_unapplied(record));
  const std::size_t first = changes_.size();
  if (const auto planned = target_.plan(record, changes_); !planned) {
    const std::optional<std::string> table = is_change_event(record) ? target_.table_of(record) : std::nullopt;
    return refuse({.record = &record, .table = table.value_or(""), .is_captured = table.has_value()}, planned.error());
  }
  if (first == changes_.size()) return {};
  const RowChange& change = changes_[first];
  TaskResult<> checked;
  if (change.is_captured && options_.key_order && options_.rows == Rows::replaced)
    checked = gaps().check_key_order(record, change.table, change.origin.name, *options_.key_order);
  if (!checked || (change.truncates() && options_.truncates != Truncates::apply)) changes_.resize(first);
  for (std::size_t index = first; options_.drops_columns && index < changes_.size(); ++index)
    dropped_columns_.on_planned(changes_[index]);
  return checked;
}

// Stores gaps for the captured changes that the options keep from being applied.
TaskResult<> CopyMachine::report_unapplied(const Record& record) {
  const bool only_adds = options_.rows == Rows::added, truncates = options_.truncates == Truncates::apply;
  if (!only_adds && (truncates || !misses_truncates())) return {};
  const char operation = operation_of(record);
  const bool is_lost = operation == 'u' || (operation == 'd' && !options_.deletes);
  // A table without a key is only sent again after a truncate event.
  const bool is_resent = operation == 'r' && !record.key.value.is_null() && !origins::is_snapshot_row(record);
  const bool is_end = !replaced_.empty() && ends_reread(record);
  if (operation != 't' && !(only_adds && (is_lost || is_resent || is_end))) return {};
  const std::optional<std::string> table = target_.table_of(record);
  if (!table) return {};
  const std::string origin = origins::origin_of(record).name;
  if (operation == 't' && truncates) {
    if (begins_reread(record)) replaced_.insert(origin);
    HW_TRY(gaps().close_surplus(*table, origin));
  } else if (operation == 't' && !only_adds) {
    HW_TRY(gaps().set_truncate(*table, origin, "the sink does not apply truncate events; see truncate.enabled"));
  } else if (operation == 't' && (begins_reread(record) || options_.truncates == Truncates::report)) {
    HW_TRY(gaps().report_surplus(*table, origin, "ignores truncate events"));
  }
  if (is_lost) HW_TRY(gaps().report_surplus(*table, origin, "some source rows were updated or deleted"));
  if (is_resent && !replaced_.contains(origin))
    HW_TRY(gaps().report_surplus(*table, origin, "some source rows were sent again"));
  if (is_end) replaced_.erase(origin);
  return {};
}

// After the user has corrected a table, its older records may not fit any more.
void CopyMachine::keep_written(std::span<const Record> records) {
  if (written_ == changes_.size()) return;
  const Record* first = changes_[written_].record;
  for (const std::span<const Record> part : {records, context_.dropped_events()})
    for (const Record& record : part)
      if (record.origin.get() < first->origin.get() && ends_reread(record)) first = &record;
  context_.stop_before(*first);
}

std::vector<RowChange> CopyMachine::changes_of(const Record& record) {
  std::vector<RowChange> changes;
  static_cast<void>(target_.plan(record, changes));
  return changes;
}

TaskResult<RowChange> CopyMachine::plan_again(const Record& record) {
  std::vector<RowChange> changes = changes_of(record);
  if (changes.size() != 1)
    return cannot_write(record,
                        "the sink had postponed this record, and on retrying it could not convert it to an insert, "
                        "update or delete of exactly one row; the target table may have been altered meanwhile");
  return std::move(changes.front());
}

TaskResult<bool> CopyMachine::had_other_type(const RowChange& change, std::string_view field) {
  const auto type_in = [&](const RowChange& of) {
    const Schema in_key = field.empty() ? of.record->key.schema : cdc::member_named(of.record->key, field).schema;
    return in_key ? in_key : cdc::member_named(of.event.row, field).schema;
  };
  const Schema wanted = type_in(change);
  const std::string topic(change.record->origin->topic);
  HW_ASSIGN(const auto reader, context_.open_reader());
  HW_ASSIGN(const TopicReader::Extent extent, reader->extent(topic));
  for (std::size_t at = 0; at < extent.ends.size(); ++at) {
    bool has_row = false;
    for (std::int64_t next = extent.starts[at]; !has_row && next < extent.ends[at] && !context_.is_cancelled();) {
      HW_ASSIGN(const auto slice, reader->read({topic, static_cast<std::int32_t>(at)}, next, extent.ends[at], {}));
      next = slice.next;
      for (const Record& record : slice.records) {
        for (const RowChange& old : changes_of(record)) {
          const Schema type = old.table == change.table ? type_in(old) : Schema();
          if (type && (type.type() != wanted.type() || type.name() != wanted.name())) return true;
          has_row = has_row || type;
        }
      }
    }
  }
  return false;
}

// -- Truncate events --

TaskResult<> CopyMachine::write_between_truncates() {
  while (written_ < changes_.size() || is_at_truncate_) {
    if (is_at_truncate_) {
      HW_TRY(removals_.run());
      is_at_truncate_ = false;
      continue;
    }
    const std::span<RowChange> rest = std::span(changes_).subspan(written_);
    HW_ASSIGN(const bool is_written, rest.front().truncates() ? target_.writes_truncate(rest.front()) : true);
    if (is_written) {
      const auto next = std::ranges::find_if(rest.subspan(1), &RowChange::truncates);
      HW_TRY(write_rows(written_ + static_cast<std::size_t>(next - rest.begin())));
    } else {
      HW_TRY(as_repeatable(add_truncate(rest.front())));
      ++written_;
      is_at_truncate_ = options_.has_transactions;
    }
  }
  return {};
}

TaskResult<> CopyMachine::add_truncate(const RowChange& change) {
  using enum origins::Removals::Timing;
  const Record& event = *change.record;
  // Its old rows go when it ends. Without keys, they could not be told from the new ones then.
  if (begins_reread(event) && options_.rows == Rows::replaced) {
    is_rereading_ = true;
    return {};
  }
  HW_ASSIGN(const std::int32_t count,
            begins_reread(event) ? context_.partition_count(std::string(event.origin->topic)) : 1);
  if (count > 1)
    return gaps().report_surplus(
        change.table, change.origin.name,
        "cannot distinguish outdated rows from the rows of the new snapshot, because the topic has several partitions");
  const auto keyed = options_.has_transactions ? next : later;
  return removals_.add_truncate(event, change.table, options_.rows == Rows::replaced ? keyed : now,
                                options_.truncate_remedy);
}

std::vector<std::string> CopyMachine::tables_of(const Record& truncate) {
  is_rereading_ = false;
  const std::vector<RowChange> changes = changes_of(truncate);
  return changes.empty() || !changes[0].truncates() ? std::vector<std::string>()
                                                    : map_items(changes, &RowChange::table);
}

origins::Effect CopyMachine::effect_of(const Record& record, const std::string& table) {
  using enum origins::Effect;
  for (const RowChange& change : changes_of(record))
    if (change.table == table) return change.truncates() ? truncate : change.removes() ? none : row;
  return none;
}

std::unique_ptr<origins::RemovalTarget> CopyMachine::open_target(const std::string& table, const Record& truncate,
                                                                 std::span<const std::int64_t> boundary) {
  forget_before(table, truncate, boundary);
  retry_ms_ = 0;
  return target_.open_remover(table, truncate);
}

// Returns whether any change was waiting there.
bool CopyMachine::forget_before(const std::string& table, const Record& truncate,
                                std::span<const std::int64_t> boundary) {
  const origins::Origin origin = origins::origin_of(truncate);
  const auto is_removed = [&](const Entry& entry) {
    const Place place{origins::partition_of(entry.record), entry.record.origin->offset, entry.origin};
    return entry.row.first == table && place.precedes(truncate, origin, boundary);
  };
  const bool was_waiting = !waiting_.take_if(is_removed).empty();
  return target_.forget_incomplete(table, truncate, boundary) || was_waiting;
}

// A truncate event reaches only the task that has partition 0, whose removal waits for our commit. So this looks there,
// backwards to the time of a waiting record. Returns whether it has ended any wait.
TaskResult<bool> CopyMachine::forget_truncated(const std::string& topic, std::int64_t since_ms) {
  HW_ASSIGN(const std::int32_t count, options_.truncates == Truncates::apply ? context_.partition_count(topic) : 1);
  if (count <= 1) return false;
  HW_ASSIGN(const auto reader, context_.open_reader());
  HW_ASSIGN(const TopicReader::Extent extent, reader->extent(topic));
  if (extent.ends.empty()) return false;
  bool is_far_enough = false, has_found = false;
  const auto is_truncate = [&](const kafka::Received& record) {
    is_far_enough = is_far_enough || record.timestamp < since_ms;
    return std::ranges::count(record.headers, partition_ends_header, &kafka::Header::key) > 0;
  };
  for (std::int64_t end = extent.ends[0]; end > extent.starts[0] && !is_far_enough; end -= searched_offsets) {
    for (std::int64_t next = std::max(extent.starts[0], end - searched_offsets); next < end;) {
      if (context_.is_cancelled()) return retriable("The task is stopping");
      HW_ASSIGN(const auto slice, reader->read({topic, 0}, next, end, is_truncate));
      next = slice.next;
      for (const Record& event : slice.records) {
        const auto boundary =
            cdc::truncate_boundary(origins::partition_ends(event), {extent.topic_id, count, 0, event.origin->offset});
        for (const RowChange& change : changes_of(event))
          if (boundary && change.truncates() && forget_before(change.table, event, *boundary)) has_found = true;
      }
    }
  }
  return has_found;
}

// -- Rows --

// Batches shrink around a refused change and then grow again, so many refusals do not cost quadratic time.
TaskResult<> CopyMachine::write_rows(std::size_t end) {
  for (std::size_t limit = options_.batch_size; written_ < end;) {
    HW_ASSIGN(const std::size_t count, complete_from_conflicts(std::min(limit, end - written_)));
    RowChange& first = changes_[written_];
    if (count == 0) {
      waiting_.add_untried(first, row_of(first), clock_());
      ++written_;
      continue;
    }
    HW_ASSIGN(const WriteResult result, write_and_note({&first, count}));
    if (!result.refusal) {
      written_ += count - result.deferred;
      limit = std::min(options_.batch_size, 2 * (count - result.deferred));
    } else if (count > 1 && result.refusal->index != 0) {
      limit = result.refusal->index.value_or(count / 2);
    } else {
      HW_ASSIGN(const bool is_settled, settle_refusal(first, *result.refusal));
      written_ += is_settled ? 1U : 0U;
      if (is_settled) limit = std::max<std::size_t>(1, count / 2);
    }
  }
  return {};
}

// The values that an update lacks may be in a waiting change instead of the table. Only the first change can take
// them, because others may replace the row before. Returns how many of `count` may be written: none of a blocked table.
TaskResult<std::size_t> CopyMachine::complete_from_conflicts(std::size_t count) {
  for (std::size_t index = 0; waiting_.has_conflicts() && index < count; ++index) {
    RowChange& change = changes_[written_ + index];
    if (const Entry* entry = change.missing.empty() ? nullptr : waiting_.last_conflict(row_of(change))) {
      if (index > 0) return index;
      HW_ASSIGN(const RowChange earlier, plan_again(entry->record));
      HW_ASSIGN(change, plan_again(completed_.emplace_back(completed_record(change, earlier))));
    }
    if (waiting_.is_blocked(change.table)) return index;
  }
  return count;
}

WaitingChanges::RowId CopyMachine::row_of(const RowChange& change) const {
  WaitingChanges::RowId row{change.table, target_.key_of(change)};
  // The source may widen the key's type between two changes of a row.
  for (Value& value : row.second)
    if (serde::is_integer(value.type())) value = Value::int64(value.as_int());
  return row;
}

TaskResult<WriteResult> CopyMachine::write_and_note(std::span<RowChange> changes) {
  HW_ASSIGN(WriteResult result, target_.write(changes));
  HW_CHECK(result.deferred < changes.size());
  if (result.refusal) return result;
  widenings_ = 0;
  auto unmatched = result.unmatched.begin();
  for (std::size_t index = 0; index < changes.size() - result.deferred; ++index) {
    if (unmatched != result.unmatched.end() && unmatched->first == index) {
      waiting_.add(changes[index], row_of(changes[index]), (unmatched++)->second, clock_());
    } else if (!waiting_.empty()) {
      waiting_.on_applied(changes[index], row_of(changes[index]));
    }
  }
  return result;
}

// -- Refusals --

// False if the table was widened, so that the change must be tried again.
TaskResult<bool> CopyMachine::settle_refusal(const RowChange& change, const Refusal& refusal) {
  HW_ASSIGN(const bool is_wider, ++widenings_ <= max_widenings ? target_.widen(change, refusal) : false);
  if (is_wider) return false;
  widenings_ = 0;
  if (refusal.cause == Cause::conflict) {
    has_deferred_keys_ = has_deferred_keys_ || (refusal.is_deferred && change.entry);
    waiting_.add(change, row_of(change), refusal, clock_());
    return true;
  }
  HW_TRY(refuse(change, refusal));
  if (change.entry) waiting_.erase(*change.entry);
  return true;
}

TaskResult<> CopyMachine::refuse(const RowChange& change, const Refusal& refusal) {
  const Record& record = *change.record;
  if (origins::is_from_repair(record)) {
    context_.report_warning("Skipping a record of a repair (`highwater connector verify --repair`). " +
                            cannot_write(record, refusal.reason).error().text);
    return {};
  }
  // A captured row was in a table, so if this one is too narrow or has a conflicting row, the record is not at fault.
  if (refusal.cause == Cause::table ||
      (change.is_captured && (refusal.cause == Cause::narrow || refusal.cause == Cause::conflict))) {
    constexpr std::string_view advice =
        ". The table is at fault: the cause is the target table's definition or existing rows, so the record is not "
        "skipped; correct the table, and restart the task";
    return cannot_write(record, fmt::format("{}{}", refusal.reason, refusal.has_remedy ? "" : advice));
  }
  const TaskResult<> skipped =
      refusal.is_discarded ? context_.discard(record, refusal.reason) : context_.reject(record, refusal.reason);
  // The worker's own error would advise skipping the record.
  if (!skipped)
    return refusal.has_remedy && !skipped.error().is_retriable() ? cannot_write(record, refusal.reason) : skipped;
  if (!change.is_captured || options_.rows != Rows::replaced || record.value.value.is_null()) return {};
  return gaps().report_rows(change.table, std::string(skipped_gap),
                            "Rows may be missing or outdated: the sink has skipped bad records");
}

}  // namespace highwater::connect::table_copy
