// The Context of a further cluster of the console. It has its own settings, Kafka credentials and login, and inherits
// none of them, so that nothing which opens one cluster reaches another. The HTTP server and the runtime are shared.
#pragma once

#include <initializer_list>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "console/mount.h"
#include "service/host/login.h"
#include "service/host/service.h"

namespace highwater::console {

// The names in highwater.console.clusters.
std::vector<std::string> read_further_clusters(services::Settings& settings, const Mount& first);
Mount read_first_mount(services::Settings& settings);

class ClusterContext final : public services::Context {
 public:
  // Reads the keys under highwater.console.cluster.NAME. `console` outlives this context.
  ClusterContext(services::Context& console, const std::string& base, const std::string& name);

  const Mount& mount() const { return mount_; }
  // After all settings have been read: passes the errors to the console's settings, and logs the keys without effect.
  void report_settings();
  // Expires logins and reloads the password file. Call it about once a second, from one thread at a time.
  void maintain() { login_.maintain(); }

  services::Settings& settings() override { return settings_; }
  kafka::Config read_client_config(std::initializer_list<std::string_view> prefixes) override;
  http::ClientOptions read_http_client_options(std::string_view prefix) override;
  const kafka::Config& client_config() const override { return client_config_; }
  const Logger& log() const override { return log_; }
  bool requires_login() const override { return login_.is_required(); }
  services::LoginMethods login_methods() const override { return login_.methods(); }
  Duration login_cache_time() const override { return login_.cache_time(); }
  Result<services::UserPtr, http::Response> login(const http::Request& request,
                                                  std::string_view authorization) override;
  Result<services::UserPtr, http::Response> login(std::string_view authorization) override {
    return login_.check(authorization, nullptr);
  }
  void audit(const http::Request& request, const services::AuditEvent& event) override {
    audit_.record(request, event);
  }

  // These do not depend on the cluster.
  http::Router& router() override { return console_.router(); }
  void set_session_lookup(services::Login::SessionLookup lookup) override {
    console_.set_session_lookup(std::move(lookup));
  }
  const kafka::Runtime& runtime() const override { return console_.runtime(); }
  const http::ClientOptions& peer_client_options() const override { return console_.peer_client_options(); }
  const std::vector<std::string>& urls() const override { return console_.urls(); }
  const std::string& invoked_as() const override { return console_.invoked_as(); }
  const std::vector<std::string>& extra_files() const override { return console_.extra_files(); }
  LogSink& log_sink() override { return console_.log_sink(); }
  http::Server& server() override { return console_.server(); }
  Result<services::UserPtr, http::Response> login_verified(const http::Request& request,
                                                           std::string_view name) override {
    return console_.login_verified(request, name);
  }
  std::optional<http::Response> deny(const http::Request& request, const services::Permission& permission) override {
    return console_.deny(request, permission);
  }
  void fail(std::string_view reason) override { console_.fail(reason); }

 private:
  kafka::Config checked_config(kafka::Config config);
  services::LoginSettings read_login();
  void check_missing_login();

  services::Context& console_;
  std::string prefix_;
  services::Settings settings_;  // without the prefix
  Mount mount_;
  Logger log_;
  std::string audit_name_;  // audit_ refers to it
  services::AuditLog audit_;
  kafka::Config client_config_;
  services::Login login_;
};

}  // namespace highwater::console
