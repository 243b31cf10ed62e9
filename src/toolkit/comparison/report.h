// The options, the output and the exit status of the commands that compare a copy with its source.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "common/foundation/base/time.h"
#include "toolkit/command/rows.h"
#include "toolkit/framework/arguments.h"
#include "toolkit/framework/refusal.h"

namespace highwater::tools::comparison {

inline constexpr ArgumentRule topic_rule{"--topic", "-t", Takes::text, Need::none, "Only this topic; can be repeated."};
inline constexpr ArgumentRule content_rule{"--content", "", Takes::nothing, Need::none,
                                           "Also download the remote segments and check their content."};
inline constexpr ArgumentRule rate_rule{"--rate", "", Takes::long_integer, Need::none,
                                        "Maximum read rate of --content, in bytes per second (default: 33554432)."};

// Spaces out reads. Time in which nothing was read is not made up for.
class RateLimit {
 public:
  // Nothing without --content.
  static Outcome<std::optional<RateLimit>> of(const Arguments& arguments);
  // For a command that always reads the content.
  static Outcome<RateLimit> always(const Arguments& arguments);

  // For bytes that were read from `began` on. Returns when the next read may begin.
  Instant after(std::uint64_t bytes, Instant began);

 private:
  explicit RateLimit(std::int64_t bytes_per_second) : bytes_per_second_(bytes_per_second) {}

  std::int64_t bytes_per_second_;
  Instant next_;
};

// A difference outweighs what is unknown.
enum class Verdict : std::uint8_t { equal, unknown, different };

// One partition, or what corresponds to it.
struct Part {
  static constexpr std::size_t findings_max = 20;

  std::string name;
  Verdict verdict = Verdict::equal;
  std::uint64_t checked = 0;        // segments, ranges or rows
  std::optional<std::int64_t> lag;  // offsets that the copy has yet to get; no difference
  std::vector<std::string> findings;
  std::size_t more_findings = 0;

  void add(Verdict found, std::string finding);
};

// Returns the exit status: 0 if all parts are equal, otherwise 1.
int report(const std::vector<Part>& parts, Output output);

}  // namespace highwater::tools::comparison
