#include "broker/machines/controller/delegation_tokens.h"

#include <algorithm>

#include "broker/machines/controller/controller.h"
#include "broker/machines/controller/random_id.h"
#include "common/foundation/crypto/delegation_token.h"
#include "common/machines/configs/values.h"
#include "common/protocol/api/principal_text.h"
#include "common/protocol/messages/create_delegation_token_request.h"
#include "common/protocol/messages/create_delegation_token_response.h"
#include "common/protocol/messages/expire_delegation_token_request.h"
#include "common/protocol/messages/expire_delegation_token_response.h"
#include "common/protocol/messages/renew_delegation_token_request.h"
#include "common/protocol/messages/renew_delegation_token_response.h"

namespace highwater::controller {
namespace {

using api::ErrorCode;
using metadata::DelegationTokenImage;

constexpr std::int16_t first_metadata_level_with_tokens = 14;  // 3.6-IV2
constexpr std::size_t few_tokens = 100;
constexpr std::size_t removals_per_sweep_max = 256;
constexpr std::int64_t sweep_interval_ms_max = std::int64_t{365} * 86'400'000;

std::int64_t later_by(WallTime now, std::int64_t ms) { return now.ms > INT64_MAX - ms ? INT64_MAX : now.ms + ms; }

// A request without a positive period gets the limit.
std::int64_t granted_period(std::int64_t wanted, std::int64_t limit) {
  return wanted > 0 ? std::min(wanted, limit) : limit;
}

bool has_expired(const DelegationTokenImage& token, WallTime now) {
  return std::min(token.max_ms, token.expires_ms) < now.ms;
}

bool may_renew(const DelegationTokenImage& token, std::string_view caller) {
  return token.owner == caller || std::ranges::count(token.renewers, caller) > 0;
}

std::string index_key(std::string_view hmac) { return crypto::hash_of(crypto::Hash::sha_256, hmac); }

metadata::Records token_records(const std::string& id, const DelegationTokenImage& token) {
  metadata::Records records;
  records.emplace_back(
      messages::DelegationTokenRecord{.owner = token.owner,
                                      .requester = token.requester,
                                      .renewers = std::vector<wire::Text>(token.renewers.begin(), token.renewers.end()),
                                      .issue_timestamp = token.issued_ms,
                                      .max_timestamp = token.max_ms,
                                      .expiration_timestamp = token.expires_ms,
                                      .token_id = id});
  return records;
}

ErrorCode add_renewers(const messages::CreateDelegationTokenRequest& request, DelegationTokenImage& token) {
  std::size_t bytes = token.owner.size() + token.requester.size();
  for (const auto& renewer : request.renewers) {
    if (bytes > token_principals_bytes_max) break;
    if (renewer.principal_type != "User") return ErrorCode::invalid_principal_type;
    bytes += token.renewers.emplace_back(api::principal_text("User", renewer.principal_name.view())).size();
  }
  return bytes > token_principals_bytes_max ? ErrorCode::invalid_request : ErrorCode::none;
}

}  // namespace

DelegationTokens::DelegationTokens(const configs::ConfigMap& config, Instant now) {
  const configs::ConfigReader reader(configs::Scope::broker, config);
  secret_key_ = configs::trim(reader.text("delegation.token.secret.key"));
  lifetime_ms_ = reader.integer("delegation.token.max.lifetime.ms");
  renewal_ms_ = reader.integer("delegation.token.expiry.time.ms");
  sweep_interval_ =
      Duration::from_ms(std::min(reader.integer("delegation.token.expiry.check.interval.ms"), sweep_interval_ms_max));
  if (!secret_key_.empty()) next_sweep_ = now + sweep_interval_;
}

Decision<messages::CreateDelegationTokenResponse> DelegationTokens::create(
    const messages::CreateDelegationTokenRequest& request, const TokenContext& context, Random& random) {
  DelegationTokenImage token{api::token_owner(request, context.caller), std::string(context.caller)};
  messages::CreateDelegationTokenResponse response;
  api::set_token_principals(response, token.owner, token.requester);
  const std::size_t count = context.image.delegation_tokens().size();
  ErrorCode error = availability(context.image);
  if (error == ErrorCode::none) error = add_renewers(request, token);
  if (error == ErrorCode::none && count >= delegation_tokens_max) error = ErrorCode::policy_violation;
  response.error_code = api::wire_code(error);
  if (error != ErrorCode::none) return {{}, std::move(response)};

  const std::string id = random_id(random).to_text();
  const std::string hmac = crypto::delegation_token_hmac(secret_key_, id);
  response.token_id = id;
  response.hmac = wire::Blob(as_bytes(hmac));
  response.issue_timestamp_ms = token.issued_ms = context.now.ms;
  response.max_timestamp_ms = token.max_ms =
      later_by(context.now, granted_period(request.max_lifetime_ms, lifetime_ms_));
  response.expiry_timestamp_ms = token.expires_ms = std::min(token.max_ms, later_by(context.now, renewal_ms_));
  if (index_ && index_->size() > 2 * count + few_tokens) index_.reset();
  if (index_) index_->emplace(index_key(hmac), id);
  return {token_records(id, token), std::move(response)};
}

Decision<messages::RenewDelegationTokenResponse> DelegationTokens::renew(
    const messages::RenewDelegationTokenRequest& request, const TokenContext& context) {
  const auto id = find(context.image, request.hmac.view());
  if (!id) return {{}, {api::wire_code(id.error())}};
  DelegationTokenImage token = *context.image.delegation_tokens().find(*id);
  if (has_expired(token, context.now)) return {{}, {api::wire_code(ErrorCode::delegation_token_expired)}};
  if (!may_renew(token, context.caller)) return {{}, {api::wire_code(ErrorCode::delegation_token_owner_mismatch)}};
  token.expires_ms =
      std::min(token.max_ms, later_by(context.now, granted_period(request.renew_period_ms, renewal_ms_)));
  return {token_records(*id, token), {.expiry_timestamp_ms = token.expires_ms}};
}

Decision<messages::ExpireDelegationTokenResponse> DelegationTokens::expire(
    const messages::ExpireDelegationTokenRequest& request, const TokenContext& context) {
  const auto id = find(context.image, request.hmac.view());
  if (!id) return {{}, {api::wire_code(id.error())}};
  DelegationTokenImage token = *context.image.delegation_tokens().find(*id);
  if (!may_renew(token, context.caller)) return {{}, {api::wire_code(ErrorCode::delegation_token_owner_mismatch)}};
  if (request.expiry_time_period_ms < 0) {
    metadata::Records records;
    records.emplace_back(messages::RemoveDelegationTokenRecord{.token_id = *id});
    return {std::move(records), {.expiry_timestamp_ms = context.now.ms}};
  }
  if (has_expired(token, context.now)) return {{}, {api::wire_code(ErrorCode::delegation_token_expired)}};
  token.expires_ms = std::min(token.max_ms, later_by(context.now, request.expiry_time_period_ms));
  return {token_records(*id, token), {.expiry_timestamp_ms = token.expires_ms}};
}

bool DelegationTokens::lookup_is_long(const metadata::MetadataImage& image) const {
  return !index_ && image.delegation_tokens().size() > few_tokens;
}

metadata::Records DelegationTokens::sweep(const metadata::MetadataImage& image, Instant now, WallTime wall_now) {
  metadata::Records records;
  if (now < next_sweep_) return records;
  for (const auto& [id, token] : image.delegation_tokens()) {
    if (has_expired(token, wall_now)) records.emplace_back(messages::RemoveDelegationTokenRecord{.token_id = id});
    if (records.size() == removals_per_sweep_max) return records;
  }
  next_sweep_ = now + sweep_interval_;
  return records;
}

ErrorCode DelegationTokens::availability(const metadata::MetadataImage& image) const {
  if (secret_key_.empty()) return ErrorCode::delegation_token_auth_disabled;
  return image.metadata_version() < first_metadata_level_with_tokens ? ErrorCode::unsupported_version : ErrorCode::none;
}

Result<std::string, ErrorCode> DelegationTokens::find(const metadata::MetadataImage& image, ByteView hmac) {
  if (const ErrorCode error = availability(image); error != ErrorCode::none) return std::unexpected(error);
  if (!index_) {
    index_.emplace();
    for (const auto& [id, token] : image.delegation_tokens())
      index_->emplace(index_key(crypto::delegation_token_hmac(secret_key_, id)), id);
  }
  const auto found = index_->find(index_key(as_text(hmac)));
  if (found == index_->end() || image.delegation_tokens().find(found->second) == nullptr)
    return std::unexpected(ErrorCode::delegation_token_not_found);
  return found->second;
}

}  // namespace highwater::controller
