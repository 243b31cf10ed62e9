#include "auth/server/ldap_authenticator.h"

#include <algorithm>
#include <array>
#include <mutex>
#include <utility>

#include "auth/server/ldap_directory.h"
#include "auth/settings/sasl_settings.h"
#include "foundation/base/try.h"
#include "foundation/crypto/secrets.h"
#include "io/linux/clock.h"
#include "io/linux/identity/blocking_worker.h"
#include "io/linux/ldap/ldap_connection.h"

namespace highwater::auth {
namespace {

constexpr std::size_t directory_threads = 8;
constexpr int checks_per_thread_max = 128;

class LdapAuthenticator final : public Authenticator {
 public:
  using Verdict = Result<std::string, sasl::Rejection>;

  LdapAuthenticator(const sasl::LdapSettings& settings, io::tls::ContextHandle tls, Duration timeout)
      : directory_(settings, std::move(tls)),
        timeout_(timeout),
        cache_(crypto::secure_random(32), settings.cache_time) {}

  std::unique_ptr<ServerExchange> begin() override;

  io::Task<Verdict> check(io::Reactor& reactor, sasl::PlainCredentials credentials) {
    if (auto user = cached(credentials)) co_return std::move(*user);
    Lane& lane = *std::ranges::min_element(lanes_, {}, [](const Lane& each) { return each.checks.load(); });
    if (lane.checks >= checks_per_thread_max)
      co_return directory_unavailable("too many logins wait for the LDAP directory");
    ++lane.checks;
    // The job may outlast this coroutine, or be dropped with it.
    std::unique_ptr<Lane, void (*)(Lane*)> place(&lane, [](Lane* own) { --own->checks; });
    std::move_only_function<Verdict()> job = [this, place = std::move(place), credentials = std::move(credentials),
                                              deadline = io::read_monotonic() + timeout_] {
      return ask_directory(credentials, deadline, place->worker.stopping());
    };
    Verdict verdict = co_await lane.worker.call<Verdict>(reactor, std::move(job));
    co_return verdict;
  }

 private:
  struct Lane {
    std::atomic<int> checks = 0;  // queued or running
    io::BlockingWorker worker{"hw-ldap"};
  };

  std::optional<std::string> cached(const sasl::PlainCredentials& credentials) {
    const std::lock_guard lock(mutex_);
    return cache_.find(credentials, io::read_monotonic());
  }

  Verdict ask_directory(const sasl::PlainCredentials& credentials, Instant deadline,
                        const std::atomic<bool>& cancelled) {
    if (auto user = cached(credentials)) return std::move(*user);  // a client opens several connections at once
    const Instant begun = io::read_monotonic();
    HW_ASSIGN(std::string user, directory_.check(credentials, deadline, cancelled));
    const std::lock_guard lock(mutex_);
    cache_.add(credentials, user, begun);
    return user;
  }

  LdapDirectory directory_;
  Duration timeout_;  // of a check, with its time in the queue
  std::mutex mutex_;
  sasl::LoginCache cache_;                     // under mutex_
  std::array<Lane, directory_threads> lanes_;  // last: their jobs use the other members
};

class LdapExchange final : public ServerExchange {
 public:
  explicit LdapExchange(LdapAuthenticator& authenticator) : authenticator_(authenticator) {}

  io::Task<sasl::ServerStep> step(io::Reactor& reactor, metadata::ImageHandle, std::string message) override {
    const auto credentials = sasl::parse_plain_message(message);
    if (!credentials) co_return std::unexpected(credentials.error());
    if (const auto valid = sasl::check_ldap_credentials(*credentials); !valid) co_return std::unexpected(valid.error());
    auto user = co_await authenticator_.check(reactor, *credentials);
    if (!user) co_return std::unexpected(user.error());
    co_return credentials->accept_as(std::move(*user));
  }

 private:
  LdapAuthenticator& authenticator_;
};

std::unique_ptr<ServerExchange> LdapAuthenticator::begin() { return std::make_unique<LdapExchange>(*this); }

Result<io::tls::ContextHandle> load_directory_tls(const Properties& values, const Logger& log) {
  HW_ASSIGN(auto context, io::tls::Context::load(io::tls::Role::client, io::tls::Settings(values, "ldap.")));
  for (const std::string& warning : context->warnings()) log.warn("{}", warning);
  if (!context->checks_host_name())
    log.warn("The host names of LDAP servers are not checked against their certificates");
  return context;
}

}  // namespace

AuthenticatorResult ldap_authenticator(const SaslSettings& settings, const Logger& log) {
  Properties values = settings.with_prefix("ldap.");
  values.merge(settings.with_prefix("highwater.ldap."));
  HW_ASSIGN(const sasl::LdapSettings ldap, sasl::LdapSettings::parse(values));
  HW_TRY(io::load_ldap());
  io::tls::ContextHandle tls;
  for (const sasl::LdapServer& server : ldap.servers) {
    if (server.security == sasl::LdapServer::Security::none) {
      log.warn("Passwords go to {} without TLS; use ldaps:// or set highwater.ldap.starttls=true", server.url);
    } else if (tls == nullptr) {
      HW_ASSIGN(tls, load_directory_tls(values, log));
    }
  }
  if (!sasl::PlainAccounts(settings.login_module()).empty())
    log.warn("The JAAS options user_<name> have no effect: LDAP checks all PLAIN logins of this listener");
  // The client must hear of a timeout before its connection is closed.
  const Duration timeout{settings.milliseconds("highwater.login.timeout.ms").nanoseconds / 10 * 8};
  return std::make_unique<LdapAuthenticator>(ldap, std::move(tls), timeout);
}

}  // namespace highwater::auth
