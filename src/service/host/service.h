// What a service implements, and what it is given: settings, an HTTP server with TLS and login, /metrics, /healthz,
// /readyz, logging and signals. build_support/cmake/services.cmake shows how to register one.
//
// Order: listeners are bound; ServiceSpec::create; unread keys are reported; Service::start; requests are served;
// SIGTERM; exchanges are drained and closed; Service::stop; running handlers end; the service is destroyed.
#pragma once

#include <highwater/client.h>
#include <highwater/runtime.h>

#include <cstdint>
#include <functional>
#include <initializer_list>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/foundation/base/log.h"
#include "common/foundation/metrics/text_writer.h"
#include "common/http/client/client.h"
#include "common/http/server/server.h"
#include "service/host/settings.h"
#include "service/host/user.h"

namespace highwater::services {

class Service {
 public:
  virtual ~Service() = default;
  // Starts the service's threads. It must not wait for the cluster, and creates no topic.
  virtual Result<void> start() { return {}; }
  // For /readyz, which also checks that the cluster responds. Called from any thread.
  virtual Result<void> ready() { return {}; }
  // For /metrics, which already has the HTTP and process metrics. Called from any thread, and several times for a large
  // scrape.
  virtual void write_metrics(metrics::TextWriter& /*out*/) {}
  // Drops what no request is using and a later one can build again, such as cached clients. Called repeatedly while the
  // process is short of memory.
  virtual void evict_idle() {}
  // Stops the threads and wakes blocked handlers. Called only after a successful start().
  virtual void stop() {}
};

struct AuditEvent {
  enum class Outcome : std::uint8_t { done, denied, failed };
  std::string_view action;  // "DROP STREAM"
  std::string_view object;  // "ORDERS"; never a secret
  Outcome outcome = Outcome::done;
};

// The credentials that Context::login() checks.
struct LoginMethods {
  bool passwords = false;
  bool tokens = false;  // the cluster may still lack OAUTHBEARER
};

// Outlives the service.
class Context {
 public:
  // -- Only during ServiceSpec::create --
  virtual Settings& settings() = 0;
  virtual http::Router& router() = 0;
  // client_config(), overridden by the Kafka client keys under each prefix in turn, such as "producer.".
  virtual kafka::Config read_client_config(std::initializer_list<std::string_view> prefixes) = 0;
  // For calls to another service: PREFIXssl.*, PREFIXbasic.auth.user.info, PREFIXbasic.auth.credentials.source and
  // PREFIXbearer.auth.*, with a prefix such as "schema.registry.".
  virtual http::ClientOptions read_http_client_options(std::string_view prefix) = 0;
  // For a service with sessions on routes with Access::open: `lookup` returns the principal of the request's session,
  // or an empty string, so that the limits per user apply before a handler starts. It must not block.
  virtual void set_session_lookup(std::function<std::string(const http::Request&)> lookup) = 0;

  // -- At any time, from any thread --
  // bootstrap.servers, the service's own credentials and the other client keys under ServiceSpec::client_prefixes.
  virtual const kafka::Config& client_config() const = 0;
  // The process's runtime, for all clients and background work.
  virtual const kafka::Runtime& runtime() const = 0;
  // For calls to other instances of this service: the listener's stores, and the service's own password if it has one.
  // To forward a request, pass its Authorization header on.
  virtual const http::ClientOptions& peer_client_options() const = 0;
  // One per listener, with the actual port. The machine's name replaces a wildcard address.
  virtual const std::vector<std::string>& urls() const = 0;
  // The verb, or an alias such as "connect-standalone".
  virtual const std::string& invoked_as() const = 0;
  // The arguments after the properties file.
  virtual const std::vector<std::string>& extra_files() const = 0;
  virtual const Logger& log() const = 0;
  // Writes every line that it is given, for a service that manages its own log levels.
  virtual LogSink& log_sink() = 0;
  virtual http::Server& server() = 0;

  virtual bool requires_login() const = 0;
  virtual LoginMethods login_methods() const = 0;
  // How long a login or a permission is trusted.
  virtual Duration login_cache_time() const = 0;
  // Checks the value of an Authorization header, for a route with Access::open. Blocks unless cached. The user becomes
  // the request's for the audit log and the limits. The error is a 401 (without WWW-Authenticate), a 429 or a 503.
  virtual Result<UserPtr, http::Response> login(const http::Request& request, std::string_view authorization) = 0;
  // The same without a request, to check again credentials that were accepted earlier.
  virtual Result<UserPtr, http::Response> login(std::string_view authorization) = 0;
  // The same for a name that the service has verified itself. That user acts as the service. Never blocks.
  virtual Result<UserPtr, http::Response> login_verified(const http::Request& request, std::string_view name) = 0;
  // User::may() for the request's user. Returns the 403 or 503 to send, or nothing if the user has the permission.
  virtual std::optional<http::Response> deny(const http::Request& request, const Permission& permission) = 0;
  // Writes a line to the audit log, with the request's user and address. It replaces the line that the request would
  // get by its route and status (http::Audit), if it is called before the response begins.
  virtual void audit(const http::Request& request, const AuditEvent& event) = 0;
  // Logs the reason and stops the service with exit status 1.
  virtual void fail(std::string_view reason) = 0;

 protected:
  ~Context() = default;
};

// What `highwater dev` runs.
struct DevEnvironment {
  std::string directory;  // for this service's local files; not created yet
  int brokers = 1;
  // Empty if that service is not built in.
  std::string registry_url, rest_url, connect_url, sql_url;
  std::vector<std::string> metrics_urls;  // of the nodes, without a path
  // With --secure: the keys for Context::read_http_client_options(), without a prefix.
  Properties http_client;
};

struct ServiceSpec {
  std::string_view verb;   // "registry"
  std::string_view title;  // "Schema Registry"
  std::uint16_t port = 0;
  // Where the file has the Kafka client's keys; later prefixes override earlier ones. Examples: {"kafkastore."},
  // {"", "client."}.
  std::vector<std::string_view> client_prefixes = {""};
  bool takes_extra_files = false;
  http::Limits limits;  // defaults for the highwater.http.* keys
  http::ErrorFormat error_format = http::json_error;
  // Reads the settings and adds the routes, without contacting the cluster. A failure is a bad configuration.
  Result<std::unique_ptr<Service>> (*create)(Context& context) = nullptr;
  // Optional: the keys for `highwater dev`, except for listeners, TLS, login and the Kafka client.
  Properties (*dev_settings)(const DevEnvironment& environment) = nullptr;
  // Optional: whether the file turns on a login that the service verifies itself. Then requires_login() is true even
  // if the frame has no way to check credentials.
  bool (*has_own_login)(const Properties& properties) = nullptr;
};

}  // namespace highwater::services
