// The part of TableWriter that keeps one row for each key.
#include <fmt/core.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <chrono>
#include <set>

#include "common/foundation/base/try.h"
#include "common/foundation/base/utf8.h"
#include "connect/connectors/iceberg/sink/schema_changes.h"
#include "connect/connectors/iceberg/sink/table_writer.h"

namespace highwater::connect::iceberg {
namespace {

using namespace std::chrono_literals;

constexpr auto reminder_interval = 10min;
// The search for replaced files reads at most that many stored keys for each change.
constexpr std::int64_t min_unsearched_changes = 1000, stored_keys_per_change = 16;
constexpr std::size_t buffer_bytes_per_delete = 32;

std::set<std::string> folded_names(const std::vector<std::string>& names) {
  std::set<std::string> folded;
  for (const std::string& name : names) folded.insert(folded_name(name));
  return folded;
}

std::string listed(const std::vector<std::string>& names) {
  return printable(fmt::format("({})", fmt::join(names, ", ")));
}

}  // namespace

// -- The key --

// Returns false if the table needs a spec without fields first.
TaskResult<bool> TableWriter::adopt_key(const TableMetadata& table) {
  delete_layout_.reset();
  checked_key_schema_ = {};
  if (options_.id_columns.empty() && !table.schema.identifier_ids.empty()) key_names_ = identifier_names(table.schema);
  if (key_names_.empty()) return true;
  auto key = KeyColumns::create(table.schema.root, key_names_, options_.rows);
  if (!key) return unusable(key.error().text);
  auto spec = DeleteLayout::spec_for(table, *key);
  if (!spec) return false;
  auto files = FileLayout::create(table, options_.write_properties, options_.buffer_bytes, &*key, &*spec);
  if (!files) return unusable(files.error().text);
  has_global_deletes_ = table.specs.size() > 1;
  delete_layout_ = std::make_shared<const DeleteLayout>(std::move(*key), options_.rows, std::move(*files));
  return true;
}

// It does not become the default, so new rows are partitioned as before.
TaskResult<> TableWriter::add_unpartitioned_spec(const TableMetadata& table) {
  const Json spec =
      Json::object({{"spec-id", std::int64_t{table.specs.rbegin()->first} + 1}, {"fields", Json::array()}});
  HW_ASSIGN(const CommitOutcome outcome,
            table_->commit(Json::array({Json::object({{"type", "assert-table-uuid"}, {"uuid", table.uuid}})}),
                           Json::array({Json::object({{"action", "add-spec"}, {"spec", spec}})})));
  if (outcome.kind != CommitOutcome::Kind::invalid) return {};
  return unusable(
      "a row's Iceberg partition cannot be derived from its id columns, so deletes require an unpartitioned spec (a "
      "partition spec without "
      "fields). " +
      outcome.text);
}

bool TableWriter::has_wider_key(const Record& record) const {
  if (options_.id_columns.empty()) return false;
  const auto is_other_column = [this](const std::string& name) {
    const Field* column = find_field(layout_->schema.root, name);
    return column != nullptr && std::ranges::count(delete_layout_->key.ids(), column->id) == 0;
  };
  return std::ranges::any_of(key_field_names(record), is_other_column) && is_from_debezium(record);
}

TaskResult<> TableWriter::check_key(const Record& record) {
  const std::string topic(record.origin->topic);
  if (!task_.ordered_topics.contains(topic) && (!record.origin->key || has_wider_key(record))) {
    HW_ASSIGN(const std::int32_t count, task_.context.partition_count(topic));
    if (count > 1 && !record.origin->key)
      return unusable(
          fmt::format("topic {} has several partitions and records without a key, so the changes of a row "
                      "have no order. Give the records a unique key, as with message.key.columns",
                      topic));
    if (count > 1)
      return unusable(fmt::format(
          "its rows are identified by {}, but topic {} is partitioned by {}, so the changes of a row have no order. "
          "Use "
          "the same columns in id-columns and in the source's message.key.columns, or a topic with one partition",
          listed(key_names_), topic, listed(key_field_names(record))));
    task_.ordered_topics.insert(topic);
  }
  if (key_names_.empty()) {
    key_names_ = key_field_names(record);
    if (key_names_.empty()) return unusable(no_key_reason);
    HW_TRY(reload());
  }
  if (!options_.id_columns.empty() || !has_debezium_key(record) || record.key.schema == checked_key_schema_) return {};
  const std::vector<std::string> names = key_field_names(record);
  if (folded_names(names) != folded_names(key_names_)) {
    return unusable(
        fmt::format("its rows are identified by {}, but the source's primary key is {}. Set id-columns to "
                    "the columns that identify a row, or copy the source into a new table",
                    listed(key_names_), listed(names)));
  }
  checked_key_schema_ = record.key.schema;
  return {};
}

Result<Value, RowError> TableWriter::key_in(const TypedValue& given) const {
  TypedValue fields = given;
  const std::vector<Field>& columns = delete_layout_->key.root().children;
  if (!serde::is_container(given.value.type()) && columns.size() == 1) {
    fields = {given.schema ? Schema::map(Type::string, given.schema) : Schema(),
              Value::map({Value::string(columns[0].name), given.value})};
  }
  HW_ASSIGN(Value key, delete_layout_->converter.convert(fields));
  const auto complete = delete_layout_->key.check_key(key);
  const auto partition = delete_layout_->files->spec.partition_of(key);
  if (!complete || !partition) return std::unexpected(RowError{(complete ? partition.error() : complete.error()).text});
  return key;
}

// -- Records --

Changes& TableWriter::changes() {
  if (!changes_) {
    files_ = std::make_unique<DataFiles>(*table_, layout_, task_.usage);
    changes_ = std::make_unique<Changes>(*table_, *files_, delete_layout_, task_.usage, origin_column_);
  }
  return *changes_;
}

TableWriter::Applied TableWriter::apply_change(const RowChange& change) {
  if (change.truncates()) return apply_truncate(change);
  HW_TRY(check_key(*change.record));
  // Only here, since a record that the table has may have an older key.
  HW_TRY(task_.machine.gaps().check_key_order(*change.record, options_.name, change.origin.name));
  return change.removes() ? apply_delete(change) : apply_upsert(change);
}

TableWriter::Applied TableWriter::apply_upsert(const RowChange& change) {
  const Record& record = *change.record;
  const origins::Origin& origin = change.origin;
  Omissions omissions{.members = change.missing, .is_captured = change.is_captured};
  HW_TRY(add_origin_column_for(origin));
  HW_ASSIGN(auto row, to_row(change.event.row, &omissions));
  // A captured row was in a table, so if this one is too narrow, the record is not at fault.
  if (const auto remedy = !row && omissions.is_captured
                              ? remedy_for(row.error(), change.event.row, options_, &omissions)
                              : std::nullopt)
    return refusal({fmt::format("{}. {}", row.error().text, *remedy), true});
  if (!row) return refusal(row.error());
  const Result<Value> key = delete_layout_->key.key_of(*row);
  if (!key) return refusal({key.error().text});
  if (const auto partition = layout_->spec.partition_of(*row); !partition) return refusal({partition.error().text});
  for (const std::string& field : omissions.respelled) HW_TRY(check_respelled(change, field));
  // Where the id columns are not the source's primary key, an update can change them.
  if (!options_.id_columns.empty() && !change.event.before.value.is_null())
    if (const auto old_key = key_in(change.event.before); old_key && *old_key != *key)
      changes().remove(*old_key, origin);
  if (!record.key.value.is_null() && !serde::is_container(record.key.value.type()) && !has_other_keys_)
    has_other_keys_ = key_in(record.key).value_or(Value()) != *key;
  changes().upsert(*key, std::move(*row), std::move(omissions.columns), origin, record);
  note_written(origin);
  return Outcome(true);
}

// A source may also send its numbers as texts from the start, and the table's owner then wants them converted.
TaskResult<> TableWriter::check_respelled(const RowChange& change, const std::string& field) {
  if (!has_retyped_.contains(field)) {
    HW_ASSIGN(const bool has_changed, task_.machine.had_other_type(change, field));
    has_retyped_[field] = has_changed;
  }
  if (!has_retyped_[field]) return {};
  return task_.machine.gaps().report_rows(
      options_.name, "type",
      fmt::format("Values of {} may differ: the source now sends strings, which the table stores as numbers. Replace "
                  "that column by one of type string",
                  printable(field)));
}

TableWriter::Applied TableWriter::apply_delete(const RowChange& change) {
  const Record& record = *change.record;
  const bool has_plain_key = !serde::is_container(record.key.value.type());
  has_delete_events_ = has_delete_events_ || record.origin->value;
  // A tombstone that follows a delete event adds nothing, so it need not name a row.
  const bool is_optional = !record.origin->value && (has_delete_events_ || has_debezium_key(record) ||
                                                     !options_.changes->operation_field.empty());
  if (is_optional && has_plain_key) return Outcome(false);
  if (!options_.id_columns.empty() && has_only_key(record, change.event.row) && !key_in(record.key))
    return refusal(
        {"the delete has no old values of the id columns, which are not in the record's key. For PostgreSQL, set "
         "REPLICA IDENTITY FULL on the source table, or use its primary key as the id columns",
         true});
  Result<Value, RowError> key = key_in(change.event.row.value.is_null() ? record.key : change.event.row);
  if (!key && !change.event.row.value.is_null() && !has_plain_key) key = key_in(record.key);
  if (!key && is_optional) return Outcome(false);
  if (change.event.row.value.is_null() && has_plain_key && has_other_keys_)
    return refusal(
        {"it is a tombstone, and its key does not identify the row to delete, because the keys of earlier records were "
         "not the values of the id column",
         true});
  if (!key) return refusal({"the row to delete is unknown: " + key.error().text, key.error().is_general});
  origins::Origin origin = change.origin;
  if (!origin.name.empty() && (record.origin->value || !has_delete_events_)) HW_TRY(note_deleter(record, origin));
  if (origin_column_) {
    // Without schemas, only the delete event before it tells a tombstone's origin.
    auto& [last_key, last_origin] = last_deletes_[origins::partition_of(record)];
    if (!record.origin->value && last_key == *key) origin = last_origin;
    last_key = *key;
    last_origin = origin;
  }
  changes().remove(*key, origin);
  return Outcome(true);
}

TableWriter::Applied TableWriter::apply_truncate(const RowChange& change) {
  if (!delete_layout_) return unusable(no_key_reason);
  changes().truncate();
  truncated_origin_ = change.origin.name;
  return Outcome(true);
}

// -- Commits --

TaskResult<> TableWriter::find_replaced_files() {
  unsearched_changes_ += changes_->size();
  if (unsearched_changes_ < min_unsearched_changes || changes_->size() == 0 || changes_->truncates()) return {};
  HW_ASSIGN(const std::optional<State> state, load());
  const Snapshot* head = state ? state->metadata.head(options_.branch) : nullptr;
  const auto total = [&](const char* name) { return head != nullptr ? positive_property(head->summary, name, 0) : 0; };
  const std::int64_t rows = total("total-records");
  if (unsearched_changes_ < rows / stored_keys_per_change) return {};
  unsearched_changes_ = 0;
  // Position deletes would have to go with their data files.
  if (rows > 0 && total("total-position-deletes") == 0 &&
      total("total-equality-deletes") >= (rows / 4) - changes_->size())
    changes_->find_replaced_files(options_.branch,
                                  static_cast<std::int64_t>(options_.buffer_bytes / buffer_bytes_per_delete));
  return {};
}

TaskResult<> TableWriter::check_changes(const State& state) const {
  const auto spec = DeleteLayout::spec_for(state.metadata, changes_->layout().key);
  const PartitionSpec& written = changes_->layout().files->spec;
  if (written.fields.empty() ? !state.metadata.is_unpartitioned(written.id) : !spec || spec->id != written.id) {
    return retriable(fmt::format("The partitions of the table {} were changed; its uncommitted records are read again",
                                 options_.name));
  }
  return {};
}

TaskResult<std::optional<std::string>> TableWriter::lacking_value() {
  if (!changes_ || is_committing_) return std::nullopt;
  HW_ASSIGN(const std::optional<std::string> column, changes_->fill_unchanged(options_.branch));
  if (!column) return std::nullopt;
  // A rollback or another task may have removed the row.
  HW_ASSIGN(const std::optional<State> state, load());
  HW_TRY(check_unchanged(state));
  return fmt::format(
      "Cannot write the table {}: an update lacks the unchanged value of {}, and the table has no row to take it from. "
      "Give the source table REPLICA IDENTITY FULL, send its rows with an incremental snapshot, and restart the task",
      options_.name, *column);
}

void TableWriter::remind_of_compaction(std::int64_t delete_files) {
  const Milliseconds now(task_.machine.steady_ms());
  if (delete_files < options_.compaction_delete_files) return reminded_at_.reset();
  if (reminded_at_ && now - *reminded_at_ < reminder_interval) return;
  reminded_at_ = now;
  task_.context.report_warning(
      fmt::format("Compaction is due: the table {} has {} delete files, which every reader must apply. Rewrite all its "
                  "data files, as with Spark's rewrite_data_files and the option rewrite-all",
                  options_.name, delete_files));
}

}  // namespace highwater::connect::iceberg
