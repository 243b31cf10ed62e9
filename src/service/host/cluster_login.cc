#include "service/host/cluster_login.h"

#include <algorithm>
#include <deque>

#include "common/foundation/base/try.h"
#include "common/io/linux/clock.h"
#include "common/machines/sasl/ldap.h"
#include "common/protocol/api/error_code.h"
#include "common/protocol/api/service_clients.h"
#include "service/host/password_guard.h"

namespace highwater::services {
namespace {

// Only with this mechanism does a broker ask a directory.
constexpr std::string_view plain = "PLAIN";
// Then the other mechanisms are tried meanwhile, so that a directory that hangs delays only its own users.
constexpr std::chrono::milliseconds plain_head_start{150};
constexpr std::size_t refusals_max = 10'000;
// A broker says this only to someone who has the right password.
constexpr std::string_view spelling_hint = sasl::ldap_spelling_hint;

// For a cluster that does not tell the principal. Its name for a token may come from any claim, so the token's subject
// must not give access to the objects of another token.
std::string assumed_principal(const Credentials& credentials, const std::string& id) {
  return "User:" + credentials.user + (credentials.is_token ? "#" + id.substr(0, 22) : "");
}

// The client reports a failed TLS handshake and a wrong listener under the same code.
bool blames_credentials(const client::ClientError& error) {
  using Step = link::AuthenticationStep;
  return error.is(api::ErrorCode::sasl_authentication_failed) && error.failed_step != Step::tls &&
         error.failed_step != Step::listener;
}

std::unexpected<LoginFailure> cluster_unavailable(std::string reason) {
  return std::unexpected(
      LoginFailure{503, "The login cannot be checked, because the Kafka cluster is unavailable.", std::move(reason)});
}

// Of the failures of several mechanisms, the caller gets the first with the highest rank.
int rank_of(const LoginFailure& failure) { return failure.status != 401 ? 2 : failure.has_hint ? 1 : 0; }

}  // namespace

// Foreign text: Kafka's protocol has one code for every refused login.
LoginFailure LoginFailure::refused(std::string reason) {
  const std::size_t hint = reason.find(spelling_hint);
  return {401,
          hint == std::string::npos ? "Unauthorized: the credentials were rejected."
                                    : "Unauthorized: " + reason.substr(hint) + ".",
          std::move(reason), hint != std::string::npos};
}

struct ClusterLogin::Attempt {
  std::string mechanism;
  kafka::Config config;
  std::shared_ptr<PasswordGuard> guard;  // null for a token
  std::unique_ptr<ClusterProbe> probe;
  std::future<client::ClientResult<void>> answer;
};

Result<std::shared_ptr<PasswordGuard>> ClusterLogin::guard_for(const std::string& key, const kafka::Config& config) {
  const std::lock_guard lock(mutex_);
  if (auto guard = guards_[key].lock()) return guard;
  HW_ASSIGN(auto guard, PasswordGuard::create(config, config.at("sasl.mechanism") == plain ? spare_threads_ : nullptr));
  guards_[key] = guard;
  return guard;
}

Result<void, LoginFailure> ClusterLogin::start(Attempt& attempt, const Credentials& credentials,
                                               const std::string& id) {
  attempt.config = credentials.apply(settings_.cluster, attempt.mechanism);
  if (!credentials.is_token) {
    auto guard = guard_for(id + attempt.mechanism, attempt.config);
    if (!guard) return cluster_unavailable(guard.error().text);
    attempt.guard = std::move(*guard);
    attempt.guard->reopen(attempt.mechanism == plain ? settings_.refusal_time : Duration{});
    attempt.config["sasl.jaas.config"] = attempt.guard->jaas_config();
  }
  kafka::Config named = attempt.config;
  named.emplace("client.id", api::rights_client_id);
  auto probe = ClusterProbe::open(named, runtime_);
  if (!probe) return cluster_unavailable(probe.error().text);
  attempt.probe = std::move(*probe);
  attempt.answer = attempt.probe->start_ping();
  return {};
}

LoginFailure ClusterLogin::failure_of(const Attempt& attempt, const client::ClientError& error, const std::string& id) {
  std::string reason = ClusterProbe::ping_error(error).text;
  if (!blames_credentials(error)) {
    const std::string outage = attempt.guard ? attempt.guard->outage() : "";
    return outage.empty() ? cluster_unavailable(std::move(reason)).error() : LoginFailure{503, outage + ".", outage};
  }
  remember_refusal(id, attempt.guard);
  return LoginFailure::refused(std::move(reason));
}

void ClusterLogin::remember_refusal(const std::string& id, std::shared_ptr<const PasswordGuard> guard) {
  if (!guard || guard->mechanism() != plain) return;
  const std::lock_guard lock(mutex_);
  if (refusals_.size() >= refusals_max)
    refusals_.erase(std::ranges::min_element(refusals_, {}, [](const auto& each) { return each.second.expiry; }));
  refusals_[id] = {std::move(guard), io::read_monotonic() + settings_.refusal_time};
}

Result<UserPtr, LoginFailure> ClusterLogin::verify(const Credentials& credentials, const std::string& id,
                                                   const UserPtr& earlier) {
  if (const auto password = earlier ? earlier->password() : nullptr; password && password->is_refused()) {
    remember_refusal(id, password);
    return std::unexpected(LoginFailure::refused(
        "A broker has rejected the password on a connection that this service opened on the user's behalf"));
  }
  const std::string known = earlier ? earlier->client_config({})["sasl.mechanism"] : "";
  std::deque<Attempt> attempts;
  for (const std::string& mechanism : settings_.mechanisms)
    if ((mechanism == "OAUTHBEARER") == credentials.is_token)
      attempts.insert(mechanism == known ? attempts.begin() : attempts.end(), Attempt{mechanism});
  std::optional<LoginFailure> failed;
  while (!attempts.empty()) {
    Attempt attempt = std::move(attempts.front());
    attempts.pop_front();
    const bool may_be_others = attempt.mechanism == plain && known != plain;
    if (!attempt.probe) {
      HW_TRY(start(attempt, credentials, id));
      if (may_be_others && attempt.answer.wait_for(plain_head_start) == std::future_status::timeout) {
        attempts.push_back(std::move(attempt));
        continue;
      }
    }
    if (const auto accepted = attempt.answer.get(); !accepted) {
      LoginFailure failure = failure_of(attempt, accepted.error(), id);
      if (failure.status != 401 && !may_be_others) return std::unexpected(std::move(failure));
      if (!failed || rank_of(failure) > rank_of(*failed)) failed = std::move(failure);
      continue;
    }
    VerifiedLogin login{"",
                        id,
                        std::move(attempt.config),
                        attempt.guard,
                        std::move(attempt.probe),
                        settings_.cache_time,
                        settings_.outage_time};
    const bool is_renewal = attempt.mechanism == known;
    const auto told = is_renewal ? std::optional(earlier->principal()) : login.probe->principal();
    if (!told) return cluster_unavailable(told.error().text);
    login.principal = told->value_or(assumed_principal(credentials, id));
    return make_cluster_user(std::move(login), is_renewal ? earlier : nullptr);
  }
  return std::unexpected(failed.value_or(LoginFailure::refused("This kind of credentials is disabled")));
}

void ClusterLogin::maintain() {
  const Instant now = io::read_monotonic();
  const std::lock_guard lock(mutex_);
  std::erase_if(refusals_, [now](const auto& each) { return now >= each.second.expiry; });
  std::erase_if(guards_, [](const auto& each) { return each.second.expired(); });
}

}  // namespace highwater::services
