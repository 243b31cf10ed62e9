// OAUTHBEARER. Unlike Apache Kafka, it accepts unsigned tokens only when their handler class is configured by name.
#include <fmt/core.h>

#include <utility>

#include "broker/auth/authenticator.h"
#include "broker/auth/key_source.h"
#include "common/foundation/base/whole_number.h"
#include "common/machines/sasl/oauthbearer.h"
#include "common/machines/sasl/text.h"

namespace highwater::auth {
namespace {

constexpr std::string_view groups_claim_key = "highwater.oauthbearer.groups.claim.name";

class OAuthAuthenticator final : public Authenticator {
 public:
  // Without `keys`, only unsigned tokens are accepted.
  OAuthAuthenticator(std::unique_ptr<KeySource> keys, sasl::ClaimRules rules)
      : keys_(std::move(keys)), rules_(std::move(rules)) {}

  std::unique_ptr<ServerExchange> begin() override;
  bool reads_groups() const override { return !rules_.groups_claim.empty(); }

  io::Task<Result<sasl::Identity>> validate(io::Reactor& reactor, std::string token) {
    if (keys_ == nullptr) {
      if (!sasl::is_unsigned_token(token)) co_return failure("this listener accepts only unsigned tokens");
    } else {
      const sasl::Signature signature = co_await keys_->verify(reactor, token);
      switch (signature) {
        case sasl::Signature::valid:
          break;
        case sasl::Signature::invalid:
          co_return failure("the token is malformed or its signature is wrong");
        case sasl::Signature::unknown_key:
          co_return failure("the token's key is not in the key set");
        case sasl::Signature::forbidden_algorithm:
          co_return failure("the token is not signed with an RS, PS, ES or EdDSA algorithm");
      }
    }
    co_return sasl::check_claims(token, rules_, reactor.wall_now());
  }

 private:
  std::unique_ptr<KeySource> keys_;
  sasl::ClaimRules rules_;
};

class OAuthExchange final : public ServerExchange {
 public:
  explicit OAuthExchange(OAuthAuthenticator& authenticator) : authenticator_(authenticator) {}

  io::Task<sasl::ServerStep> step(io::Reactor& reactor, metadata::ImageHandle, std::string message) override {
    const auto parsed = sasl::parse_bearer_message(message);
    if (!parsed) co_return std::unexpected(parsed.error());
    auto identity = co_await authenticator_.validate(reactor, parsed->token);
    if (!identity)
      co_return std::unexpected(sasl::Rejection{identity.error().text, std::string(sasl::bearer_error), true});
    if (!parsed->authorization_id.empty() && parsed->authorization_id != identity->user)
      co_return sasl::reject_authorization_id();
    co_return sasl::ServerReply{"", std::move(*identity)};
  }

 private:
  OAuthAuthenticator& authenticator_;
};

std::unique_ptr<ServerExchange> OAuthAuthenticator::begin() { return std::make_unique<OAuthExchange>(*this); }

AuthenticatorResult unsecured_authenticator(const SaslSettings& settings, const Logger& log) {
  sasl::ClaimRules rules{.groups_claim = settings.text(groups_claim_key)};
  for (const auto& [option, value] : settings.login_module().options) {
    if (option == "unsecuredValidatorPrincipalClaimName") rules.subject_claim = value;
    if (option == "unsecuredValidatorScopeClaimName") rules.scope_claim = value;
    if (option == "unsecuredValidatorRequiredScope") {
      for (const std::string_view scope : sasl::split(value, ' '))
        if (!scope.empty()) rules.scopes.emplace_back(scope);
    }
    if (option == "unsecuredValidatorAllowableClockSkewMs") {
      const auto skew = whole_number<std::uint32_t>(value);
      if (!skew) return settings.jaas_failure(option + " must be a number of milliseconds");
      rules.clock_skew_ms = *skew;
    }
  }
  log.warn("OAUTHBEARER accepts unsigned tokens: anybody can log in under any name. Use this only for development");
  return std::make_unique<OAuthAuthenticator>(nullptr, std::move(rules));
}

}  // namespace

AuthenticatorResult oauth_authenticator(const SaslSettings& settings, const Logger& log) {
  if (settings.simple_class_name("sasl.server.callback.handler.class") ==
      "OAuthBearerUnsecuredValidatorCallbackHandler")
    return unsecured_authenticator(settings, log);
  if (settings.text("sasl.oauthbearer.jwks.endpoint.url").empty()) {
    return failure(
        "OAUTHBEARER needs sasl.oauthbearer.jwks.endpoint.url. To accept unsigned tokens in development, set "
        "sasl.server.callback.handler.class=org.apache.kafka.common.security.oauthbearer.internals.unsecured."
        "OAuthBearerUnsecuredValidatorCallbackHandler");
  }
  sasl::ClaimRules rules{.groups_claim = settings.text(groups_claim_key)};
  rules.issuer = settings.text("sasl.oauthbearer.expected.issuer");
  rules.audiences = split_list(settings.text("sasl.oauthbearer.expected.audience"));
  for (const auto& [claim, is_set] :
       {std::pair{"issuer", !rules.issuer.empty()}, std::pair{"audience", !rules.audiences.empty()}}) {
    if (is_set) continue;
    if (lower_case(settings.text(fmt::format("sasl.oauthbearer.allow.unverified.{}", claim))) != "true")
      return failure(fmt::format(
          "OAUTHBEARER needs sasl.oauthbearer.expected.{0}; without it, a token that was issued for another "
          "service might be accepted. To allow that, set sasl.oauthbearer.allow.unverified.{0}=true",
          claim));
    log.warn("OAUTHBEARER accepts tokens with any {0}, because sasl.oauthbearer.expected.{0} is not set", claim);
  }
  rules.subject_claim = settings.text("sasl.oauthbearer.sub.claim.name", "sub");
  rules.clock_skew_ms = static_cast<std::int64_t>(settings.number("sasl.oauthbearer.clock.skew.seconds") * 1000);
  auto keys = KeySource::create(settings, log);
  if (!keys) return std::unexpected(keys.error());
  return std::make_unique<OAuthAuthenticator>(std::move(*keys), std::move(rules));
}

}  // namespace highwater::auth
