// Asks particular servers, each on a connection of its own. A call to "any broker" cannot say who has answered, and
// blocks its connection if that broker has no controller. Internal to client/health.
#pragma once

#include <memory>

#include "client/health/observation.h"

namespace highwater::client::health {

// A client whose calls to any broker go to one address, until it is used for calls to particular brokers.
class OneServer {
 public:
  OneServer(const admin::Client& model, const io::Address& address);
  admin::Client client() const { return {cluster_.get(), options_}; }

 private:
  std::unique_ptr<Cluster> cluster_;
  admin::Options options_;
};

io::Task<admin::Result<admin::NodeReport>> describe_node_once(admin::Client client, NodeId node = no_node);

// Asks the fenced brokers, and those of `bootstrap` that are no broker's advertised address, at most eight of each.
io::Task<void> observe_other_servers(admin::Client client, std::vector<io::Address> bootstrap, Duration timeout,
                                     Observation& seen);

// For a client whose broker does not answer for the controller.
struct ControllerSearch {
  std::optional<io::Address> working;   // a server that does
  std::set<NodeId> without_controller;  // the brokers that respond, but do not either
};
// Asks up to eight bootstrap servers and eight brokers. Returns `patience` after the first has answered for the
// controller, and otherwise never.
io::Task<ControllerSearch> search_controller(admin::Client client, const Observation& seen, Duration patience);

}  // namespace highwater::client::health
