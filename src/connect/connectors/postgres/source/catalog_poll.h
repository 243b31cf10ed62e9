// While SQL reads the tables' definitions, a change of the catalog must be found within a second, and before a reader's
// request is answered. A whole check is too slow for that, so this asks only whether anything has changed since the
// last.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "connect/connectors/postgres/source/options.h"
#include "connect/connectors/postgres/source/visibility.h"

namespace highwater::connect::postgres_source {

struct CatalogVersion {
  Visibility visibility;
  std::string digest;  // differs after a change of any lasting table, enum or publication
};

TaskResult<CatalogVersion> read_catalog_version(postgres::Connection& connection);

class CatalogPoll {
 public:
  using Time = std::chrono::steady_clock::time_point;
  enum class Urgent : bool { no, yes };
  enum class IsComplete : bool { no, yes };

  // The references outlive it.
  CatalogPoll(const Options& options, const TaskContext& context) : options_(options), context_(context) {}

  // It does nothing before this call.
  void enable() { is_enabled_ = true; }
  Time due(Urgent urgent) const;
  // Nothing if it is not due, or if the server gives no answer.
  std::optional<CatalogVersion> poll(Urgent urgent);
  // After a check that began then, so that frequent changes leave most of the time to the stream. The rest grows
  // while checks leave something to the next.
  void rest_after(Time began, IsComplete complete);

 private:
  const Options& options_;
  const TaskContext& context_;
  bool is_enabled_ = false;
  std::optional<postgres::Connection> connection_;
  Time due_;
  Time rest_ends_;
  Time::duration least_rest_ = {};
};

}  // namespace highwater::connect::postgres_source
