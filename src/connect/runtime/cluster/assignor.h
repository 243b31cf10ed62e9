// Spreads jobs over workers incrementally (KIP-415). A job stays where it is unless the load is uneven. To move one, a
// rebalance first revokes it; its worker stops it and rejoins, and only that rebalance assigns it anew. Pure.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "connect/runtime/storage/job.h"

namespace highwater::connect {

// By member id.
using Placement = std::map<std::string, Jobs>;

class Assignor {
 public:
  // The jobs of a worker that left wait for `delay_ms`, unless a worker joins in the meantime.
  explicit Assignor(std::int64_t delay_ms) : delay_ms_(delay_ms) {}

  // `running` has an entry for each member.
  Placement assign(const Jobs& configured, const Placement& running, std::int64_t now_ms);
  // Whether another rebalance would change something, although the members are the same.
  bool needs_rebalance(const Jobs& configured, std::int64_t now_ms) const;
  // The same for an unchanged configuration.
  bool is_overdue(std::int64_t now_ms) const { return deadline_ms_ && now_ms >= *deadline_ms_; }
  const Jobs& waiting() const { return waiting_; }

 private:
  void update_waiting(const Jobs& unowned, const Placement& running, std::int64_t now_ms);

  std::int64_t delay_ms_;
  Jobs configured_;
  Placement previous_;
  Jobs waiting_;
  std::optional<std::int64_t> deadline_ms_;
};

}  // namespace highwater::connect
