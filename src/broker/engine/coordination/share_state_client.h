// The SharePersister of a broker's core: finds the share coordinator in the metadata, calls it on this node or over the
// inter-broker listener, and retries. Kafka: PersisterStateManager.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "broker/engine/coordination/gathered_calls.h"
#include "broker/engine/coordination/share_persister.h"
#include "broker/engine/coordination/share_state_requests.h"
#include "broker/engine/coordination/share_state_router.h"
#include "common/link/peers.h"

namespace highwater::engine {

class ShareStateClient final : public SharePersister {
 public:
  struct Deps {
    io::Reactor& reactor;
    ShareStateRouter& router;
    const metadata::ImageHandle& image;
    std::function<void()> create_topic;  // begins to create `__share_group_state`
    NodeId node_id;
    std::string listener;  // inter.broker.listener.name
    link::Security security;
  };
  explicit ShareStateClient(Deps deps);

  io::Future<share_state::Outcome> call(share_state::Key key, share_state::Operation operation) override;
  // Ends retries, so that a stopping node does not wait for them.
  void stop() { stopped_ = true; }

 private:
  io::Task<void> run(ShareStateCall call, io::Promise<share_state::Outcome> promise);
  io::Future<share_state::Outcome> attempt(const ShareStateCall& call);
  io::Task<std::vector<share_state::Outcome>> send(NodeId node, std::vector<ShareStateCall> calls);

  Deps deps_;
  link::Peers peers_;
  GatheredCalls<ShareStateCall, share_state::Outcome> remote_;
  bool stopped_ = false;
  io::TaskGroup tasks_;  // last: destroyed first
};

}  // namespace highwater::engine
