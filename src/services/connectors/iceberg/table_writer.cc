#include "services/connectors/iceberg/table_writer.h"

#include <fmt/core.h>

#include <algorithm>

#include "foundation/base/try.h"
#include "services/connectors/iceberg_table/evolution.h"

namespace highwater::connect::iceberg {
namespace {

// Without a pause, because a conflict means that another writer has made progress.
constexpr int attempts_at_once = 10;
constexpr std::size_t max_fitting_schemas = 64;

// Fails unless a file with the schema can hold the record.
Result<void> check_schema(const TableSchema& schema, const RowOptions& options, const TypedValue& value) {
  if (const auto parquet = serde::parquet::FileSchema::create(to_parquet(schema.root)); !parquet)
    return failure(parquet.error().text);
  HW_TRY(check_names(schema.root));
  HW_TRY(RowConverter(schema.root, options).convert(value));
  return {};
}

// JSON has times only as text.
void retype_time_columns(Field& root, const std::vector<PartitionTerm>& terms) {
  for (const PartitionTerm& term : terms) {
    const Field* found = find_field(root, term.column);
    if (found == nullptr || found->kind != Kind::string || !term.transform.is_temporal()) continue;
    Field* column = &root;
    for (const std::size_t index : path_to(root, found->id)) column = &column->children[index];
    column->kind = Kind::timestamptz;
  }
}

}  // namespace

TableWriter::TableWriter(std::unique_ptr<CatalogTable> table, TableOptions options, TaskState& task)
    : table_(std::move(table)),
      options_(std::move(options)),
      task_(task),
      property_key_(StoredOffsets::property_key(task.context.connector_name(), options_.branch)) {}

std::unexpected<TaskError> TableWriter::unusable(std::string_view reason) const {
  return fatal(fmt::format("Cannot write the table {}: {}", options_.name, reason));
}

// -- The table's state --

TaskResult<std::optional<TableWriter::State>> TableWriter::load() {
  const std::string& connector = task_.context.connector_name();
  for (Snapshots snapshots = Snapshots::heads;; snapshots = Snapshots::all) {
    HW_ASSIGN(const std::optional<Json> json, table_->load(snapshots));
    if (!json) return std::nullopt;
    auto metadata = TableMetadata::parse(*json);
    if (!metadata) return unusable(metadata.error().text);
    const Snapshot* head = metadata->head(options_.branch);
    if (snapshots == Snapshots::heads && head != nullptr &&
        !head->summary.contains(StoredOffsets::summary_key(connector)))
      continue;
    if (const auto ref = metadata->refs.find(options_.branch);
        ref != metadata->refs.end() && ref->second["type"].text() != "branch")
      return unusable(options_.branch + " is a tag, not a branch");
    auto offsets = StoredOffsets::read(*metadata, connector, options_.branch);
    if (!offsets) return unusable(offsets.error().text);
    return State{std::move(*metadata), std::move(*offsets)};
  }
}

// Without any offset, the table may have all of the marked records or none, so reading them again could duplicate them.
TaskResult<> TableWriter::check_marks(const StoredOffsets& offsets) {
  for (auto& [partition, topics] : task_.marks) {
    for (auto& [id, marks] : topics) {
      const auto found = marks.tables.find(options_.name);
      if (found == marks.tables.end() || found->second.property != property_key_) continue;
      const TableMark& mark = found->second;
      const TopicKey topic{partition.topic, id};
      if (mark.uuid != uuid_) {
        task_.context.log().warn(
            "The table {} was recreated, and the earlier one had topic {}, partition {} up to offset {}. To append "
            "those records to the new one, stop the connector and reset its offsets",
            options_.name, topic.name, partition.index, mark.next - 1);
        marks.tables.erase(found);
      } else if (offsets.find(topic, partition.index) == nullptr &&
                 offsets.has_lost(topic, partition.index, mark.next)) {
        return unusable(fmt::format(
            "it had topic {}, partition {} up to offset {}, and has no trace of that now. The catalog was restored "
            "from a backup, or the table's offsets were removed. Stop the connector. Then append the missing records "
            "with DELETE /connectors/NAME/offsets, or continue without them by setting the current offsets with PATCH",
            topic.name, partition.index, mark.next - 1));
      }
    }
  }
  return {};
}

std::int64_t TableWriter::raise_mark(const TopicKey& topic, std::int32_t partition, std::int64_t next) {
  Marks& marks = task_.marks[{topic.name, partition}][topic.id];
  marks.raise(options_.name, {uuid_, property_key_, next});
  const auto found = marks.tables.find(options_.name);
  return found != marks.tables.end() ? found->second.next : next;
}

TaskResult<> TableWriter::check_unchanged(const std::optional<State>& state) {
  if (uuid_.empty()) return {};
  if (!state || state->metadata.uuid != uuid_)
    return retriable(
        fmt::format("The table {} was dropped or renamed; its uncommitted records are read again", options_.name));
  for (const auto& [topic, cursors] : cursors_) {
    for (const auto& [index, cursor] : cursors) {
      const PartitionOffsets* stored = state->offsets.find(topic, index);
      if ((stored != nullptr ? stored->next : -1) == cursor.base) continue;
      return retriable(fmt::format(
          "The offset of topic {}, partition {} in the table {} was changed by another task, a rollback or a restore; "
          "the uncommitted records are read again",
          topic.name, index, options_.name));
    }
  }
  return {};
}

TaskResult<> TableWriter::refresh() {
  if (!is_outdated_) return {};
  if (is_committing_) HW_TRY(commit());
  HW_ASSIGN(const std::optional<State> state, load());
  HW_TRY(check_unchanged(state));
  if (state) HW_TRY(adopt(*state));
  is_outdated_ = false;
  loaded_in_batch_ = task_.batch;
  return {};
}

TaskResult<> TableWriter::adopt(const State& state) {
  const TableMetadata& table = state.metadata;
  uuid_ = table.uuid;
  HW_TRY(check_marks(state.offsets));
  add_cursors(state.offsets);
  has_newer_schema_ = files_ && table.schema.id != layout_->schema.id;
  if (files_) return {};
  for (const std::string& name : options_.id_columns)
    if (find_field(table.schema.root, name) == nullptr) return unusable("it lacks the id column " + name);
  auto layout = FileLayout::create(table, options_.write_properties, options_.buffer_bytes);
  if (!layout) return unusable(layout.error().text);
  layout_ = std::make_shared<const FileLayout>(std::move(*layout));
  options_.rows.read_name_mapping(table.properties);
  converter_.emplace(table.schema.root, options_.rows);
  fitting_schemas_.clear();
  return {};
}

void TableWriter::add_cursors(const StoredOffsets& offsets) {
  for (const auto& [topic, stored] : offsets.topics) {
    for (const auto& [index, at] : stored.partitions) {
      const kafka::Partition partition{topic.name, index};
      if (!task_.assigned.contains(partition)) continue;
      const auto [cursor, is_added] =
          cursors_[topic].try_emplace(index, Cursor{.base = at.next, .next = at.next, .timestamp = at.timestamp});
      if (!is_added) continue;
      const std::int64_t highest = std::max(at.highest, raise_mark(topic, index, at.next));
      if (at.next >= highest) continue;
      task_.context.log().warn("The table {} was {}; appending offsets {} to {} of topic {}, partition {} again",
                               options_.name, at.next < at.highest ? "rolled back" : "restored to an earlier state",
                               at.next, highest - 1, topic.name, index);
      task_.context.read_again(partition, {topic.id, at.next});
      cursor->second.ignored_batch = task_.batch;
    }
  }
}

// -- Records --

TaskResult<bool> TableWriter::write(const Record& record, const TopicKey& topic) {
  const kafka::Received& origin = *record.origin;
  const auto reject = [&](const Failure& reason) -> TaskResult<bool> {
    HW_TRY(task_.context.reject(record, fmt::format("it does not fit the table {}: {}", options_.name, reason.text)));
    return true;
  };
  if (is_committing_) HW_TRY(commit());
  if (uuid_.empty() && loaded_in_batch_ != task_.batch) mark_outdated();
  HW_TRY(refresh());
  if (uuid_.empty()) {
    if (!options_.creates) return false;
    HW_ASSIGN(const Result<void> created, create_table(record.value));
    if (!created) return reject(created.error());
  }
  Cursor& cursor = cursors_[topic][origin.partition];
  HW_ASSIGN(const bool is_wanted, is_new(origin, cursor));
  if (!is_wanted) return true;
  HW_ASSIGN(const Result<Value> row, to_row(record.value));
  if (!row) return reject(row.error());

  const bool is_first = !files_;
  if (is_first) files_ = std::make_unique<DataFiles>(*table_, layout_, task_.usage);
  if (const auto appended = files_->append(*row); !appended) {
    if (is_first) files_.reset();
    return reject(appended.error());
  }
  if (!cursor.is_pending()) cursor.first = origin.offset;
  cursor.next = origin.offset + 1;
  cursor.timestamp = origin.timestamp;
  HW_TRY(files_->is_full() ? commit() : files_->upload());
  return true;
}

TaskResult<bool> TableWriter::is_new(const kafka::Received& record, Cursor& cursor) {
  if (cursor.ignored_batch == task_.batch) return false;
  if (record.offset >= cursor.next) {
    if (std::exchange(cursor.is_skipping, false)) {
      task_.context.log().warn(
          "Topic {}, partition {} no longer has the last record of the table {} at offset {}. If the topic was "
          "truncated or restored, and not compacted, the table lacks the records that were skipped before it",
          record.topic, record.partition, options_.name, cursor.next - 1);
    }
    return true;
  }
  if (record.offset + 1 == cursor.next && cursor.timestamp >= 0 && record.timestamp != cursor.timestamp) {
    return unusable(fmt::format(
        "it has another record for offset {} of topic {}, partition {} than Kafka has now, so the topic was truncated "
        "or "
        "restored. Records up to that offset were skipped. Create a connector with a new name, and set its offsets",
        record.offset, record.topic, record.partition));
  }
  if (record.offset < cursor.base && !cursor.is_skipping) {
    task_.context.log().info("The table {} already has offsets {} to {} of topic {}, partition {}", options_.name,
                             record.offset, cursor.base - 1, record.topic, record.partition);
  }
  cursor.is_skipping = record.offset + 1 < cursor.next;
  return false;
}

TaskResult<Result<void>> TableWriter::create_table(const TypedValue& value) {
  TableSchema schema{.root = columns_for(value, options_.rows)};
  if (schema.root.children.empty())
    return Result<void>(failure("it has no field from which a column could be created"));
  std::int32_t last_id = 0;
  assign_ids(schema.root, last_id);
  retype_time_columns(schema.root, options_.partition_by);
  if (const Result<void> valid = check_schema(schema, options_.rows, value); !valid) return valid;
  const auto spec = PartitionSpec::create(options_.partition_by, schema);
  if (!spec) return unusable(spec.error().text);
  Properties properties = options_.create_properties;
  properties.emplace("format-version", "2");
  HW_TRY(
      table_->create(Json::object({{"schema", schema.to_json()},
                                   {"partition-spec", Json::object({{"spec-id", 0}, {"fields", spec->fields_json()}})},
                                   {"properties", to_json(properties)}})));
  mark_outdated();
  HW_TRY(refresh());
  if (uuid_.empty())
    return repeatable(fmt::format("The catalog does not have the table {} after creating it", options_.name));
  task_.context.log().info("Created the table {}", options_.name);
  return Result<void>();
}

TableWriter::Verdict TableWriter::to_row(const TypedValue& value) {
  for (int attempt = 0; attempt < attempts_at_once; ++attempt) {
    Result<Value> row = converter_->convert(value);
    if (options_.evolves && (!row || (value.schema && std::ranges::count(fitting_schemas_, value.schema) == 0))) {
      HW_ASSIGN(const Result<bool> has_changed, evolve_schema(value));
      if (!has_changed) row = std::unexpected(has_changed.error());
      if (has_changed.value_or(false)) continue;
    }
    // Someone may have changed the schema.
    if (row || (loaded_in_batch_ == task_.batch && !has_newer_schema_)) return Verdict(std::in_place, std::move(row));
    if (has_newer_schema_) HW_TRY(commit());
    mark_outdated();
    HW_TRY(refresh());
  }
  return repeatable(fmt::format("Other writers keep changing the schema of the table {}", options_.name));
}

// Returns whether the table was loaded again, or why it cannot evolve for this record.
TaskResult<Result<bool>> TableWriter::evolve_schema(const TypedValue& value) {
  TableSchema schema = layout_->schema;
  evolve(schema, value, options_.rows);
  if (schema.root == layout_->schema.root) {
    if (fitting_schemas_.size() == max_fitting_schemas) fitting_schemas_.clear();
    if (value.schema) fitting_schemas_.push_back(value.schema);
    return Result<bool>(false);
  }
  // A record that does not fit anyway must not change the table.
  if (const auto valid = check_schema(schema, options_.rows, value); !valid)
    return Result<bool>(failure(valid.error().text));
  HW_TRY(commit());
  HW_ASSIGN(const std::optional<State> state, load());
  HW_TRY(check_unchanged(state));
  const TableMetadata& table = state->metadata;
  if (table.schema.root == layout_->schema.root) {
    std::int32_t last_id = table.last_column_id;
    assign_ids(schema.root, last_id);
    schema.id = table.last_schema_id + 1;
    Json requirements = Json::array(
        {Json::object({{"type", "assert-table-uuid"}, {"uuid", uuid_}}),
         Json::object({{"type", "assert-current-schema-id"}, {"current-schema-id", table.schema.id}}),
         Json::object({{"type", "assert-last-assigned-field-id"}, {"last-assigned-field-id", table.last_column_id}})});
    Json updates = Json::array(
        {Json::object({{"action", "add-schema"}, {"schema", schema.to_json()}, {"last-column-id", last_id}}),
         Json::object({{"action", "set-current-schema"}, {"schema-id", -1}})});
    mark_outdated();
    HW_ASSIGN(const CommitOutcome outcome, table_->commit(std::move(requirements), std::move(updates)));
    if (outcome.kind == CommitOutcome::Kind::invalid)
      return Result<bool>(failure("its columns cannot be added. " + outcome.text));
    if (outcome.kind == CommitOutcome::Kind::committed)
      task_.context.log().info("Changed the schema of the table {}", options_.name);
  }
  mark_outdated();
  HW_TRY(refresh());
  return Result<bool>(true);
}

// -- Commits --

TaskResult<> TableWriter::commit() {
  if (!files_) return {};
  is_committing_ = true;
  if (!append_) {
    HW_ASSIGN(ManifestFile manifest, files_->finish());
    append_.emplace(*table_, *files_, options_.branch, std::move(manifest));
  }
  std::optional<std::int64_t> invalid_at;
  for (int attempt = 0; attempt < attempts_at_once; ++attempt) {
    HW_ASSIGN(const bool is_committed, attempt_commit(invalid_at));
    if (!is_committed) continue;
    on_committed();
    return {};
  }
  return repeatable(
      fmt::format("{} commits to the table {} in a row met those of other writers", attempts_at_once, options_.name));
}

// `invalid_at` is the table's sequence number when the catalog last called a commit invalid.
TaskResult<bool> TableWriter::attempt_commit(std::optional<std::int64_t>& invalid_at) {
  HW_ASSIGN(std::optional<State> state, load());
  bool has_arrived = append_->was_sent() && state && state->metadata.uuid == uuid_;
  for (const auto& [topic, cursors] : cursors_) {
    for (const auto& [index, cursor] : cursors) {
      if (!has_arrived || !cursor.is_pending()) continue;
      const PartitionOffsets* stored = state->offsets.find(topic, index);
      has_arrived = stored != nullptr && stored->next == cursor.next;
    }
  }
  if (has_arrived) return true;
  HW_TRY(check_unchanged(state));

  const TableMetadata& table = state->metadata;
  // REPLACE TABLE keeps the uuid and the ids of columns, and expiry may remove a partition spec.
  if (!table.spec_ids.contains(layout_->spec.id) || !can_read(table.schema.root, layout_->schema.root)) {
    return retriable(
        fmt::format("The columns or partitions of the table {} were replaced; its uncommitted records are read again",
                    options_.name));
  }
  for (const auto& [topic, cursors] : cursors_) {
    for (const auto& [index, cursor] : cursors) {
      if (!cursor.is_pending()) continue;
      state->offsets.advance(topic, index, {cursor.first, cursor.next, cursor.next, cursor.timestamp},
                             table.last_sequence_number + 1);
    }
  }
  const std::string& connector = task_.context.connector_name();
  const std::int64_t snapshot_id = new_snapshot_id();
  state->offsets.snapshot_id = snapshot_id;
  HW_ASSIGN(const CommitOutcome outcome,
            append_->attempt(table, snapshot_id,
                             {{StoredOffsets::summary_key(connector), state->offsets.summary_text()},
                              {"kafka.connect.task-id", fmt::format("{}-{}", connector, task_.context.task_index())}},
                             {{property_key_, state->offsets.property_text()}}));
  // A commit to another branch may have taken the sequence number, which no requirement can exclude.
  if (outcome.kind == CommitOutcome::Kind::invalid &&
      std::exchange(invalid_at, table.last_sequence_number) == table.last_sequence_number)
    return unusable(outcome.text);
  return outcome.kind == CommitOutcome::Kind::committed;
}

void TableWriter::on_committed() {
  for (auto& [topic, cursors] : cursors_) {
    for (auto& [index, cursor] : cursors) {
      if (cursor.is_pending()) raise_mark(topic, index, cursor.next);
      cursor.base = cursor.next;
    }
  }
  append_.reset();
  files_.reset();
  is_committing_ = false;
  mark_outdated();
  task_.context.request_commit();
}

void TableWriter::hold_back(kafka::Offsets& offsets) const {
  for (const auto& [topic, cursors] : cursors_) {
    for (const auto& [index, cursor] : cursors) {
      const auto found = cursor.is_pending() ? offsets.find({topic.name, index}) : offsets.end();
      if (found != offsets.end()) found->second = std::min(found->second, cursor.first);
    }
  }
}

bool TableWriter::close(const kafka::Partitions& removed) {
  bool has_removed = false, has_others = false;
  for (auto& [topic, cursors] : cursors_) {
    std::erase_if(cursors, [&](const auto& entry) {
      const bool is_removed = removed.contains({topic.name, entry.first});
      (is_removed ? has_removed : has_others) |= entry.second.is_pending();
      return is_removed;
    });
  }
  std::erase_if(cursors_, [](const auto& entry) { return entry.second.empty(); });
  if (!has_removed) return true;
  append_.reset();
  files_.reset();
  is_committing_ = false;
  mark_outdated();
  return !has_others;
}

}  // namespace highwater::connect::iceberg
