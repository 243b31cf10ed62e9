#include "broker/auth/ldap_authenticator.h"

#include <algorithm>
#include <array>
#include <map>
#include <mutex>
#include <utility>

#include "broker/auth/ldap_directory.h"
#include "broker/auth/ldap_password.h"
#include "common/auth/settings/sasl_settings.h"
#include "common/foundation/base/try.h"
#include "common/foundation/crypto/secrets.h"
#include "common/io/linux/clock.h"
#include "common/io/linux/identity/blocking_worker.h"

namespace highwater::auth {
namespace {

constexpr std::size_t directory_threads = 8;
constexpr int checks_max = 1024;

class LdapAuthenticator final : public Authenticator {
 public:
  using Verdict = Checked<std::string>;

  LdapAuthenticator(std::shared_ptr<LdapDirectory> directory, Duration timeout)
      : directory_(std::move(directory)),
        timeout_(timeout),
        accepted_(crypto::secure_random(32), directory_->settings().cache_time),
        refused_(crypto::secure_random(32), directory_->settings().refusal_time) {}

  std::unique_ptr<ServerExchange> begin() override;
  std::shared_ptr<LdapDirectory> directory() const override { return directory_; }

  io::Task<Verdict> check(io::Reactor& reactor, sasl::PlainCredentials credentials) {
    if (auto verdict = cached(credentials)) co_return std::move(*verdict);
    // The job may outlast this coroutine, or be dropped with it.
    std::unique_ptr<Place> place = take_place(credentials);
    if (place == nullptr) co_return directory_unavailable("too many logins are waiting for the LDAP directory");
    io::BlockingWorker& worker = place->queue->second.lane->worker;
    std::move_only_function<Verdict()> job = [this, &worker, place = std::move(place),
                                              credentials = std::move(credentials),
                                              deadline = io::read_monotonic() + timeout_] {
      return ask_directory(credentials, deadline, worker.stopping());
    };
    Verdict verdict = co_await worker.call<Verdict>(reactor, std::move(job));
    co_return verdict;
  }

 private:
  struct Lane {
    int checks = 0;  // queued or running; under mutex_
    io::BlockingWorker worker{"hw-ldap"};
  };

  // Checks of equal credentials share a lane, so that all but the first find its verdict in a cache.
  struct Queue {
    Lane* lane = nullptr;
    int checks = 0;
  };
  using Queues = std::map<std::string, Queue>;

  struct Place {
    LdapAuthenticator& owner;
    Queues::iterator queue;

    ~Place() {
      const std::lock_guard lock(owner.mutex_);
      --queue->second.lane->checks;
      --owner.checks_;
      if (--queue->second.checks == 0) owner.queues_.erase(queue);
    }
  };

  std::unique_ptr<Place> take_place(const sasl::PlainCredentials& credentials) {
    const std::lock_guard lock(mutex_);
    if (checks_ >= checks_max) return nullptr;
    Lane* const shortest = &*std::ranges::min_element(lanes_, {}, &Lane::checks);
    const auto queue = queues_.try_emplace(accepted_.key_of(credentials), Queue{shortest}).first;
    ++queue->second.lane->checks;
    ++queue->second.checks;
    ++checks_;
    return std::make_unique<Place>(*this, queue);
  }

  std::optional<Verdict> cached(const sasl::PlainCredentials& credentials) {
    const std::lock_guard lock(mutex_);
    const Instant now = io::read_monotonic();
    if (auto user = accepted_.find(credentials, now)) return std::move(*user);
    if (!refused_.find(credentials, now)) return std::nullopt;
    return sasl::reject_password(
        "the directory has refused this password recently; the refusal is cached for highwater.ldap.refusal.cache.ms");
  }

  Verdict ask_directory(const sasl::PlainCredentials& credentials, Instant deadline,
                        const std::atomic<bool>& cancelled) {
    if (auto verdict = cached(credentials)) return std::move(*verdict);
    const Instant begun = io::read_monotonic();
    PasswordCheck check;
    const auto job = [&](LdapSession& session) { return check_password(session, credentials, check); };
    const Checked<void> done = directory_->run(job, deadline, cancelled);
    const std::lock_guard lock(mutex_);
    if (check.was_bind_refused) refused_.add(credentials, "", io::read_monotonic());
    HW_TRY(done);
    accepted_.add(credentials, check.user, begun);
    return check.user;
  }

  std::shared_ptr<LdapDirectory> directory_;
  Duration timeout_;  // of a check, with its time in the queue
  std::mutex mutex_;  // for this group
  sasl::LoginCache accepted_;
  sasl::LoginCache refused_;
  Queues queues_;  // by the hash of the credentials
  int checks_ = 0;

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

}  // namespace

AuthenticatorResult ldap_authenticator(const SaslSettings& settings, const Properties& ldap_keys, const Logger& log) {
  HW_ASSIGN(auto directory, LdapDirectory::create(ldap_keys, log));
  if (!sasl::PlainAccounts(settings.login_module()).empty())
    log.warn("The JAAS options user_<name> have no effect: LDAP checks all PLAIN logins of this listener");
  // The client must hear of a timeout before its connection is closed.
  const Duration timeout{settings.milliseconds("highwater.login.timeout.ms").nanoseconds / 10 * 8};
  return std::make_unique<LdapAuthenticator>(std::move(directory), timeout);
}

}  // namespace highwater::auth
