#include "connect/connectors/iceberg/sink/sink.h"

#include <fmt/core.h>

#include <algorithm>
#include <chrono>
#include <map>
#include <set>
#include <utility>

#include "common/foundation/base/try.h"
#include "connect/api/change_headers.h"
#include "connect/connectors/iceberg/sink/routing.h"
#include "connect/connectors/iceberg/sink/row_remover.h"
#include "connect/connectors/iceberg/sink/table_writer.h"

namespace highwater::connect::iceberg {
namespace {

using Clock = std::chrono::steady_clock;

constexpr std::size_t max_open_files = 2000;  // so that a commit ends within max.poll.interval.ms
constexpr Milliseconds min_check_interval{60'000};

class IcebergSink final : public SinkTask, private origins::RemovalTargets {
 public:
  IcebergSink(const Config& config, TableSinkContext& context, std::unique_ptr<Catalog> catalog,
              origins::Removals::Clock clock)
      : config_(config),
        task_{.context = context, .removals = {context, *this, std::move(clock)}},
        catalog_(std::move(catalog)),
        router_(config),
        is_change_mode_(is_change_mode(config)),
        applies_truncates_(is_change_mode_ && !ChangeOptions::of(config).skips_truncates),
        interval_(config.integer("iceberg.control.commit.interval-ms")),
        buffer_bytes_(static_cast<std::size_t>(config.integer("highwater.iceberg.buffer.bytes"))) {
    for (const std::string& name : config.list("iceberg.tables")) writer_of(name);
  }

  TaskResult<> open(const kafka::Partitions& added) override {
    task_.assigned.insert(added.begin(), added.end());
    for (auto& [name, writer] : writers_) writer.mark_outdated();
    has_new_partitions_ = true;
    return {};
  }

  TaskResult<> put(std::span<Record> records) override {
    HW_TRY(failure_);
    // A call without records is not repeated.
    if (!std::exchange(is_interrupted_, true) || !had_records_) ++task_.batch;
    had_records_ = !records.empty();
    // Also without records, to find a rollback, a restore or a wrong setting.
    if (has_new_partitions_) HW_TRY(check_tables());
    has_new_partitions_ = false;
    catalog_->keep_alive();
    if (is_change_mode_ && Clock::now() >= check_at_) HW_TRY(check_deletes());
    for (topic_ = {}; done_ < records.size(); ++done_) {
      HW_TRY(limit_memory());
      task_.unwritten = records.subspan(done_);
      if (applies_truncates_) task_.removals.add_reread_end(records[done_]);
      if (!is_change_mode_) HW_TRY(check_flattened(records[done_]));
      if (is_skipped(records[done_])) continue;
      if (due_ == Clock::time_point::max()) due_ = Clock::now() + interval_;
      HW_TRY(identify_topic(*records[done_].origin));
      HW_TRY(write(records[done_]));
    }
    if (applies_truncates_) {
      for (const Record& record : task_.context.dropped_events()) task_.removals.add_reread_end(record);
      HW_TRY(task_.removals.gaps().check_dropped_truncates());
    }
    HW_TRY(task_.removals.run());
    if (Clock::now() >= due_) HW_TRY(commit_ready_tables());
    done_ = 0;
    is_interrupted_ = false;
    return {};
  }

  Milliseconds idle_limit() const override {
    const Clock::time_point next = is_change_mode_ ? std::min(due_, check_at_) : due_;
    const Milliseconds limit = std::min(catalog_->idle_limit(), task_.removals.idle_limit());
    if (next == Clock::time_point::max()) return limit;
    return std::clamp(std::chrono::ceil<Milliseconds>(next - Clock::now()), Milliseconds(0), limit);
  }

  TaskResult<> flush(kafka::Offsets& offsets) override {
    HW_TRY(failure_);
    // A paused task gets no put(). During an outage, an error here would discard the files.
    if (!is_interrupted_ && Clock::now() >= due_) HW_TRY(commit_ready_tables());
    catalog_->keep_alive();
    for (const auto& [name, writer] : writers_) writer.hold_back(offsets);
    task_.removals.hold_back(offsets);
    return {};
  }

  std::string mark(const kafka::Partition& partition, const std::string& topic_id) const override {
    const auto topics = task_.marks.find(partition);
    if (topics == task_.marks.end()) return {};
    const auto found = topics->second.find(topic_id);
    return found != topics->second.end() ? found->second.text() : std::string();
  }

  TaskResult<> drain(const kafka::Partition& /*partition*/) override { return commit(); }
  TaskResult<> prepare_close() override { return commit(); }

  void close(const kafka::Partitions& removed) override {
    task_.removals.close(removed);
    for (const kafka::Partition& partition : removed) {
      task_.assigned.erase(partition);
      task_.marks.erase(partition);
    }
    for (auto& [name, writer] : writers_)
      if (!writer.close(removed))
        failure_ = retriable("The task has lost partitions whose records are in its open files");
  }

 private:
  std::vector<std::string> tables_of(const Record& truncate) override {
    const auto change = read_change(truncate, ChangeOptions::of(config_));
    const auto route = router_.route(truncate);
    return change && change->operation == Operation::truncate && route ? (*route)->tables : std::vector<std::string>();
  }

  std::unique_ptr<origins::RemovalTarget> open_target(const std::string& table, const Record& truncate,
                                                      std::span<const std::int64_t> /*boundary*/) override {
    return open_row_remover(table, truncate, config_, [this, table]() -> TableWriter& { return writer_of(table); });
  }

  TableWriter& writer_of(const std::string& name) {
    const auto found = writers_.find(name);
    if (found != writers_.end()) return found->second;
    return writers_.try_emplace(name, catalog_->table(name), TableOptions::of(config_, name), task_).first->second;
  }

  TaskResult<> make_room_for(const std::string& name) {
    if (writers_.size() < max_tables || writers_.contains(name)) return {};
    for (auto& [other, writer] : writers_) HW_TRY(writer.commit());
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
          fmt::format("Cannot read the mark of topic {}, partition {}: {}. Stop the connector and set its offsets",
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
      writer.mark_outdated();
      HW_TRY(writer.refresh());
    }
    check_at_ = Clock::now() + std::max(interval_, min_check_interval);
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

  // Its row would look like an insert.
  TaskResult<> check_flattened(const Record& record) {
    if (origins::header_text(record, operation_header).empty()) return {};
    return task_.removals.gaps().report_surplus(std::string(record.origin->topic), origins::origin_of(record).name,
                                                "some were updated or deleted");
  }

  // Tombstones name no table. Those that follow a delete event need none.
  bool is_skipped(const Record& record) const {
    if (origins::is_for_other_sink(record, task_.context.connector_name())) return true;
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

  TaskResult<> write(const Record& record) {
    const auto route = router_.route(record);
    if (!route) return fatal(route.error().text);
    if ((*route)->tables.empty() && record.value.value.is_null()) {
      return fatal(
          fmt::format("A tombstone of topic {} deletes a row, but has no route-field. Use DebeziumTransform, or "
                      "delete.tombstone.handling.mode=rewrite with iceberg.tables.cdc-field=__deleted",
                      record.origin->topic));
    }
    if ((*route)->tables.empty()) return unrouted(record, (*route)->reason);
    for (const std::string& name : (*route)->tables) {
      HW_TRY(make_room_for(name));
      HW_ASSIGN(const bool exists, writer_of(name).write(record, topic_));
      if (exists) continue;
      if (router_.is_dynamic() && (!was_written(name) || ignores_unrouted()))
        return unrouted(record, fmt::format("the table {} does not exist", name));
      return fatal(
          fmt::format("The table {} does not exist; create it, or set iceberg.tables.auto-create-enabled", name));
    }
    if (is_change_mode_ && router_.reads_values() && cdc::operation_code(record.value) == 'd')
      last_delete_ = record.origin;
    return {};
  }

  // If such a table is missing, the fault is not the record's.
  bool was_written(const std::string& table) const {
    for (const auto& [partition, topics] : task_.marks)
      for (const auto& [id, marks] : topics)
        if (marks.tables.contains(table) && !marks.tables.at(table).is_former) return true;
    return false;
  }

  bool ignores_unrouted() const { return config_.text("highwater.iceberg.unrouted.records") == "ignore"; }

  TaskResult<> unrouted(const Record& record, std::string_view reason) {
    if (ignores_unrouted()) return {};
    return task_.context.reject(record, fmt::format("{}; see highwater.iceberg.unrouted.records", reason));
  }

  // Frees an eighth of a limit, so that the sorting is rare.
  TaskResult<> limit_memory() {
    const Usage& usage = task_.usage;
    if (usage.bytes <= buffer_bytes_ && usage.open_files < max_open_files) return {};
    for (;;) {
      std::vector<DataFiles::OpenFile> files;
      for (auto& [name, writer] : writers_)
        if (writer.files() != nullptr) writer.files()->list_open_files(files);
      // What remains are manifests, or changes.
      if (files.empty()) return commit();
      std::ranges::sort(files, std::greater(), &DataFiles::OpenFile::bytes);
      for (const DataFiles::OpenFile& file : files) {
        const bool has_too_many = usage.open_files > max_open_files / 8 * 7;
        if (!has_too_many && usage.bytes <= buffer_bytes_ / 8 * 7) return {};
        HW_TRY(has_too_many ? file.owner->complete(file.partition) : file.owner->shrink(file.partition));
      }
      if (usage.bytes <= buffer_bytes_ / 8 * 7) return {};
    }
  }

  TaskResult<> commit() {
    HW_TRY(failure_);
    for (auto& [name, writer] : writers_) HW_TRY(writer.commit());
    due_ = Clock::time_point::max();
    return {};
  }

  TaskResult<> commit_ready_tables() {
    bool waits = false;
    for (auto& [name, writer] : writers_) {
      HW_ASSIGN(const bool is_ready, writer.can_commit());
      if (is_ready) HW_TRY(writer.commit());
      waits = waits || !is_ready;
    }
    due_ = waits ? Clock::now() + Milliseconds(1000) : Clock::time_point::max();
    return {};
  }

  const Config& config_;
  TaskState task_;
  std::unique_ptr<Catalog> catalog_;
  Router router_;
  bool is_change_mode_;
  bool applies_truncates_;
  Milliseconds interval_;
  std::size_t buffer_bytes_;
  std::map<std::string, TableWriter> writers_;
  Clock::time_point due_ = Clock::time_point::max();  // of the next commit
  Clock::time_point check_at_ = Clock::now() + min_check_interval;
  std::shared_ptr<const kafka::Received> last_delete_;  // of Debezium's delete events
  bool has_new_partitions_ = false;
  bool is_interrupted_ = false;  // put() has failed, and continues with the record at done_
  bool had_records_ = false;
  std::size_t done_ = 0;
  TopicKey topic_;  // of the current record, like partition_
  std::int32_t partition_ = 0;
  TaskResult<> failure_;  // of close()
};

}  // namespace

std::unique_ptr<SinkTask> make_sink(const Config& config, TableSinkContext& context, std::unique_ptr<Catalog> catalog,
                                    origins::Removals::Clock clock) {
  return std::make_unique<IcebergSink>(config, context, std::move(catalog), std::move(clock));
}

}  // namespace highwater::connect::iceberg
