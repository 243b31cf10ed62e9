#include "service/host/login.h"

#include <algorithm>

#include "common/foundation/base/cache_capacity.h"
#include "common/foundation/base/utf8.h"
#include "common/foundation/crypto/base64.h"
#include "common/foundation/crypto/secrets.h"
#include "common/http/server/thread_pool.h"
#include "common/io/linux/clock.h"
#include "service/host/client_settings.h"
#include "service/host/password_guard.h"

namespace highwater::services {
namespace {

constexpr std::size_t cached_logins_max = 2000;
constexpr Duration expired_login_retention = Duration::from_seconds(30);
// Queued requests with the same credentials share a failure. It is short, so that a new SCRAM user can log in at once;
// ClusterLogin protects directories.
constexpr Duration failure_cache_time = Duration::from_ms(250);

void read_realm_and_cache_time(Settings& settings, LoginSettings& login) {
  login.realm = settings.text("authentication.realm", login.realm);
  if (!http::is_valid_header_value(login.realm) || login.realm.find_first_of("\"\\") != std::string::npos)
    settings.reject("authentication.realm", "it contains a quote, a backslash or a control character");
  login.cache_time = Duration::from_ms(settings.integer("highwater.login.cache.ms", login.cache_time.ms()));
}

std::vector<std::string> read_mechanisms(Settings& settings, const kafka::Config& cluster) {
  constexpr std::string_view key = "highwater.login.mechanisms";
  std::vector<std::string> known{"SCRAM-SHA-512", "SCRAM-SHA-256", "PLAIN", "OAUTHBEARER"};
  std::vector<std::string> listed = settings.list(key);
  for (const std::string& name : listed)
    if (std::ranges::count(known, name) == 0)
      settings.reject(key, "expected a list of SCRAM-SHA-512, SCRAM-SHA-256, PLAIN and OAUTHBEARER");
  if (!listed.empty()) return listed;
  const std::string own = cluster.contains("sasl.mechanism") ? cluster.at("sasl.mechanism") : "";
  if (own != "PLAIN" && security_protocol(cluster) != "sasl_ssl")
    std::erase(known, "PLAIN");  // it would expose SCRAM passwords
  if (const auto found = std::ranges::find(known, own); found != known.end()) std::iter_swap(known.begin(), found);
  return known;
}

// The console's login page shows the message of such a response, and its own for any other refusal.
std::unexpected<http::Response> with_name_hint(http::Response refusal) {
  refusal.headers.push_back({http::error_cause_header, "user-name"});
  return std::unexpected(std::move(refusal));
}

}  // namespace

LoginSettings LoginSettings::read(Settings& settings, const kafka::Config& own) {
  constexpr std::string_view method_key = "authentication.method";
  constexpr std::string_view prefixes[] = {"highwater.login."};
  const std::string method = settings.choice(method_key, {"AUTO", "BASIC", "BEARER", "NONE"});
  if (method == "NONE") return {};
  LoginSettings login;
  login.cluster = read_kafka_config(settings, own, prefixes);
  if (auto file = PasswordFileSettings::read(settings, login.cluster)) {
    login.password_file = std::make_unique<PasswordFile>(std::move(*file));
    if (const auto loaded = login.password_file->load(); !loaded) settings.reject("password file", loaded.error().text);
    if (method == "BEARER" || login.cluster != own)
      settings.reject(method_key,
                      "a password file cannot be combined with authentication.method=BEARER, or with Kafka client "
                      "settings that have the prefix highwater.login. (such as highwater.login.security.protocol), "
                      "because both make the brokers check the logins instead");
  } else if (security_protocol(login.cluster).contains("sasl")) {
    if (const std::string roles = settings.text("authentication.roles", "**"); roles != "**" && method != "BASIC")
      settings.reject("authentication.roles",
                      "roles need a password file; without one, use the cluster's ACLs instead");
    login.mechanisms = read_mechanisms(settings, login.cluster);
    login.refusal_time = Duration::from_ms(settings.integer("highwater.login.refusal.ms", login.refusal_time.ms()));
    login.outage_time = Duration::from_ms(settings.integer("highwater.login.outage.reads.ms", 0));
    if (method != "AUTO")
      std::erase_if(login.mechanisms,
                    [&](const std::string& name) { return (name == "OAUTHBEARER") != (method == "BEARER"); });
  } else {
    if (method == "BEARER" || login.cluster != own)
      settings.reject(method_key,
                      "the credentials of HTTP users are checked by logging in to the brokers, so security.protocol "
                      "must be SASL_SSL or SASL_PLAINTEXT");
    return {};
  }
  login.is_required = true;
  read_realm_and_cache_time(settings, login);
  return login;
}

Login::Login(LoginSettings settings, const kafka::Runtime& runtime, const AuditLog& audit,
             http::ErrorFormat error_format, Logger log)
    : settings_(std::move(settings)),
      cluster_(settings_, runtime),
      audit_(audit),
      error_format_(error_format),
      log_(std::move(log)),
      salt_(crypto::secure_random(16)) {}

LoginMethods Login::methods() const {
  const bool has_tokens = std::ranges::count(settings_.mechanisms, "OAUTHBEARER") > 0;
  return {settings_.password_file || settings_.mechanisms.size() > (has_tokens ? 1U : 0U), has_tokens};
}

std::string Login::key_of(std::string_view authorization) const {
  return crypto::hash_of(crypto::Hash::sha_256, std::string(salt_).append(authorization));
}

bool Login::Entry::is_refused_since() const {
  const auto password = user ? user->password() : nullptr;
  return password && password->is_refused();
}

UserPtr Login::Entry::admitted(const http::Request* request, Instant now) const {
  const bool reads = request != nullptr && (request->method == "GET" || request->method == "HEAD");
  return is_refused_since() || (failure && !(reads && now < reads_expiry)) ? nullptr : user;
}

UserPtr Login::find(const std::string& key, const http::Request* request) {
  const Instant now = io::read_monotonic();
  const std::lock_guard lock(mutex_);
  const auto found = entries_.find(key);
  if (found == entries_.end()) return nullptr;
  const Entry& entry = found->second;
  // In an outage, only one request waits for the next check.
  return now < entry.expiry || (entry.failure && verifying_.contains(key)) ? entry.admitted(request, now) : nullptr;
}

void Login::maintain() {
  const bool has_new_users = settings_.password_file && settings_.password_file->reload_if_changed(log_);
  cluster_.maintain();
  const Instant now = io::read_monotonic();
  const bool keeps_expired = !service_gauge().has_reached(MemoryPressure::evict_idle);
  std::vector<UserPtr> gone;  // closed after the lock is released
  const std::lock_guard lock(mutex_);
  std::erase_if(entries_, [&](const auto& pair) {
    const Entry& entry = pair.second;
    const Duration retention = entry.user && keeps_expired ? expired_login_retention : Duration{};
    if (!has_new_users && now < std::max(entry.expiry + retention, entry.reads_expiry)) return false;
    gone.push_back(entry.user);
    return true;
  });
}

std::shared_ptr<const http::Identity> Login::cached(const http::Request& request) {
  return is_required() ? find(key_of(request.header("Authorization").value_or("")), &request) : anonymous_;
}

Result<std::shared_ptr<const http::Identity>, http::Response> Login::authenticate(const http::Request& request) {
  auto user = check(request.header("Authorization").value_or(""), &request);
  if (user) return *user;
  const std::string scheme = methods().tokens && !methods().passwords ? "Bearer" : "Basic";
  if (user.error().status == 401)
    user.error().headers.push_back({"WWW-Authenticate", scheme + " realm=\"" + settings_.realm + '"'});
  return std::unexpected(std::move(user.error()));
}

std::string Login::user_name(const http::Request& request) {
  if (!is_required()) return {};
  if (request.identity) return user_of(request)->principal();
  if (std::string name = session_lookup_ ? session_lookup_(request) : ""; !name.empty()) return name;
  const auto authorization = request.header("Authorization");
  if (!authorization) return {};
  const std::string key = key_of(*authorization);
  const std::lock_guard lock(mutex_);
  const auto found = entries_.find(key);
  return found != entries_.end() && found->second.user ? found->second.user->principal() : "";
}

Result<UserPtr, http::Response> Login::check(std::string_view authorization, const http::Request* request) {
  if (!is_required()) return anonymous_;
  const std::string key = key_of(authorization);
  if (UserPtr user = find(key, request)) return user;
  const auto credentials = Credentials::parse(authorization);
  if (!credentials) {
    if (request != nullptr && !authorization.empty()) audit_.record_failed_login(*request, "", 401);
    if (settings_.mechanisms.empty()) return std::unexpected(error_format_(401, "Unauthorized: log in."));
    return with_name_hint(error_format_(401, "Unauthorized: log in as a user of the Kafka cluster."));
  }
  const Entry entry =
      find_or_verify(*credentials, key, request != nullptr ? request->peer->address : "an earlier request");
  if (!entry.failure) return entry.user;
  if (UserPtr user = entry.admitted(request, io::read_monotonic())) return user;
  // An outage is no event of a login that has succeeded before.
  if (request != nullptr && !entry.user)
    audit_.record_failed_login(*request, "User:" + credentials->user, entry.failure->status);
  http::Response refusal = error_format_(entry.failure->status, entry.failure->message);
  return entry.failure->has_hint ? with_name_hint(std::move(refusal)) : std::unexpected(std::move(refusal));
}

Login::Entry Login::find_or_verify(const Credentials& credentials, const std::string& key, std::string_view address) {
  const kafka::BlockingScope blocking;
  std::optional<http::WaitScope> waiting;
  if (!settings_.password_file) waiting.emplace();  // hashes need the processor
  Entry entry, replaced, evicted;                   // closed after the lock is released
  std::unique_lock lock(mutex_);
  verified_.wait(lock, [&] { return !verifying_.contains(key); });
  if (const auto found = entries_.find(key); found != entries_.end()) entry = found->second;
  if (io::read_monotonic() < entry.expiry && !entry.is_refused_since()) return entry;
  verifying_.insert(key);
  lock.unlock();
  entry = verify(credentials, key, std::move(entry));
  if (entry.failure)
    log_.warn("Login of {} from {} failed. {}", printable(credentials.user.substr(0, 256)), address,
              entry.failure->reason);
  lock.lock();
  if (entries_.size() >= cache_capacity(cached_logins_max)) {
    const auto oldest = std::ranges::min_element(entries_, {}, [](const auto& pair) { return pair.second.expiry; });
    evicted = std::move(entries_.extract(oldest).mapped());
  }
  replaced = std::exchange(entries_[key], entry);
  verifying_.erase(key);
  verified_.notify_all();
  return entry;
}

Login::Entry Login::verify(const Credentials& credentials, const std::string& key, Entry earlier) {
  const std::string id = crypto::encode_base64url(key);
  auto user =
      settings_.password_file ? verify_in_file(credentials, id) : cluster_.verify(credentials, id, earlier.user);
  const Instant now = io::read_monotonic();
  if (!user) {
    if (user.error().status != 503) earlier = {};
    return {std::move(earlier.user), std::move(user.error()), now + failure_cache_time, earlier.reads_expiry};
  }
  Duration reads_time = settings_.outage_time > Duration{} ? settings_.cache_time + settings_.outage_time : Duration{};
  if (credentials.is_token) reads_time = std::min(reads_time, credentials.token_time_left(io::read_wall()));
  return {std::move(*user), std::nullopt, now + settings_.cache_time, now + reads_time};
}

Result<UserPtr, LoginFailure> Login::verify_in_file(const Credentials& credentials, const std::string& id) const {
  using enum PasswordFile::Verdict;
  const auto verdict =
      credentials.is_token ? rejected : settings_.password_file->check(credentials.user, credentials.secret);
  if (verdict == rejected)
    return std::unexpected(LoginFailure::refused("The password file has no such user and password"));
  if (verdict == lacks_role)
    return std::unexpected(
        LoginFailure{403, "This user has none of the roles in authentication.roles.", "The user lacks a role"});
  return make_local_user(credentials.user, id);
}

}  // namespace highwater::services
