// Which partitions --topic, --partitions, --topic-partitions and --exclude-internal-topics mean.
#pragma once

#include <cstdint>
#include <set>
#include <string_view>
#include <vector>

#include "toolkit/framework/options.h"
#include "toolkit/queries/catalog.h"
#include "toolkit/queries/topic_filter.h"

namespace highwater::tools {

class PartitionPatterns {
 public:
  static Outcome<PartitionPatterns> read(const Options& options);

  Outcome<PartitionNames> choose(const Catalog& catalog) const;

 private:
  struct Pattern {
    TopicFilter topics;
    std::int32_t from = 0;
    std::int32_t below = INT32_MAX;
  };

  static Outcome<Pattern> parse(std::string_view text);

  std::vector<Pattern> patterns_;
  std::set<std::int32_t> only_;  // empty: all
  bool without_internal_ = false;
};

}  // namespace highwater::tools
