#include "broker/node/process/dev_security.h"

#include <fcntl.h>
#include <fmt/core.h>
#include <unistd.h>

#include <algorithm>
#include <ctime>
#include <set>

#include "broker/node/config/absolute_path.h"
#include "broker/node/process/dev_files.h"
#include "common/foundation/base/properties.h"
#include "common/foundation/crypto/secrets.h"
#include "common/io/linux/paths.h"
#include "common/io/tls/certificate_authority.h"
#include "common/machines/configs/values.h"
#include "common/program/text_file.h"

namespace highwater::node {
namespace {

constexpr std::int64_t day_ms = 86'400'000;
constexpr std::size_t password_bytes = 16;

std::string random_password() {
  const std::string bytes = crypto::secure_random(password_bytes);
  std::string password;
  for (const std::uint8_t byte : as_bytes(bytes)) password += fmt::format("{:02x}", byte);
  return password;
}

}  // namespace

Result<DevSecurity> DevSecurity::create(const DevOptions& options) {
  DevSecurity security;
  security.directory_ = absolute_path(options.data, working_directory()) + "-security";
  if (const auto created = io::paths::make_directories(security.directory_); !created)
    return failure(fmt::format("cannot create {}: {}", security.directory_, io::io_error_text(created.error())));
  Result<void> written = security.write_client_files();
  if (written) written = security.write_metrics_token(options);
  if (written) written = security.write_certificates(options);
  if (!written) return std::unexpected(written.error());
  return security;
}

// Atomic, and readable only by the owner from the first byte.
Result<void> DevSecurity::write(const std::string& name, const std::string& content) const {
  return replace_text_file(path(name), content);
}

Result<void> DevSecurity::write_certificates(const DevOptions& options) const {
  const WallTime from{std::time(nullptr) * 1000 - day_ms};
  const WallTime until{from.ms + 3650 * day_ms};
  if (::access(path("ca.pem").c_str(), F_OK) != 0) {
    const auto authority = io::tls::create_authority({"Highwater development CA", {}, from, until});
    if (!authority) return std::unexpected(authority.error());
    if (auto written = write("ca.key", authority->key); !written) return written;
    if (auto written = write("ca.pem", authority->certificate); !written) return written;
  }
  std::set<std::string> hosts{"localhost", "127.0.0.1", "::1"};
  ConfigSources sources{dev_preset(options.data, options.port, options.listen), "", options.overrides};
  apply(sources.preset);
  if (const auto config = load_config(sources))  // the node reports a failure itself
    for (const configs::Endpoint& endpoint : config->settings.advertised_listeners) hosts.insert(endpoint.host);
  const auto key = program::read_text_file(path("ca.key"));
  const auto certificate = program::read_text_file(path("ca.pem"));
  const auto node =
      key && certificate
          ? io::tls::issue_certificate({*key, *certificate}, {"highwater", {hosts.begin(), hosts.end()}, from, until})
          : std::unexpected(key ? certificate.error() : key.error());
  if (!node) return failure(fmt::format("{}; remove {} to create a new CA", node.error().text, path("ca.pem")));
  return write("node.pem", node->key + node->certificate);
}

Result<std::string> DevSecurity::read_or_create_secret(const std::string& name) const {
  if (::access(path(name).c_str(), F_OK) != 0)
    if (auto written = write(name, random_password() + '\n'); !written) return std::unexpected(written.error());
  const auto stored = program::read_text_file(path(name));
  if (!stored) return std::unexpected(stored.error());
  std::string secret(configs::trim(*stored));
  if (secret.empty() || secret.find_first_of("\"\\\r\n") != std::string::npos)
    return failure(fmt::format("{} must hold one line without quotes or backslashes; remove it to get a new password",
                               path(name)));
  return secret;
}

// The admin's password is not reused, because /metrics is plain HTTP.
Result<void> DevSecurity::write_metrics_token(const DevOptions& options) {
  if (std::ranges::any_of(options.overrides, [](const std::string& text) {
        return text.starts_with("highwater.http.token=") || text.starts_with("highwater.http.allow.anonymous=");
      }))
    return {};
  auto token = read_or_create_secret("metrics.token");
  if (!token) return std::unexpected(token.error());
  metrics_token_ = std::move(*token);
  return {};
}

Result<void> DevSecurity::write_client_files() {
  auto password = read_or_create_secret("admin.password");
  if (!password) return std::unexpected(password.error());
  password_ = std::move(*password);
  const std::string common = "security.protocol=SASL_SSL\nsasl.mechanism=PLAIN\n";
  auto written = write("client.properties", common + property_line("sasl.jaas.config", login() + ';') +
                                                "ssl.truststore.type=PEM\n" +
                                                property_line("ssl.truststore.location", path("ca.pem")));
  if (!written) return written;
  return write("kcat.conf", fmt::format("{}sasl.username=admin\nsasl.password={}\nssl.ca.location={}\n", common,
                                        password_, path("ca.pem")));
}

std::string DevSecurity::login() const {
  return fmt::format(
      R"(org.apache.kafka.common.security.plain.PlainLoginModule required username="admin" password="{}")", password_);
}

// The admin uses PLAIN because that needs nothing in the metadata log, so existing data can be secured too.
void DevSecurity::apply(configs::ConfigMap& preset) const {
  for (const char* key : {"listeners", "advertised.listeners"}) {
    std::string& listeners = preset.at(key);
    listeners.replace(0, listeners.find(':'), "SASL_SSL");
  }
  const std::string scram = "org.apache.kafka.common.security.scram.ScramLoginModule required;";
  preset.insert(
      {{"listener.security.protocol.map", "SASL_SSL:SASL_SSL,CONTROLLER:SSL"},
       {"inter.broker.listener.name", "SASL_SSL"},
       {"ssl.keystore.type", "PEM"},
       {"ssl.keystore.location", path("node.pem")},
       {"ssl.truststore.type", "PEM"},
       {"ssl.truststore.location", path("ca.pem")},
       {"listener.name.controller.ssl.client.auth", "required"},
       {"sasl.enabled.mechanisms", "PLAIN,SCRAM-SHA-256,SCRAM-SHA-512"},
       {"sasl.mechanism.inter.broker.protocol", "PLAIN"},
       {"listener.name.sasl_ssl.plain.sasl.jaas.config", fmt::format(R"({} user_admin="{}";)", login(), password_)},
       {"listener.name.sasl_ssl.scram-sha-256.sasl.jaas.config", scram},
       {"listener.name.sasl_ssl.scram-sha-512.sasl.jaas.config", scram},
       {"authorizer.class.name", "org.apache.kafka.metadata.authorizer.StandardAuthorizer"},
       {"super.users", "User:admin;User:CN=highwater"}});
  if (!metrics_token_.empty()) preset.emplace("highwater.http.token", metrics_token_);
}

std::string DevSecurity::instructions(const std::string& bootstrap) const {
  return fmt::format(
      "Clients need TLS and a login. The CA and the admin user's client files are in {1}.\n{2}"
      "Commands to try in another terminal:\n\n"
      "  echo hello | kcat -F '{1}/kcat.conf' -b {0} -P -t first\n"
      "  kcat -F '{1}/kcat.conf' -b {0} -C -t first -e\n"
      "  highwater topics --bootstrap-server {0} --command-config '{1}/client.properties' --list\n\n",
      bootstrap, directory_,
      metrics_token_.empty() ? "" : "/metrics needs the bearer token in the file metrics.token in that directory.\n");
}

}  // namespace highwater::node
