#include "connect/connectors/jdbc/sink/planner.h"

#include <fmt/core.h>

#include <algorithm>
#include <utility>

#include "common/foundation/base/try.h"
#include "common/foundation/base/utf8.h"

namespace highwater::connect::jdbc_sink {
namespace {

using Action = Statement::Action;
using Envelopes = table_copy::RecordFormat::Envelopes;
using table_copy::RowChange;

// Of those, the placeholder still reads as what it is.
bool is_text(const Schema& schema) {
  const Type type = schema.type() == Type::array ? schema.element().type() : schema.type();
  return type == Type::string || type == Type::bytes;
}

}  // namespace

Change change_of(const RowChange& change) {
  const Value& value = change.record->value.value;
  return {change.record, change.row_field ? &value[*change.row_field] : &value,
          static_cast<const Statement*>(change.statement), change.origin, change.spelling == RowChange::Spelling::same};
}

// Debezium's sink knows an envelope only by its name, and Confluent's not at all.
Planner::Planner(const Options& options)
    : options_(options),
      reader_({.envelopes = options.is_debezium ? Envelopes::by_name : Envelopes::are_rows,
               .placeholder = options.placeholder}),
      names_source_(options.table_format.contains("${source.")) {}

Result<std::optional<Change>> Planner::plan(const Record& record) {
  HW_ASSIGN(const std::optional<RowChange> change, read(record));
  return change.transform(change_of);
}

Result<std::optional<RowChange>> Planner::read(const Record& record) {
  auto change = reader_.read(record);
  if (!change) return failure(change.error().reason);
  // Also where whole events are the rows, since this one has no key.
  if (options_.replaces_rows() && record.key.value.is_null() && table_copy::operation_of(record) == 't')
    change->event = {cdc::Operation::truncate};
  const TypedValue& row = change->event.row;
  const Action action = change->truncates() ? Action::truncate : change->removes() ? Action::remove : Action::write;
  if (action == Action::truncate && !options_.truncates) return std::nullopt;
  if (action == Action::remove) {
    // The tombstone behind a delete event of a table without a key names no row.
    if (options_.deletes && record.key.value.is_null() && record.value.value.is_null()) return std::nullopt;
    if (!options_.deletes && !options_.is_debezium) return failure("the value is null; see delete.enabled");
    const bool needs_row = options_.key_mode == KeyMode::record_value && !has_key_fields(record, options_);
    if (needs_row && !options_.is_debezium)
      return failure("the value is null, and the key lacks the fields in pk.fields");
    // A tombstone names neither a table nor a row's fields. The delete event before it has done the work.
    if (!options_.deletes || ((names_source_ || needs_row) && record.value.value.is_null())) return std::nullopt;
    if (needs_row && row.value.is_null()) return failure("the delete event does not contain the old row");
  }
  if (action != Action::truncate && options_.key_mode == KeyMode::record_key && record.key.value.is_null())
    return failure(table_copy::is_change_event(record) ? "the key is null, because the source table had no primary "
                                                         "key; copy such a table with a sink that only adds rows"
                                                       : "the key is null");
  const bool uses_row = action == Action::write || (options_.key_mode == KeyMode::record_value && !row.value.is_null());
  const Schema none;
  HW_ASSIGN(Planned* const planned, find_or_plan(action, record, uses_row ? row.schema : none));
  HW_ASSIGN(change->statement, statement_for(*planned, *change));
  change->table = planned->statement.table;
  change->is_captured = planned->statement.is_captured;
  if (options_.deletes && change->is_captured) change->spelling = RowChange::Spelling::same;
  return std::move(*change);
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

Result<const Statement*> Planner::statement_for(Planned& planned, RowChange& change) {
  const bool may_mark = planned.statement.is_captured && options_.replaces_rows() && !change.removes();
  const auto mark = may_mark ? table_copy::delete_mark_of(change.event.row) : std::nullopt;
  if (!mark) return without_missing(planned, change);
  change.missing.clear();
  if (!planned.marking) {
    planned.marking = planned.statement.keeping_fields_before(*mark, options_);
    ++statement_count_;
  }
  return &*planned.marking;
}

// Leaves in RowChange::missing only the fields whose columns keep their values.
Result<const Statement*> Planner::without_missing(Planned& planned, RowChange& change) {
  const Statement& statement = planned.statement;
  const bool replaces_rows = options_.replaces_rows();
  const std::vector<std::size_t> fields = std::exchange(change.missing, {});
  std::vector<std::size_t> omitted;
  for (std::size_t i = 0; !fields.empty() && i < statement.columns.size(); ++i) {
    const Column& column = statement.columns[i];
    if (column.source != Column::Source::value_field || !std::ranges::binary_search(fields, column.field)) continue;
    if (!replaces_rows && is_text(column.schema)) continue;
    if (!replaces_rows || i < statement.key_count) {
      return failure(fmt::format(
          "the source did not send the unchanged value of {}; set REPLICA IDENTITY FULL on the source table",
          printable(column.name)));
    }
    omitted.push_back(i);
    change.missing.push_back(column.field);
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
