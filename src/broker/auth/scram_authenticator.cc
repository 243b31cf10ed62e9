// SCRAM against the users and delegation tokens of the metadata log.
#include <algorithm>
#include <map>

#include "broker/auth/authenticator.h"
#include "common/auth/settings/sasl_settings.h"
#include "common/foundation/crypto/base64.h"
#include "common/foundation/crypto/delegation_token.h"
#include "common/foundation/crypto/secrets.h"
#include "common/io/linux/identity/blocking_worker.h"
#include "common/machines/sasl/scram.h"
#include "common/machines/sasl/text.h"

namespace highwater::auth {
namespace {

constexpr std::size_t cached_tokens_max = 10'000;

// The same for a name every time, and shaped like the salts of Kafka's tools.
sasl::ScramParameters derived_parameters(std::string_view key, const std::string& name) {
  constexpr std::string_view digits = "0123456789abcdefghijklmnopqrstuvwxyz";
  std::string salt = crypto::hmac_of(crypto::Hash::sha_256, key, "salt of " + name).substr(0, 25);
  for (char& c : salt) c = digits[static_cast<unsigned char>(c) % digits.size()];
  return {std::move(salt)};
}

class ScramAuthenticator final : public Authenticator {
 public:
  ScramAuthenticator(sasl::Mechanism mechanism, std::string token_key)
      : mechanism_(mechanism), token_key_(std::move(token_key)) {}

  std::unique_ptr<ServerExchange> begin() override;

  // Returns nothing if the user or token does not exist.
  std::optional<sasl::Identity> identity_of(const metadata::MetadataImage& image, const sasl::ScramUser& user) const {
    if (!user.is_token) return stored(image, user) == nullptr ? std::nullopt : std::optional(sasl::Identity{user.name});
    const metadata::DelegationTokenImage* token = image.delegation_tokens().find(user.name);
    if (token == nullptr || token_key_.empty()) return std::nullopt;
    // The right to create tokens for Group:admin must not yield the identity User:admin.
    std::string_view owner = token->owner;
    if (!sasl::consume(owner, "User:")) return std::nullopt;
    return sasl::Identity{.user = std::string(owner),
                          .expires = WallTime{std::min(token->expires_ms, token->max_ms)},
                          .by_delegation_token = true,
                          .token_id = user.name};
  }

  io::Task<sasl::ScramCredential> credential_of(io::Reactor& reactor, metadata::ImageHandle image,
                                                sasl::ScramUser user) {
    if (!identity_of(*image, user)) co_return sasl::ScramCredential{derived_parameters(salt_key_, user.name)};
    if (user.is_token) {
      const auto job = [this, id = user.name] { return token_credential(id); };
      co_return co_await worker_.call<sasl::ScramCredential>(reactor, job);
    }
    const metadata::ScramCredentialImage& found = *stored(*image, user);
    co_return sasl::ScramCredential{{std::string(as_text(found.salt)), found.iterations},
                                    std::string(as_text(found.stored_key)),
                                    std::string(as_text(found.server_key))};
  }

 private:
  const metadata::ScramCredentialImage* stored(const metadata::MetadataImage& image,
                                               const sasl::ScramUser& user) const {
    return image.scram_credentials().find(
        metadata::ScramKey{std::to_underlying(sasl::scram_variant(mechanism_)), user.name});
  }

  // On the worker.
  sasl::ScramCredential token_credential(const std::string& id) {
    if (const auto cached = token_credentials_.find(id); cached != token_credentials_.end()) return cached->second;
    if (token_credentials_.size() >= cached_tokens_max) token_credentials_.clear();
    const std::string password = crypto::encode_base64(crypto::delegation_token_hmac(token_key_, id));
    return token_credentials_[id] = sasl::derive_credential(mechanism_, password, derived_parameters(salt_key_, id));
  }

  sasl::Mechanism mechanism_;
  std::string token_key_;
  std::string salt_key_ = crypto::secure_random(32);
  std::map<std::string, sasl::ScramCredential> token_credentials_;
  io::BlockingWorker worker_{"hw-scram"};  // last: its jobs use the other members
};

class ScramExchange final : public ServerExchange {
 public:
  ScramExchange(ScramAuthenticator& authenticator, sasl::Mechanism mechanism)
      : authenticator_(authenticator), scram_(mechanism) {}

  io::Task<sasl::ServerStep> step(io::Reactor& reactor, metadata::ImageHandle image, std::string message) override {
    if (user_) co_return finish(*image, message);
    auto user = scram_.read_client_first(message);
    if (!user) co_return std::unexpected(user.error());
    user_ = std::move(*user);
    auto credential = co_await authenticator_.credential_of(reactor, image, *user_);
    const std::string nonce = crypto::encode_base64url(crypto::secure_random(24));
    co_return sasl::ServerReply{scram_.server_first(std::move(credential), nonce)};
  }

 private:
  sasl::ServerStep finish(const metadata::MetadataImage& image, std::string_view message) const {
    auto reply = scram_.read_client_final(message);
    if (!reply) return std::unexpected(reply.error());
    auto identity = authenticator_.identity_of(image, *user_);
    if (!identity) return sasl::reject("the credential was deleted during the login");
    return sasl::ServerReply{std::move(*reply), std::move(identity)};
  }

  ScramAuthenticator& authenticator_;
  sasl::ScramServer scram_;
  std::optional<sasl::ScramUser> user_;
};

std::unique_ptr<ServerExchange> ScramAuthenticator::begin() {
  return std::make_unique<ScramExchange>(*this, mechanism_);
}

}  // namespace

AuthenticatorResult scram_authenticator(const SaslSettings& settings) {
  return std::make_unique<ScramAuthenticator>(settings.mechanism(), settings.text("delegation.token.secret.key"));
}

}  // namespace highwater::auth
