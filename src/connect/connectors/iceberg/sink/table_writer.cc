#include "connect/connectors/iceberg/sink/table_writer.h"

#include <fmt/core.h>

#include <algorithm>

#include "common/foundation/base/try.h"
#include "connect/connectors/iceberg/sink/history.h"
#include "connect/connectors/iceberg/sink/schema_changes.h"
#include "connect/connectors/iceberg/table/evolution.h"

namespace highwater::connect::iceberg {
namespace {

// Without a pause, because a conflict means that another writer has made progress.
constexpr int attempts_at_once = 10;
constexpr std::size_t max_fitting_schemas = 64;

// Whether the table's metadata refers to the column, or to one within it.
bool is_needed(const TableMetadata& table, const Field& column) {
  const auto is_source = [&](const Json& field) { return field["source-id"].as_int() == column.id; };
  return table.sorted_ids.contains(column.id) || std::ranges::count(table.schema.identifier_ids, column.id) > 0 ||
         std::ranges::any_of(
             table.specs,
             [&](const auto& spec) { return std::ranges::any_of(spec.second["fields"].items(), is_source); }) ||
         std::ranges::any_of(column.children, [&](const Field& child) { return is_needed(table, child); });
}

}  // namespace

TableWriter::TableWriter(std::unique_ptr<CatalogTable> table, TableOptions options, TaskState& task)
    : table_(std::move(table)),
      options_(std::move(options)),
      task_(task),
      property_key_(StoredOffsets::property_key(task.context.connector_name(), options_.branch)),
      key_names_(options_.id_columns) {}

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
    if (options_.changes && metadata->specs.size() > 1 && metadata->properties.contains(property_key_)) {
      HW_ASSIGN(const Result<void> intact, check_global_deletes(*table_, *metadata, connector, options_.branch));
      if (!intact) return unusable(intact.error().text);
    }
    HW_ASSIGN(StoredOffsets offsets, offsets_of(*metadata));
    return State{std::move(*metadata), std::move(offsets)};
  }
}

TaskResult<StoredOffsets> TableWriter::offsets_of(const TableMetadata& metadata) {
  const std::string& connector = task_.context.connector_name();
  Result<StoredOffsets> offsets = StoredOffsets::read(metadata, connector, options_.branch);
  if (!offsets) return unusable(offsets.error().text);
  const Snapshot* head = metadata.head(options_.branch);
  if (head == nullptr || options_.trusts_expiry) return std::move(*offsets);
  const std::string property(trimmed_value(metadata.properties, property_key_));
  if (offsets->is_assumed && checked_ && checked_->property == property &&
      descends_from(metadata, *head, checked_->head_id)) {
    offsets = checked_->offsets;
  } else if (offsets->is_assumed) {
    const auto warn = [this] {
      task_.context.report_warning(
          fmt::format("The sink cannot confirm that the table {} has its last commit, because that commit's snapshot "
                      "has expired and its files are no longer in the table. If the table was only compacted, no data "
                      "is missing. If the table was rolled back, write the topics to a new table",
                      options_.name));
    };
    HW_ASSIGN(offsets, trace_offsets(*table_, metadata, connector, options_.branch, warn));
    if (!offsets) return unusable(offsets.error().text);
  }
  checked_ = Checked{head->id, property, *offsets};
  return std::move(*offsets);
}

// Without any offset, the table may have all of the marked records or none, so reading them again could duplicate them.
TaskResult<> TableWriter::check_marks(const StoredOffsets& offsets) {
  for (auto& [partition, topics] : task_.marks) {
    for (auto& [id, marks] : topics) {
      const auto found = marks.tables.find(options_.name);
      if (found == marks.tables.end() || found->second.property != property_key_) continue;
      const TableMark& mark = found->second;
      const TopicKey topic{partition.topic, id};
      if (mark.is_former) {
        if (options_.changes && mark.next > 0 && offsets.has_lost(topic, partition.index, mark.next))
          HW_TRY(task_.machine.gaps().report_replacement(options_.name, origins::TableGaps::Remedy::repair));
        marks.tables.erase(found);
        continue;
      }
      if (mark.uuid != uuid_ && options_.changes) {
        return unusable(fmt::format(
            "it was recreated, so it lacks the rows of topic {}, partition {} up to offset {}. Stop the connector. "
            "Then, to write the topics again from the beginning, reset the offsets with DELETE "
            "/connectors/NAME/offsets. Alternatively, confirm the current offsets with PATCH /connectors/NAME/offsets, "
            "and resend the missing rows with an incremental snapshot of the source",
            topic.name, partition.index, mark.next - 1));
      }
      if (mark.uuid != uuid_) {
        task_.context.log().warn(
            "The table {} was recreated, and the earlier table had the records of topic {}, partition {} up to offset "
            "{}. To append those records to the new table, stop the connector and reset its offsets",
            options_.name, topic.name, partition.index, mark.next - 1);
        marks.tables.erase(found);
      } else if (offsets.find(topic, partition.index) == nullptr &&
                 offsets.has_lost(topic, partition.index, mark.next)) {
        return unusable(fmt::format(
            "it had the records of topic {}, partition {} up to offset {}, but its metadata no longer shows them. The "
            "catalog was restored from a backup, or the table's offsets were removed. Stop the connector. Then, to "
            "append the missing records, reset the offsets with DELETE /connectors/NAME/offsets. To continue without "
            "those records, confirm the current offsets with PATCH /connectors/NAME/offsets",
            topic.name, partition.index, mark.next - 1));
      }
    }
  }
  return {};
}

std::int64_t TableWriter::raise_mark(const TopicKey& topic, std::int32_t partition, std::int64_t next) {
  Marks& marks = task_.marks[{topic.name, partition}][topic.id];
  marks.raise(options_.name, {uuid_, property_key_, next});
  if (marks.tables.size() >= max_tables && !std::exchange(task_.has_full_marks, true)) {
    task_.context.report_warning(fmt::format(
        "Topic {}, partition {} feeds {} tables or more. If the Iceberg catalog is restored from a backup, the sink "
        "may not detect all lost commits, because it tracks no more tables than that (the most recently written ones). "
        "After such a restore, reset the connector's offsets to write the lost records again",
        topic.name, partition, max_tables));
  }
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
  for (int attempt = 0;; ++attempt) {
    HW_ASSIGN(const std::optional<State> state, load());
    HW_TRY(check_unchanged(state));
    HW_ASSIGN(const bool is_ready, state ? adopt(*state) : true);
    if (is_ready) break;
    if (attempt == attempts_at_once)
      return unusable(
          "writing deletes requires an unpartitioned spec (a partition spec without fields), but the catalog has not "
          "stored the one that the sink added");
    HW_TRY(add_unpartitioned_spec(state->metadata));
  }
  is_outdated_ = false;
  loaded_in_batch_ = task_.batch;
  return {};
}

// Returns false if the table needs a spec for its deletes.
TaskResult<bool> TableWriter::adopt(const State& state) {
  const TableMetadata& table = state.metadata;
  uuid_ = table.uuid;
  HW_TRY(check_marks(state.offsets));
  add_cursors(state.offsets);
  has_newer_schema_ = files_ && table.schema.id != layout_->schema.id;
  if (files_) return true;
  for (const std::string& name : options_.changes ? std::vector<std::string>() : options_.id_columns)
    if (find_field(table.schema.root, name) == nullptr) return unusable("it lacks the id column " + name);
  auto layout = FileLayout::create(table, options_.write_properties, options_.buffer_bytes);
  if (!layout) return unusable(layout.error().text);
  layout_ = std::make_shared<const FileLayout>(std::move(*layout));
  options_.rows.read_name_mapping(table.properties);
  converter_.emplace(table.schema.root, options_.rows);
  fitting_schemas_.clear();
  if (options_.changes) adopt_origins(table);
  return options_.changes ? adopt_key(table) : true;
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

Refusal TableWriter::misfit(const RowError& error) const {
  if (!error.is_general) return {.reason = fmt::format("it does not fit the table {}: {}", options_.name, error.text)};
  return {.reason = fmt::format("records with this structure do not fit the table {}: {}", options_.name, error.text),
          .cause = Refusal::Cause::table,
          .has_remedy = true};
}

TaskResult<bool> TableWriter::open() {
  if (is_committing_) HW_TRY(commit());
  if (uuid_.empty() && loaded_in_batch_ != task_.batch) mark_outdated();
  HW_TRY(refresh());
  return !uuid_.empty() || options_.creates;
}

TaskResult<std::optional<Refusal>> TableWriter::write(const RowChange& change, const TopicKey& topic) {
  const kafka::Received& origin = *change.record->origin;
  const TypedValue& row = options_.changes ? change.event.row : change.record->value;  // spares appends a copy
  if (uuid_.empty()) {
    if (change.removes()) return std::nullopt;
    HW_ASSIGN(const Outcome created, create_table(*change.record, row));
    if (!created) return misfit(created.error());
  }
  Cursor& cursor = cursors_[topic][origin.partition];
  HW_ASSIGN(const bool is_wanted, is_new(origin, cursor));
  if (!is_wanted) return std::nullopt;
  HW_ASSIGN(const Outcome applied, options_.changes ? apply_change(change) : append_row(row));
  if (!applied) return misfit(applied.error());
  if (!*applied) return std::nullopt;
  if (!cursor.is_pending()) cursor.first = origin.offset;
  cursor.next = origin.offset + 1;
  cursor.timestamp = origin.timestamp;
  HW_TRY(files_->is_full() ? commit() : files_->upload());
  return std::nullopt;
}

TableWriter::Applied TableWriter::append_row(const TypedValue& value) {
  HW_ASSIGN(const auto row, to_row(value));
  if (!row) return refusal(row.error());
  const bool is_first = !files_;
  if (is_first) files_ = std::make_unique<DataFiles>(*table_, layout_, task_.usage);
  const auto appended = files_->append(*row);
  if (!appended && is_first) files_.reset();
  return appended ? Outcome(true) : refusal({appended.error().text});
}

TaskResult<bool> TableWriter::is_new(const kafka::Received& record, Cursor& cursor) {
  if (cursor.ignored_batch == task_.batch) return false;
  if (record.offset >= cursor.next) {
    if (std::exchange(cursor.is_skipping, false)) {
      task_.context.log().warn(
          "Topic {}, partition {} no longer has the last record that was written to the table {}, at offset {}. The "
          "sink skipped the records before that offset as already written. This is harmless if compaction removed the "
          "record; if the topic was truncated or restored, the table lacks the skipped records",
          record.topic, record.partition, options_.name, cursor.next - 1);
    }
    return true;
  }
  if (record.offset + 1 == cursor.next && cursor.timestamp >= 0 && record.timestamp != cursor.timestamp) {
    return unusable(
        fmt::format("it has a different record for offset {} of topic {}, partition {} than Kafka has now, so the "
                    "topic was truncated or restored. The sink has skipped the topic's current records up to that "
                    "offset as already written. Compare the topic with the table to find the first record that the "
                    "table lacks, create a connector with a new name, and set its offsets to that record",
                    record.offset, record.topic, record.partition));
  }
  if (record.offset < cursor.base && !cursor.is_skipping) {
    task_.context.log().info("The table {} already has offsets {} to {} of topic {}, partition {}", options_.name,
                             record.offset, cursor.base - 1, record.topic, record.partition);
  }
  cursor.is_skipping = record.offset + 1 < cursor.next;
  return false;
}

TableWriter::Applied TableWriter::create_table(const Record& record, const TypedValue& value) {
  const std::vector<std::string> names =
      options_.changes && options_.id_columns.empty() ? key_field_names(record) : options_.id_columns;
  if (options_.changes && names.empty()) return unusable(no_key_reason);
  const auto request = creation_request(value, names, options_, task_.unwritten);
  if (!request) return refusal(request.error());
  HW_TRY(table_->create(*request));
  HW_TRY(reload());
  if (uuid_.empty())
    return repeatable(fmt::format("The catalog does not have the table {} after creating it", options_.name));
  task_.context.log().info("Created the table {}", options_.name);
  return Outcome(true);
}

TableWriter::Verdict TableWriter::to_row(const TypedValue& value, Omissions* omissions) {
  for (int attempt = 0; attempt < attempts_at_once; ++attempt) {
    Result<Value, RowError> row = converter_->convert(value, omissions);
    if (options_.evolves && (!row || (value.schema && std::ranges::count(fitting_schemas_, value.schema) == 0))) {
      HW_ASSIGN(const Outcome has_changed, evolve_schema(value, omissions));
      if (!has_changed) row = std::unexpected(has_changed.error());
      if (has_changed.value_or(false)) continue;
    }
    // Someone may have changed the schema.
    if (row || (loaded_in_batch_ == task_.batch && !has_newer_schema_)) return Verdict(std::in_place, std::move(row));
    if (has_newer_schema_) HW_TRY(commit());
    HW_TRY(reload());
  }
  return repeatable(fmt::format("Other writers keep changing the schema of the table {}", options_.name));
}

// Returns whether the table was loaded again, or why it cannot evolve for this record.
TableWriter::Applied TableWriter::evolve_schema(const TypedValue& value, Omissions* omissions) {
  TableSchema schema = layout_->schema;
  evolve(schema, value, options_.rows);
  if (schema.root == layout_->schema.root) {
    if (fitting_schemas_.size() == max_fitting_schemas) fitting_schemas_.clear();
    if (value.schema) fitting_schemas_.push_back(value.schema);
    return Outcome(false);
  }
  // A record that does not fit anyway must not change the table.
  if (const auto valid = check_schema(schema, layout_->spec, options_.rows, value, omissions); !valid)
    return refusal(valid.error());
  HW_TRY(change_schema(std::move(schema)));
  return Outcome(true);
}

TaskResult<> TableWriter::change_schema(TableSchema schema) {
  HW_TRY(commit());
  HW_ASSIGN(const std::optional<State> state, load());
  HW_TRY(check_unchanged(state));
  if (state->metadata.schema.root == layout_->schema.root) HW_TRY(commit_schema(state->metadata, std::move(schema)));
  return reload();
}

TaskResult<> TableWriter::drop_columns(const RowChange& later, std::span<const std::string> fields) {
  HW_TRY(commit());
  for (int attempt = 0; attempt < attempts_at_once; ++attempt) {
    HW_ASSIGN(const std::optional<State> state, load());
    HW_TRY(check_unchanged(state));
    const TableMetadata& table = state->metadata;
    const origins::TableOrigins sources = origins_of(table);
    if (sources.is_shared || !later.origin.is(sources.first)) return {};
    TableSchema schema = table.schema;
    const auto is_dropped = [&](const Field& column) {
      return std::ranges::count(fields, column.name) > 0 && std::ranges::count(key_names_, column.name) == 0 &&
             !is_needed(table, column);
    };
    if (std::erase_if(schema.root.children, is_dropped) == 0) return reload();
    HW_TRY(commit_schema(table, std::move(schema)));
  }
  return repeatable(fmt::format("Other writers keep changing the schema of the table {}", options_.name));
}

TaskResult<> TableWriter::commit_schema(const TableMetadata& table, TableSchema schema) {
  auto [requirements, updates] = schema_update(table, std::move(schema));
  mark_outdated();
  HW_ASSIGN(const CommitOutcome outcome, table_->commit(std::move(requirements), std::move(updates)));
  if (outcome.kind == CommitOutcome::Kind::committed)
    task_.context.log().info("Changed the schema of the table {}", options_.name);
  if (outcome.kind != CommitOutcome::Kind::invalid) return {};
  // Another task may have made the same change.
  HW_ASSIGN(const std::optional<State> state, load());
  if (!state || state->metadata.schema.id != table.schema.id) return {};
  return unusable("the catalog rejected the schema change that a record requires. " + outcome.text);
}

// -- Commits --

TaskResult<> TableWriter::finish_files() {
  std::optional<Append::Deletes> deletes;
  if (changes_) {
    HW_TRY(keep_rows_of_others());
    HW_TRY(find_replaced_files());
    HW_ASSIGN(deletes, changes_->write(options_.branch));
  }
  HW_ASSIGN(ManifestFile manifest, files_->finish());
  append_.emplace(*table_, options_.branch, Append::Files{files_.get(), std::move(manifest)}, std::move(deletes));
  return {};
}

TaskResult<> TableWriter::commit() {
  if (!files_) return {};
  HW_ASSIGN(const std::optional<std::string> lacking, lacking_value());
  if (lacking) return retriable(*lacking);
  is_committing_ = true;
  if (!append_) HW_TRY(finish_files());
  std::optional<std::int64_t> invalid_at;
  for (int attempt = 0; attempt < attempts_at_once; ++attempt) {
    HW_ASSIGN(const bool is_committed, attempt_commit(invalid_at));
    if (!is_committed) continue;
    on_committed();
    return {};
  }
  return repeatable(fmt::format("{} consecutive commits to the table {} conflicted with other writers",
                                attempts_at_once, options_.name));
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
  if (!table.specs.contains(layout_->spec.id) || !can_read(table.schema.root, layout_->schema.root)) {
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
  origins::TableOrigins origins;
  if (changes_) {
    HW_TRY(check_changes(*state));
    HW_ASSIGN(origins, origins_after_commit(*state));
  }
  HW_ASSIGN(const CommitOutcome outcome, send_commit(*state, origins));
  // A commit to another branch may have taken the sequence number, which no requirement can exclude.
  if (outcome.kind == CommitOutcome::Kind::invalid &&
      std::exchange(invalid_at, table.last_sequence_number) == table.last_sequence_number)
    return unusable(outcome.text);
  return outcome.kind == CommitOutcome::Kind::committed;
}

TaskResult<CommitOutcome> TableWriter::send_commit(State& state, const origins::TableOrigins& origins) {
  const std::string& connector = task_.context.connector_name();
  HW_ASSIGN(Snapshot snapshot, append_->prepare(state.metadata, new_snapshot_id()));
  state.offsets.snapshot_id = snapshot.id;
  state.offsets.content = append_->content();
  snapshot.summary[StoredOffsets::summary_key(connector)] = state.offsets.summary_text();
  snapshot.summary["kafka.connect.task-id"] = fmt::format("{}-{}", connector, task_.context.task_index());
  Properties properties{{property_key_, state.offsets.property_text()}};
  if (!origins.first.empty()) properties[origins_key()] = origins.text();
  return append_->send(state.metadata, snapshot, properties);
}

void TableWriter::on_committed() {
  for (auto& [topic, cursors] : cursors_) {
    for (auto& [index, cursor] : cursors) {
      if (cursor.is_pending()) raise_mark(topic, index, cursor.next);
      cursor.base = cursor.next;
    }
  }
  if (changes_) remind_of_compaction(append_->delete_files());
  drop_files();
  task_.context.request_commit();
}

void TableWriter::drop_files() {
  append_.reset();
  changes_.reset();
  files_.reset();
  is_committing_ = false;
  written_origins_.clear();
  deleter_.reset();
  mark_outdated();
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
  drop_files();
  return !has_others;
}

}  // namespace highwater::connect::iceberg
