#include "console/login_check.h"

#include <fmt/core.h>

#include <chrono>
#include <utility>

#include "common/foundation/base/try.h"
#include "common/http/server/options.h"
#include "common/io/linux/wait.h"

namespace highwater::console {
namespace {

constexpr std::chrono::seconds probe_cache_time{5};

// The console's certificate stays: a service that admits it alone would also ignore the user.
http::ClientOptions without_credentials(http::ClientOptions options) {
  options.authorization.clear();
  options.authorize = nullptr;
  options.timeout = Duration::from_seconds(15);
  return options;
}

}  // namespace

LoginCheck::LoginCheck(std::string title, http::ClientOptions options, std::string probe_path)
    : title_(std::move(title)),
      probe_path_(std::move(probe_path)),
      anonymous_(without_credentials(std::move(options))) {}

Result<int, http::ClientError> LoginCheck::anonymous_status(const std::string& url) {
  {
    const MutexLock lock(mutex_);
    if (const auto found = probes_.find(url); found != probes_.end() && !io::has_passed(found->second.expiry))
      return found->second.status;
  }
  HW_ASSIGN(const http::Response response, anonymous_.send({.url = url + probe_path_}));
  const MutexLock lock(mutex_);
  if (response.status < 500) probes_[url] = {response.status, io::deadline_after(probe_cache_time)};
  return response.status;
}

Result<std::optional<http::Response>, http::ClientError> LoginCheck::refusal(const services::User& user,
                                                                             const std::string& url) {
  const services::Permission manage_acls{api::AclOperation::alter, api::AclResource::cluster};
  if (user.acts_as_service() || user.may_cached(manage_acls).value_or(false)) return std::nullopt;
  HW_ASSIGN(const int status, anonymous_status(url));
  if (status == 401 || status == 403) return std::nullopt;
  const auto is_operator = user.may(manage_acls);
  if (!is_operator) return http::json_error(503, is_operator.error().text);
  if (*is_operator) return std::nullopt;
  if (status >= 500) return http::json_error(502, fmt::format("{} responded with status {}.", title_, status));
  return http::json_error(403,
                          fmt::format("{} has no login, so it would act with its own rights instead of yours. Until "
                                      "it has one, using it through the console needs ALTER on the cluster.",
                                      title_));
}

}  // namespace highwater::console
