// The age of the first record at an offset. No request returns it, so this fetches the record, within a budget.
#pragma once

#include <cstddef>
#include <vector>

#include "client/admin/topics.h"
#include "client/lag/group_lag.h"

namespace highwater::client::lag {

struct AgeBudget {
  std::size_t partitions = 2000;
  std::int64_t bytes = 32 << 20;  // shared equally by the leaders; each may exceed its share by one batch
  Duration time = Duration::from_seconds(3);
};

struct AgeQuery {
  Partition partition;
  Offset from = 0;
  Offset end = 0;  // above `from`
  Age* age = nullptr;
};

// The first queries have priority. Those that the budget does not cover keep their age.
io::Task<void> read_ages(admin::Client client, const admin::Metadata& metadata, std::vector<AgeQuery> queries,
                         AgeBudget budget);

}  // namespace highwater::client::lag
