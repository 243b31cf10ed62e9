// Which records a topic refuses. A broker refuses a whole batch, and that ends a transaction, so a single record can be
// skipped or named only before it is sent. Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "common/protocol/records/batch_view.h"
#include "streams/state/encoding.h"

namespace highwater::streams {

struct TopicLimits {
  std::int64_t batch_bytes = max_time;
  std::int64_t past_ms = max_time;
  std::int64_t future_ms = max_time;
  bool needs_key = false;
  std::int64_t retention_ms = max_time;  // it takes older records, and then deletes them

  static std::vector<std::string> setting_names();
  static TopicLimits of(const kafka::Settings& settings);
  // `codec` is the producer's.
  std::optional<Error> refusal(const kafka::Record& record, std::int64_t wall_clock, records::Codec codec) const;

  bool operator==(const TopicLimits&) const = default;
};

}  // namespace highwater::streams
