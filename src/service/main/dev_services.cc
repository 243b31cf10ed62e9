#include "service/main/dev_services.h"

#include <fmt/core.h>
#include <unistd.h>

#include <algorithm>
#include <optional>

#include "common/auth/providers/references.h"
#include "common/foundation/base/text.h"
#include "common/foundation/json/json.h"
#include "common/http/url.h"
#include "common/io/tls/settings.h"
#include "common/program/text_file.h"
#include "service/main/dev_ports.h"
#include "service/main/service_process.h"

namespace highwater::services {
namespace {

constexpr std::string_view sql_verb = "sql-server";
constexpr std::string_view postgres_key = "highwater.sql.postgres.listener";
// Not 5432, which a database for change capture may need later.
constexpr std::uint16_t postgres_port = 5488;

struct DevService {
  ServiceSpec spec;
  DevPort port;
  std::string own_url;  // of the first listener that an override gives it, or empty
};

class DevPlan {
 public:
  DevPlan(std::span<const Verb> verbs, const Properties& overrides)
      : given_(overrides), listen_(given_.text("listen", "localhost")), security_(given_.text("security.dir")) {
    DevPorts ports(given_.flag("free.ports").value_or(false) ? "" : data_directory());
    for (const Verb& verb : verbs) {
      if (verb.service == nullptr) continue;
      const ServiceSpec spec = verb.service();
      services_.push_back({spec, ports.reserve(spec.verb, spec.port), overridden_url(spec)});
      if (spec.verb == sql_verb) plan_postgres(ports);
    }
    if (const auto saved = ports.save(); !saved) print_error("dev", saved.error().text);
    // The standard ports are in dependency order: the registry first, the console last.
    std::ranges::sort(services_, {}, [](const DevService& service) { return service.spec.port; });
  }

  Result<void> load_client() {
    CommandLine client{.overrides = {{"bootstrap.servers", given_.text("bootstrap.servers", "localhost:9092")}}};
    if (!security_.empty()) client.files = {security_ + "/client.properties"};
    auto properties = client.load_properties();
    if (!properties) return std::unexpected(properties.error());
    client_ = std::move(*properties);
    return {};
  }

  const std::vector<DevService>& services() const { return services_; }

  std::string url_of(std::string_view verb) const {
    const auto found = std::ranges::find(services_, verb, [](const DevService& service) { return service.spec.verb; });
    if (found == services_.end()) return "";
    return !found->own_url.empty() ? found->own_url : url(program::local_host_for(listen_), *found);
  }

  // For libpq. Empty without that listener.
  std::string postgres_url() const {
    auto address = http::Url::parse("http://" + postgres_listener_);
    if (postgres_listener_.empty() || !address) return "";
    address->host = program::local_host_for(address->host);
    if (security_.empty()) return fmt::format("postgresql://{}/highwater", address->authority());
    std::string authority_file;
    for (const std::string_view part : http::split_list(security_, '/')) authority_file += '/' + http::escape(part);
    return fmt::format("postgresql://admin@{}/highwater?sslmode=verify-full&sslrootcert={}/ca.pem",
                       address->authority(), authority_file.substr(security_.starts_with('/') ? 0 : 1));
  }

  std::string psql_line() const {
    return fmt::format("  {0:<16} psql {1}{2}{1}{3}\n", "SQL clients", security_.empty() ? "" : "'", postgres_url(),
                       postgres_port_ ? postgres_port_->note : "");
  }

  Properties properties_of(const DevService& service) {
    const ServiceSpec& spec = service.spec;
    Properties properties = given_.with_prefix(fmt::format("{}:", spec.verb));
    properties.emplace("listeners", url(listen_, service));
    if (spec.verb == sql_verb) properties.emplace(postgres_key, postgres_listener_);
    properties.emplace("shutdown.graceful.ms", "1000");
    for (const auto& [key, value] : client_) properties.emplace(std::string(spec.client_prefixes.front()) + key, value);
    if (!security_.empty()) {
      properties.emplace("listeners.https.ssl.keystore.location", security_ + "/node.pem");
      properties.emplace("listeners.https.ssl.truststore.location", security_ + "/ca.pem");
      if (const auto token = program::read_text_file(security_ + "/metrics.token"); token && spec.verb == "console")
        properties.emplace("highwater.console.metrics.bearer.auth.token", trimmed(*token));
    }
    if (spec.dev_settings != nullptr) properties.merge(spec.dev_settings(environment_of(spec)));
    return properties;
  }

 private:
  std::string data_directory() { return given_.text("data.dir", "highwater-data-services"); }

  void plan_postgres(DevPorts& ports) {
    const Properties own = given_.with_prefix(fmt::format("{}:", sql_verb));
    if (const auto found = own.find(postgres_key); found != own.end()) {
      postgres_listener_ = found->second;
    } else if (!own.contains("ksql.queries.file")) {
      postgres_port_ = ports.reserve("postgres", postgres_port);
      postgres_listener_ = http::Url{"http", "", listen_, postgres_port_->reservation.port()}.authority();
    }
  }

  // The service itself refuses an invalid one.
  std::string overridden_url(const ServiceSpec& spec) {
    const auto listeners = given_.list(fmt::format("{}:listeners", spec.verb));
    if (listeners.empty()) return "";
    auto first = http::Url::parse(listeners.front());
    if (!first) return "";
    first->host = program::local_host_for(first->host);
    return first->origin();
  }

  std::string url(const std::string& host, const DevService& service) const {
    return http::Url{security_.empty() ? "http" : "https", "", host, service.port.reservation.port()}.origin();
  }

  DevEnvironment environment_of(const ServiceSpec& spec) {
    DevEnvironment environment{.directory = fmt::format("{}/{}", data_directory(), spec.verb),
                               .brokers = static_cast<int>(given_.integer("brokers", 1)),
                               .registry_url = url_of("registry"),
                               .rest_url = url_of("rest"),
                               .connect_url = url_of("connect"),
                               .sql_url = url_of("sql-server"),
                               .metrics_urls = given_.list("metrics.urls")};
    if (security_.empty()) return environment;
    const auto password = program::read_text_file(security_ + "/admin.password").value_or("");
    environment.http_client = {{"ssl.truststore.location", security_ + "/ca.pem"},
                               {"basic.auth.credentials.source", "USER_INFO"},
                               {"basic.auth.user.info", fmt::format("admin:{}", trimmed(password))}};
    return environment;
  }

  Settings given_;
  std::string listen_;
  std::string security_;  // the directory of --secure, or empty
  Properties client_;
  std::vector<DevService> services_;
  std::optional<DevPort> postgres_port_;
  std::string postgres_listener_;  // HOST:PORT, or empty
};

}  // namespace

int run_dev_services(std::span<const Verb> verbs, const CommandLine& line) {
  ServiceProcess process(line.log);
  DevPlan plan(verbs, line.overrides);
  if (const auto loaded = plan.load_client(); !loaded) {
    print_error("dev", loaded.error().text);
    return 1;
  }
  // For `highwater dev --addresses-file`, which needs every service.
  const io::Descriptor report(static_cast<int>(Settings(line.overrides).integer("report.descriptor", -1)));
  Json urls = Json::object();
  bool all_run = true;
  std::string table;
  for (const DevService& service : plan.services()) {
    const ServiceSpec& spec = service.spec;
    const auto properties = auth::resolve_service_file(plan.properties_of(service));
    if (!properties) print_error(spec.verb, properties.error().text);
    const bool is_running = properties && process.start(spec, {*properties, std::string(spec.verb)}) == 0;
    urls.add(spec.verb, plan.url_of(spec.verb));
    all_run = all_run && is_running;
    table += fmt::format(
        "  {:<16} {}\n", spec.title,
        is_running ? plan.url_of(spec.verb) + (service.own_url.empty() ? service.port.note : "") : "did not start");
    if (!is_running || spec.verb != sql_verb || plan.postgres_url().empty()) continue;
    urls.add("postgres", plan.postgres_url());
    table += plan.psql_line();
  }
  if (line.overrides.contains("security.dir"))
    table +=
        fmt::format("\nLog in as admin, with the password in {}/admin.password.\n", line.overrides.at("security.dir"));
  process.print(fmt::format("\nServices:\n\n{}\n", table));
  if (report.valid()) {
    const std::string text = urls.dump();
    if (!all_run || !process.wait_until_ready() || write(report.get(), text.data(), text.size()) < 0) return 1;
  }
  return process.run();
}

}  // namespace highwater::services
