#include "services/frame/login.h"

#include <algorithm>

#include "foundation/base/try.h"
#include "foundation/base/utf8.h"
#include "foundation/crypto/base64.h"
#include "foundation/crypto/secrets.h"
#include "io/linux/clock.h"
#include "protocol/api/error_code.h"
#include "services/frame/client_settings.h"

namespace highwater::services {
namespace {

constexpr std::size_t cached_logins_max = 2000;
constexpr Duration expired_login_retention = Duration::from_seconds(30);
// Queued requests with the same credentials share a failure. Otherwise one client that repeats a wrong password would
// occupy all login threads, and the other users could not renew their logins.
constexpr Duration failure_cache_time = Duration::from_ms(250);

std::string_view failure_message(int status) {
  if (status == 403) return "This user has none of the roles in authentication.roles.";
  return status == 401 ? "Unauthorized: the credentials were rejected."
                       : "The login cannot be checked, because the Kafka cluster is unavailable.";
}

kafka::Error credentials_refused(std::string reason) {
  return {kafka::Error::Kind::refused, api::wire_code(api::ErrorCode::sasl_authentication_failed), std::move(reason)};
}

// For a cluster that does not tell the principal. Its name for a token may come from any claim, so the token's subject
// must not give access to the objects of another token.
std::string assumed_principal(const Credentials& credentials, const std::string& id) {
  return "User:" + credentials.user + (credentials.is_token ? "#" + id.substr(0, 22) : "");
}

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

// The client reports a failed TLS handshake and a wrong listener under the same code.
bool blames_credentials(const kafka::Error& error) {
  return error.code == api::wire_code(api::ErrorCode::sasl_authentication_failed) &&
         !error.text.contains("handshake") && !error.text.contains("security.protocol");
}

}  // namespace

LoginSettings LoginSettings::read(Settings& settings, const kafka::Config& own) {
  constexpr std::string_view method_key = "authentication.method";
  constexpr std::string_view prefixes[] = {"highwater.login."};
  const std::string method = settings.choice(method_key, {"AUTO", "BASIC", "BEARER", "NONE"});
  if (method == "NONE") return {};
  LoginSettings login{.cluster = read_kafka_config(settings, own, prefixes)};
  if (auto file = PasswordFileSettings::read(settings, login.cluster)) {
    login.password_file = std::make_unique<PasswordFile>(std::move(*file));
    if (const auto loaded = login.password_file->load(); !loaded) settings.reject("password file", loaded.error().text);
    if (method == "BEARER" || login.cluster != own)
      settings.reject(method_key, "a password file excludes tokens and a login listener of the cluster");
  } else if (security_protocol(login.cluster).contains("sasl")) {
    if (const std::string roles = settings.text("authentication.roles", "**"); roles != "**" && method != "BASIC")
      settings.reject("authentication.roles", "roles need a password file; use the cluster's ACLs");
    login.mechanisms = read_mechanisms(settings, login.cluster);
    if (method != "AUTO")
      std::erase_if(login.mechanisms,
                    [&](const std::string& name) { return (name == "OAUTHBEARER") != (method == "BEARER"); });
  } else {
    if (method == "BEARER" || login.cluster != own)
      settings.reject(method_key,
                      "the cluster checks the logins, so security.protocol must be SASL_SSL or SASL_PLAINTEXT");
    return {};
  }
  login.is_required = true;
  read_realm_and_cache_time(settings, login);
  return login;
}

Login::Login(LoginSettings settings, const kafka::Runtime& runtime, const AuditLog& audit,
             http::ErrorFormat error_format, Logger log)
    : settings_(std::move(settings)),
      runtime_(runtime),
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

Login::Entry Login::find(const std::string& key) {
  const std::lock_guard lock(mutex_);
  const auto found = entries_.find(key);
  if (found == entries_.end()) return {};
  const Entry& entry = found->second;
  return io::read_monotonic() < entry.expiry ? entry
                                             : Entry{.mechanism = entry.mechanism, .principal = entry.principal};
}

void Login::maintain() {
  const bool has_new_users = settings_.password_file && settings_.password_file->reload_if_changed(log_);
  const Instant now = io::read_monotonic();
  std::vector<UserPtr> gone;  // closed after the lock is released
  const std::lock_guard lock(mutex_);
  std::erase_if(entries_, [&](const auto& pair) {
    if (!has_new_users && now < pair.second.expiry + expired_login_retention) return false;
    gone.push_back(pair.second.user);
    return true;
  });
}

std::shared_ptr<const http::Identity> Login::cached(const http::Request& request) {
  return is_required() ? find(key_of(request.header("Authorization").value_or(""))).user : anonymous_;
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
  return authorization ? find(key_of(*authorization)).principal : "";
}

Result<UserPtr, http::Response> Login::check(std::string_view authorization, const http::Request* request) {
  if (!is_required()) return anonymous_;
  const std::string key = key_of(authorization);
  if (UserPtr user = find(key).user) return user;
  const auto credentials = Credentials::parse(authorization);
  if (!credentials) {
    if (request != nullptr && !authorization.empty()) audit_.record_failed_login(*request, "", 401);
    return std::unexpected(error_format_(401, settings_.mechanisms.empty()
                                                  ? "Unauthorized: log in."
                                                  : "Unauthorized: log in as a user of the Kafka cluster."));
  }
  const Entry entry =
      find_or_verify(*credentials, key, request != nullptr ? request->peer->address : "an earlier request");
  if (entry.user) return entry.user;
  // An outage is no event of a login that has succeeded before.
  if (request != nullptr && (entry.status != 503 || entry.principal.empty()))
    audit_.record_failed_login(*request, "User:" + credentials->user, entry.status);
  return std::unexpected(error_format_(entry.status, failure_message(entry.status)));
}

Login::Entry Login::find_or_verify(const Credentials& credentials, const std::string& key, std::string_view address) {
  const kafka::BlockingScope blocking;
  const std::lock_guard verifying(verifying_[static_cast<unsigned char>(key[0])]);
  Entry entry = find(key);
  if (entry.user || entry.status != 200) return entry;
  auto verified =
      settings_.password_file ? verify_in_file(credentials, key) : verify_in_cluster(credentials, key, entry);
  if (verified) {
    entry = std::move(*verified);
  } else {
    log_.warn("Login of {} from {} failed. {}", printable(credentials.user.substr(0, 256)), address,
              verified.error().text);
    entry.status = blames_credentials(verified.error()) ? 401 : 503;
    if (entry.status == 401) entry.principal.clear();
  }
  entry.expiry = io::read_monotonic() + (entry.user ? settings_.cache_time : failure_cache_time);
  Entry replaced, evicted;  // closed after the lock is released
  const std::lock_guard lock(mutex_);
  if (entries_.size() >= cached_logins_max) {
    const auto oldest = std::ranges::min_element(entries_, {}, [](const auto& pair) { return pair.second.expiry; });
    evicted = std::move(entries_.extract(oldest).mapped());
  }
  replaced = std::exchange(entries_[key], entry);
  return entry;
}

kafka::Result<Login::Entry> Login::verify_in_file(const Credentials& credentials, const std::string& key) const {
  using enum PasswordFile::Verdict;
  const auto verdict =
      credentials.is_token ? rejected : settings_.password_file->check(credentials.user, credentials.secret);
  if (verdict == rejected)
    return std::unexpected(credentials_refused("The password file has no such user and password"));
  if (verdict == lacks_role) return Entry{.status = 403};
  const UserPtr user = make_local_user(credentials.user, crypto::encode_base64url(key));
  return Entry{.user = user, .principal = user->principal()};
}

kafka::Result<Login::Entry> Login::verify_in_cluster(const Credentials& credentials, const std::string& key,
                                                     Entry earlier) const {
  std::vector<std::string> mechanisms = settings_.mechanisms;
  std::erase_if(mechanisms, [&](const std::string& name) { return (name == "OAUTHBEARER") != credentials.is_token; });
  if (const auto found = std::ranges::find(mechanisms, earlier.mechanism); found != mechanisms.end())
    std::iter_swap(mechanisms.begin(), found);
  kafka::Error refusal = credentials_refused("This kind of credentials is disabled");
  for (const std::string& mechanism : mechanisms) {
    kafka::Config config = credentials.apply(settings_.cluster, mechanism);
    HW_ASSIGN(auto probe, ClusterProbe::open(config, runtime_));
    if (const auto accepted = probe->ping(); !accepted) {
      if (!blames_credentials(accepted.error())) return std::unexpected(accepted.error());
      if (mechanism == mechanisms.front()) refusal = accepted.error();
      continue;
    }
    const std::string id = crypto::encode_base64url(key);
    if (earlier.principal.empty() || mechanism != earlier.mechanism) {
      HW_ASSIGN(const auto told, probe->principal());
      earlier.principal = told.value_or(assumed_principal(credentials, id));
    }
    VerifiedLogin login{earlier.principal, id, std::move(config), std::move(probe), settings_.cache_time};
    return Entry{.user = make_cluster_user(std::move(login)), .mechanism = mechanism, .principal = earlier.principal};
  }
  return std::unexpected(refusal);
}

}  // namespace highwater::services
