// Regular expressions of subscriptions, matched against the names of all topics in linear time (RE2, as Kafka since
// KIP-848). A pure function that a worker runs: bytes in, names out.
#pragma once

#include <functional>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "common/machines/metadata/image.h"

namespace highwater::group {

// Whether a client may describe a topic. Runs on any thread. Empty: every topic is visible.
using TopicVisibility = std::function<bool(const metadata::MetadataImage&, std::string_view topic)>;

struct PatternJob {
  std::string group;
  std::vector<std::string> patterns;
  metadata::ImageHandle image;
  TopicVisibility is_visible = {};  // for the member whose request started the job
};

struct PatternResult {
  std::string group;
  Offset image_offset = no_offset;                      // of the image that was looked at
  std::map<std::string, std::set<std::string>> topics;  // by pattern
};

// The longest pattern that is accepted, in bytes.
inline constexpr std::size_t pattern_bytes_max = 32 << 10;

// In Kafka's words, as part of a sentence; empty: the pattern is valid.
std::string problem_of_pattern(const std::string& pattern);
PatternResult resolve(const PatternJob& job);

}  // namespace highwater::group
