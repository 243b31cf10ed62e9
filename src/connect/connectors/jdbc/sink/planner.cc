#include "connect/connectors/jdbc/sink/planner.h"

#include <fmt/core.h>

#include <algorithm>

#include "common/foundation/base/try.h"
#include "common/foundation/base/utf8.h"

namespace highwater::connect::jdbc_sink {
namespace {

using Action = Statement::Action;

// Points into its record, as a Change does.
struct Event {
  Action action = Action::write;
  const Schema* schema = nullptr;
  const Value* row = nullptr;
  bool may_lack_values = true;
};

Result<Event> read_event(const Record& record, const Options& options) {
  const auto& [schema, value] = record.value;
  if (value.is_null()) return Event{Action::remove, &schema, &value};
  if (!options.is_debezium || !cdc::is_envelope_name(schema.name())) return Event{Action::write, &schema, &value};
  const auto after = schema.field_index("after");
  if (!after || cdc::operation_code(record.value) == 0) return failure("the change event has no after or op field");
  // Any event without a new row deletes.
  const cdc::Event event =
      cdc::read_envelope(record.value, origins::key_change_of(record)).value_or(cdc::Event{cdc::Operation::remove});
  const bool removes = event.operation == cdc::Operation::remove;
  const std::size_t row = removes ? schema.field_index("before").value_or(*after) : *after;
  const Action action = removes                                       ? Action::remove
                        : event.operation == cdc::Operation::truncate ? Action::truncate
                                                                      : Action::write;
  return Event{action, &schema.fields()[row].schema, &value[row], event.may_have_placeholders};
}

// Of those, the placeholder still reads as what it is.
bool is_text(const Schema& schema) {
  const Type type = schema.type() == Type::array ? schema.element().type() : schema.type();
  return type == Type::string || type == Type::bytes;
}

}  // namespace

Result<std::optional<Change>> Planner::plan(const Record& record) {
  HW_ASSIGN(const Event event, read_event(record, options_));
  if (event.action == Action::truncate && !options_.truncates) return std::nullopt;
  if (event.action == Action::remove) {
    if (!options_.deletes && !options_.is_debezium) return failure("the value is null; see delete.enabled");
    // A tombstone names neither a table nor a row's fields. The delete event before it has done the work.
    const bool needs_event = names_source_ || options_.key_mode == KeyMode::record_value;
    if (!options_.deletes || (needs_event && record.value.value.is_null())) return std::nullopt;
    if (options_.key_mode == KeyMode::record_value && event.row->is_null()) return failure("the delete has no old row");
  }
  if (event.action != Action::truncate && options_.key_mode == KeyMode::record_key && record.key.value.is_null())
    return failure("the key is null");
  const bool uses_row = event.action == Action::write || options_.key_mode == KeyMode::record_value;
  const Schema none;
  HW_ASSIGN(Planned* const planned, find_or_plan(event.action, record, uses_row ? *event.schema : none));
  Change change{&record, event.row, &planned->statement, origins::origin_of(record)};
  // The user has asked a repair to delete that row, whoever wrote it.
  if (event.action == Action::remove && origins::is_from_repair(record)) change.origin = {};
  if (event.action == Action::write && event.may_lack_values) {
    HW_ASSIGN(change.statement, without_unavailable(*planned, record, *event.row));
  }
  return change;
}

Result<Planner::Planned*> Planner::find_or_plan(Action action, const Record& record, const Schema& row) {
  std::string table;
  if (names_source_) {
    HW_ASSIGN(table, table_of(record, options_));
  }
  for (auto [entry, end] = planned_.equal_range(record.topic); entry != end; ++entry) {
    Planned& known = entry->second;
    if (known.statement.action == action && known.key == record.key.schema && known.row == row &&
        (!names_source_ || known.statement.table == table))
      return &known;
  }
  HW_ASSIGN(table, table_of(record, options_));
  HW_ASSIGN(Statement statement, Statement::plan(action, std::move(table), record, row, options_));
  ++statement_count_;
  return &planned_.emplace(record.topic, Planned{record.key.schema, row, std::move(statement)})->second;
}

Result<const Statement*> Planner::without_unavailable(Planned& planned, const Record& record, const Value& row) {
  const Statement& statement = planned.statement;
  const bool replaces_rows = options_.replaces_rows();
  std::vector<std::size_t> omitted;
  for (std::size_t i = 0; i < statement.columns.size(); ++i) {
    const Column& column = statement.columns[i];
    if (column.unavailable.empty() || std::ranges::count(column.unavailable, column.value_in(record, row)) == 0)
      continue;
    if (!replaces_rows && is_text(column.schema)) continue;
    if (!replaces_rows || i < statement.key_count) {
      return failure(
          fmt::format("the source did not send the unchanged value of {}; give its table REPLICA IDENTITY FULL",
                      printable(column.name)));
    }
    omitted.push_back(i);
  }
  if (omitted.empty()) return &statement;
  auto update = planned.updates.find(omitted);
  if (update == planned.updates.end()) {
    update = planned.updates.emplace(omitted, statement.without(omitted, options_)).first;
    ++statement_count_;
  }
  return &update->second;
}

void Planner::clear() {
  planned_.clear();
  statement_count_ = 0;
}

}  // namespace highwater::connect::jdbc_sink
