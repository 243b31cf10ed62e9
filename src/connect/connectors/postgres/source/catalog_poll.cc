#include "connect/connectors/postgres/source/catalog_poll.h"

#include <fmt/core.h>

#include <algorithm>

#include "common/foundation/base/try.h"

namespace highwater::connect::postgres_source {
namespace {

using PollTime = std::chrono::steady_clock::duration;

constexpr PollTime poll_interval = std::chrono::seconds(1);
constexpr PollTime longest_poll_interval = std::chrono::seconds(10);
constexpr PollTime failed_poll_interval = std::chrono::seconds(3);  // the stream rests during each attempt
constexpr PollTime shortest_check_rest = std::chrono::milliseconds(20);
constexpr PollTime longest_check_rest = std::chrono::seconds(5);
constexpr int intervals_per_poll = 50;
constexpr int rests_per_check = 4;

// A changed row has a new xmin. VACUUM and ANALYZE write in place. Users' objects begin at 16384.
constexpr std::string_view catalog_version_query = R"(
WITH tables AS (SELECT oid, xmin FROM pg_catalog.pg_class WHERE oid >= 16384 AND relkind IN ('r', 'p') AND relpersistence <> 't')
SELECT {}, count(*) || ':' || sum(hashtext(xmin::text)) FROM (
  SELECT xmin FROM tables
  UNION ALL SELECT xmin FROM pg_catalog.pg_attribute WHERE attrelid >= 16384 AND attnum > 0 AND attrelid IN (SELECT oid FROM tables)
  UNION ALL SELECT xmin FROM pg_catalog.pg_index WHERE indisunique AND indrelid IN (SELECT oid FROM tables)
  UNION ALL SELECT xmin FROM pg_catalog.pg_enum
  UNION ALL SELECT xmin FROM pg_catalog.pg_namespace
  UNION ALL SELECT xmin FROM pg_catalog.pg_publication
  UNION ALL SELECT xmin FROM pg_catalog.pg_publication_rel) versions)";

}  // namespace

TaskResult<CatalogVersion> read_catalog_version(postgres::Connection& connection) {
  HW_ASSIGN(const postgres::Rows rows, connection.query(fmt::format(catalog_version_query, Visibility::expression)));
  return CatalogVersion{Visibility(rows.text(0, 0)), rows.text(0, 1)};
}

CatalogPoll::Time CatalogPoll::due(Urgent urgent) const {
  if (!is_enabled_) return Time::max();
  return urgent == Urgent::yes ? rest_ends_ : std::max(due_, rest_ends_);
}

std::optional<CatalogVersion> CatalogPoll::poll(Urgent urgent) {
  if (Time::clock::now() < due(urgent)) return std::nullopt;
  const bool is_kept = connection_.has_value();
  if (!is_kept)
    if (auto opened = open_database(options_, context_)) connection_ = std::move(*opened);
  const Time began = Time::clock::now();
  if (connection_) {
    if (auto version = read_catalog_version(*connection_)) {
      const PollTime taken = Time::clock::now() - began;
      due_ = began + std::clamp(taken * intervals_per_poll, poll_interval, longest_poll_interval);
      rest_ends_ = began + taken + std::min(taken, poll_interval);
      return std::move(*version);
    }
  }
  connection_.reset();
  // The server may have closed an idle connection.
  if (!is_kept) rest_ends_ = Time::clock::now() + failed_poll_interval;
  return std::nullopt;
}

void CatalogPoll::rest_after(Time began, IsComplete complete) {
  least_rest_ =
      complete == IsComplete::yes ? PollTime() : std::clamp(2 * least_rest_, shortest_check_rest, poll_interval);
  const Time now = Time::clock::now();
  rest_ends_ = now + std::clamp((now - began) * rests_per_check, least_rest_, longest_check_rest);
}

}  // namespace highwater::connect::postgres_source
