#include "connect/connectors/iceberg/sink/sink.h"

#include <fmt/core.h>

#include <algorithm>
#include <functional>
#include <map>
#include <set>
#include <utility>

#include "common/foundation/base/reader_share.h"
#include "common/foundation/base/try.h"
#include "connect/api/change_headers.h"
#include "connect/connectors/iceberg/sink/routing.h"
#include "connect/connectors/iceberg/sink/row_remover.h"
#include "connect/connectors/iceberg/sink/table_writer.h"
#include "connect/connectors/table_copy/settings.h"

namespace highwater::connect::iceberg {
namespace {

using table_copy::CopyOptions;

constexpr std::size_t max_open_files = 2000;  // so that a commit ends within max.poll.interval.ms
constexpr Milliseconds min_check_interval{60'000};

// With a cdc-field, a marked row is deleted too.
bool follows_deletes(const Config& config, const TableSinkContext& context) {
  const table_copy::Deletes deletes = table_copy::deletes_after_transforms(context);
  return deletes == table_copy::Deletes::delivered ||
         (deletes == table_copy::Deletes::marked && !config.text("iceberg.tables.cdc-field").empty());
}

// Apache's sink appends every record as a row, unless it is told to apply changes.
CopyOptions copy_options(const Config& config, const TableSinkContext& context) {
  const bool copies = is_change_mode(config), skips = config.text("highwater.iceberg.truncate.events") == "skip";
  return {.rows = copies ? CopyOptions::Rows::replaced : CopyOptions::Rows::added,
          .truncates = copies && !skips ? CopyOptions::Truncates::apply : CopyOptions::Truncates::ignore,
          .deletes = copies,
          .drops_columns = copies && !skips && is_copy_mode(config) && follows_deletes(config, context) &&
                           config.flag("iceberg.tables.evolve-schema-enabled"),
          .batch_size = 1,  // a commit may follow any record, and must not pass a refused one
          .truncate_remedy = truncate_remedy};
}

class IcebergSink final : public SinkTask, private table_copy::Target {
 public:
  IcebergSink(const Config& config, TableSinkContext& context, std::unique_ptr<Catalog> catalog,
              table_copy::Clock clock)
      : machine_(copy_options(config, context), context, *this, std::move(clock)),
        config_(config),
        task_{.context = context, .machine = machine_},
        catalog_(std::move(catalog)),
        router_(config),
        reader_(record_format(config)),
        is_change_mode_(is_change_mode(config)),
        interval_(config.integer("iceberg.control.commit.interval-ms")),
        buffer_bytes_(static_cast<std::size_t>(config.integer("highwater.iceberg.buffer.bytes"))) {
    for (const std::string& name : config.list("iceberg.tables")) writer_of(name);
    if (!is_change_mode_) context.declare_history();
    // A truncate event has no route-field.
    if (is_change_mode_ && is_copy_mode(config) && follows_deletes(config, context) && !router_.reads_values())
      context.keep_change_events();
  }

  TaskResult<> open(const kafka::Partitions& added) override {
    task_.assigned.insert(added.begin(), added.end());
    for (auto& [name, writer] : writers_) writer.mark_outdated();
    has_new_partitions_ = true;
    return {};
  }

  TaskResult<> put(std::span<Record> records) override { return machine_.put(records); }

  Milliseconds idle_limit() const override {
    const Milliseconds next = is_change_mode_ ? std::min(due_, check_at_) : due_;
    const Milliseconds limit = std::min(catalog_->idle_limit(), machine_.idle_limit());
    if (next == Milliseconds::max()) return limit;
    return std::clamp(next - now(), Milliseconds(0), limit);
  }

  TaskResult<> flush(kafka::Offsets& offsets) override {
    HW_TRY(failure_);
    // A paused task gets no put(). During an outage, an error here would discard the files.
    if (!is_interrupted_ && now() >= due_) HW_TRY(commit_ready_tables(Reading::paused));
    catalog_->keep_alive();
    for (const auto& [name, writer] : writers_) writer.hold_back(offsets);
    machine_.hold_back(offsets);
    return {};
  }

  std::string mark(const kafka::Partition& partition, const std::string& topic_id) const override {
    const auto* topics = find_value(task_.marks, partition);
    return topics != nullptr && topics->contains(topic_id) ? topics->at(topic_id).text() : "";
  }

  TaskResult<> drain(const kafka::Partition& /*partition*/) override { return commit(); }
  TaskResult<> prepare_close() override { return commit(); }

  void close(const kafka::Partitions& removed) override {
    machine_.close(removed);
    for (const kafka::Partition& partition : removed) {
      task_.assigned.erase(partition);
      task_.marks.erase(partition);
    }
    for (auto& [name, writer] : writers_)
      if (!writer.close(removed))
        failure_ = retriable("Partitions were revoked from the task while its open files contained their records");
  }

 private:
  enum class Reading : std::uint8_t { active, paused };  // a pause restarts the wait for a missing row

  Milliseconds now() const { return Milliseconds(machine_.steady_ms()); }

  TaskResult<> begin_put(std::span<Record> records, bool is_repeated) override {
    HW_TRY(failure_);
    is_interrupted_ = true;
    if (!is_repeated) ++task_.batch;
    records_ = records;
    topic_ = {};
    // Also without records, to find a rollback, a restore or a wrong setting.
    if (has_new_partitions_) HW_TRY(check_tables());
    has_new_partitions_ = false;
    catalog_->keep_alive();
    return is_change_mode_ && now() >= check_at_ ? check_deletes() : TaskResult<>();
  }

  TaskResult<> end_put() override {
    if (now() >= due_) HW_TRY(commit_ready_tables(Reading::active));
    is_interrupted_ = false;
    return {};
  }

  std::unique_ptr<origins::RemovalTarget> open_remover(const std::string& table, const Record& truncate) override {
    return open_row_remover(truncate, buffer_bytes_, [this, table]() -> TableWriter& { return writer_of(table); });
  }

  bool forget_incomplete(const std::string& table, const Record& truncate,
                         std::span<const std::int64_t> boundary) override {
    Changes* const changes = writers_.contains(table) ? writer_of(table).pending_changes() : nullptr;
    return changes != nullptr && changes->remove_lacking(truncate, boundary);
  }

  bool may_have_other_columns(const RowChange& change) override {
    const TableWriter* writer = find_value(writers_, change.table);
    return writer == nullptr || writer->column_count() > change.event.row.schema.fields().size();
  }

  TaskResult<> drop_columns(const RowChange& /*earlier*/, const RowChange& later,
                            std::span<const std::string> fields) override {
    HW_ASSIGN(TableWriter* const writer, open_writer(later));
    return writer == nullptr ? TaskResult<>() : writer->drop_columns(later, fields);
  }

  TableWriter& writer_of(const std::string& name) {
    const auto found = writers_.find(name);
    if (found != writers_.end()) return found->second;
    return writers_.try_emplace(name, catalog_->table(name), TableOptions::of(config_, name), task_).first->second;
  }

  TaskResult<> make_room_for(const std::string& name) {
    if (writers_.size() < max_tables || writers_.contains(name)) return {};
    HW_TRY(commit());
    writers_.clear();
    return {};
  }

  TaskResult<> load_marks(const kafka::Partition& partition) {
    HW_ASSIGN(const SinkMark stored, task_.context.stored_mark(partition));
    auto& topics = task_.marks[partition];
    if (stored.text.empty()) return {};
    auto marks = stored.continues_at ? former_marks(stored.text, *stored.continues_at) : Marks::parse(stored.text);
    if (!marks)
      return fatal(
          fmt::format("Cannot read the commit metadata of topic {}, partition {}: {}. Stop the connector and set its "
                      "offsets with PATCH /connectors/NAME/offsets",
                      partition.topic, partition.index, marks.error().text));
    if (!router_.is_dynamic())
      std::erase_if(marks->tables, [this](const auto& entry) { return !writers_.contains(entry.first); });
    topics[stored.topic_id] = std::move(*marks);
    return {};
  }

  // A PATCH is also the remedy for a damaged mark.
  static Result<Marks> former_marks(const std::string& text, std::int64_t start) {
    Marks marks = Marks::parse(text).value_or(Marks());
    for (auto& [name, mark] : marks.tables) {
      mark.next = std::min(mark.next, start);
      mark.is_former = true;
    }
    return marks;
  }

  // A table that a route field named may never get another record.
  TaskResult<> check_tables() {
    std::set<std::string> marked;
    for (const kafka::Partition& partition : task_.assigned) {
      if (!task_.marks.contains(partition)) HW_TRY(load_marks(partition));
      for (const auto& [id, marks] : task_.marks[partition])
        for (const auto& [name, mark] : marks.tables) marked.insert(name);
    }
    for (auto& [name, writer] : writers_) HW_TRY(writer.refresh());
    for (const std::string& name : marked) {
      HW_TRY(make_room_for(name));
      HW_TRY(writer_of(name).refresh());
    }
    return {};
  }

  // Maintenance can damage such a table while it gets no records.
  TaskResult<> check_deletes() {
    for (auto& [name, writer] : writers_) {
      if (!writer.has_global_deletes()) continue;
      HW_TRY(writer.reload());
    }
    check_at_ = now() + std::max(interval_, min_check_interval);
    return {};
  }

  TaskResult<> identify_topic(const kafka::Received& record) {
    if (record.topic == topic_.name && record.partition == partition_) return {};
    const std::string name(record.topic);
    topic_ = {name, task_.context.topic_id({name, record.partition})};
    partition_ = record.partition;
    if (!topic_.id.empty()) return {};
    return retriable(fmt::format("The id of topic {} is unknown; this connector needs Kafka 2.8 or later", name));
  }

  // Among appended records, only a flattened update or delete would look like an insert.
  std::optional<std::string> table_of(const Record& record) override {
    if (!is_change_mode_ && !origins::header_text(record, operation_header).empty())
      return std::string(record.origin->topic);
    const auto route = router_.route(record);
    if (!is_change_mode_ || !route || (*route)->tables.empty()) return std::nullopt;
    return (*route)->tables.front();
  }

  // Tombstones name no table. Those that follow a delete event need none.
  bool is_skipped(const Record& record) const {
    if (!record.value.value.is_null()) return false;
    if (!is_change_mode_) return true;
    return router_.reads_values() && !record.origin->value &&
           (has_debezium_key(record) || !config_.text("iceberg.tables.cdc-field").empty() ||
            follows_delete(*record.origin));
  }

  bool follows_delete(const kafka::Received& tombstone) const {
    return last_delete_ && last_delete_->topic == tombstone.topic && last_delete_->partition == tombstone.partition &&
           last_delete_->key == tombstone.key;
  }

  Result<void, Refusal> plan(const Record& record, std::vector<RowChange>& changes) override {
    const auto unusable = [](std::string reason) {
      return std::unexpected(Refusal{.reason = std::move(reason), .cause = Refusal::Cause::table, .has_remedy = true});
    };
    if (is_skipped(record)) return {};
    const auto route = router_.route(record);
    if (!route) return unusable(route.error().text);
    const std::vector<std::string>& tables = (*route)->tables;
    if (tables.empty() && record.value.value.is_null()) {
      return unusable(
          fmt::format("A tombstone of topic {} has no route-field, so the table to delete the row from is unknown. Use "
                      "DebeziumTransform, or set delete.tombstone.handling.mode=rewrite in the ExtractNewRecordState "
                      "transform together with iceberg.tables.cdc-field=__deleted",
                      record.origin->topic));
    }
    if (tables.empty() && ignores_unrouted()) return {};
    if (tables.empty()) return std::unexpected(unrouted((*route)->reason));
    auto change = is_change_mode_ ? reader_.read(record) : RowChange{.record = &record};
    if (!change && change.error().cause == Refusal::Cause::table) return unusable(change.error().reason);
    if (!change) return std::unexpected(change.error());
    change->is_captured =
        is_change_mode_ && (is_captured_schema(change->event.row.schema.name()) || is_from_debezium(record));
    for (const std::string& name : tables)
      (&name == &tables.back() ? changes.emplace_back(std::move(*change)) : changes.emplace_back(*change)).table = name;
    // Not for a record that is read again for a removal.
    if (is_change_mode_ && router_.reads_values() && cdc::operation_code(record.value) == 'd' &&
        !std::less()(&record, records_.data()) && std::less()(&record, records_.data() + records_.size()))
      last_delete_ = record.origin;
    return {};
  }

  // Null if the table does not exist.
  TaskResult<TableWriter*> open_writer(const RowChange& change) {
    HW_TRY(limit_memory());
    HW_TRY(make_room_for(change.table));
    oldest_ms_ = std::min(due_ == Milliseconds::max() ? INT64_MAX : oldest_ms_, change.record->origin->timestamp);
    if (due_ == Milliseconds::max()) due_ = now() + interval_;
    TableWriter& writer = writer_of(change.table);
    HW_ASSIGN(const bool exists, writer.open());
    return exists ? &writer : nullptr;
  }

  TaskResult<bool> writes_truncate(const RowChange& change) override {
    HW_ASSIGN(TableWriter* const writer, open_writer(change));
    return writer == nullptr ? true : writer->is_emptied_by(change);
  }

  TaskResult<table_copy::WriteResult> write(std::span<RowChange> changes) override {
    RowChange& change = changes.front();
    task_.unwritten = records_.subspan(static_cast<std::size_t>(change.record - records_.data()));
    HW_TRY(identify_topic(*change.record->origin));
    HW_ASSIGN(TableWriter* const writer, open_writer(change));
    table_copy::WriteResult result;
    if (writer != nullptr) {
      HW_ASSIGN(result.refusal, writer->write(change, topic_));
    } else if (!router_.is_dynamic() || (was_written(change.table) && !ignores_unrouted())) {
      return fatal(fmt::format("The table {} does not exist; create it, or set iceberg.tables.auto-create-enabled",
                               change.table));
    } else if (!ignores_unrouted()) {
      change.is_captured = false;  // there is no copy that could have a gap
      result.refusal = unrouted(fmt::format("the table {} does not exist", change.table));
    }
    return result;
  }

  // If such a table is missing, the fault is not the record's.
  bool was_written(const std::string& table) const {
    for (const auto& [partition, topics] : task_.marks)
      for (const auto& [id, marks] : topics)
        if (marks.tables.contains(table) && !marks.tables.at(table).is_former) return true;
    return false;
  }

  bool ignores_unrouted() const { return config_.text("highwater.iceberg.unrouted.records") == "ignore"; }

  static Refusal unrouted(std::string_view reason) {
    return {.reason = fmt::format(
                "{}; if no table is meant to get such records, see highwater.iceberg.unrouted.records", reason)};
  }

  // Frees an eighth of a limit, so that the sorting is rare.
  TaskResult<> limit_memory() {
    const Usage& usage = task_.usage;
    // Each commit adds a snapshot, so a tiny share would fill the table with them.
    const std::size_t limit =
        std::max(ReaderShare::fit_buffer(buffer_bytes_), std::min<std::size_t>(buffer_bytes_, 1 << 20));
    if (usage.bytes <= limit && usage.open_files < max_open_files) return {};
    for (;;) {
      std::vector<DataFiles::OpenFile> files;
      for (auto& [name, writer] : writers_)
        if (writer.files() != nullptr) writer.files()->list_open_files(files);
      // What remains are manifests, or changes.
      if (files.empty()) return commit();
      std::ranges::sort(files, std::greater(), &DataFiles::OpenFile::bytes);
      for (const DataFiles::OpenFile& file : files) {
        const bool has_too_many = usage.open_files > max_open_files / 8 * 7;
        if (!has_too_many && usage.bytes <= limit / 8 * 7) return {};
        HW_TRY(has_too_many ? file.owner->complete(file.partition) : file.owner->shrink(file.partition));
      }
      if (usage.bytes <= limit / 8 * 7) return {};
    }
  }

  TaskResult<> commit() {
    HW_TRY(failure_);
    for (auto& [name, writer] : writers_) {
      HW_TRY(writer.commit());
      HW_TRY(machine_.wait_for_row(name, std::nullopt));
    }
    due_ = Milliseconds::max();
    return {};
  }

  TaskResult<> commit_ready_tables(Reading reading) {
    bool waits = false;
    for (auto& [name, writer] : writers_) {
      HW_ASSIGN(const std::optional<std::string> lacking, writer.lacking_value());
      TaskResult<> waited = machine_.wait_for_row(name, reading == Reading::active ? lacking : std::nullopt);
      // After a replay, the row may be one that a truncate event in another task's partition removes.
      for (auto next = task_.assigned.begin(); !waited && next != task_.assigned.end(); ++next) {
        HW_ASSIGN(const bool has_forgotten, machine_.forget_truncated(next->topic, oldest_ms_));
        if (has_forgotten) waited = machine_.wait_for_row(name, std::nullopt);
      }
      HW_TRY(waited);
      if (!lacking) HW_TRY(writer.commit());
      waits = waits || lacking;
    }
    due_ = waits ? now() + Milliseconds(1000) : Milliseconds::max();
    return {};
  }

  table_copy::CopyMachine machine_;
  const Config& config_;
  TaskState task_;
  std::unique_ptr<Catalog> catalog_;
  Router router_;
  table_copy::ChangeReader reader_;
  bool is_change_mode_;
  Milliseconds interval_;
  std::size_t buffer_bytes_;
  std::map<std::string, TableWriter> writers_;
  Milliseconds due_ = Milliseconds::max();  // of the next commit
  std::int64_t oldest_ms_ = 0;              // the lowest timestamp of its records
  Milliseconds check_at_ = now() + min_check_interval;
  std::shared_ptr<const kafka::Received> last_delete_;  // of Debezium's delete events
  bool has_new_partitions_ = false;
  bool is_interrupted_ = false;      // put() has failed
  std::span<const Record> records_;  // of put()
  TopicKey topic_;                   // of the current record, like partition_
  std::int32_t partition_ = 0;
  TaskResult<> failure_;  // of close()
};

}  // namespace

std::unique_ptr<SinkTask> make_sink(const Config& config, TableSinkContext& context, std::unique_ptr<Catalog> catalog,
                                    table_copy::Clock clock) {
  return std::make_unique<IcebergSink>(config, context, std::move(catalog), std::move(clock));
}

}  // namespace highwater::connect::iceberg
