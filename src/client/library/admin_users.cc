// The public admin API: quotas and SCRAM credentials.
#include <fmt/format.h>

#include "client/admin/users.h"
#include "client/library/admin_body.h"

namespace highwater::kafka {

namespace {

std::unexpected<Error> unknown_mechanism(const std::string& name) {
  return error_of(Error::Kind::config, fmt::format("'{}' is neither SCRAM-SHA-256 nor SCRAM-SHA-512", name));
}

}  // namespace

Result<Quotas> Admin::describe_quotas(const QuotaEntity& entity) {
  const auto entries = body_->run("Describing quotas", admin::describe_quotas(body_->handle(), entity));
  if (!entries) return std::unexpected(entries.error());
  Quotas quotas;
  for (const admin::QuotaEntry& entry : *entries) quotas.insert(entry.quotas.begin(), entry.quotas.end());
  return quotas;
}

Result<void> Admin::change_quotas(const QuotaEntity& entity,
                                  const std::map<std::string, std::optional<double>>& changes) {
  return body_->run("Changing quotas", admin::alter_quotas(body_->handle(), entity, {changes.begin(), changes.end()}));
}

Result<std::map<std::string, std::vector<std::string>>> Admin::list_scram_users() {
  const std::string what = "Listing users with SCRAM credentials";
  const auto described = body_->run(what, admin::describe_scram(body_->handle()));
  if (!described) return std::unexpected(described.error());
  std::map<std::string, std::vector<std::string>> users;
  for (const auto& [user, infos] : *described) {
    if (!infos) return admin_error(infos.error(), what);
    for (const admin::ScramInfo& info : *infos)
      if (info.mechanism) users[user].emplace_back(crypto::scram_name(*info.mechanism));
  }
  return users;
}

Result<void> Admin::set_scram_password(const std::string& user, const std::string& mechanism,
                                       const std::string& password, std::int32_t iterations) {
  const auto known = crypto::scram_mechanism(std::string_view(mechanism));
  if (!known) return unknown_mechanism(mechanism);
  if (iterations < 1) return error_of(Error::Kind::config, "SCRAM needs at least one iteration; Kafka wants 4096");
  return body_->run(fmt::format("Setting the password of user '{}'", user),
                    admin::alter_scram(body_->handle(), user, {admin::scram_password(*known, password, iterations)}));
}

Result<void> Admin::delete_scram_password(const std::string& user, const std::string& mechanism) {
  const auto known = crypto::scram_mechanism(std::string_view(mechanism));
  if (!known) return unknown_mechanism(mechanism);
  return body_->run(fmt::format("Deleting the password of user '{}'", user),
                    admin::alter_scram(body_->handle(), user, {{.mechanism = *known}}));
}

}  // namespace highwater::kafka
