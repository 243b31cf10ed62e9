// The server side of GSSAPI (RFC 4752). The keytab is read for every login, so new keys need no restart.
#include "broker/auth/authenticator.h"
#include "common/auth/settings/kerberos_settings.h"
#include "common/foundation/base/utf8.h"
#include "common/io/linux/identity/blocking_worker.h"
#include "common/machines/sasl/kerberos_names.h"

namespace highwater::auth {
namespace {

// Runs on the worker, since it reads the keytab and writes the replay cache.
class GssapiAcceptor {
 public:
  GssapiAcceptor(const io::KerberosLogin& login, const sasl::KerberosNames& names) : login_(login), names_(names) {}

  sasl::ServerStep step(std::string_view message) {
    const bool is_last = offered_;
    Result<std::string> outcome = is_last ? user(message) : challenge(message);
    // The library's text can quote names from the peer's ticket.
    if (!outcome) return sasl::reject(printable(outcome.error().text.substr(0, 512)));
    return is_last ? sasl::ServerReply{"", sasl::Identity{std::move(*outcome)}}
                   : sasl::ServerReply{std::move(*outcome)};
  }

 private:
  Result<std::string> challenge(std::string_view message) {
    if (context_ == nullptr) {
      auto created = io::KerberosContext::acceptor(login_);
      if (!created) return std::unexpected(created.error());
      context_ = std::move(*created);
    }
    if (!context_->established()) {
      auto token = context_->step(message);
      if (!token || !token->empty() || !context_->established()) return token;
    }
    offered_ = true;
    return context_->wrap(no_security_layer);
  }

  // An authorization id after the choice is ignored, as in Kafka: the user is the ticket's principal.
  Result<std::string> user(std::string_view message) {
    auto choice = context_->unwrap(message);
    if (!choice) return choice;
    if (choice->size() < no_security_layer.size() || choice->front() != no_security_layer[0])
      return failure("the client chose a security layer that was not offered");
    auto principal = context_->peer_name();
    return principal ? names_.user_of(*principal) : principal;
  }

  const io::KerberosLogin& login_;
  const sasl::KerberosNames& names_;
  std::unique_ptr<io::KerberosContext> context_;
  bool offered_ = false;
};

class GssapiExchange final : public ServerExchange {
 public:
  GssapiExchange(io::BlockingWorker& worker, std::shared_ptr<GssapiAcceptor> acceptor)
      : worker_(worker), acceptor_(std::move(acceptor)) {}

  io::Task<sasl::ServerStep> step(io::Reactor& reactor, metadata::ImageHandle, std::string message) override {
    return worker_.call<sasl::ServerStep>(reactor, [acceptor = acceptor_, message] { return acceptor->step(message); });
  }

 private:
  io::BlockingWorker& worker_;
  std::shared_ptr<GssapiAcceptor> acceptor_;
};

class GssapiAuthenticator final : public Authenticator {
 public:
  GssapiAuthenticator(io::KerberosLogin login, sasl::KerberosNames names)
      : login_(std::move(login)), names_(std::move(names)) {}

  std::unique_ptr<ServerExchange> begin() override {
    return std::make_unique<GssapiExchange>(worker_, std::make_shared<GssapiAcceptor>(login_, names_));
  }

 private:
  io::KerberosLogin login_;
  sasl::KerberosNames names_;
  io::BlockingWorker worker_{"hw-krb5"};  // last: its jobs use the other members
};

}  // namespace

AuthenticatorResult kerberos_authenticator(const SaslSettings& settings) {
  const std::string rules_key = "sasl.kerberos.principal.to.local.rules";
  auto kerberos = read_kerberos_settings(settings);
  if (!kerberos) return std::unexpected(kerberos.error());
  auto names = sasl::KerberosNames::parse(split_list(settings.text(rules_key, "DEFAULT")), kerberos->default_realm);
  if (!names) return failure(rules_key + ": " + names.error().text);
  if (const auto trial = io::KerberosContext::acceptor(kerberos->login); !trial)
    return settings.jaas_failure(trial.error().text);
  return std::make_unique<GssapiAuthenticator>(std::move(kerberos->login), std::move(*names));
}

}  // namespace highwater::auth
