// Admin calls about client quotas (KIP-546) and SCRAM credentials (KIP-554).
#pragma once

#include <string_view>

#include "client/admin/client.h"
#include "common/foundation/crypto/scram.h"

namespace highwater::client::admin {

// Names by entity type ("user", "client-id", "ip"). No name means the default entity.
using QuotaEntity = std::map<std::string, std::optional<std::string>>;

struct QuotaEntry {
  QuotaEntity entity;
  std::map<std::string, double> quotas;
};

// The entities that consist of exactly `entity` and of any name for each of `any_name_types`.
io::Task<Result<std::vector<QuotaEntry>>> describe_quotas(Client client, const QuotaEntity& entity,
                                                          const std::vector<std::string>& any_name_types = {});

// Keys and their new values. No value removes the quota.
using QuotaChanges = std::vector<std::pair<std::string, std::optional<double>>>;

io::Task<Status> alter_quotas(Client client, const QuotaEntity& entity, const QuotaChanges& changes);

struct ScramInfo {
  std::optional<crypto::ScramMechanism> mechanism;  // no value: unknown to this client
  std::int32_t iterations = 0;
};
using ScramUsers = Results<std::string, std::vector<ScramInfo>>;

// Empty `users`: all. Users without credentials are omitted.
io::Task<Result<ScramUsers>> describe_scram(Client client, const std::vector<std::string>& users = {});

struct ScramChange {
  crypto::ScramMechanism mechanism;
  std::int32_t iterations = 0;  // 0 deletes the credential
  std::vector<std::uint8_t> salt;
  std::vector<std::uint8_t> salted_password;
};

// Draws the salt from the secure random source. Takes milliseconds of CPU; `iterations` is at least 1.
ScramChange scram_password(crypto::ScramMechanism mechanism, std::string_view password, std::int32_t iterations);

io::Task<Status> alter_scram(Client client, const std::string& user, const std::vector<ScramChange>& changes);

}  // namespace highwater::client::admin
