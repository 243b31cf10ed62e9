// A record between a connector and the converters.
#pragma once

#include <highwater/client.h>
#include <highwater/serde/schema.h>

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "connect/api/results.h"

namespace highwater::connect {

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

inline kafka::Partitions partitions_of_topic(const std::string& topic, std::int64_t count) {
  kafka::Partitions partitions;
  for (std::int32_t index = 0; index < count; ++index) partitions.insert({topic, index});
  return partitions;
}

}  // namespace highwater::connect
