// How the copying of one partition stands, for reports. Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "mirror/copier/batch_rewriter.h"
#include "mirror/machine/checkpoint.h"

namespace highwater::mirror {

struct Progress : Checkpoint {
  enum class State : std::uint8_t { waiting, copying, paused, failed, ended };

  State state = State::waiting;
  std::string obstacle;        // why it waits
  Offset log_start = 0;        // of the copy
  std::int64_t target_ms = 0;  // when the target last confirmed that it has the copy up to `point`
  std::int64_t last_timestamp = records::no_timestamp;

  // Nothing while the source's end is not known.
  std::optional<std::int64_t> lag(std::int64_t now_ms) const;
  std::optional<std::int64_t> lag_ms(std::int64_t now_ms) const;
};

// An entry of mirror.accept.loss.
std::string acceptance_of(std::string_view topic, std::int32_t partition, const Fault& fault);
// The cause and the ways to go on.
std::string describe_fault(std::string_view topic, std::int32_t partition, const Checkpoint& checkpoint);

}  // namespace highwater::mirror
