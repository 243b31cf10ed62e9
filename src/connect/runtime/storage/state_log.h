// Where a worker keeps keyed state: a compacted topic or, in standalone mode, memory or a file. Thread-safe.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "common/foundation/base/result.h"
#include "service/topic_log/topic_log.h"

namespace highwater::connect {

using services::LogRecord;

class StateLog {
 public:
  // Called for one record at a time, on any thread. A failure means that the record is malformed and changed nothing.
  using OnRecord =
      std::function<Result<void>(std::string_view key, std::optional<std::string_view> value, std::int64_t offset)>;

  virtual ~StateLog() = default;
  virtual Result<void> start(OnRecord on_record) = 0;
  virtual void stop() {}
  // As in services::TopicLog.
  virtual Result<void> ready() const { return {}; }
  virtual Result<void> health() const { return {}; }
  // Whether the last create(), read_to_end() or write() that failed needs a person, as for a missing permission.
  virtual bool is_failure_permanent() const { return false; }
  virtual bool exists() const { return true; }
  virtual std::uint64_t stray_records() const { return 0; }  // that were malformed
  virtual Result<void> create() { return {}; }
  virtual Result<void> read_to_end() { return {}; }
  virtual Result<void> write(std::span<const LogRecord> records) = 0;
  // Neither waits nor reports a failure.
  virtual void send(const LogRecord& record) { static_cast<void>(write({&record, 1})); }
  // Call it before reading the state on which a write() is based, and from one thread at a time.
  virtual Result<void> begin_write() { return read_to_end(); }
};

using StateLogPtr = std::unique_ptr<StateLog>;

// With a transactional id, begin_write() fences all other writers.
StateLogPtr make_topic_log(services::TopicLogOptions options, const Logger& log, std::string transactional_id = {});
StateLogPtr make_memory_log();
// The offset file of a standalone worker, which each write() replaces atomically.
StateLogPtr make_file_log(std::string path);

}  // namespace highwater::connect
