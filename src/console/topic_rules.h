// What a topic's settings ask of a record, so that an import or a copy can refuse it before the broker does.
#pragma once

#include <highwater/client.h>

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "console/api.h"

namespace highwater::console {

struct TopicRules {
  // As the caller. If the settings cannot be read, the rules allow every record, and `warnings` says why.
  static TopicRules read(const Call& call, const std::string& topic);

  // For an uncompressed record in a batch of its own. An error has the code that the broker would use.
  kafka::Result<void> check(const kafka::Record& record, std::int64_t now_ms) const;
  kafka::Result<void> check_keeps_timestamps() const;

  std::string topic;
  std::vector<std::string> warnings = {};
  std::string mirror = {};  // the only writer, if there is one
  bool is_compacted = false;
  bool replaces_timestamps = false;
  std::int64_t batch_bytes_max = INT64_MAX;
  std::int64_t before_ms_max = INT64_MAX;
  std::int64_t after_ms_max = INT64_MAX;
  std::optional<std::int64_t> retention_ms = {};  // if records are deleted by their age
  // By RecordPart: the class name of the subject name strategy, if the broker validates schema ids.
  std::array<std::optional<std::string>, 2> validation = {};
  std::string validation_context = {};  // such as ".team"; empty if the registry chooses
};

kafka::Error broken_rule(api::ErrorCode code, std::string text);

}  // namespace highwater::console
