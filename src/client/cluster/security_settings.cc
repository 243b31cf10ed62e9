#include "client/cluster/security_settings.h"

#include "common/auth/client/logins.h"
#include "common/foundation/base/nearest_word.h"
#include "common/foundation/base/text.h"
#include "common/foundation/base/utf8.h"
#include "common/io/tls/context.h"

namespace highwater::client {
namespace {

// Some select Java providers or belong to brokers; files are often shared with those.
constexpr std::string_view known_tls_keys[] = {"ssl.allow.dn.changes",
                                               "ssl.allow.san.changes",
                                               "ssl.cipher.suites",
                                               "ssl.client.auth",
                                               "ssl.enabled.protocols",
                                               "ssl.endpoint.identification.algorithm",
                                               "ssl.engine.factory.class",
                                               "ssl.key.password",
                                               "ssl.keymanager.algorithm",
                                               "ssl.keystore.certificate.chain",
                                               "ssl.keystore.key",
                                               "ssl.keystore.location",
                                               "ssl.keystore.password",
                                               "ssl.keystore.type",
                                               "ssl.principal.mapping.rules",
                                               "ssl.protocol",
                                               "ssl.provider",
                                               "ssl.secure.random.implementation",
                                               "ssl.trustmanager.algorithm",
                                               "ssl.truststore.certificates",
                                               "ssl.truststore.location",
                                               "ssl.truststore.password",
                                               "ssl.truststore.type"};

// Ignoring a misspelled trust store would mean trusting every public authority.
Result<void> check_tls_key(const std::string& key) {
  if (!key.starts_with("ssl.")) return {};
  NearestWord nearest(key);
  for (const std::string_view known : known_tls_keys) {
    if (known == key) return {};
    nearest.offer(known);
  }
  const std::string hint(nearest.found());
  return failure("there is no setting " + key + (hint.empty() ? "" : "; did you mean " + hint + "?"));
}

Result<void> read_tls(const Properties& settings, link::Security& security) {
  for (const auto& [key, value] : settings)
    if (auto checked = check_tls_key(key); !checked) return checked;
  const auto context = io::tls::Context::load(io::tls::Role::client, io::tls::Settings(settings));
  if (!context) return std::unexpected(context.error());
  security.tls = std::make_shared<io::tls::ContextSource>(*context);
  return {};
}

Result<void> read_sasl(const Properties& settings, link::Security& security) {
  auto login = auth::client_login(settings);
  if (!login) return std::unexpected(login.error());
  security.sasl = std::move(*login);
  return {};
}

}  // namespace

void read_security(SettingReader& reader, link::Security& security) {
  const std::string key = "security.protocol";
  const std::string value = reader.word(key, "PLAINTEXT");
  const std::string protocol = lower_case(value);
  const bool with_tls = protocol == "ssl" || protocol == "sasl_ssl";
  const bool with_sasl = protocol == "sasl_plaintext" || protocol == "sasl_ssl";
  if (!with_tls && !with_sasl && protocol != "plaintext")
    return reader.refuse({.key = key, .value = value, .choices = "PLAINTEXT, SSL, SASL_PLAINTEXT, SASL_SSL"});
  Result<void> done;
  if (with_tls) done = read_tls(reader.all(), security);
  if (done && with_sasl) done = read_sasl(reader.all(), security);
  if (!done)
    reader.refuse(
        {.key = key, .value = value, .why = WrongSetting::Why::security, .reason = printable(done.error().text)});
}

}  // namespace highwater::client
