#include "connect/runtime/storage/state_log.h"

#include <fcntl.h>
#include <fmt/core.h>
#include <sys/file.h>

#include <atomic>
#include <cerrno>
#include <cstring>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <mutex>
#include <system_error>

#include "common/foundation/base/try.h"
#include "common/io/linux/paths.h"
#include "connect/runtime/storage/offset_file.h"
#include "service/topic_log/stray_records.h"

namespace highwater::connect {
namespace {

template <class T>
Result<void> outcome(const kafka::Result<T>& result) {
  return result ? Result<void>() : failure(result.error().text);
}

class TopicStateLog final : public StateLog {
 public:
  TopicStateLog(services::TopicLogOptions options, Logger log, std::string transactional_id)
      : options_(std::move(options)), logger_(std::move(log)), transactional_id_(std::move(transactional_id)) {}

  Result<void> start(OnRecord on_record) override {
    options_.on_record = [this, on_record = std::move(on_record)](const kafka::Received& record) {
      const auto applied = record.key ? on_record(*record.key, record.value, record.offset) : failure("it has no key");
      if (!applied) strays_.report(logger_, record.topic, record.partition, record.offset, applied.error().text);
    };
    auto opened = services::TopicLog::open(options_, logger_);
    if (!opened) return outcome(opened);
    log_ = std::move(*opened);
    log_->start();
    return {};
  }

  void stop() override {
    if (log_) log_->stop();
  }
  Result<void> ready() const override { return outcome(log_->ready()); }
  Result<void> health() const override { return outcome(log_->health()); }
  bool is_failure_permanent() const override { return is_failure_permanent_; }
  bool exists() const override { return log_->exists(); }
  std::uint64_t stray_records() const override { return strays_.count(); }
  Result<void> create() override { return classified(log_->create()); }
  Result<void> read_to_end() override { return classified(log_->read_to_end()); }
  void send(const LogRecord& record) override { static_cast<void>(log_->send(record)); }

  Result<void> begin_write() override {
    if (transactional_id_.empty()) return read_to_end();
    writer_.reset();
    auto writer = log_->fence(transactional_id_);
    if (writer) writer_.emplace(std::move(*writer));
    return outcome(writer);
  }

  Result<void> write(std::span<const LogRecord> records) override {
    if (transactional_id_.empty()) return classified(log_->write(records));
    if (!writer_) return failure("An earlier write to topic " + options_.topic + " failed");
    const auto written = writer_->write(records);
    if (!written) writer_.reset();
    return outcome(written);
  }

 private:
  template <class T>
  Result<void> classified(const kafka::Result<T>& result) {
    if (!result) is_failure_permanent_ = !result.error().is_transient();
    return outcome(result);
  }

  std::atomic<bool> is_failure_permanent_ = false;
  services::TopicLogOptions options_;
  Logger logger_;
  std::string transactional_id_;
  services::StrayRecords strays_;
  std::unique_ptr<services::TopicLog> log_;
  std::optional<services::FencedWriter> writer_;
};

class MemoryLog : public StateLog {
 public:
  Result<void> start(OnRecord on_record) override {
    on_record_ = std::move(on_record);
    return {};
  }

  Result<void> write(std::span<const LogRecord> records) override {
    const std::lock_guard lock(mutex_);
    if (auto saved = save(records); !saved) return saved;
    for (const LogRecord& record : records) HW_TRY(on_record_(record.key, record.value, next_offset_++));
    return {};
  }

 private:
  virtual Result<void> save(std::span<const LogRecord> /*records*/) { return {}; }

  std::mutex mutex_;
  OnRecord on_record_;
  std::int64_t next_offset_ = 0;
};

class FileLog final : public MemoryLog {
 public:
  explicit FileLog(std::string path) : path_(std::move(path)) {}

  Result<void> start(OnRecord on_record) override {
    lock_ = io::Descriptor(::open((path_ + ".lock").c_str(), O_RDWR | O_CREAT | O_CLOEXEC, 0600));
    if (!lock_.valid()) return problem(std::strerror(errno));
    if (::flock(lock_.get(), LOCK_EX | LOCK_NB) != 0) return problem("another worker uses it");
    if (std::error_code error; std::filesystem::exists(path_, error)) {
      std::ifstream file(path_, std::ios::binary);
      if (!file || !std::filesystem::is_regular_file(path_, error)) return problem("it is not a readable file");
      auto entries = parse_offset_file(std::string(std::istreambuf_iterator<char>(file), {}));
      if (!entries) return problem(entries.error().text);
      entries_ = std::move(*entries);
    }
    for (const auto& [key, value] : entries_) static_cast<void>(on_record(key, value, 0));  // others stay in the file
    return MemoryLog::start(std::move(on_record));
  }

 private:
  std::unexpected<Failure> problem(std::string_view reason) const {
    return failure(fmt::format("Cannot use the offset file {}: {}", path_, reason));
  }

  Result<void> save(std::span<const LogRecord> records) override {
    OffsetEntries entries = entries_;
    for (const auto& [key, value] : records) {
      entries.erase(key);
      if (value) entries.emplace(key, *value);
    }
    if (!io::paths::replace_file(path_, Slice::copy_of(as_bytes(format_offset_file(entries)))))
      return problem("writing failed; check its directory's permissions and free space");
    entries_ = std::move(entries);
    return {};
  }

  std::string path_;
  io::Descriptor lock_;
  OffsetEntries entries_;
};

}  // namespace

StateLogPtr make_topic_log(services::TopicLogOptions options, const Logger& log, std::string transactional_id) {
  return std::make_unique<TopicStateLog>(std::move(options), log, std::move(transactional_id));
}
StateLogPtr make_memory_log() { return std::make_unique<MemoryLog>(); }
StateLogPtr make_file_log(std::string path) { return std::make_unique<FileLog>(std::move(path)); }

}  // namespace highwater::connect
