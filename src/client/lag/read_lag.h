// Reads the lag of groups of any type. Needs DESCRIBE on the groups and their topics; ages also need READ on the
// topics. Classic and consumer groups cost requests per broker, share and streams groups also a few per group.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "client/admin/groups.h"
#include "client/lag/group_lag.h"
#include "client/lag/record_ages.h"

namespace highwater::client::lag {

struct LagOptions {
  // With `positions`, the leaders are not asked, and nothing is counted.
  enum class Depth : std::uint8_t { positions, counts, ages } depth = Depth::ages;
  AgeBudget ages = {};
  std::optional<std::int32_t> leader_retries = {};  // instead of the client's
};

// A group needs only its id. Its type, protocol and state save requests. A group that does not exist has no partitions.
// A group fails if its offsets cannot be read; a failure of a leader shows in the partitions.
io::Task<admin::Results<std::string, GroupLag>> read_lags(admin::Client client, std::vector<admin::ListedGroup> groups,
                                                          LagOptions options);

inline io::Task<admin::Result<GroupLag>> read_lag(admin::Client client, const admin::ListedGroup& group,
                                                  const LagOptions& options = {}) {
  return admin::single(read_lags(client, {group}, options));
}

}  // namespace highwater::client::lag
