// The client side of GSSAPI (RFC 4752), with mutual authentication.
#include "common/auth/client/logins.h"
#include "common/auth/settings/kerberos_settings.h"
#include "common/io/linux/identity/blocking_worker.h"

namespace highwater::auth {
namespace {

// Runs on the worker, since it may ask the KDC.
class GssapiInitiator {
 public:
  GssapiInitiator(const io::KerberosLogin& login, std::string service) : login_(login), service_(std::move(service)) {}

  bool complete() const { return complete_; }
  bool kdc_unavailable() const { return context_ != nullptr && context_->kdc_unavailable(); }

  Result<std::string> respond(std::string_view challenge) {
    if (context_ == nullptr) {
      auto created = io::KerberosContext::initiator(login_, service_);
      if (!created) return std::unexpected(created.error());
      context_ = std::move(*created);
    }
    if (!context_->established()) return context_->step(challenge);
    auto offer = context_->unwrap(challenge);
    if (!offer) return offer;
    if (offer->size() != no_security_layer.size() || (offer->front() & no_security_layer[0]) == 0)
      return failure("the server requires a GSSAPI security layer, which the Kafka protocol does not support");
    complete_ = true;
    return context_->wrap(no_security_layer);
  }

 private:
  const io::KerberosLogin& login_;
  std::string service_;
  std::unique_ptr<io::KerberosContext> context_;
  bool complete_ = false;
};

class GssapiClientExchange final : public link::SaslExchange {
 public:
  GssapiClientExchange(io::Reactor& reactor, io::BlockingWorker& worker, std::shared_ptr<GssapiInitiator> initiator)
      : reactor_(reactor), worker_(worker), initiator_(std::move(initiator)) {}

  io::Task<Step> respond(std::string challenge) override {
    if (initiator_->complete()) co_return std::nullopt;
    const auto job = [initiator = initiator_, challenge] { return initiator->respond(challenge); };
    auto message = co_await worker_.call<Result<std::string>>(reactor_, job);
    if (!message) co_return std::unexpected(message.error());
    co_return std::move(*message);
  }
  bool failure_is_retriable() const override { return initiator_->kdc_unavailable(); }

 private:
  io::Reactor& reactor_;
  io::BlockingWorker& worker_;
  std::shared_ptr<GssapiInitiator> initiator_;
};

class GssapiLogin final : public link::SaslLogin {
 public:
  GssapiLogin(io::KerberosLogin login, std::string service) : login_(std::move(login)), service_(std::move(service)) {}

  std::string_view mechanism() const override { return sasl::mechanism_name(sasl::Mechanism::gssapi); }
  std::unique_ptr<link::SaslExchange> begin(io::Reactor& reactor, const std::string& host) override {
    return std::make_unique<GssapiClientExchange>(reactor, worker_,
                                                  std::make_shared<GssapiInitiator>(login_, service_ + '@' + host));
  }

 private:
  io::KerberosLogin login_;
  std::string service_;
  io::BlockingWorker worker_{"hw-krb5-login"};  // last: its jobs use the other members
};

}  // namespace

LoginResult kerberos_login(const SaslSettings& settings) {
  const std::string option = settings.login_module().option("serviceName");
  const std::string service = settings.text("sasl.kerberos.service.name", option);
  if (service.empty()) return failure("GSSAPI needs sasl.kerberos.service.name, usually kafka");
  if (!option.empty() && option != service)
    return settings.jaas_failure("serviceName differs from sasl.kerberos.service.name");
  auto kerberos = read_kerberos_settings(settings);
  if (!kerberos) return std::unexpected(kerberos.error());
  io::KerberosLogin& login = kerberos->login;
  // Tickets from a keytab must not overwrite the user's own cache.
  if (!login.keytab.empty() || !settings.login_module().is_enabled("useTicketCache"))
    login.ticket_cache = "MEMORY:highwater/" + login.principal + '/' + login.keytab;
  return std::make_shared<GssapiLogin>(std::move(login), service);
}

}  // namespace highwater::auth
