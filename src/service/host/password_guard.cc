#include "service/host/password_guard.h"

#include <utility>

#include "common/auth/client/renewable_login.h"
#include "common/foundation/base/try.h"
#include "common/io/linux/clock.h"

namespace highwater::services {
namespace {

// The logins run on several event loops, which cannot wake each other's coroutines.
constexpr Duration trial_poll_interval = Duration::from_ms(5);
// A broker that hangs in one login must not keep the user from the others.
constexpr Duration trial_wait_max = Duration::from_seconds(5);

}  // namespace

class PasswordGuard::Exchange final : public link::SaslExchange {
 public:
  Exchange(PasswordGuard& guard, io::Reactor& reactor, const std::string& host)
      : guard_(guard), reactor_(reactor), inner_(guard.login_->begin(reactor, host)) {}

  ~Exchange() override {
    const std::lock_guard lock(guard_.mutex_);
    if (is_trial_) guard_.is_on_trial_ = false;
  }

  io::Task<Step> respond(std::string challenge) override {
    if (!successes_before_) {
      const Instant deadline = reactor_.now() + trial_wait_max;
      bool may_begin = has_turn();
      if (guard_.spare_threads_ && successes_before_ > 0U) spare_thread_ = guard_.spare_threads_();
      while (!may_begin && reactor_.now() < deadline) {
        co_await reactor_.sleep_until(reactor_.now() + trial_poll_interval);
        may_begin = has_turn();
      }
      if (const auto refusal = refusal_message()) co_return failure(*refusal);
    }
    Step step = co_await inner_->respond(std::move(challenge));
    if (step && !*step) count_success();
    co_return step;
  }

  void on_rejection(bool is_refusal, std::string_view message) override {
    const std::lock_guard lock(guard_.mutex_);
    guard_.outage_ = is_refusal ? "" : message;
    if (is_refusal) guard_.refusal_ = Refusal{std::string(message), io::read_monotonic()};
  }

 private:
  // After a success, all that waited for it go on together.
  bool has_turn() {
    const std::lock_guard lock(guard_.mutex_);
    if (!successes_before_) successes_before_ = guard_.successes_;
    if (guard_.refusal_ || guard_.successes_ != *successes_before_) return true;
    return is_trial_ = !std::exchange(guard_.is_on_trial_, true);
  }

  std::optional<std::string> refusal_message() const {
    const std::lock_guard lock(guard_.mutex_);
    return guard_.refusal_ ? std::optional(guard_.refusal_->message) : std::nullopt;
  }

  void count_success() {
    const std::lock_guard lock(guard_.mutex_);
    ++guard_.successes_;
    guard_.outage_.clear();
  }

  PasswordGuard& guard_;
  io::Reactor& reactor_;
  std::unique_ptr<link::SaslExchange> inner_;
  std::optional<std::uint64_t> successes_before_;  // set by the first step
  bool is_trial_ = false;
  std::shared_ptr<void> spare_thread_;
};

Result<std::shared_ptr<PasswordGuard>> PasswordGuard::create(const kafka::Config& config,
                                                             http::SpareThreads spare_threads) {
  HW_ASSIGN(std::shared_ptr<link::SaslLogin> login, auth::client_login({config.begin(), config.end()}));
  const std::shared_ptr<PasswordGuard> guard(new PasswordGuard(std::move(login), std::move(spare_threads)));
  const auto named = auth::RenewableLogin::create(guard);
  guard->jaas_config_ = named->jaas_config();
  return std::shared_ptr<PasswordGuard>(named, guard.get());  // clients hold `named`, which holds the guard
}

bool PasswordGuard::is_refused() const {
  const std::lock_guard lock(mutex_);
  return refusal_.has_value();
}

std::string PasswordGuard::outage() const {
  const std::lock_guard lock(mutex_);
  return outage_;
}

void PasswordGuard::reopen(Duration refusal_age) {
  const std::lock_guard lock(mutex_);
  outage_.clear();
  if (refusal_ && io::read_monotonic() - refusal_->time >= refusal_age) refusal_.reset();
}

std::unique_ptr<link::SaslExchange> PasswordGuard::begin(io::Reactor& reactor, const std::string& host) {
  return std::make_unique<Exchange>(*this, reactor, host);
}

}  // namespace highwater::services
