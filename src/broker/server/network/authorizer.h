// Authorizes requests against the newest ACLs of its core and writes the audit log. One per server, and none on a node
// without authorizer.class.name. Kafka: StandardAuthorizer, AuthHelper.
#pragma once

#include <atomic>
#include <cstddef>
#include <memory>
#include <string>
#include <vector>

#include "broker/server/network/access.h"
#include "common/foundation/base/log.h"
#include "common/foundation/base/log_levels.h"
#include "common/foundation/base/time.h"
#include "common/machines/access/decision_cache.h"
#include "common/machines/metadata/image.h"

namespace highwater::auth {
class GroupSources;
}

namespace highwater::server {

struct Peer;
struct RequestContext;

// The client's address in the form that the host of an ACL is compared with.
std::string acl_host(const Peer& peer);

class Authorizer {
 public:
  // Further denials are counted, so that a client cannot fill the disk.
  static constexpr std::size_t logged_denials_per_second_max = 100;

  struct Options {
    access::Policy policy;
    std::vector<std::string> early_listeners;           // serve super users while the ACLs are loading
    const auth::GroupSources* group_sources = nullptr;  // outlives the authorizer
  };

  // `image` is the handle that the core's publisher updates. It and `levels` outlive this.
  Authorizer(Options options, const metadata::ImageHandle& image, const Logger& log, LogLevels& levels);

  // The image has caught up with the metadata log. Until then only super users are allowed anything.
  void set_loaded() { loaded_ = true; }
  bool is_ready_for(const Peer& peer) const;

  bool allows(const RequestContext& context, const access::Action& action, Audit audit);
  bool allows_any(const Peer& peer, Operation operation, Resource resource);
  const std::shared_ptr<const access::Policy>& policy() const { return policy_; }
  // While there is such a node, only the DENY of a group counts.
  NodeId node_without_groups() const;
  // Changes when the peer's groups, or their effect, do.
  Uuid groups_digest(const Peer& peer) { return subject_of(peer).groups_digest(); }
  const Logger& log() const { return log_; }

 private:
  access::Subject subject_of(const Peer& peer);  // valid until the next call
  bool may_log_denial(Instant now);

  std::shared_ptr<const access::Policy> policy_;
  std::vector<std::string> early_listeners_;
  const auth::GroupSources* group_sources_;
  const metadata::ImageHandle& image_;
  access::DecisionCache cache_;
  bool loaded_ = false;

  std::string principal_;
  std::string address_;
  std::string host_;  // of address_

  Logger log_;
  const std::atomic<LogLevel>& level_;
  Instant second_ends_;
  std::size_t denials_ = 0;  // in the current second
};

}  // namespace highwater::server
