#include "connect/connectors/jdbc/sink/unapplied_changes.h"

#include <algorithm>
#include <utility>

#include "common/foundation/base/try.h"
#include "connect/api/change_headers.h"

namespace highwater::connect::jdbc_sink {
namespace {

// Zero unless the record tells it.
char operation_in(const Record& record) {
  if (!record.value.value.is_null() && cdc::is_envelope_name(record.value.schema.name()))
    return cdc::operation_code(record.value);
  const std::string_view code = origins::header_text(record, operation_header);
  return code.size() == 1 ? code.front() : '\0';
}

}  // namespace

TaskResult<> UnappliedChanges::check_dropped() {
  return misses_truncates() ? gaps_.check_dropped_truncates() : TaskResult<>();
}

TaskResult<> UnappliedChanges::check(const Record& record) {
  const bool only_adds = options_.only_adds_rows();
  if (!only_adds && (options_.truncates || !misses_truncates())) return {};
  const char operation = operation_in(record);
  const bool is_lost = operation == 'u' || (operation == 'd' && !options_.deletes);
  // A table without a key is only sent again after a truncate event.
  const bool is_resent = operation == 'r' && !record.key.value.is_null() && !origins::is_snapshot_row(record);
  const bool ends_reread = !replaced_.empty() && !origins::header_text(record, reread_end_header).empty();
  if (operation != 't' && !(only_adds && (is_lost || is_resent || ends_reread))) return {};
  const auto table = table_of(record, options_);
  if (!table) return {};
  const std::string origin = origins::origin_of(record).name;
  if (operation == 't') HW_TRY(check_truncate(record, *table, origin));
  if (is_lost) HW_TRY(gaps_.report_surplus(*table, origin, "some were updated or deleted"));
  if (is_resent && !replaced_.contains(origin)) HW_TRY(gaps_.report_surplus(*table, origin, "some were sent again"));
  if (ends_reread) replaced_.erase(origin);
  return {};
}

TaskResult<> UnappliedChanges::check_truncate(const Record& record, const std::string& table,
                                              const std::string& origin) {
  const bool begins_reread = !origins::header_text(record, reread_begin_header).empty();
  if (options_.truncates) {
    if (begins_reread) replaced_.insert(origin);
    return gaps_.close_surplus(table, origin);
  }
  if (!options_.only_adds_rows()) return gaps_.set_truncate(table, origin, "truncate.enabled is not set");
  if (!begins_reread && options_.skips_truncates) return {};
  return gaps_.report_surplus(table, origin, "ignores truncate events");
}

bool UnappliedChanges::appends(std::span<const Change> changes) const {
  return options_.key_mode == KeyMode::none &&
         std::ranges::any_of(changes, [](const Change& change) { return change.statement->is_captured; });
}

TaskResult<> UnappliedChanges::before_append(std::span<const Change> changes) {
  TaskResult<> stored = store_offsets(changes);
  if (!stored) restore_offsets();
  return stored;
}

TaskResult<> UnappliedChanges::store_offsets(std::span<const Change> changes) {
  kafka::Partition partition;
  bool is_repeated = false;
  std::set<kafka::Partition> repeated;
  for (const Change& change : changes) {
    if (!change.statement->is_captured) continue;
    const kafka::Received& place = *change.record->origin;
    if (partition.index != place.partition || partition.topic != place.topic) {
      partition = {std::string(place.topic), place.partition};
      if (!earlier_.contains(partition)) {
        HW_ASSIGN(const std::int64_t earlier, context_.exchange_appended(partition, place.offset));
        earlier_[partition] = earlier;
        if (earlier >= place.offset) repeated.insert(partition);
      }
      is_repeated = repeated.contains(partition);
    }
    if (is_repeated)
      HW_TRY(gaps_.report_surplus(change.statement->table, change.origin.name, "may have written some records twice"));
  }
  return {};
}

void UnappliedChanges::restore_offsets() {
  // A failure can only cause a needless gap.
  for (const auto& [partition, offset] : std::exchange(earlier_, {}))
    static_cast<void>(context_.exchange_appended(partition, offset));
}

}  // namespace highwater::connect::jdbc_sink
