// The plans of the pull queries that one connection of the PostgreSQL port has prepared and run.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <unordered_map>
#include <vector>

#include "common/foundation/base/mutex.h"
#include "common/http/server/usage.h"
#include "sql/pgwire/parameters.h"
#include "sql/server/queries.h"

namespace highwater::sql {

// It holds no right: those are checked in each run.
struct ReusablePlan {
  // It serves only while all of these are the same.
  std::weak_ptr<const LogState> state;
  std::shared_ptr<const Properties> settings;
  Properties properties;
  std::map<std::size_t, pg::Parameter> bound;  // see pg::ParsedStatement

  std::vector<Oid> parameter_types;  // with the inferred ones
  std::vector<pg::OpenParameter> open;
  TimeZone zone;
  Properties overrides;  // of the Session
  Statement statement;
  PullPlans plans;

  bool serves(const pg::Call& call, const LogStatePtr& present) const;
  bool has_values(const std::vector<pg::Parameter>& values) const;
};

struct PreparedQuery {
  std::string key;
  std::unique_ptr<ReusablePlan> plan = {};
  // Runs that the plan does not serve, before another is made. Most statements run only once.
  int patience = 1;
  // Runs that go to a thread at once, because an earlier one could not be answered without waiting.
  int thread_runs = 0;
  int failed_attempts = 0;  // in a row
};

// Thread-safe, and no call blocks. A plan serves one run at a time, which takes it out.
class PreparedQueries {
 public:
  // The memory counts for the user of that request.
  explicit PreparedQueries(const std::shared_ptr<http::RequestUsage>& usage) : usage_(usage), memory_(usage) {}

  // Returns a new one if it has none.
  std::unique_ptr<PreparedQuery> take(const pg::Call& call);
  // It may drop this one or others, for lack of memory.
  void put(std::unique_ptr<PreparedQuery> query);

 private:
  struct Entry {
    std::unique_ptr<PreparedQuery> query;  // null while a run has it
    std::size_t bytes = 0;
    std::uint64_t last_use = 0;
  };

  const std::shared_ptr<http::RequestUsage> usage_;
  Mutex mutex_;
  std::unordered_map<std::string, Entry> entries_ HW_GUARDED_BY(mutex_);
  std::size_t bytes_ HW_GUARDED_BY(mutex_) = 0;
  http::Reservation memory_ HW_GUARDED_BY(mutex_);
  std::uint64_t uses_ HW_GUARDED_BY(mutex_) = 0;
};

}  // namespace highwater::sql
