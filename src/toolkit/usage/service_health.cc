#include "toolkit/usage/service_health.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <utility>

#include "common/foundation/base/memory_gauge.h"
#include "common/foundation/base/utf8.h"
#include "common/foundation/base/whole_number.h"
#include "common/http/url.h"
#include "toolkit/usage/work_problems.h"

namespace highwater::usage {
namespace {

namespace health = client::health;

void degrade(health::Health& cluster, std::string code, std::string summary, std::string remedy) {
  cluster.problems.push_back(
      {.code = std::move(code), .summary = std::move(summary), .count = 1, .remedy = std::move(remedy)});
  cluster.status = std::max(cluster.status, health::Status::degraded);
}

// Only the worker that runs a mirror knows its stopped partitions, so the map does not have them.
std::optional<Trouble> ask_mirror(const Services& services, const std::string& name) {
  for (const ServiceAddress& address : services.addresses) {
    if (address.service != Service::connect) continue;
    const auto response =
        address.send({.url = "/connectors/" + http::escape(name) + "/report", .timeout = Duration::from_seconds(5)});
    if (!response || !response->ok()) continue;
    auto trouble = parse_trouble(Json::parse(response->body).value_or(Json())["problem"]);
    services.name_cluster(address, trouble);
    return trouble;
  }
  return std::nullopt;
}

// A service sends the header only while its memory is short.
void check_service_memory(const std::string& url, const http::Response& readiness, health::Health& cluster,
                          std::vector<std::string>& notes) {
  const auto percent = whole_number<int>(readiness.header("Highwater-Memory-Percent").value_or(""));
  if (!percent) return;
  std::string summary =
      printable(fmt::format("The service at {} is short of memory ({} % of its limit)", url, *percent));
  constexpr const char* remedy = "From 80 %, it refuses new state. Delete what is unused, or raise its memory limit";
  if (*percent < MemoryGauge(100).threshold(MemoryPressure::refuse_new))
    return notes.push_back(fmt::format("{}. {}.", summary, remedy));
  degrade(cluster, "service_memory_short", std::move(summary), remedy);
}

void check_readiness(const ServiceAddress& address, health::Health& cluster, std::vector<std::string>& notes) {
  if (!address.is_configured) return;
  const auto response = address.send({.url = "/readyz", .timeout = Duration::from_seconds(5)});
  if (response) check_service_memory(address.url, *response, cluster, notes);
  if (response && response->status < 500) return;
  const bool is_down = !response || response->status != 503;
  if (is_down && address.service != Service::registry) return;  // the survey reports that
  const std::string cause = response ? response->body.substr(0, std::min<std::size_t>(response->body.find('\n'), 1000))
                                     : response.error().text;
  std::string text =
      printable(fmt::format("The {} at {} is not ready: {}",
                            address.service == Service::registry ? "Schema Registry" : "service", address.url, cause));
  // Foreign text: the body of /readyz names the error code only in its sentence.
  if (is_down) {
    degrade(cluster, "service_unreachable", std::move(text), std::string(unreachable_service_remedy));
  } else if (cause.contains("_AUTHORIZATION_FAILED")) {
    degrade(cluster, "service_denied", std::move(text), "Add an ACL that grants this permission to the service's user");
  } else {
    notes.push_back(std::move(text));  // a worker is also not ready during a rebalance, which passes
  }
}

}  // namespace

std::vector<std::string> check_services(ClusterEvidence evidence, Services services, health::Health& cluster) {
  const std::vector<ServiceAddress> all = services.addresses;
  std::erase_if(services.addresses, [](const ServiceAddress& address) { return address.service == Service::registry; });
  const UseMap map = survey(std::move(evidence), services);
  std::vector<Dependent> dependents = map.dependents();
  for (Dependent& work : dependents) {
    if (work.kind != Kind::mirror || work.state != "running") continue;
    if (work.trouble && work.trouble->condition == "failed") continue;
    if (auto stopped = ask_mirror(services, work.name)) work.trouble = std::move(stopped);
  }
  std::vector<std::string> notes = add_work_problems(dependents, map.gaps(), cluster);
  const bool has_failed_survey = std::ranges::any_of(map.gaps(), &Gap::is_failure);
  for (const ServiceAddress& address : all)
    if (!has_failed_survey || address.service == Service::registry) check_readiness(address, cluster, notes);
  return notes;
}

}  // namespace highwater::usage
