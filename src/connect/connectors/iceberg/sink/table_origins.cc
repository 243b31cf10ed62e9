// The part of TableWriter that knows the origins of rows, and removes those of one; see docs/dev/formats/origins.md.
#include <fmt/core.h>

#include <algorithm>
#include <utility>

#include "common/foundation/base/try.h"
#include "connect/api/change_headers.h"
#include "connect/connectors/iceberg/sink/stored_rows.h"
#include "connect/connectors/iceberg/sink/table_writer.h"

namespace highwater::connect::iceberg {
namespace {

using origins::RemovalTarget;
using origins::TableOrigins;

constexpr int max_removal_conflicts = 10;

std::optional<std::size_t> origin_column_in(const TableSchema& schema) {
  const std::vector<Field>& columns = schema.root.children;
  const auto found = std::ranges::find_if(columns, is_origin_column);
  if (found == columns.end()) return std::nullopt;
  return static_cast<std::size_t>(found - columns.begin());
}

// The list is the column with that id. Without it, or after it was replaced, any origin may have written any row.
TableOrigins with_list_of(const TableSchema& schema, TableOrigins known) {
  if (!known.is_shared) return known;
  const auto column = origin_column_in(schema);
  const std::string id = column ? std::to_string(schema.root.children[*column].id) : "";
  if (id.empty() || (!known.list.empty() && known.list != id)) known.first_has_rest = false;
  known.list = id;
  return known;
}

std::optional<std::int64_t> head_id_of(const TableMetadata& table, const std::string& branch) {
  const Snapshot* head = table.head(branch);
  return head != nullptr ? std::optional(head->id) : std::nullopt;
}

}  // namespace

// -- What the table stores --

std::string TableWriter::origins_key() const { return "highwater.origins." + options_.branch; }

TableOrigins TableWriter::origins_of(const TableMetadata& table) const {
  return with_list_of(table.schema, TableOrigins::parse(trimmed_value(table.properties, origins_key())));
}

origins::Content TableWriter::content_of(const TableMetadata& table) const {
  const Snapshot* head = table.head(options_.branch);
  const bool has_rows = head != nullptr && trimmed_value(head->summary, "total-records") != "0";
  return has_rows ? origins::Content::rows : origins::Content::empty;
}

// By the offsets of all connectors.
bool TableWriter::has_other_topics(const TableMetadata& table, std::string_view topic) const {
  const std::string prefix = StoredOffsets::property_key("", options_.branch);
  for (const auto& [key, text] : table.properties) {
    const Json offsets = key.starts_with(prefix) ? Json::parse(text).value_or(Json()) : Json();
    for (const Json& written : offsets["topics"].items())
      if (written["name"].text() != topic) return true;
  }
  return std::ranges::any_of(cursors_, [&](const auto& entry) { return entry.first.name != topic; });
}

void TableWriter::adopt_origins(const TableMetadata& table) {
  origins_ = origins_of(table);
  origin_column_ = origin_column_in(table.schema);
}

// -- Records --

TaskResult<> TableWriter::add_origin_column_for(const origins::Origin& origin) {
  if (origin.name.empty() || origin_column_ || !options_.evolves) return {};
  const bool is_alone =
      origins_.first.empty() ? !origins::is_shard_of(options_.name, origin.name) : origins_.first == origin.name;
  if (!origins_.is_shared && is_alone) return {};
  // Another writer may change the schema first.
  for (int attempt = 0; attempt < max_removal_conflicts && !origin_column_; ++attempt) {
    const Field column = origin_column();
    if (find_field(layout_->schema.root, column.name) != nullptr)
      return unusable(
          fmt::format("its column {} was not created by the sink, which needs that name for the column that records "
                      "each row's source table; rename the existing column",
                      column.name));
    TableSchema schema = layout_->schema;
    schema.root.children.push_back(column);
    HW_TRY(change_schema(std::move(schema)));
  }
  if (origin_column_) return {};
  return repeatable(fmt::format("Other writers keep changing the schema of the table {}", options_.name));
}

// Only the commit can tell whether the table had rows before its first origin.
void TableWriter::note_written(const origins::Origin& origin) {
  if (origin.name.empty() || written_origins_.size() == 2 || std::ranges::count(written_origins_, origin.name) > 0)
    return;
  written_origins_.push_back(origin.name);
  origins_ = origins_.with(origin.name, origins::Content::rows);
}

TaskResult<> TableWriter::note_deleter(const Record& record, const origins::Origin& origin) {
  // The name of a tombstone may be another spelling of the first origin's.
  if (origin.is_exact || !origins::may_delete(origin, origins_.first)) {
    HW_TRY(add_origin_column_for(origin));
    note_written(origin);
  }
  if (!deleter_) deleter_.emplace(record.origin->topic, origin);
  return !origin_column_ && origins_.is_shared ? task_.machine.gaps().report_missing_list(options_.name)
                                               : TaskResult<>();
}

TaskResult<bool> TableWriter::is_emptied_by(const RowChange& truncate) {
  const Record& record = *truncate.record;
  if (!origins::header_text(record, reread_begin_header).empty()) return false;
  const std::string topic(record.origin->topic), &origin = truncate.origin.name;
  HW_ASSIGN(const std::int32_t count, task_.context.partition_count(topic));
  if (uuid_.empty()) return count <= 1 || !origins::partition_ends(record);
  if (count > 1 || origins_.is_shared) return false;
  if (origin.empty()) return true;
  HW_ASSIGN(const std::optional<State> state, load());
  HW_TRY(check_unchanged(state));
  const TableOrigins next = origins_of(state->metadata).with(origin, content_of(state->metadata));
  return !next.is_shared && next.first_has_rest && (origins_.first.empty() || origins_.first == origin) &&
         !has_other_topics(state->metadata, topic);
}

// -- Commits --

TaskResult<> TableWriter::keep_rows_of_others() {
  const auto on_delete = [this](origins::Deletion deletion) { doubts_.insert(deletion); };
  // The commit may be the one that makes the table shared.
  HW_ASSIGN(const std::optional<State> state, origin_column_ ? load() : std::nullopt);
  HW_TRY(changes_->keep_rows_of_others(options_.branch, state ? with_written(state->metadata) : TableOrigins(),
                                       on_delete));
  for (const origins::Deletion deletion : doubts_)
    HW_TRY(task_.machine.gaps().report_deletion(options_.name, deletion));
  doubts_.clear();
  return {};
}

TableOrigins TableWriter::with_written(const TableMetadata& table) const {
  const TableOrigins stored = origins_of(table);
  TableOrigins next = stored;
  for (const std::string& origin : written_origins_) next = next.with(origin, content_of(table));
  if (!stored.first.empty() && !stored.is_shared && next.is_shared) next.since_us = wall_clock_us();
  return next;
}

TaskResult<> TableWriter::check_adopted(const TableMetadata& table, const TableOrigins& next) {
  const TableOrigins stored = origins_of(table);
  if (next.first_has_rest || stored.is_shared || content_of(table) == origins::Content::empty) return {};
  origins::TableGaps& gaps = task_.machine.gaps();
  if (next.is_shared) return stored.first.empty() ? TaskResult<>() : gaps.report_unknown_origins(options_.name);
  if (!deleter_) return {};
  const auto& [topic, origin] = *deleter_;
  using enum origins::TableGaps::Topics;
  return gaps.check_adopted(options_.name, topic, origin, has_other_topics(table, topic) ? several : unknown);
}

TaskResult<TableOrigins> TableWriter::origins_after_commit(const State& state) {
  const TableMetadata& table = state.metadata;
  const TableOrigins stored = origins_of(table);
  TableOrigins next = with_written(table);
  const bool truncates_others =
      changes_->truncates() &&
      (stored.is_shared || (!truncated_origin_.empty() && !stored.first.empty() && stored.first != truncated_origin_));
  const bool lacks_column = next.is_shared && !origin_column_ && (options_.evolves || origin_column_in(table.schema));
  HW_ASSIGN(const bool touches_others,
            changes_->touches_rows_of_others(options_.branch, head_id_of(table, options_.branch)));
  const bool drops_values = changes_->amends() && table.schema.id != layout_->schema.id;
  if (truncates_others || touches_others || drops_values ||
      (lacks_column && (!written_origins_.empty() || origin_column_in(table.schema)))) {
    return retriable(
        fmt::format("Another writer has added rows of a different source table to the table {}, or changed its schema, "
                    "which conflicts with this task's pending commit; the uncommitted records are read again",
                    options_.name));
  }
  const auto& topics = state.offsets.topics;
  if (changes_->truncates() && truncated_origin_.empty() && topics.begin()->first.name != topics.rbegin()->first.name) {
    return unusable(
        fmt::format("a truncate event does not name its source table, and several topics are written to the table. {}",
                    truncate_remedy));
  }
  HW_TRY(check_adopted(table, next));
  return with_list_of(table.schema, std::move(next));
}

// -- Removals --

TaskResult<RemovalTarget::Facts> TableWriter::removal_facts(const Record& truncate) {
  HW_TRY(commit());
  HW_TRY(reload());
  HW_ASSIGN(const std::optional<State> state, load());
  if (!state || uuid_.empty()) return RemovalTarget::Facts{.has_rows = false};
  const std::string_view topic = truncate.origin->topic;
  using enum RemovalTarget::Writers;
  return RemovalTarget::Facts{.origins = origins_of(state->metadata),
                              .has_rows = content_of(state->metadata) == origins::Content::rows,
                              .writers = has_other_topics(state->metadata, topic)     ? other_topics
                                         : topic == origins::origin_of(truncate).name ? only_this_topic
                                                                                      : unknown};
}

TaskResult<std::optional<Value>> TableWriter::written_key(const Record& record) {
  HW_TRY(refresh());
  if (!delete_layout_ && !uuid_.empty()) HW_TRY(check_key(record));
  const auto change = table_copy::read_event(record, *options_.changes);
  if (!change || !delete_layout_) return std::nullopt;
  auto key = key_in(change->row);
  return key ? std::optional(std::move(*key)) : std::nullopt;
}

TaskResult<RemovalTarget::Outcome> TableWriter::remove_rows(const Removal& removal) {
  std::int64_t removed = 0;  // the first of several commits has counted all
  for (int conflicts = 0; conflicts < max_removal_conflicts;) {
    HW_TRY(commit());
    HW_TRY(reload());
    const auto outcome = attempt_removal(removal, conflicts, removed);
    drop_files();
    if (!outcome) return std::unexpected(outcome.error());
    if (*outcome) return **outcome;
  }
  return repeatable(
      fmt::format("Other writers keep changing the table {} while its old rows are removed", options_.name));
}

// The commit succeeds only on the snapshot that was read, so it may be repeated whatever became of it.
TaskResult<std::optional<RemovalTarget::Outcome>> TableWriter::attempt_removal(const Removal& removal, int& conflicts,
                                                                               std::int64_t& removed_earlier) {
  HW_ASSIGN(std::optional<State> state, load());
  HW_TRY(check_unchanged(state));
  if (!state || origins_of(state->metadata) != removal.origins || state->metadata.schema.id != layout_->schema.id)
    return RemovalTarget::Outcome{RemovalTarget::Outcome::Kind::again};
  HW_TRY(removal.catch_up());
  if (!delete_layout_) return unusable(no_key_reason);
  std::vector<std::size_t> columns = delete_layout_->key.top_level_columns();
  if (origin_column_) columns.push_back(*origin_column_);
  RemovalTarget::Outcome outcome;
  bool keeps_rows = false, is_partial = false;
  const std::size_t max_bytes = task_.usage.bytes + (options_.buffer_bytes / 2);
  const auto visit = [&](const Value& row) {
    const Result<Value> key = delete_layout_->key.key_of(row);
    const origins::Origin owner = origin_column_ ? origin_in(row[*origin_column_]) : origins::Origin();
    const origins::Fate fate = removal.fate_of(key.value_or(Value()), owner.name);
    outcome.doubtful += fate == origins::Fate::doubtful ? 1 : 0;
    keeps_rows = keeps_rows || fate != origins::Fate::removed;
    if (fate != origins::Fate::removed || !key) return;
    if (!origins::rival_of(owner, removal.origins).empty()) doubts_.insert(origins::Deletion::removes_in_doubt);
    is_partial = task_.usage.bytes > max_bytes;
    if (!is_partial) changes().remove(*key, {});
    ++outcome.removed;
  };
  HW_ASSIGN(const auto snapshot, read_stored_rows(*table_, options_.branch, layout_->schema, columns, {}, visit));
  const bool is_current = snapshot == head_id_of(state->metadata, options_.branch);
  conflicts += is_current ? 0 : 1;
  if (!is_current) return std::nullopt;
  TableOrigins next = removal.origins;
  // The first origin no longer has the rows that others have displaced.
  if (next.first == removal.origin && std::exchange(next.since_us, 0) != 0) changes();
  if (!changes_) return outcome;
  if (!keeps_rows) changes_->truncate();
  const bool is_last = !keeps_rows || !is_partial;
  if (is_last && outcome.doubtful == 0 && !removal.claimed_for.empty())
    next = {.first = removal.claimed_for, .first_has_rest = true};
  HW_TRY(finish_files());
  HW_TRY(check_changes(*state));
  // Expiry is judged by the last snapshot that the offsets name.
  const std::int64_t last = state->offsets.last_sequence_number();
  for (auto& [topic, offsets] : state->offsets.topics)
    if (offsets.sequence_number == last) offsets.sequence_number = state->metadata.last_sequence_number + 1;
  HW_ASSIGN(const CommitOutcome sent, send_commit(*state, next));
  const bool is_committed = sent.kind == CommitOutcome::Kind::committed;
  if (!is_committed && ++conflicts == max_removal_conflicts && sent.kind == CommitOutcome::Kind::invalid)
    return unusable(sent.text);
  if (is_committed && !is_last) removed_earlier = std::max(removed_earlier, outcome.removed);
  outcome.removed = std::max(outcome.removed, removed_earlier);
  return is_committed && is_last ? std::optional(outcome) : std::nullopt;
}

}  // namespace highwater::connect::iceberg
