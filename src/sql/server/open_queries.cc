#include "sql/server/open_queries.h"

#include <fmt/core.h>

#include <algorithm>

#include "common/foundation/base/reader_share.h"

namespace highwater::sql {

void OpenQuery::close() {
  is_closed = true;
  if (!exchange->is_writable()) exchange->abort();  // its thread is waiting for the client
  const std::lock_guard lock(mutex_);
  if (wake_) wake_();
}

void OpenQuery::on_close(const std::function<void()>& wake) {
  exchange->on_close(wake);
  const std::lock_guard lock(mutex_);
  wake_ = wake;
}

SqlResult<void> OpenQueries::add(const OpenQueryPtr& open) {
  const std::size_t kind = open->is_pull ? 1 : 0;
  const std::lock_guard lock(mutex_);
  const auto refuse = [&](std::string text) {
    ++refused_.at(kind);
    return std::unexpected(Error{ErrorKind::too_many, std::move(text)});
  };
  if (open_.at(kind) >= limits_.at(kind))
    return refuse(fmt::format("Too many open queries. Close one, or raise {}.",
                              open->is_pull ? "ksql.query.pull.max.concurrent.requests" : "ksql.max.push.queries"));
  // A lookup takes little, and ScanSlot refuses a pull query that reads topics sooner.
  if (service_gauge().has_reached(open->is_pull ? MemoryPressure::exhausted : MemoryPressure::refuse_new))
    return refuse("The server is short of memory. Try again later, or raise its memory limit.");
  const auto is_alike = [&](const auto& entry) {
    return entry.second->is_pull == open->is_pull && entry.second->owner == open->owner;
  };
  if (!open->query.creator.empty() &&
      std::cmp_greater_equal(std::ranges::count_if(queries_, is_alike), user_limits_.at(kind)))
    return refuse(fmt::format(
        "{0} may have at most {1} open {2} queries. Close one, or raise highwater.sql.max.{2}.queries.per.user.",
        open->owner, user_limits_.at(kind), open->is_pull ? "pull" : "push"));
  ++open_.at(kind);
  ++started_.at(kind);
  queries_[open->query.id] = open;
  return {};
}

void OpenQueries::remove(const OpenQuery& open) {
  const std::lock_guard lock(mutex_);
  open_.at(open.is_pull ? 1 : 0) -= queries_.erase(open.query.id);
}

OpenQueryPtr OpenQueries::find(const std::string& id) const {
  const std::lock_guard lock(mutex_);
  const auto found = queries_.find(id);
  return found == queries_.end() ? nullptr : found->second;
}

std::vector<OpenQueryPtr> OpenQueries::push_queries() const {
  const std::lock_guard lock(mutex_);
  std::vector<OpenQueryPtr> found;
  for (const auto& [id, open] : queries_)
    if (open->query.plan) found.push_back(open);
  return found;
}

void OpenQueries::write_metrics(metrics::TextWriter& out) const {
  const std::lock_guard lock(mutex_);
  for (const std::size_t kind : {0U, 1U}) {
    const metrics::Labels labels{{"type", kind == 0 ? "push" : "pull"}};
    out.gauge("highwater_sql_open_queries", "Queries that are sending rows to a client.").add(labels, open_.at(kind));
    out.counter("highwater_sql_queries_total", "Queries that clients have started.").add(labels, started_.at(kind));
    out.counter("highwater_sql_queries_refused_total",
                "Queries that were rejected because a limit on open queries was reached.")
        .add(labels, refused_.at(kind));
  }
}

}  // namespace highwater::sql
