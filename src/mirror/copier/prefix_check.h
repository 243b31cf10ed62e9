// Compares existing topics of the target with the source's, to find from where a mirror can continue them. It writes
// nothing.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "client/internal/fetch.h"
#include "common/foundation/base/result.h"
#include "mirror/machine/common_prefix.h"

namespace highwater::mirror {

struct PrefixQuery {
  std::int32_t partitions = 0;  // of the target
  bool is_compacted = false;
  std::optional<std::vector<Offset>> recorded_ends;  // of a former mirror; 0 for further partitions
  std::set<std::int32_t> whole;                      // partitions whose whole log counts as the tail
};

struct PartitionPrefix {
  CommonPrefix prefix;
  Offset copy_end = 0;
  bool has_own_records = false;  // behind the prefix: committed ones, or those of an open transaction

  bool has_tail() const { return prefix.end != copy_end; }
};

using PrefixQueries = std::map<std::string, PrefixQuery>;
using TopicPrefixes = std::map<std::string, Result<std::vector<PartitionPrefix>>>;

// The clusters outlive the task.
io::Task<TopicPrefixes> find_prefixes(client::Cluster& source, client::Cluster& target, PrefixQueries queries);

}  // namespace highwater::mirror
