#include "mirror/connector/acl_copier.h"

#include <set>
#include <utility>

#include "common/foundation/base/try.h"
#include "mirror/clusters/topics.h"

namespace highwater::connect::offset_mirror {

using kafka::Acl;
using mirroring::Items;
using mirroring::ItemState;

TaskResult<Items> sync_acls(mirroring::Clusters& clusters, const mirroring::TopicScope& scope,
                            const mirroring::NameFilter& topics, const mirroring::NameFilter& groups,
                            const Items& earlier, StateStore& store) {
  MirrorState& state = store.state();
  Items items;
  std::set<std::string> originals;
  const auto select = [&](std::vector<Acl> acls) {
    for (const Acl& acl : acls) originals.insert(acl_key(acl));
    items = mirroring::list_acls(acls, scope, topics, groups, {}, earlier);
    std::erase_if(acls, [&](const Acl& acl) { return !mirroring::acl_applies(acl, scope.mirrored, groups); });
    return acls;
  };
  HW_ASSIGN(const std::vector<Acl> created, mirroring::copy_acls(clusters, select));
  for (const Acl& acl : created) state.acls.emplace(acl_key(acl), acl);
  if (!created.empty()) store.save_soon();
  // No permission may be in force without the denials that limited it.
  for (const auto permission : {Acl::Permission::allow, Acl::Permission::deny}) {
    std::vector<Acl> revoked;
    for (const auto& [key, acl] : state.acls)
      if (acl.permission == permission && !originals.contains(key) &&
          mirroring::acl_applies(acl, scope.mirrored, groups))
        revoked.push_back(acl);
    if (revoked.empty()) continue;
    if (const auto deleted = clusters.target.delete_acls(revoked); !deleted)
      return mirroring::cluster_error(mirroring::Side::target, deleted.error());
    for (const Acl& acl : revoked) state.acls.erase(acl_key(acl));
    store.save_soon();
  }
  const auto copies = clusters.target.list_acls();
  if (copies) mirroring::list_target_acls(*copies, scope, groups, items);
  if (!copies && mirroring::may_pass(copies.error()))
    return mirroring::cluster_error(mirroring::Side::target, copies.error());
  return items;
}

TaskResult<Items> list_uncopied_acls(kafka::Admin& source, const mirroring::TopicScope& scope,
                                     const mirroring::NameFilter& topics, const mirroring::NameFilter& groups) {
  const mirroring::Item left_out{ItemState::left_out, "ACLs are copied only with --acls"};
  const auto acls = source.list_acls();
  if (acls) return mirroring::list_acls(*acls, scope, topics, groups, left_out, {});
  if (mirroring::may_pass(acls.error())) return mirroring::cluster_error(mirroring::Side::source, acls.error());
  return mirroring::is_denied(acls.error()) ? Items{{mirroring::all_items, left_out}} : Items();
}

}  // namespace highwater::connect::offset_mirror
