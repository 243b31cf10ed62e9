// Routes an operation on a share partition's state to the core of this node that coordinates it. One per core.
#pragma once

#include <optional>
#include <utility>
#include <vector>

#include "broker/engine/coordination/state_home.h"
#include "broker/machines/share_state/operations.h"
#include "common/io/future.h"

namespace highwater::engine {

class CoordinationHost;

class ShareStateRouter {
 public:
  // `hosts[i]` is the host of core i; `image` the newest that this core has applied.
  ShareStateRouter(Cores& cores, CoreIndex self, std::vector<CoordinationHost*> hosts,
                   const metadata::ImageHandle& image)
      : cores_(cores), self_(self), hosts_(std::move(hosts)), image_(image) {}

  // Returns nothing while `__share_group_state` does not exist.
  std::optional<StateHome> home(const share_state::Key& key) const;
  // NOT_COORDINATOR if another node coordinates the key.
  io::Future<share_state::Outcome> call(share_state::Key key, share_state::Operation operation);

 private:
  Cores& cores_;
  CoreIndex self_;
  std::vector<CoordinationHost*> hosts_;
  const metadata::ImageHandle& image_;
};

}  // namespace highwater::engine
