#include "connect/connectors/files/writer/file_sink.h"

#include <fmt/core.h>

#include <algorithm>
#include <chrono>
#include <map>

#include "common/foundation/base/reader_share.h"
#include "common/foundation/base/try.h"
#include "common/http/message.h"
#include "connect/connectors/files/writer/commit_log.h"
#include "connect/connectors/files/writer/existing_files.h"
#include "connect/connectors/files/writer/file_encoder.h"
#include "connect/connectors/files/writer/partitioner.h"
#include "serde/datetime/calendar.h"

namespace highwater::connect::storage {
namespace {

constexpr std::size_t max_open_files = 1000;  // of a Kafka partition
constexpr std::size_t buffered_parts = 4;     // of a task, but at least:
constexpr std::size_t min_buffer_bytes = 64 << 20;

struct OpenFile {
  FileEncoder encoder;
  Upload upload;
  std::string stem;  // the path up to the first offset
  std::int64_t last_offset = 0;
};

struct PartitionFiles {
  CommitLog log;
  std::map<std::string, OpenFile> files;  // by directory
  kafka::Position next;                   // without an id until the topic's is adopted
  bool has_commit = false;                // also of an earlier task
  std::int64_t checked_put = 0;           // the last put() whose topic id was compared with `next`
  LastFile existing = {};                 // of another sink, if this one has found no commit
  // Of the open files:
  std::int64_t records = 0;
  std::size_t memory_bytes = 0;
  std::int64_t first_offset = 0;
  std::int64_t first_time_ms = 0;
  std::int64_t due_ms = INT64_MAX;
};

class FileSink final : public SinkTask {
 public:
  FileSink(Config config, SinkContext& context, std::unique_ptr<Store> store, const FileSinkOptions& options)
      : config_(std::move(config)),
        context_(context),
        store_(std::move(store)),
        options_(options),
        partitioner_(config_),
        format_(config_),
        root_(root_directory(config_).empty() ? "" : root_directory(config_) + "/"),
        flush_size_(config_.integer("flush.size")),
        rotate_ms_(config_.integer("rotate.interval.ms")) {}

  ~FileSink() override {
    for (auto& [name, partition] : partitions_) discard(partition);
  }

  TaskResult<> open(const kafka::Partitions& added) override {
    std::map<std::string, std::set<std::int32_t>> without_commit;
    for (const kafka::Partition& name : added) {
      CommitLog log(*store_, fmt::format("{}_commits/{}/{}/{}", root_, escape_name(context_.connector_name()),
                                         name.topic, name.index));
      HW_ASSIGN(const std::optional<kafka::Position> stored, log.recover());
      if (stored) context_.seek(name, *stored);
      if (!stored && options_.names_last_offset) without_commit[name.topic].insert(name.index);
      partitions_.insert_or_assign(name, PartitionFiles{.log = std::move(log),
                                                        .next = stored.value_or(kafka::Position()),
                                                        .has_commit = stored.has_value()});
    }
    for (const auto& [topic, indexes] : without_commit) HW_TRY(continue_after_files(topic, indexes));
    return {};
  }

  TaskResult<> put(std::span<Record> records) override {
    const std::int64_t now_ms = wall_clock_ms();
    ++puts_;
    for (auto& [name, partition] : partitions_) {
      if (partition.has_commit && partition.next.topic_id.empty()) HW_TRY(adopt_topic_id(name, partition));
      if (now_ms >= partition.due_ms) HW_TRY(commit(partition));
    }
    for (const Record& record : records) HW_TRY(write(record, now_ms));
    return limit_memory();
  }

  Milliseconds idle_limit() const override {
    std::int64_t due_ms = INT64_MAX;
    for (const auto& [name, partition] : partitions_) due_ms = std::min(due_ms, partition.due_ms);
    return due_ms == INT64_MAX ? Milliseconds::max()
                               : Milliseconds(std::max<std::int64_t>(0, due_ms - wall_clock_ms()));
  }

  TaskResult<> drain(const kafka::Partition& name) override {
    const auto found = partitions_.find(name);
    return found != partitions_.end() && found->second.records > 0 ? commit(found->second) : TaskResult<>();
  }

  TaskResult<> flush(kafka::Offsets& offsets) override {
    for (auto& [name, offset] : offsets) {
      const auto found = partitions_.find(name);
      if (found != partitions_.end() && found->second.records > 0) offset = found->second.first_offset;
    }
    return {};
  }

  void close(const kafka::Partitions& removed) override {
    for (const kafka::Partition& name : removed)
      if (auto node = partitions_.extract(name)) discard(node.mapped());
  }

 private:
  TaskResult<> continue_after_files(const std::string& topic, const std::set<std::int32_t>& indexes) {
    const FileSearch search{root_ + escape_name(topic),
                            topic,
                            indexes,
                            config_.text("file.delim"),
                            std::string(format_.extension()),
                            config_.text("partitioner.class").ends_with(".DefaultPartitioner")};
    HW_ASSIGN(const auto ends, find_file_ends(*store_, search));
    for (const auto& [index, file] : ends) {
      context_.log().warn(
          "For {}-{}, the sink skips the records before offset {}, because existing files cover them; the last such "
          "file is {}",
          topic, index, file.end, file.path);
      partitions_.at({topic, index}).existing = file;
    }
    return {};
  }

  // Names do not tell which topic of that name the files are from, but they cannot hold a later record.
  static TaskResult<> check_skipped(const kafka::Received& record, const LastFile& file) {
    constexpr std::int64_t clock_skew_ms = 10'000;
    if (std::max<std::int64_t>(record.timestamp, 0) - clock_skew_ms <= file.modified_ms) return {};
    return fatal(fmt::format(
        "Offset {} of {}-{} is newer than the existing file {}, by the record's timestamp, so the files may lack the "
        "record although their names cover its offset. If the topic was recreated, choose another topics.dir. If the "
        "existing files already contain this record, stop the connector and reset its group to offset {}",
        record.offset, record.topic, record.partition, file.path, file.end));
  }

  // The commits of earlier releases have none.
  TaskResult<> adopt_topic_id(const kafka::Partition& name, PartitionFiles& partition) {
    partition.next.topic_id = context_.topic_id(name);
    return partition.next.topic_id.empty() ? TaskResult<>() : commit(partition);
  }

  // Files are named by offsets, so those of another topic with the same name would replace them.
  TaskResult<> check_position(const kafka::Partition& name, PartitionFiles& partition, std::int64_t offset) {
    const std::string id = context_.topic_id(name);
    const bool has_files = partition.has_commit || partition.records > 0;
    if (has_files && !id.empty() && !partition.next.topic_id.empty() && id != partition.next.topic_id) {
      return fatal(fmt::format(
          "Topic {} was recreated, and its files would replace those of the earlier topic. To continue, choose another "
          "topics.dir, or move the earlier files away and delete {}",
          name.topic, partition.log.directory()));
    }
    if (offset < partition.next.offset) {
      return fatal(
          fmt::format("{}-{} is at offset {}, but its files end at {}, so existing files could be overwritten; to "
                      "continue, choose another topics.dir",
                      name.topic, name.index, offset, partition.next.offset));
    }
    partition.next.topic_id = id;
    return {};
  }

  TaskResult<> write(const Record& record, std::int64_t now_ms) {
    const kafka::Received& origin = *record.origin;
    const auto found = partitions_.find({std::string(origin.topic), origin.partition});
    if (found == partitions_.end()) return retriable("received a record of a partition that is not open");
    PartitionFiles& partition = found->second;
    if (origin.offset < partition.existing.end) return check_skipped(origin, partition.existing);
    if (std::exchange(partition.checked_put, puts_) != puts_)
      HW_TRY(check_position(found->first, partition, origin.offset));
    if (record.value.value.is_null()) {
      if (config_.text("behavior.on.null.values") == "ignore") return {};
      return context_.reject(record, "the value is null; see behavior.on.null.values");
    }
    const auto time_ms = partitioner_.uses_time() || rotate_ms_ > 0 ? partitioner_.time_of(record, now_ms) : now_ms;
    if (!time_ms) return context_.reject(record, time_ms.error().text);
    const auto directory = directory_of(record, *time_ms);
    if (!directory) return context_.reject(record, directory.error().text);
    if (needs_commit_before(partition, record, *directory, *time_ms)) {
      if (auto committed = commit(partition); !committed) return committed;
    }

    const auto file = encode(partition, record, *directory);
    if (!file) return context_.reject(record, file.error().text);
    if (partition.records++ == 0) {
      partition.first_offset = origin.offset;
      partition.first_time_ms = *time_ms;
      partition.due_ms = next_rotation(now_ms);
    }
    partition.next.offset = origin.offset + 1;
    if (auto stored = store_parts(partition, **file, options_.part_bytes); !stored) return stored;
    const bool is_full = (*file)->upload.parts.size() >= Store::max_parts - 100;  // the rest is for one large record
    return partition.records >= flush_size_ || is_full ? commit(partition) : TaskResult<>();
  }

  Result<std::string> directory_of(const Record& record, std::int64_t time_ms) const {
    HW_ASSIGN(auto below, partitioner_.directory_of(record, time_ms));
    return fmt::format("{}{}/{}", root_, escape_name(record.topic), below);
  }

  bool needs_commit_before(const PartitionFiles& partition, const Record& record, const std::string& directory,
                           std::int64_t time_ms) const {
    if (partition.records == 0) return false;
    if (rotate_ms_ > 0 && time_ms - partition.first_time_ms >= rotate_ms_) return true;
    const auto file = partition.files.find(directory);
    if (file == partition.files.end()) return partition.files.size() >= max_open_files;
    return !file->second.encoder.accepts(record.value.schema);
  }

  Result<OpenFile*> encode(PartitionFiles& partition, const Record& record, const std::string& directory) {
    auto found = partition.files.find(directory);
    const bool is_new = found == partition.files.end();
    if (is_new) {
      HW_ASSIGN(auto file, open_file(record, directory));
      found = partition.files.emplace(directory, std::move(file)).first;
    }
    FileEncoder& encoder = found->second.encoder;
    const std::size_t before = is_new ? 0 : encoder.memory_bytes();
    if (const auto appended = encoder.append(record.value); !appended) {
      if (is_new) partition.files.erase(found);
      return std::unexpected(appended.error());
    }
    partition.memory_bytes += encoder.memory_bytes() - before;
    found->second.last_offset = record.origin->offset;
    return &found->second;
  }

  Result<OpenFile> open_file(const Record& record, const std::string& directory) const {
    HW_ASSIGN(auto encoder, FileEncoder::create(format_, record.value.schema));
    const kafka::Received& origin = *record.origin;
    OpenFile file{.encoder = std::move(encoder)};
    file.stem = fmt::format("{}/{}{}{}{}", directory, origin.topic, config_.text("file.delim"), origin.partition,
                            offset_suffix(origin.offset));
    file.upload.path = path_of(file, INT64_MAX);
    const auto is_long = [](std::string_view name) { return name.size() > Store::max_name_bytes; };
    if (file.upload.path.size() > Store::max_path_bytes ||
        std::ranges::any_of(http::split_list(file.upload.path, '/'), is_long)) {
      return failure(fmt::format("the file's path would exceed {} bytes, or one of its segments would exceed {} bytes",
                                 Store::max_path_bytes, Store::max_name_bytes));
    }
    return file;
  }

  std::string offset_suffix(std::int64_t offset) const {
    return fmt::format("{}{:0{}}", config_.text("file.delim"), offset,
                       config_.integer("filename.offset.zero.pad.width"));
  }

  std::string path_of(const OpenFile& file, std::int64_t last_offset) const {
    return fmt::format("{}{}.{}", file.stem, options_.names_last_offset ? offset_suffix(last_offset) : "",
                       format_.extension());
  }

  std::int64_t next_rotation(std::int64_t now_ms) const {
    std::int64_t due_ms = INT64_MAX;
    if (const std::int64_t interval = config_.integer("rotate.schedule.interval.ms"); interval > 0) {
      const std::int64_t of_day = datetime::floor_mod(partitioner_.zone().to_local(now_ms), datetime::ms_per_day);
      due_ms = now_ms + std::min(interval - (of_day % interval), datetime::ms_per_day - of_day);
    }
    if (rotate_ms_ > 0 && config_.text("timestamp.extractor") == "Wallclock" && rotate_ms_ < due_ms - now_ms)
      due_ms = now_ms + rotate_ms_;
    return due_ms;
  }

  // While at least `min_bytes` are ready.
  TaskResult<> store_parts(PartitionFiles& partition, OpenFile& file, std::size_t min_bytes) {
    std::string& output = file.encoder.output();
    while (output.size() >= min_bytes) {
      const std::string_view part = std::string_view(output).substr(0, options_.part_bytes);
      if (auto stored = store_->append(file.upload, part, partition.log.staging()); !stored) return stored;
      partition.memory_bytes -= std::min(partition.memory_bytes, part.size());
      output = output.substr(part.size());  // releases the memory
    }
    return {};
  }

  TaskResult<> commit(PartitionFiles& partition) {
    std::vector<Upload> uploads;
    for (auto& [directory, file] : partition.files) {
      file.encoder.finish();
      file.upload.path = path_of(file, file.last_offset);
      if (auto stored = store_parts(partition, file, 1); !stored) return stored;
      uploads.push_back(file.upload);
    }
    partition.files.clear();
    if (auto done = partition.log.commit(uploads, partition.first_offset, partition.next); !done) return done;
    partition.has_commit = true;
    partition.records = 0;
    partition.memory_bytes = 0;
    partition.due_ms = INT64_MAX;
    context_.request_commit();
    return {};
  }

  TaskResult<> limit_memory() {
    const std::size_t limit = ReaderShare::fit_buffer(std::max(min_buffer_bytes, buffered_parts * options_.part_bytes));
    for (;;) {
      std::size_t total = 0;
      PartitionFiles* largest = nullptr;
      for (auto& [name, partition] : partitions_) {
        total += partition.memory_bytes;
        if (largest == nullptr || partition.memory_bytes > largest->memory_bytes) largest = &partition;
      }
      if (largest == nullptr || total <= limit) return {};
      if (auto committed = commit(*largest); !committed) return committed;
    }
  }

  void discard(const PartitionFiles& partition) {
    for (const auto& [directory, file] : partition.files)
      if (!file.upload.id.empty()) store_->discard(file.upload);
  }

  Config config_;
  SinkContext& context_;
  std::unique_ptr<Store> store_;
  FileSinkOptions options_;
  Partitioner partitioner_;
  FileFormat format_;
  std::string root_;
  std::int64_t flush_size_;
  std::int64_t rotate_ms_;
  std::int64_t puts_ = 0;
  std::map<kafka::Partition, PartitionFiles> partitions_;
};

}  // namespace

std::unique_ptr<SinkTask> make_file_sink(const Config& config, SinkContext& context, std::unique_ptr<Store> store,
                                         const FileSinkOptions& options) {
  return std::make_unique<FileSink>(config, context, std::move(store), options);
}

}  // namespace highwater::connect::storage
