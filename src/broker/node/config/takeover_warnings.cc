#include "broker/node/config/takeover_warnings.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdlib>

#include "common/machines/configs/values.h"
#include "common/machines/metadata/features.h"

namespace highwater::node {
namespace {

constexpr std::string_view jmx_port_option = "-Dcom.sun.management.jmxremote.port=";

// The rest of the word behind each occurrence of `option`.
std::vector<std::string_view> values_of_option(std::string_view options, std::string_view option) {
  std::vector<std::string_view> found;
  for (std::size_t at = 0; (at = options.find(option)) != std::string_view::npos;) {
    options.remove_prefix(at + option.size());
    found.push_back(options.substr(0, options.find_first_of(" \t\n")));
  }
  return found;
}

}  // namespace

std::vector<std::string> jvm_warnings(std::string_view java_options, const configs::ConfigMap& values) {
  const auto listeners = values.find("highwater.http.listeners");
  const char* const remedy = listeners == values.end() || listeners->second.empty()
                                 ? "For Prometheus metrics, set highwater.http.listeners=http://HOST:PORT."
                                 : "Prometheus metrics are at /metrics of highwater.http.listeners.";
  std::vector<std::string> warnings;
  if (const auto ports = values_of_option(java_options, jmx_port_option); !ports.empty())
    warnings.push_back(
        fmt::format("Highwater has no JMX, so nothing listens on JMX_PORT {}. {}", ports.back(), remedy));
  for (const std::string_view agent : values_of_option(java_options, "-javaagent:")) {
    const std::string_view jar = agent.substr(0, agent.find('='));  // its options may hold a key
    warnings.push_back(fmt::format("The Java agent {} does not run, because Highwater has no JVM. {}",
                                   jar.substr(jar.rfind('/') + 1), remedy));
  }
  return warnings;
}

std::string java_options_of_environment() {
  std::string options;
  for (const char* name : {"JAVA_TOOL_OPTIONS", "EXTRA_ARGS", "KAFKA_JMX_OPTS", "KAFKA_OPTS"})
    if (const char* const value = std::getenv(name)) options += fmt::format("{} ", value);
  if (const char* const port = std::getenv("JMX_PORT"); port != nullptr && *port != '\0')
    options += fmt::format("{}{}", jmx_port_option, port);
  return options;
}

std::optional<std::string> reporter_warning(std::string_view key, std::string_view value) {
  const auto is_other = [](const std::string& reporter) {
    return !reporter.empty() && reporter != "org.apache.kafka.common.metrics.JmxReporter";
  };
  if (key != "metric.reporters" && key != "kafka.metrics.reporters") return std::nullopt;
  if (std::ranges::none_of(configs::parse_list(value), is_other)) return std::nullopt;
  return fmt::format(
      "Configuration '{}' is set to '{}': Java classes are not loaded, so nothing is reported to them. Scrape "
      "highwater.http.listeners with Prometheus instead.{}",
      key, value, value.contains("CruiseControl") ? " `highwater balance` replaces Cruise Control's rebalancing." : "");
}

std::optional<std::string> old_clients_warning(std::int16_t metadata_version) {
  const metadata::MetadataVersion* const version = metadata::find_metadata_version(metadata_version);
  if (version == nullptr || !version->release.starts_with("3.")) return std::nullopt;
  return fmt::format(
      "The cluster's metadata.version is {}, so it may have clients that use the protocol versions that Kafka 4.0 "
      "removed, such as Produce 2. Highwater refuses those versions.",
      version->text());
}

}  // namespace highwater::node
