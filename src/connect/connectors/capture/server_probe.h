// Asks the database beside the stream: for the end of its log when a reader wants its present state, and from time to
// time whether it is a replica that lags behind its own source. A failure never fails the task.
#pragma once

#include <algorithm>
#include <cstdint>
#include <functional>
#include <optional>
#include <utility>

#include "connect/api/capture_task.h"

namespace highwater::connect::capture {

struct ReplicaStatus {
  bool is_replica = false;
  bool is_running = false;
  std::optional<std::int64_t> lag_ms = {};  // nothing if it is unknown
  bool may_change = true;                   // while the stream lasts
};

// `Place` is a position in the log. Times are monotonic_ms().
template <class Connection, class Place>
class ServerProbe {
 public:
  struct Queries {
    std::function<TaskResult<Connection>()> open;
    std::function<TaskResult<Place>(Connection&)> read_log_end;
    std::function<TaskResult<ReplicaStatus>(Connection&)> read_replica;
  };
  explicit ServerProbe(Queries queries) : queries_(std::move(queries)) {}

  // When the task starts.
  void start(Connection& connection) { on_replica(queries_.read_replica(connection)); }
  // It may be of another server.
  void on_new_stream() { awaited_.reset(); }
  void on_request(std::int64_t number) { requested_ = number; }

  // Between transactions. `has_passed` tells whether the stream has delivered all that precedes a place.
  void advance(const auto& has_passed) {
    const auto settle = [&] {
      if (!awaited_ || !has_passed(*awaited_)) return;
      awaited_.reset();
      answered_ = asked_;
    };
    settle();
    if (!awaited_ && !asked_ms_ && requested_ > asked_) {
      asked_ = requested_;
      asked_ms_ = monotonic_ms();
      if (replica_.is_replica) check_at_ms_ = 0;
    }
    if (monotonic_ms() >= std::max(check_at_ms_, retry_at_ms_)) on_replica(ask(queries_.read_replica));
    // A replica must first have what its source had at the request.
    if (asked_ms_ && monotonic_ms() >= retry_at_ms_ && (!replica_.is_replica || replicated_ms_ >= asked_ms_)) {
      asked_ms_.reset();
      if (auto end = ask(queries_.read_log_end)) awaited_ = std::move(*end);
      keep_until_ms_ = monotonic_ms() + keep_ms;
      settle();
    }
    if (!replica_.is_replica && monotonic_ms() >= keep_until_ms_) connection_.reset();
  }

  std::int64_t answered() const { return answered_; }
  void add_to(CaptureProgress& progress) const {
    progress.answered = answered_;
    if (!replica_.is_replica || progress.current_ms <= replicated_ms_) return;
    progress.current_ms = replicated_ms_;
    if (!replica_.is_running) {
      progress.replica = cdc::ReplicaState::stopped;
    } else if (replica_.lag_ms != 0) {
      progress.replica = cdc::ReplicaState::behind;
    }
  }

 private:
  static constexpr std::int64_t replica_interval_ms = 1500;
  static constexpr std::int64_t awaited_interval_ms = 200;
  static constexpr std::int64_t primary_interval_ms = 60'000;
  static constexpr std::int64_t retry_ms = 5000;  // the stream rests during each attempt
  static constexpr std::int64_t keep_ms = 60'000;

  // The server may have closed an idle connection.
  auto ask(const auto& query) -> decltype(query(std::declval<Connection&>())) {
    if (connection_) {
      if (auto answer = query(*connection_)) return answer;
      connection_.reset();
    }
    auto opened = queries_.open();
    auto answer = opened ? query(*opened) : std::unexpected(opened.error());
    if (answer) {
      connection_ = std::move(*opened);
    } else {
      retry_at_ms_ = monotonic_ms() + retry_ms;
    }
    return answer;
  }

  void on_replica(const TaskResult<ReplicaStatus>& status) {
    const std::int64_t now = monotonic_ms();
    if (status) replica_ = *status;
    if (status && !replica_.is_replica) replicated_ms_ = now;
    if (status && replica_.lag_ms) replicated_ms_ = std::max(replicated_ms_, std::optional(now - *replica_.lag_ms));
    check_at_ms_ = replica_.may_change ? now + primary_interval_ms : INT64_MAX;
    if (replica_.is_replica) check_at_ms_ = now + (asked_ms_ ? awaited_interval_ms : replica_interval_ms);
  }

  Queries queries_;
  std::optional<Connection> connection_;
  std::int64_t keep_until_ms_ = 0;
  std::int64_t retry_at_ms_ = 0;
  // answered_ <= asked_ <= requested_. A reader repeats a request that gets no answer.
  std::int64_t requested_ = 0;
  std::int64_t asked_ = 0;
  std::int64_t answered_ = 0;
  std::optional<std::int64_t> asked_ms_;  // until the server is asked
  std::optional<Place> awaited_;          // the end of the log for asked_
  ReplicaStatus replica_;
  std::optional<std::int64_t> replicated_ms_;  // when the server last had all commits of its source
  std::int64_t check_at_ms_ = 0;
};

}  // namespace highwater::connect::capture
