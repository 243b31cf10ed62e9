// Creates, renews, expires and sweeps delegation tokens (KIP-48, KIP-373). The handlers have already checked that the
// caller may use these APIs and may name the owner. Kafka: DelegationTokenControlManager.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "common/foundation/base/bytes.h"
#include "common/foundation/base/random.h"
#include "common/foundation/base/time.h"
#include "common/machines/configs/topic_settings.h"
#include "common/machines/metadata/image.h"
#include "common/machines/metadata/records.h"
#include "common/protocol/api/error_code.h"
#include "common/protocol/messages/fwd.h"

namespace highwater::controller {

template <class Answer>
struct Decision;

inline constexpr std::size_t delegation_tokens_max = 100'000;        // beyond it: POLICY_VIOLATION
inline constexpr std::size_t token_principals_bytes_max = 16 << 10;  // of one token; beyond it: INVALID_REQUEST

struct TokenContext {
  const metadata::MetadataImage& image;
  std::string_view caller;  // "Type:name"
  WallTime now;
};

class DelegationTokens {
 public:
  // Disabled, until the controller becomes active and replaces it.
  DelegationTokens() = default;
  DelegationTokens(const configs::ConfigMap& config, Instant now);

  Decision<messages::CreateDelegationTokenResponse> create(const messages::CreateDelegationTokenRequest& request,
                                                           const TokenContext& context, Random& random);
  Decision<messages::RenewDelegationTokenResponse> renew(const messages::RenewDelegationTokenRequest& request,
                                                         const TokenContext& context);
  Decision<messages::ExpireDelegationTokenResponse> expire(const messages::ExpireDelegationTokenRequest& request,
                                                           const TokenContext& context);
  // Whether the next renew() or expire() must first hash many tokens.
  bool lookup_is_long(const metadata::MetadataImage& image) const;

  // Removes expired tokens if that is due. With many, it stays due.
  metadata::Records sweep(const metadata::MetadataImage& image, Instant now, WallTime wall_now);
  Instant next_sweep() const { return next_sweep_; }

 private:
  api::ErrorCode availability(const metadata::MetadataImage& image) const;
  // Returns the id of a token in the image.
  Result<std::string, api::ErrorCode> find(const metadata::MetadataImage& image, ByteView hmac);

  std::string secret_key_;
  std::int64_t lifetime_ms_ = 0;
  std::int64_t renewal_ms_ = 0;
  Duration sweep_interval_;
  Instant next_sweep_ = Instant::never();
  // Ids by the hash of their HMAC, so that the time of a lookup says nothing about an HMAC. Built on first use; it has
  // all tokens of the image and some removed ones.
  std::optional<std::map<std::string, std::string>> index_;
};

}  // namespace highwater::controller
