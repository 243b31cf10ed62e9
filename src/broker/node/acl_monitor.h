// Follows the metadata for the authorizer. It tells GroupSources while a node of the cluster ignores groups, and warns
// once about each principal of an ACL that matches nobody. On core 0.
#pragma once

#include <set>
#include <string>

#include "broker/auth/group_sources.h"
#include "broker/engine/quorum/metadata_log/metadata_publisher.h"
#include "common/foundation/base/log.h"
#include "common/io/reactor.h"
#include "common/machines/configs/broker_settings.h"

namespace highwater::engine {
class RaftService;
}

namespace highwater::node {

class AclMonitor final : public engine::MetadataListener {
 public:
  // Further principals that are not users get no warning.
  static constexpr std::size_t principals_max = 10'000;

  // They outlive the monitor.
  struct Deps {
    io::Reactor& reactor;
    engine::MetadataPublisher& publisher;
    const engine::RaftService& raft;
    auth::GroupSources& sources;
    const configs::BrokerSettings& settings;
    Logger log;
  };

  explicit AclMonitor(Deps deps);
  ~AclMonitor() override;
  AclMonitor(const AclMonitor&) = delete;
  AclMonitor& operator=(const AclMonitor&) = delete;

  void on_image(const metadata::ImageHandle& image, const metadata::MetadataDelta& delta) override;

 private:
  void follow_nodes(const metadata::MetadataImage& image);
  io::Task<void> review_principals();
  io::Task<std::string> warning_about(std::string principal);
  bool has_source() const;

  Deps deps_;
  bool accepts_mixed_cluster_;
  NodeId reported_node_ = no_node;
  bool has_new_acls_ = true;
  std::set<std::string> reviewed_;  // principals that ACLs still name
  io::TaskGroup tasks_;             // last: its frames go first
};

}  // namespace highwater::node
