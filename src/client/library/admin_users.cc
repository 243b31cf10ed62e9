// The public admin API: quotas, SCRAM credentials and ACLs.
#include <fmt/format.h>

#include "client/admin/acls.h"
#include "client/admin/users.h"
#include "client/library/admin_batches.h"
#include "client/library/admin_body.h"

namespace highwater::kafka {

namespace {

constexpr std::string_view unknown_mechanism_name = "unknown";

std::unexpected<Error> unknown_mechanism(const std::string& name) {
  return error_of(Error::Kind::config, fmt::format("'{}' is neither SCRAM-SHA-256 nor SCRAM-SHA-512", name));
}

static_assert(std::to_underlying(Acl::Resource::user) == std::to_underlying(api::AclResource::user));
static_assert(std::to_underlying(Acl::Operation::two_phase_commit) ==
              std::to_underlying(api::AclOperation::two_phase_commit));

Result<std::vector<Acl>> find_acls(const AdminBody& body, const std::optional<admin::AclTarget>& filter) {
  HW_ASSIGN(const auto bindings, body.run("Listing ACLs", admin::describe_acls(body.handle(), filter)));
  std::vector<Acl> acls;
  for (const auto& [target, rules] : bindings)
    for (const admin::AclRule& rule : rules)
      acls.push_back({.resource = static_cast<Acl::Resource>(target.resource),
                      .name = target.name,
                      .pattern = static_cast<Acl::Pattern>(target.pattern),
                      .principal = rule.principal,
                      .host = rule.host,
                      .operation = static_cast<Acl::Operation>(rule.operation),
                      .permission = static_cast<Acl::Permission>(rule.permission)});
  return acls;
}

admin::AclBindings bindings_of(std::span<const Acl> acls) {
  admin::AclBindings bindings;
  for (const Acl& acl : acls)
    bindings[{static_cast<api::AclResource>(acl.resource), acl.name, static_cast<api::AclPattern>(acl.pattern)}].insert(
        {acl.principal, acl.host, static_cast<api::AclOperation>(acl.operation),
         static_cast<api::AclPermission>(acl.permission)});
  return bindings;
}

Result<void> send_acls(const AdminBody& body, std::string_view what, decltype(&admin::create_acls) send,
                       const std::vector<Acl>& acls) {
  for (const auto& [target, rules] : bindings_of(acls)) HW_TRY(body.run(what, send(body.handle(), target, rules)));
  return {};
}

}  // namespace

Result<void> create_acl_batch(const Admin& client, std::span<const Acl> acls) {
  const AdminBody& body = AdminBody::of(client);
  return body.run("Creating ACLs", admin::create_acl_bindings(body.handle(), bindings_of(acls)));
}

Result<void> delete_acl_batch(const Admin& client, std::span<const Acl> acls) {
  const AdminBody& body = AdminBody::of(client);
  return body.run("Deleting ACLs", admin::delete_acl_bindings(body.handle(), bindings_of(acls)));
}

Result<Quotas> Admin::describe_quotas(const QuotaEntity& entity) {
  const auto entries = body_->run("Describing quotas", admin::describe_quotas(body_->handle(), entity));
  if (!entries) return std::unexpected(entries.error());
  Quotas quotas;
  for (const admin::QuotaEntry& entry : *entries) quotas.insert(entry.quotas.begin(), entry.quotas.end());
  return quotas;
}

Result<std::vector<QuotaFacts>> Admin::list_quotas(const std::vector<std::string>& kinds) {
  HW_ASSIGN(const auto entries, body_->run("Listing quotas", admin::describe_quotas(body_->handle(), {}, kinds)));
  std::vector<QuotaFacts> listed;
  listed.reserve(entries.size());
  for (const admin::QuotaEntry& entry : entries) listed.push_back({entry.entity, entry.quotas});
  return listed;
}

Result<void> Admin::change_quotas(const QuotaEntity& entity,
                                  const std::map<std::string, std::optional<double>>& changes) {
  return body_->run("Changing quotas", admin::alter_quotas(body_->handle(), entity, {changes.begin(), changes.end()}));
}

Result<std::map<std::string, std::vector<std::string>>> Admin::list_scram_users() {
  HW_ASSIGN(const auto described, describe_scram_users());
  std::map<std::string, std::vector<std::string>> users;
  for (const auto& [user, credentials] : described)
    for (const ScramFacts& credential : credentials)
      if (credential.mechanism != unknown_mechanism_name) users[user].push_back(credential.mechanism);
  return users;
}

Result<std::map<std::string, std::vector<ScramFacts>>> Admin::describe_scram_users() {
  constexpr std::string_view what = "Listing users with SCRAM credentials";
  HW_ASSIGN(const auto described, body_->run(what, admin::describe_scram(body_->handle())));
  std::map<std::string, std::vector<ScramFacts>> users;
  for (const auto& [user, result] : described) {
    HW_ASSIGN(const auto infos, body_->convert(what, result));
    for (const admin::ScramInfo& info : infos)
      users[user].push_back({std::string(info.mechanism ? crypto::scram_name(*info.mechanism) : unknown_mechanism_name),
                             info.iterations});
  }
  return users;
}

Result<void> Admin::set_scram_password(const std::string& user, const std::string& mechanism,
                                       const std::string& password, std::int32_t iterations) {
  const auto known = crypto::scram_mechanism(std::string_view(mechanism));
  if (!known) return unknown_mechanism(mechanism);
  if (iterations < 1) return error_of(Error::Kind::config, "SCRAM needs at least one iteration; Kafka requires 4096");
  return body_->run(fmt::format("Setting the password of user '{}'", user),
                    admin::alter_scram(body_->handle(), user, {admin::scram_password(*known, password, iterations)}));
}

Result<void> Admin::delete_scram_password(const std::string& user, const std::string& mechanism) {
  const auto known = crypto::scram_mechanism(std::string_view(mechanism));
  if (!known) return unknown_mechanism(mechanism);
  return body_->run(fmt::format("Deleting the password of user '{}'", user),
                    admin::alter_scram(body_->handle(), user, {{.mechanism = *known}}));
}

Result<std::vector<Acl>> Admin::list_acls() { return find_acls(*body_, std::nullopt); }

Result<std::vector<Acl>> Admin::describe_acls(Acl::Resource resource, const std::string& name) {
  return find_acls(*body_, admin::AclTarget{static_cast<api::AclResource>(resource), name, api::AclPattern::match});
}

Result<void> Admin::create_acls(const std::vector<Acl>& acls) {
  return send_acls(*body_, "Creating ACLs", admin::create_acls, acls);
}

Result<void> Admin::delete_acls(const std::vector<Acl>& acls) {
  return send_acls(*body_, "Deleting ACLs", admin::delete_acls, acls);
}

}  // namespace highwater::kafka
