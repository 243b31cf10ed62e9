// The push, pull and PRINT queries that this server is running for clients. Thread-safe.
#pragma once

#include <array>
#include <atomic>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "common/foundation/metrics/text_writer.h"
#include "common/http/server/exchange.h"
#include "sql/engine/engine.h"
#include "sql/runtime/push_query.h"

namespace highwater::services {
class RenewableUser;
}

namespace highwater::sql {

struct OpenQuery {
  PersistentQuery query;  // without a target; only a push query has a plan
  bool is_pull = false;
  std::string owner;  // User::principal()
  http::ExchangePtr exchange;
  std::shared_ptr<services::RenewableUser> renewable_user;  // of a streamed query that began with a token
  std::atomic<bool> is_closed = false;
  PushStatus status;

  void close();
  // Calls `wake` after close(), and when the exchange closes.
  void on_close(const std::function<void()>& wake);

 private:
  std::mutex mutex_;
  std::function<void()> wake_;
};
using OpenQueryPtr = std::shared_ptr<OpenQuery>;

class OpenQueries {
 public:
  explicit OpenQueries(const ServerSettings& settings)
      : limits_{settings.max_push_queries, settings.max_pull_queries},
        user_limits_{settings.max_push_queries_per_user, settings.max_pull_queries_per_user} {}

  // Fails at a limit.
  SqlResult<void> add(const OpenQueryPtr& open);
  void remove(const OpenQuery& open);
  OpenQueryPtr find(const std::string& id) const;
  std::vector<OpenQueryPtr> push_queries() const;
  void write_metrics(metrics::TextWriter& out) const;

 private:
  using Counts = std::array<std::size_t, 2>;  // push, pull

  Counts limits_;
  Counts user_limits_;  // for queries with a creator
  mutable std::mutex mutex_;
  std::map<std::string, OpenQueryPtr> queries_;
  Counts open_{};
  Counts started_{};
  Counts refused_{};
};

}  // namespace highwater::sql
