#include "mirror/connector/acl_copier.h"

#include <set>
#include <utility>

#include "common/foundation/base/try.h"
#include "mirror/clusters/topics.h"

namespace highwater::connect::offset_mirror {
namespace {

using kafka::Acl;

bool applies_to_mirror(const Acl& acl, const mirroring::NameFilter& groups, const MirrorState& state) {
  const bool is_prefix = acl.pattern == Acl::Pattern::prefixed;
  const bool is_wildcard = !is_prefix && acl.name == "*";
  if (acl.resource == Acl::Resource::transactional_id) return true;
  if (acl.resource == Acl::Resource::group) return is_prefix || is_wildcard || groups.matches(acl.name);
  if (acl.resource != Acl::Resource::topic) return false;
  for (auto topic = state.topics.lower_bound(is_wildcard ? "" : acl.name); topic != state.topics.end(); ++topic) {
    if (!is_wildcard && (is_prefix ? !topic->first.starts_with(acl.name) : topic->first != acl.name)) break;
    if (topic->second.phase == Phase::mirroring) return true;
  }
  return false;
}

}  // namespace

TaskResult<> sync_acls(mirroring::Clusters& clusters, const mirroring::NameFilter& groups, StateStore& store) {
  MirrorState& state = store.state();
  std::set<std::string> originals;
  const auto select = [&](std::vector<Acl> acls) {
    for (const Acl& acl : acls) originals.insert(acl_key(acl));
    std::erase_if(acls, [&](const Acl& acl) { return !applies_to_mirror(acl, groups, state); });
    return acls;
  };
  HW_ASSIGN(const std::vector<Acl> created, mirroring::copy_acls(clusters, select));
  for (const Acl& acl : created) state.acls.emplace(acl_key(acl), acl);
  if (!created.empty()) store.save_soon();
  // No permission may be in force without the denials that limited it.
  for (const auto permission : {Acl::Permission::allow, Acl::Permission::deny}) {
    std::vector<Acl> revoked;
    for (const auto& [key, acl] : state.acls)
      if (acl.permission == permission && !originals.contains(key) && applies_to_mirror(acl, groups, state))
        revoked.push_back(acl);
    if (revoked.empty()) continue;
    if (const auto deleted = clusters.target.delete_acls(revoked); !deleted)
      return mirroring::cluster_error(mirroring::Side::target, deleted.error());
    for (const Acl& acl : revoked) state.acls.erase(acl_key(acl));
    store.save_soon();
  }
  return {};
}

}  // namespace highwater::connect::offset_mirror
