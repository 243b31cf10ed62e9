// The keys of a mirror that keeps offsets, parsed.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "mirror/clusters/filters.h"

namespace highwater::connect::offset_mirror {

enum class Wanted : std::uint8_t { mirror, pause, promote, failover };

using Ends = std::map<std::string, std::vector<std::int64_t>>;  // by topic and partition

struct Options {
  // Rejects what it cannot parse.
  explicit Options(Config& config);

  // What mirror.state asks of the topic.
  Wanted wanted_of(const std::string& topic) const;

  mirroring::NameFilter topics;
  Wanted wanted = Wanted::mirror;
  std::vector<Regex> wanted_topics;  // empty: all
  Wanted wanted_of_others = Wanted::mirror;
  std::string request;
  std::int64_t start = 0;  // as in ListOffsets
  std::set<std::string> accepted_losses;
  Ends continue_at;
};

std::vector<ConfigKey> mirror_keys();
void validate_mirror(Config& config);

}  // namespace highwater::connect::offset_mirror
