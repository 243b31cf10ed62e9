#include "broker/auth/stored_credential.h"

#include <algorithm>
#include <utility>

#include "common/machines/sasl/scram.h"

namespace highwater::auth {

std::optional<StoredCredential> StoredCredential::of(sasl::Mechanism mechanism, const sasl::Identity& identity,
                                                     const metadata::MetadataImage& image) {
  if (mechanism != sasl::Mechanism::scram_sha_256 && mechanism != sasl::Mechanism::scram_sha_512) return std::nullopt;
  StoredCredential credential;
  credential.user_ = {std::to_underlying(sasl::scram_variant(mechanism)), identity.user};
  credential.token_id_ = identity.token_id;
  credential.checked_at_ = image.offset();
  return credential;
}

std::optional<std::string_view> StoredCredential::revocation(const metadata::MetadataImage& image, WallTime now) const {
  // The connection may have moved to a core that has yet to learn of the credential.
  if (image.offset() < checked_at_) return std::nullopt;
  if (token_id_.empty()) {
    if (image.scram_credentials().contains(user_)) return std::nullopt;
    return "its SCRAM credential was deleted";
  }
  const metadata::DelegationTokenImage* const token = image.delegation_tokens().find(token_id_);
  if (token == nullptr) return "its delegation token was deleted";
  if (std::min(token->expires_ms, token->max_ms) < now.ms) return "its delegation token has expired";
  return std::nullopt;
}

}  // namespace highwater::auth
