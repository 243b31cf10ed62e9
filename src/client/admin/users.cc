#include "client/admin/users.h"

#include "client/admin/call.h"
#include "common/foundation/crypto/secrets.h"
#include "common/protocol/messages/alter_client_quotas_request.h"
#include "common/protocol/messages/alter_client_quotas_response.h"
#include "common/protocol/messages/alter_user_scram_credentials_request.h"
#include "common/protocol/messages/alter_user_scram_credentials_response.h"
#include "common/protocol/messages/describe_client_quotas_request.h"
#include "common/protocol/messages/describe_client_quotas_response.h"
#include "common/protocol/messages/describe_user_scram_credentials_request.h"
#include "common/protocol/messages/describe_user_scram_credentials_response.h"

namespace highwater::client::admin {

io::Task<Result<std::vector<QuotaEntry>>> describe_quotas(Client client, const QuotaEntity& entity,
                                                          const std::vector<std::string>& any_name_types) {
  constexpr std::int8_t exact = 0, by_default = 1, any = 2;
  messages::DescribeClientQuotasRequest request;
  request.strict = true;
  for (const auto& [type, name] : entity)
    request.components.push_back({type, name ? exact : by_default, to_wire(name)});
  for (const std::string& type : any_name_types) request.components.push_back({type, any, std::nullopt});
  const auto parse = [](const auto& response, NodeId) {
    std::vector<QuotaEntry> entries;
    if (response.entries) {
      for (const auto& one : *response.entries) {
        QuotaEntry& entry = entries.emplace_back();
        for (const auto& part : one.entity) entry.entity[part.entity_type.str()] = from_wire(part.entity_name);
        for (const auto& value : one.values) entry.quotas[value.key.str()] = value.value;
      }
    }
    return unless_failed(response, std::move(entries));
  };
  return call<messages::DescribeClientQuotasResponse, std::vector<QuotaEntry>>(client, Target::any_broker(),
                                                                               std::move(request), parse);
}

io::Task<Status> alter_quotas(Client client, const QuotaEntity& entity, const QuotaChanges& changes) {
  messages::AlterClientQuotasRequest request;
  auto& entry = request.entries.emplace_back();
  for (const auto& [type, name] : entity) entry.entity.push_back({type, to_wire(name)});
  for (const auto& [key, value] : changes)
    entry.ops.push_back({.key = key, .value = value.value_or(0), .remove = !value});
  const auto parse = [](const auto& response, NodeId) { return status_of_single(response.entries); };
  return call<messages::AlterClientQuotasResponse>(client, Target::any_broker(), std::move(request), parse);
}

io::Task<Result<ScramUsers>> describe_scram(Client client, const std::vector<std::string>& users) {
  messages::DescribeUserScramCredentialsRequest request;
  for (const std::string& user : users) request.users->push_back({wire::Text(user)});
  const auto parse = [](const auto& response, NodeId) {
    ScramUsers results;
    for (const auto& one : response.results) {
      if (api::error_from_wire(one.error_code) == api::ErrorCode::resource_not_found) continue;
      std::vector<ScramInfo> infos;
      for (const auto& info : one.credential_infos)
        infos.push_back({crypto::scram_mechanism(info.mechanism), info.iterations});
      results[one.user.str()] = unless_failed(one, std::move(infos));
    }
    return unless_failed(response, std::move(results));
  };
  return call<messages::DescribeUserScramCredentialsResponse, ScramUsers>(client, Target::any_broker(),
                                                                          std::move(request), parse);
}

ScramChange scram_password(crypto::ScramMechanism mechanism, std::string_view password, std::int32_t iterations) {
  constexpr std::size_t salt_bytes = 24;
  const std::string random = crypto::secure_random(salt_bytes);
  const std::vector<std::uint8_t> salt(random.begin(), random.end());
  return {mechanism, iterations, salt, crypto::scram_salted_password(mechanism, password, salt, iterations)};
}

io::Task<Status> alter_scram(Client client, const std::string& user, const std::vector<ScramChange>& changes) {
  messages::AlterUserScramCredentialsRequest request;
  for (const ScramChange& change : changes) {
    const auto mechanism = static_cast<std::int8_t>(change.mechanism);
    if (change.iterations == 0) {
      request.deletions.push_back({user, mechanism});
    } else {
      request.upsertions.push_back(
          {user, mechanism, change.iterations, wire::Blob(change.salt), wire::Blob(change.salted_password)});
    }
  }
  const auto parse = [](const auto& response, NodeId) -> Status {
    if (response.results.empty()) return malformed();
    for (const auto& one : response.results)
      if (const Status status = status_of(one); !status) return status;
    return {};
  };
  return call<messages::AlterUserScramCredentialsResponse>(client, Target::controller(), std::move(request), parse);
}

}  // namespace highwater::client::admin
