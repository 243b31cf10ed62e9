// The client side of OAUTHBEARER.
#include "common/auth/client/logins.h"
#include "common/auth/client/token_source.h"
#include "common/machines/sasl/oauthbearer.h"
#include "common/machines/sasl/text.h"

namespace highwater::auth {
namespace {

// The JAAS option for a token that the caller already has, as in Strimzi's client.
constexpr std::string_view fixed_token_option = "oauth.access.token";

class OAuthLogin final : public link::SaslLogin {
 public:
  // Without a source, the token is fixed, or unsigned and built from the options of `entry`.
  OAuthLogin(std::unique_ptr<TokenSource> source, sasl::LoginModule entry, Properties extensions)
      : source_(std::move(source)), entry_(std::move(entry)), extensions_(std::move(extensions)) {}

  std::string_view mechanism() const override { return sasl::mechanism_name(sasl::Mechanism::oauthbearer); }
  bool replaces_credential() const override { return true; }
  std::unique_ptr<link::SaslExchange> begin(io::Reactor& reactor, const std::string& host) override;

  io::Task<Result<std::string, TokenSource::Error>> first_message(io::Reactor& reactor) {
    if (const std::string fixed = entry_.option(fixed_token_option); !fixed.empty())
      co_return sasl::bearer_message(fixed, extensions_);
    if (source_ == nullptr) {
      const auto created = sasl::create_unsigned_token(entry_, reactor.wall_now());
      if (!created) co_return std::unexpected(TokenSource::Error{created.error().text});
      co_return sasl::bearer_message(*created, extensions_);
    }
    const auto token = co_await source_->token(reactor);
    if (!token) co_return std::unexpected(token.error());
    co_return sasl::bearer_message(*token, extensions_);
  }

 private:
  std::unique_ptr<TokenSource> source_;
  sasl::LoginModule entry_;
  Properties extensions_;
};

class OAuthClientExchange final : public link::SaslExchange {
 public:
  OAuthClientExchange(io::Reactor& reactor, OAuthLogin& login) : reactor_(reactor), login_(login) {}

  io::Task<Step> respond(std::string challenge) override {
    const int round = rounds_++;
    if (round == 0) {
      auto message = co_await login_.first_message(reactor_);
      if (message) co_return std::move(*message);
      retriable_ = message.error().retriable;
      co_return failure(message.error().text);
    }
    if (round > 1) co_return failure("the server refused the token");
    if (challenge.empty()) co_return std::nullopt;
    co_return std::string(sasl::bearer_error_acknowledgement);
  }
  bool failure_is_retriable() const override { return retriable_; }

 private:
  io::Reactor& reactor_;
  OAuthLogin& login_;
  int rounds_ = 0;
  bool retriable_ = false;
};

std::unique_ptr<link::SaslExchange> OAuthLogin::begin(io::Reactor& reactor, const std::string& /*host*/) {
  return std::make_unique<OAuthClientExchange>(reactor, *this);
}

}  // namespace

LoginResult oauth_login(const SaslSettings& settings) {
  const sasl::LoginModule& entry = settings.login_module();
  Properties extensions;
  for (const auto& [option, value] : entry.options) {
    std::string_view name = option;
    if (!sasl::consume(name, "extension_") && !sasl::consume(name, "unsecuredLoginExtension_")) continue;
    if (!sasl::is_bearer_extension(name, value))
      return settings.jaas_failure(option +
                                   " is not a valid SASL extension: the name must contain only letters and must not be "
                                   "'auth', and the value must be ASCII");
    extensions.emplace(name, value);
  }
  if (const std::string fixed = entry.option(fixed_token_option); !fixed.empty()) {
    if (!sasl::is_bearer_token(fixed)) return settings.jaas_failure("oauth.access.token is not a bearer token");
    return std::make_shared<OAuthLogin>(nullptr, entry, std::move(extensions));
  }
  const std::string handler = settings.simple_class_name("sasl.login.callback.handler.class");
  const bool has_endpoint = !settings.text("sasl.oauthbearer.token.endpoint.url").empty();
  if (handler.empty() ? !has_endpoint : handler == "OAuthBearerUnsecuredLoginCallbackHandler") {
    if (const auto trial = sasl::create_unsigned_token(entry, {}); !trial)
      return settings.jaas_failure(trial.error().text);
    return std::make_shared<OAuthLogin>(nullptr, entry, std::move(extensions));
  }
  auto source = TokenSource::create(settings);
  if (!source) return std::unexpected(source.error());
  return std::make_shared<OAuthLogin>(std::move(*source), entry, std::move(extensions));
}

}  // namespace highwater::auth
