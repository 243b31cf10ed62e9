#include "broker/node/acl_monitor.h"

#include <utility>

#include "broker/engine/quorum/raft/raft_service.h"
#include "common/machines/access/acl_decision.h"
#include "common/machines/access/acl_warnings.h"
#include "common/machines/configs/values.h"
#include "common/machines/sasl/text.h"

namespace highwater::node {
namespace {

constexpr std::string_view mixed_cluster_key = "highwater.groups.in.mixed.cluster";
constexpr Duration group_lookup_time_max = Duration::from_seconds(5);
constexpr Duration review_pause = Duration::from_ms(200);

// The distinct principals of ACLs that are not users. It costs O(log n) for each.
std::set<std::string> other_principals(const metadata::AclIndex& acls) {
  std::set<std::string> principals;
  std::string from;
  while (principals.size() < AclMonitor::principals_max) {
    const auto at = acls.by_principal().lower_bound(metadata::AclKey{from});
    if (at == std::default_sentinel) break;
    const std::string& principal = at->second->principal;
    const bool is_user = principal.starts_with("User:");
    if (!is_user) principals.insert(principal);
    from = is_user ? "User;" : principal + '\0';
  }
  return principals;
}

bool names_groups(const metadata::AclIndex& acls) {
  const auto at = acls.by_principal().lower_bound(metadata::AclKey{access::group_prefix});
  return at != std::default_sentinel && at->second->principal.starts_with(access::group_prefix);
}

}  // namespace

AclMonitor::AclMonitor(Deps deps)
    : deps_(std::move(deps)),
      accepts_mixed_cluster_(
          configs::ConfigReader(configs::Scope::broker, deps_.settings.text).boolean(mixed_cluster_key)),
      tasks_(deps_.reactor.ready()) {
  follow_nodes(*deps_.publisher.image());
  tasks_.spawn(review_principals());
  deps_.publisher.subscribe(*this);
}

AclMonitor::~AclMonitor() { deps_.publisher.unsubscribe(*this); }

void AclMonitor::on_image(const metadata::ImageHandle& image, const metadata::MetadataDelta& delta) {
  follow_nodes(*image);
  if (image->acl_index().is_same_as(delta.base()->acl_index())) return;
  has_new_acls_ = true;
  if (tasks_.size() == 0) tasks_.spawn(review_principals());
}

bool AclMonitor::has_source() const { return deps_.sources.has_directory_groups() || deps_.sources.has_token_groups(); }

void AclMonitor::follow_nodes(const metadata::MetadataImage& image) {
  const NodeId node = access::find_node_without_groups(image, deps_.raft.voters(), deps_.settings.node_id);
  deps_.sources.set_node_without_groups(accepts_mixed_cluster_ ? no_node : node);
  if (node == reported_node_ || (!has_source() && !names_groups(image.acl_index()))) return;
  reported_node_ = node;
  if (node == no_node) {
    deps_.log.info("All nodes now enforce the ACLs that name user groups");
  } else if (accepts_mixed_cluster_) {
    deps_.log.warn("Node {} does not support groups of users, so it enforces neither DENY nor ALLOW ACLs of groups",
                   node);
  } else {
    deps_.log.warn(
        "Node {} does not support groups of users, so it does not enforce DENY ACLs of groups. ALLOW ACLs of groups "
        "grant "
        "nothing until that node is upgraded or unregistered, unless {}=true",
        node, mixed_cluster_key);
  }
}

io::Task<void> AclMonitor::review_principals() {
  while (std::exchange(has_new_acls_, false)) {
    std::set<std::string> principals = other_principals(deps_.publisher.image()->acl_index());
    for (const std::string& principal : principals) {
      if (reviewed_.contains(principal)) continue;
      const std::string warning = co_await warning_about(principal);
      if (!warning.empty()) deps_.log.warn("ACL for {}: {}", sasl::excerpt(principal), warning);
    }
    reviewed_ = std::move(principals);
    // A series of changes costs one review for each pause.
    if (!reviewed_.empty()) co_await deps_.reactor.sleep_until(deps_.reactor.now() + review_pause);
  }
}

io::Task<std::string> AclMonitor::warning_about(std::string principal) {
  // A controller gets the groups from brokers.
  const access::GroupUse use{.has_source = has_source() || !deps_.settings.is_broker};
  std::string warning = access::acl_warning(principal, access::wildcard, api::AclPermission::allow, use);
  if (!warning.empty() || deps_.sources.has_token_groups() || principal == access::any_group) co_return warning;
  const std::string name = principal.substr(access::group_prefix.size());
  const Instant deadline = deps_.reactor.now() + group_lookup_time_max;
  const auth::PrincipalReport report =
      co_await deps_.sources.describe_group(deps_.reactor, name, auth::Related::omit, deadline);
  if (report.state == api::DirectoryState::absent)
    warning = "it matches nobody, because the LDAP directory has no group with exactly this name";
  co_return warning;
}

}  // namespace highwater::node
