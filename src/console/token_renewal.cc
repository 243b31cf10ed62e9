#include "console/token_renewal.h"

#include <utility>

namespace highwater::console {
namespace {

constexpr kafka::Milliseconds token_check_interval{500};

}  // namespace

kafka::Task keep_renewing(const Caller& caller, const kafka::Runtime& runtime,
                          std::function<void(const std::string&)> on_token) {
  if (!caller.renew) return {};
  kafka::Task task = runtime.create_task([renew = caller.renew, on_token = std::move(on_token)] {
    const kafka::BlockingScope blocking;
    const auto authorization = renew();
    if (!authorization && !authorization.error().is_retriable()) return kafka::Task::until_woken;
    if (authorization && on_token) on_token(*authorization);
    return token_check_interval;
  });
  task.wake();
  return task;
}

std::string renewal_failure(const Caller& caller) {
  if (!caller.renew) return {};
  const auto authorization = caller.renew();
  return authorization ? "" : "The login cannot be renewed: " + authorization.error().text + '.';
}

std::string session_end_message(const Caller& caller) {
  const std::string cause = renewal_failure(caller);
  return cause.empty() ? "The login has ended. Log in again." : cause;
}

}  // namespace highwater::console
