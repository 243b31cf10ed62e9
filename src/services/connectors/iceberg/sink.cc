#include "services/connectors/iceberg/sink.h"

#include <fmt/core.h>

#include <algorithm>
#include <chrono>
#include <map>
#include <set>
#include <utility>

#include "foundation/base/try.h"
#include "http/message.h"
#include "services/connect/api/value_text.h"
#include "services/connectors/iceberg/table_writer.h"

namespace highwater::connect::iceberg {
namespace {

using Clock = std::chrono::steady_clock;

constexpr std::size_t max_open_files = 2000;  // so that a commit ends within max.poll.interval.ms

// Nothing if the field is missing or null.
std::optional<std::string> text_of_field(const Value& value, const Schema& schema, std::string_view path) {
  const std::size_t dot = path.find('.');
  for (std::size_t index = has_members(value, schema) ? value.size() : 0; index-- > 0;) {
    const Member member = member_of(value, schema, index);
    if (member.name != path.substr(0, dot) || member.value.is_null()) continue;
    if (dot != std::string_view::npos) return text_of_field(member.value, member.schema, path.substr(dot + 1));
    std::string text;
    append_java_text(text, member.value, member.schema);
    return text;
  }
  return std::nullopt;
}

class IcebergSink final : public SinkTask {
 public:
  IcebergSink(const Config& config, SinkContext& context, std::unique_ptr<Catalog> catalog)
      : config_(config),
        task_{.context = context},
        catalog_(std::move(catalog)),
        route_field_(config.text("iceberg.tables.route-field")),
        is_dynamic_(config.flag("iceberg.tables.dynamic-enabled")),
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
    for (topic_ = {}; done_ < records.size(); ++done_) {
      HW_TRY(limit_memory());
      if (records[done_].value.value.is_null()) continue;  // a tombstone has no row
      if (due_ == Clock::time_point::max()) due_ = Clock::now() + interval_;
      HW_TRY(identify_topic(*records[done_].origin));
      HW_TRY(is_dynamic_ ? route_by_name(records[done_]) : route_by_list(records[done_]));
    }
    if (Clock::now() >= due_) HW_TRY(commit());
    done_ = 0;
    is_interrupted_ = false;
    return {};
  }

  Milliseconds idle_limit() const override {
    if (due_ == Clock::time_point::max()) return Milliseconds::max();
    return std::max(Milliseconds(0), std::chrono::ceil<Milliseconds>(due_ - Clock::now()));
  }

  TaskResult<> flush(kafka::Offsets& offsets) override {
    HW_TRY(failure_);
    // A paused task gets no put(). During an outage, an error here would discard the files.
    if (!is_interrupted_ && Clock::now() >= due_) HW_TRY(commit());
    for (const auto& [name, writer] : writers_) writer.hold_back(offsets);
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
    for (const kafka::Partition& partition : removed) {
      task_.assigned.erase(partition);
      task_.marks.erase(partition);
    }
    for (auto& [name, writer] : writers_)
      if (!writer.close(removed))
        failure_ = retriable("The task has lost partitions whose records are in its open files");
  }

 private:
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
    auto marks = Marks::parse(stored.text);
    if (!marks)
      return fatal(
          fmt::format("Cannot read the mark of topic {}, partition {}: {}. Stop the connector and set its offsets",
                      partition.topic, partition.index, marks.error().text));
    if (!is_dynamic_)
      std::erase_if(marks->tables, [this](const auto& entry) { return !writers_.contains(entry.first); });
    topics[stored.topic_id] = std::move(*marks);
    return {};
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

  TaskResult<> identify_topic(const kafka::Received& record) {
    if (record.topic == topic_.name && record.partition == partition_) return {};
    const std::string name(record.topic);
    topic_ = {name, task_.context.topic_id({name, record.partition})};
    partition_ = record.partition;
    if (!topic_.id.empty()) return {};
    return retriable(fmt::format("The id of topic {} is unknown; this connector needs Kafka 2.8 or later", name));
  }

  TaskResult<> route_by_list(const Record& record) {
    const auto route =
        route_field_.empty() ? std::nullopt : text_of_field(record.value.value, record.value.schema, route_field_);
    bool is_routed = false;
    for (auto& [name, writer] : writers_) {
      if (!route_field_.empty()) {
        const std::optional<Regex>& regex = writer.options().route;
        const Result<bool> matches = route && regex ? regex->matches(*route) : false;
        if (!matches)
          return fatal(fmt::format("The route-regex of the table {} failed: {}", name, matches.error().text));
        if (!*matches) continue;
      }
      HW_ASSIGN(is_routed, writer.write(record, topic_));
      if (!is_routed)
        return fatal(
            fmt::format("The table {} does not exist; create it, or set iceberg.tables.auto-create-enabled", name));
    }
    return is_routed ? TaskResult<>()
                     : unrouted(record, fmt::format("its field {} matches no route-regex", route_field_));
  }

  TaskResult<> route_by_name(const Record& record) {
    const auto route = text_of_field(record.value.value, record.value.schema, route_field_);
    if (!route) return unrouted(record, fmt::format("its field {} is null or missing", route_field_));
    const std::string name = http::to_lower(*route);
    if (!writers_.contains(name)) {
      if (const auto valid = check_table_name(name); !valid) return unrouted(record, valid.error().text);
      HW_TRY(make_room_for(name));
    }
    HW_ASSIGN(const bool exists, writer_of(name).write(record, topic_));
    return exists ? TaskResult<>() : unrouted(record, fmt::format("the table {} does not exist", name));
  }

  TaskResult<> unrouted(const Record& record, std::string_view reason) {
    if (config_.text("highwater.iceberg.unrouted.records") == "ignore") return {};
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
      // What remains are manifests.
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

  const Config& config_;
  TaskState task_;
  std::unique_ptr<Catalog> catalog_;
  std::string route_field_;
  bool is_dynamic_;
  Milliseconds interval_;
  std::size_t buffer_bytes_;
  std::map<std::string, TableWriter> writers_;
  Clock::time_point due_ = Clock::time_point::max();  // of the next commit
  bool has_new_partitions_ = false;
  bool is_interrupted_ = false;  // put() has failed, and continues with the record at done_
  bool had_records_ = false;
  std::size_t done_ = 0;
  TopicKey topic_;  // of the current record, like partition_
  std::int32_t partition_ = 0;
  TaskResult<> failure_;  // of close()
};

}  // namespace

std::unique_ptr<SinkTask> make_sink(const Config& config, SinkContext& context, std::unique_ptr<Catalog> catalog) {
  return std::make_unique<IcebergSink>(config, context, std::move(catalog));
}

}  // namespace highwater::connect::iceberg
