// Connections that wait for their next request. The most recent one is used first, so that those which a burst has left
// over expire. Not thread-safe.
#pragma once

#include <cstddef>
#include <deque>
#include <optional>
#include <utility>
#include <vector>

#include "common/foundation/base/time.h"

namespace highwater::http {

template <class Connection>
class IdleList {
 public:
  IdleList(std::size_t count_max, Duration idle_max) : count_max_(count_max), idle_max_(idle_max) {}

  std::optional<Connection> take() {
    if (entries_.empty()) return std::nullopt;
    Connection connection = std::move(entries_.back().connection);
    entries_.pop_back();
    return connection;
  }

  // Returns those that are too old or too many, for the caller to close.
  std::vector<Connection> put(Connection connection, Instant now) {
    entries_.push_back({std::move(connection), now});
    std::vector<Connection> surplus;
    for (; entries_.size() > count_max_ || now - entries_.front().since > idle_max_; entries_.pop_front())
      surplus.push_back(std::move(entries_.front().connection));
    return surplus;
  }

 private:
  struct Entry {
    Connection connection;
    Instant since;
  };

  std::size_t count_max_;  // at least 1
  Duration idle_max_;
  std::deque<Entry> entries_;  // the oldest first
};

}  // namespace highwater::http
