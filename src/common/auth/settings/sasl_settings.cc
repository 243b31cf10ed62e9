#include "common/auth/settings/sasl_settings.h"

#include <fmt/core.h>

#include <algorithm>
#include <iterator>

#include "common/foundation/base/check.h"
#include "common/foundation/base/try.h"
#include "common/foundation/base/whole_number.h"
#include "common/io/linux/identity/local_sources.h"
#include "common/machines/sasl/ldap_settings.h"
#include "common/machines/sasl/text.h"

namespace highwater::auth {
namespace {

struct NumberKey {
  std::string_view name;
  std::string_view fallback;
  double lowest = 0;
  double highest = 1e19;
};

constexpr NumberKey number_keys[] = {
    {"connection.failed.authentication.delay.ms", "100"},
    {"connections.max.reauth.ms", "0", -1e19},
    {"highwater.login.timeout.ms", "10000", 1},
    {"sasl.login.connect.timeout.ms", "5000"},
    {"sasl.login.read.timeout.ms", "5000"},
    {"sasl.login.refresh.buffer.seconds", "300", 0, INT16_MAX},
    {"sasl.login.refresh.min.period.seconds", "60", 0, INT16_MAX},
    {"sasl.login.refresh.window.factor", "0.8", 0.5, 1},
    {"sasl.login.refresh.window.jitter", "0.05", 0, 0.25},
    {"sasl.login.retry.backoff.max.ms", "10000"},
    {"sasl.login.retry.backoff.ms", "100"},
    {"sasl.oauthbearer.assertion.claim.exp.seconds", "300", 0, 86'400},
    {"sasl.oauthbearer.assertion.claim.nbf.seconds", "60", 0, 3600},
    {"sasl.oauthbearer.clock.skew.seconds", "30"},
    {"sasl.oauthbearer.jwks.endpoint.refresh.ms", "3600000"},
    {"sasl.oauthbearer.jwks.endpoint.retry.backoff.max.ms", "10000"},
    {"sasl.oauthbearer.jwks.endpoint.retry.backoff.ms", "100"},
    {"sasl.server.max.receive.size", "524288", 1},
};

constexpr std::string_view security_package = "org.apache.kafka.common.security.";

// The classes of that package whose behaviour is built in.
constexpr std::pair<std::string_view, std::string_view> class_keys[] = {
    {"sasl.client.callback.handler.class",
     "SaslClientCallbackHandler, KerberosClientCallbackHandler, OAuthBearerSaslClientCallbackHandler"},
    {"sasl.login.callback.handler.class", "OAuthBearerLoginCallbackHandler, OAuthBearerUnsecuredLoginCallbackHandler"},
    {"sasl.login.class", "DefaultLogin, KerberosLogin, OAuthBearerRefreshingLogin"},
    {"sasl.oauthbearer.jwt.retriever.class",
     "DefaultJwtRetriever, ClientCredentialsJwtRetriever, FileJwtRetriever, JwtBearerJwtRetriever"},
    {"sasl.oauthbearer.jwt.validator.class", "DefaultJwtValidator, BrokerJwtValidator, ClientJwtValidator"},
    {"sasl.server.callback.handler.class",
     "PlainServerCallbackHandler, ScramServerCallbackHandler, SaslServerCallbackHandler, "
     "OAuthBearerValidatorCallbackHandler, OAuthBearerUnsecuredValidatorCallbackHandler"},
};

constexpr char msk_login_module[] = "software.amazon.msk.auth.iam.IAMLoginModule";
constexpr std::string_view msk_handler = "software.amazon.msk.auth.iam.IAMClientCallbackHandler";
constexpr std::string_view msk_bearer_handler = "software.amazon.msk.auth.iam.IAMOAuthBearerLoginCallbackHandler";

std::string_view trimmed_setting(const Properties& values, std::string_view key) {
  const auto found = values.find(key);
  return found == values.end() ? std::string_view() : trimmed(found->second);
}

std::string login_module_class(sasl::Mechanism mechanism) {
  using enum sasl::Mechanism;
  if (mechanism == gssapi) return "com.sun.security.auth.module.Krb5LoginModule";
  return std::string(security_package) + (mechanism == plain         ? "plain.PlainLoginModule"
                                          : mechanism == oauthbearer ? "oauthbearer.OAuthBearerLoginModule"
                                                                     : "scram.ScramLoginModule");
}

}  // namespace

std::vector<std::string> split_list(std::string_view text) {
  std::vector<std::string> items;
  for (const std::string_view part : sasl::split(text, ','))
    if (const std::string_view item = trimmed(part); !item.empty()) items.emplace_back(item);
  return items;
}

SaslSettings::SaslSettings(const Properties& values, std::string_view listener, sasl::Mechanism mechanism)
    : values_(&values),
      listener_(lower_case(listener)),
      mechanism_(mechanism),
      system_properties_(sasl::parse_system_properties(io::java_options())) {
  if (!listener.empty()) {
    const std::string prefix = "listener.name." + listener_ + '.';
    prefixes_ = {prefix + lower_case(sasl::mechanism_name(mechanism)) + '.', prefix};
  }
  prefixes_.emplace_back();
}

Result<SaslSettings> SaslSettings::read(const Properties& values, std::string_view listener,
                                        sasl::Mechanism mechanism) {
  SaslSettings settings(values, listener, mechanism);
  HW_TRY(settings.check_values());
  HW_TRY(settings.find_login_module(sasl::mechanism_name(mechanism), login_module_class(mechanism)));
  return settings;
}

bool SaslSettings::selects_msk(const Properties& values) {
  const std::string_view mechanism = trimmed_setting(values, "sasl.mechanism");
  return mechanism == msk_mechanism ||
         (mechanism == sasl::mechanism_name(sasl::Mechanism::oauthbearer) &&
          trimmed_setting(values, "sasl.login.callback.handler.class") == msk_bearer_handler);
}

Result<SaslSettings> SaslSettings::read_for_msk(const Properties& values) {
  const std::string_view mechanism = trimmed_setting(values, "sasl.mechanism");
  const bool is_bearer = mechanism != msk_mechanism;
  SaslSettings settings(values, "", is_bearer ? sasl::Mechanism::oauthbearer : sasl::Mechanism::plain);
  settings.is_for_msk_ = true;
  HW_TRY(settings.check_values());
  HW_TRY(settings.find_login_module(mechanism, is_bearer ? login_module_class(settings.mechanism_) : msk_login_module));
  return settings;
}

std::string SaslSettings::text(std::string_view key, std::string_view fallback) const {
  for (const std::string& prefix : prefixes_) {
    const auto found = values_->find(prefix + std::string(key));
    if (found != values_->end()) return std::string(trimmed(found->second));
  }
  return std::string(fallback);
}

double SaslSettings::number(std::string_view key) const {
  constexpr double largest = 1e12;  // 31 years in milliseconds: sums and nanoseconds do not overflow
  const NumberKey* row = std::ranges::find(number_keys, key, &NumberKey::name);
  HW_CHECK(row != std::end(number_keys));
  return std::clamp(whole_number<double>(text(key, row->fallback)).value_or(0), 0.0, largest);
}

std::string SaslSettings::simple_class_name(std::string_view key) const {
  const std::string name = text(key);
  return name.substr(name.rfind('.') + 1);
}

std::string SaslSettings::system_property(std::string_view name) const {
  const auto found = system_properties_.find(name);
  return found == system_properties_.end() ? "" : found->second;
}

std::unexpected<Failure> SaslSettings::jaas_failure(std::string_view what) const {
  return failure(fmt::format("{}: {}", jaas_origin_, what));
}

Result<void> SaslSettings::check_values() const {
  for (const NumberKey& key : number_keys) {
    const std::string value = text(key.name, key.fallback);
    const auto parsed = whole_number<double>(value);
    if (parsed && *parsed >= key.lowest && *parsed <= key.highest) continue;
    return failure(
        fmt::format("{}: {} is not a number from {} to {}", key.name, sasl::excerpt(value), key.lowest, key.highest));
  }
  for (const auto& [key, known] : class_keys) {
    const std::string name = text(key);
    if (name.empty() || (is_for_msk_ && (name == msk_handler || name == msk_bearer_handler))) continue;
    HW_TRY(check_class(key, name));
    if (name == sasl::ldap_handler_class && mechanism_ != sasl::Mechanism::plain)
      return failure(
          fmt::format("{}: LDAP checks only PLAIN logins; use the prefix listener.name.{}.plain", key, listener_));
  }
  return {};
}

Result<void> SaslSettings::check_class(std::string_view key, std::string_view name) {
  for (const auto& [ending, known] : class_keys) {
    if (name.empty() || !key.ends_with(ending)) continue;
    if (ending == "sasl.server.callback.handler.class" && name == sasl::ldap_handler_class) continue;
    if (name.starts_with(security_package) &&
        std::ranges::count(split_list(known), name.substr(name.rfind('.') + 1)) > 0)
      continue;
    return failure(fmt::format("{}: Highwater cannot run the Java class {}; the built-in classes are Kafka's {}", key,
                               sasl::excerpt(name), known));
  }
  return {};
}

Result<void> SaslSettings::find_login_module(std::string_view mechanism, const std::string& wanted) {
  const std::string path = system_property("java.security.auth.login.config");
  jaas_origin_ = prefixes_[0] + "sasl.jaas.config";
  std::vector<sasl::LoginModule> modules;
  if (const auto value = values_->find(jaas_origin_); value != values_->end()) {
    auto parsed = sasl::parse_jaas_config(value->second);
    if (!parsed) return jaas_failure(parsed.error().text);
    modules.push_back(std::move(*parsed));
  } else if (!path.empty()) {
    auto section = read_jaas_section(path);
    if (!section) return std::unexpected(section.error());
    modules = std::move(*section);
  } else {
    return failure(
        fmt::format("the SASL mechanism {} has no JAAS entry: set {}={} required ...; or name a file with "
                    "-Djava.security.auth.login.config in KAFKA_OPTS",
                    mechanism, jaas_origin_, wanted));
  }
  // Java's two password modules only hold the name and the password, so clients get away with either one.
  const auto holds_password = [](std::string_view name) {
    return name == login_module_class(sasl::Mechanism::plain) ||
           name == login_module_class(sasl::Mechanism::scram_sha_256);
  };
  if (listener_.empty() && modules.size() == 1 && holds_password(wanted) && holds_password(modules[0].class_name))
    modules[0].class_name = wanted;
  for (sasl::LoginModule& entry : modules) {
    if (entry.class_name != wanted) continue;
    login_module_.class_name = wanted;
    login_module_.options.merge(entry.options);  // the first module that has an option wins
  }
  if (!login_module_.class_name.empty()) return {};
  return jaas_failure(fmt::format("the SASL mechanism {} needs the login module {}", mechanism, wanted));
}

Result<std::vector<sasl::LoginModule>> SaslSettings::read_jaas_section(const std::string& path) {
  std::string_view file = path;
  sasl::consume(file, "=");  // "==" tells Java to read no other file
  sasl::consume(file, "file:");
  const auto content = io::read_credential_file(std::string(file));
  if (!content) return failure("java.security.auth.login.config: " + content.error().text);
  jaas_origin_ = "JAAS file " + std::string(file);
  auto sections = sasl::parse_jaas_file(*content, system_properties_);
  if (!sections) return jaas_failure(sections.error().text);
  std::string name = listener_.empty() ? "KafkaClient" : "KafkaServer";
  if (sections->contains(listener_ + '.' + name)) name = listener_ + '.' + name;
  if (!sections->contains(name)) return jaas_failure("there is no section " + name);
  jaas_origin_ += ", section " + name;
  return std::move((*sections)[name]);
}

}  // namespace highwater::auth
