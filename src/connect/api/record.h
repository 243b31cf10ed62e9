// A record between a connector and the converters, and the errors of processing one.
#pragma once

#include <highwater/client.h>
#include <highwater/serde/schema.h>

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "common/foundation/base/result.h"

namespace highwater::connect {

using kafka::Milliseconds;
using serde::Schema;
using serde::Type;
using serde::TypedValue;
using serde::Value;

struct Header {
  std::string key;
  TypedValue value;
};

struct Record {
  std::string topic;  // a transform may have changed it
  TypedValue key;
  TypedValue value;  // a null value is a tombstone; a source gives it no schema
  std::optional<std::int32_t> partition;
  std::optional<std::int64_t> timestamp;
  std::vector<Header> headers;
  // In a sink: the record as it was read, with its topic, partition and offset. Keeps its fetch response in memory.
  std::shared_ptr<const kafka::Received> origin;
};

struct TaskError {
  enum class Kind : std::uint8_t {
    fatal,      // the task is FAILED until someone restarts it
    retriable,  // the worker replaces the task after a back-off, and resumes from the last committed offsets
    // From SinkTask::put(): after a back-off, the same task gets the same records again, and continues where it
    // stopped. From other calls, as retriable.
    repeatable,
  };
  // Only the causes that a caller treats differently, and that no SQLSTATE tells.
  enum class Cause : std::uint8_t {
    other,
    not_captured,           // the table is not among those that the connector captures
    no_row_order,           // no key orders the table's rows for an incremental snapshot
    server_id_in_use,       // another replica of the MySQL server has the same id
    duplicate_primary_key,  // in MySQL, which has one code for all unique indexes
    schema_refused,         // by the registry, as it would be for every later record of the topic
  };
  Kind kind = Kind::fatal;
  std::string text;
  Milliseconds retry_after{0};  // the least back-off, if the other system named one
  Cause cause = Cause::other;
  std::string sql_state;  // of a statement that PostgreSQL refused

  bool is_retriable() const { return kind != Kind::fatal; }
};

template <class T = void>
using TaskResult = Result<T, TaskError>;

inline std::unexpected<TaskError> fatal(std::string text) {
  return std::unexpected(TaskError{TaskError::Kind::fatal, std::move(text)});
}
inline std::unexpected<TaskError> fatal(TaskError::Cause cause, std::string text) {
  return std::unexpected(TaskError{.text = std::move(text), .cause = cause});
}
inline std::unexpected<TaskError> retriable(std::string text) {
  return std::unexpected(TaskError{TaskError::Kind::retriable, std::move(text)});
}
inline std::unexpected<TaskError> repeatable(std::string text, Milliseconds retry_after = {}) {
  return std::unexpected(TaskError{TaskError::Kind::repeatable, std::move(text), retry_after});
}

}  // namespace highwater::connect
