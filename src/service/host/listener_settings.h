// The settings of a service's HTTP server, under the keys of Confluent's services and of Kafka Connect. Errors are
// recorded in the Settings.
#pragma once

#include "common/foundation/base/log.h"
#include "common/http/url.h"
#include "common/io/tls/context.h"
#include "service/host/service.h"

namespace highwater::services {

// The stores of the https listeners.
class ListenerTls {
 public:
  // Reads listeners.https.ssl.* if the file has such a key, otherwise ssl.*.
  static std::optional<ListenerTls> read(Settings& settings, const Logger& log);

  const std::shared_ptr<io::tls::ContextSource>& source() const { return source_; }
  bool requires_client_certificate() const { return settings_.text("ssl.client.auth") == "required"; }
  const http::ClientTls& as_client() const { return as_client_; }
  // Keeps the old stores if the new ones cannot be loaded.
  void reload_if_changed(const Logger& log);

 private:
  explicit ListenerTls(io::tls::Settings settings) : settings_(std::move(settings)) {}

  io::tls::Settings settings_;
  bool reloads_ = true;
  std::string stamp_;
  std::shared_ptr<io::tls::ContextSource> source_;
  http::ClientTls as_client_;
};

std::vector<http::Url> read_listeners(Settings& settings, std::uint16_t default_port);
// Limits, origin policy and response headers.
http::ServerOptions read_server_options(Settings& settings, const ServiceSpec& spec);

}  // namespace highwater::services
