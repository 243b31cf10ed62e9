// A truncate event has no key, so Kafka does not order it against the records of other partitions. A source's runner
// tells the sinks that order in a header; see docs/dev/formats/origins.md.
#pragma once

#include <highwater/runtime.h>

#include <cstdint>
#include <optional>
#include <string>

#include "connect/api/record.h"

namespace highwater::connect {

// SCHEMA.TABLE or DATABASE.TABLE from the source block; any_table for a record that is no change event.
std::string table_of_event(const Record& record);

// The batch stays, so an outage of Kafka does not replace the task.
std::unexpected<TaskError> lookup_error(const std::string& topic, const kafka::Error& error);

class TruncateEvents {
 public:
  enum class Kind : std::uint8_t { none, truncate, reread_end };
  // Of a record before its transforms.
  static Kind kind_of(const Record& record);

  // Both outlive it.
  TruncateEvents(const kafka::Config& producer_config, const kafka::Runtime& runtime)
      : config_(producer_config), runtime_(runtime) {}

  // Waits up to `limit` until Kafka has the records that precede this one, and adds the header to a truncate event.
  // Returns the topic's number of partitions, or nothing if the call must be repeated.
  TaskResult<std::optional<std::int32_t>> prepare(Record& record, Kind kind, kafka::Producer& producer,
                                                  Milliseconds limit);

 private:
  // Without id and partitions if the topic does not exist yet.
  TaskResult<kafka::TopicFacts> describe(const std::string& topic);

  const kafka::Config& config_;
  const kafka::Runtime& runtime_;
  std::optional<kafka::Admin> admin_;
};

}  // namespace highwater::connect
