#include "mirror/connector/acl_copier.h"

#include <set>
#include <utility>

#include "common/foundation/base/try.h"

namespace highwater::connect::offset_mirror {

using kafka::Acl;
using mirroring::Items;
using mirroring::ItemState;

namespace {

TaskResult<> revoke_acls(kafka::Admin& target, const std::vector<Acl>& revoked, StateStore& store) {
  if (revoked.empty()) return {};
  if (const auto deleted = target.delete_acls(revoked); !deleted) {
    // Without the right, the mirror may never have created them.
    const bool are_absent =
        mirroring::is_denied(deleted.error()) &&
        mirroring::find_missing_acls(target, revoked).value_or(std::vector<Acl>()).size() == revoked.size();
    if (!are_absent) return mirroring::cluster_error(mirroring::Side::target, deleted.error());
  }
  for (const Acl& acl : revoked) store.state().acls.erase(acl_key(acl));
  store.save_soon();
  return {};
}

}  // namespace

TaskResult<std::optional<Items>> sync_acls(mirroring::Clusters& clusters, const mirroring::TopicScope& scope,
                                           const mirroring::NameFilter& topics, const mirroring::NameFilter& groups,
                                           const Items& earlier, StateStore& store,
                                           std::optional<std::vector<mirroring::RefusedAcl>>& refused) {
  HW_ASSIGN(std::vector<Acl> wanted, mirroring::list_source_acls(clusters.source));
  Items items = mirroring::list_acls(wanted, scope, topics, groups, {}, earlier);
  std::erase_if(wanted, [&](const Acl& acl) { return !mirroring::acl_applies(acl, scope.mirrored, groups); });
  std::set<std::string> originals;
  for (const Acl& acl : wanted) originals.insert(acl_key(acl));
  HW_ASSIGN(std::vector<Acl> missing, mirroring::find_missing_acls(clusters.target, std::move(wanted)));
  // A permission that is created before it is stored would never be revoked after an error or a crash.
  for (const Acl& acl : missing)
    if (store.state().acls.emplace(acl_key(acl), acl).second) store.save_soon();
  const auto allows = [](const Acl& acl) { return acl.permission == Acl::Permission::allow; };
  const bool waits = !store.is_saved() && std::erase_if(missing, allows) > 0;
  const auto created = mirroring::create_acls(clusters.target, missing);
  if (created && waits) return std::nullopt;
  if (created) {
    refused = *created;
    // If somebody else creates such an ACL later, the mirror must not delete it.
    for (const mirroring::RefusedAcl& one : *created)
      if (store.state().acls.erase(acl_key(one.acl)) > 0) store.save_soon();
  }
  std::vector<Acl> permissions, denials;
  for (const auto& [key, acl] : store.state().acls)
    if (!originals.contains(key) && mirroring::acl_applies(acl, scope.mirrored, groups))
      (allows(acl) ? permissions : denials).push_back(acl);
  // No permission may be in force without the denials that limited it, or without those that replace them.
  HW_TRY(revoke_acls(clusters.target, permissions, store));
  HW_TRY(created);
  if (!created->empty()) return std::unexpected(created->front().error);
  HW_TRY(revoke_acls(clusters.target, denials, store));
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
