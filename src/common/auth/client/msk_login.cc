// The client side of Amazon MSK's login with an IAM identity: the mechanism AWS_MSK_IAM, or OAUTHBEARER with a signed
// URL as its token.
#include <atomic>
#include <optional>
#include <utility>

#include "common/auth/client/logins.h"
#include "common/auth/client/msk_messages.h"
#include "common/auth/client/msk_options.h"
#include "common/auth/settings/sasl_settings.h"
#include "common/foundation/base/try.h"
#include "common/foundation/base/utf8.h"
#include "common/io/linux/identity/blocking_worker.h"
#include "common/machines/sasl/oauthbearer.h"

namespace highwater::auth {
namespace {

class MskLogin final : public link::SaslLogin {
 public:
  struct Signer {
    object_store::Credentials credentials;
    std::string region;
  };
  using Found = object_store::StoreResult<Signer>;

  MskLogin(MskOptions options, bool is_bearer)
      : options_(std::move(options)),
        is_bearer_(is_bearer),
        context_(object_store::system_context(object_store::with_aws_ca_bundle(
            {.uses_proxy_variables = true, .timeout = Duration::from_seconds(10), .is_cancelled = [this] {
               return worker_.stopping().load();
             }}))) {}

  std::string_view mechanism() const override {
    return is_bearer_ ? sasl::mechanism_name(sasl::Mechanism::oauthbearer) : msk_mechanism;
  }
  bool replaces_credential() const override { return true; }
  std::unique_ptr<link::SaslExchange> begin(io::Reactor& reactor, const std::string& host) override;

  bool is_bearer() const { return is_bearer_; }
  io::Task<Found> signer(io::Reactor& reactor, const std::string& host) {
    return worker_.call<Found>(reactor, [this, host] { return find_signer(host); });
  }
  // They may have been replaced or revoked.
  void forget_credentials() { is_refused_ = true; }

 private:
  Found find_signer(const std::string& host) {
    const std::string earlier = std::exchange(region_, region_of_host(host));
    if (region_.empty()) region_ = options_.region;
    if (region_.empty()) region_ = object_store::configured_region(context_);
    if (!is_aws_region(region_))
      return object_store::failed(printable(host) +
                                  " contains no AWS region; set the JAAS option awsRegion, or AWS_REGION");
    if (region_ != earlier) {
      cache_.emplace([options = options_,
                      region = region_](const auto& context) { return options.find_credentials(region, context); },
                     context_);
    }
    if (is_refused_.exchange(false)) cache_->invalidate();
    HW_ASSIGN(object_store::Credentials credentials, cache_->get());
    return Signer{std::move(credentials), region_};
  }

  const MskOptions options_;
  const bool is_bearer_;
  const object_store::CredentialContext context_;
  std::atomic<bool> is_refused_ = false;
  // Only for the worker.
  std::string region_;
  std::optional<object_store::RenewingCache<object_store::Credentials>> cache_;  // of that region
  io::BlockingWorker worker_{"hw-aws-login"};                                    // last: its jobs use the other members
};

class MskExchange final : public link::SaslExchange {
 public:
  MskExchange(io::Reactor& reactor, MskLogin& login, std::string host)
      : reactor_(reactor), login_(login), host_(std::move(host)) {}

  io::Task<Step> respond(std::string challenge) override {
    if (rounds_++ > 0) co_return conclude(challenge);
    const MskLogin::Found signer = co_await login_.signer(reactor_, host_);
    if (!signer) {
      is_retriable_ = signer.error().is_retriable();
      co_return failure(signer.error().text);
    }
    const MskSigning signing{signer->region, reactor_.wall_now().ms};
    if (login_.is_bearer()) co_return sasl::bearer_message(msk_bearer_token(signer->credentials, signing), {});
    co_return msk_iam_message(host_, signer->credentials, signing);
  }

  bool failure_is_retriable() const override { return is_retriable_; }

  void on_rejection(bool is_refusal, std::string_view message) override {
    is_retriable_ = is_msk_throttling(message);
    if (is_refusal && !is_retriable_) login_.forget_credentials();
  }

 private:
  Step conclude(const std::string& response) const {
    if (login_.is_bearer() ? response.empty() && rounds_ == 2 : is_msk_iam_acceptance(response)) return std::nullopt;
    if (login_.is_bearer() && rounds_ == 2) return std::string(sasl::bearer_error_acknowledgement);
    return failure("the server did not confirm the login");
  }

  io::Reactor& reactor_;
  MskLogin& login_;
  std::string host_;
  int rounds_ = 0;
  bool is_retriable_ = false;
};

std::unique_ptr<link::SaslExchange> MskLogin::begin(io::Reactor& reactor, const std::string& host) {
  return std::make_unique<MskExchange>(reactor, *this, host);
}

}  // namespace

LoginResult msk_login(const SaslSettings& settings) {
  auto options = MskOptions::read(settings.login_module());
  if (!options) return settings.jaas_failure(options.error().text);
  return std::make_shared<MskLogin>(std::move(*options), settings.mechanism() == sasl::Mechanism::oauthbearer);
}

}  // namespace highwater::auth
