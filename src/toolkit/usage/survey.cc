#include "toolkit/usage/survey.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <future>
#include <memory>
#include <span>
#include <utility>

#include "client/health/health.h"
#include "common/foundation/base/try.h"
#include "common/http/url.h"
#include "toolkit/service_client/endpoint.h"
#include "toolkit/service_client/served_cluster.h"
#include "toolkit/usage/apache_report.h"

namespace highwater::usage {
namespace {

constexpr Duration report_time_max = Duration::from_seconds(15);
constexpr std::size_t topics_per_question = 100;  // the longest names then fit into a request's line

constexpr std::array surveyed_services{std::pair(Service::connect, tools::connect_service),
                                       std::pair(Service::sql, tools::sql_service),
                                       std::pair(Service::registry, tools::registry_service)};

ServiceAddress address_of(Service service, services::Endpoint opened, bool is_configured) {
  std::string url = opened.url;
  const auto send = [endpoint = std::make_shared<services::Endpoint>(std::move(opened))](http::ClientRequest request) {
    request.url.insert(0, endpoint->url);
    return endpoint->client.send(request);
  };
  return {service, send, is_configured, std::move(url)};
}

std::string without_period(std::string text) {
  if (text.ends_with('.')) text.pop_back();
  return text;
}

Result<Report> ask_service(const ServiceAddress& address, const std::string& only_topic) {
  std::string target(report_path);
  if (!only_topic.empty()) target += "?topic=" + http::escape(only_topic);
  const auto response = address.send({.url = std::move(target), .timeout = report_time_max});
  if (!response) return failure(without_period(response.error().text));
  if (response->status == 404)
    return failure(Failure::Cause::not_found,
                   "it does not report topic usage, so it is an older release or another program");
  if (response->status == 401) return std::unexpected(Failure{.text = "it did not accept the login", .code = 401});
  if (!response->ok())
    return std::unexpected(
        Failure{.text = without_period(services::error_message(*response)), .code = response->status});
  return parse_report(Json::parse(response->body).value_or(Json()));
}

// Returns those of `topics` that the caller may not describe on the service's cluster, or for which it does not say.
std::set<std::string> ask_withheld(const ServiceAddress& address, std::set<std::string> topics) {
  const std::vector<std::string> names(topics.begin(), topics.end());
  for (std::size_t at = 0; at < names.size(); at += topics_per_question) {
    const auto part = std::span(names).subspan(at, std::min(topics_per_question, names.size() - at));
    const auto response = address.send(
        {.url = fmt::format("{}?describable={}", report_path, http::escape(fmt::format("{}", fmt::join(part, ",")))),
         .timeout = report_time_max});
    if (!response || !response->ok()) break;
    const Json answer = Json::parse(response->body).value_or(Json());
    for (const Json& topic : answer["describable"].items()) topics.erase(topic.text());
  }
  return topics;
}

// Apache's workers lack the route for reports. `answers` has one entry for each address.
void ask_apache_workers(const Services& known, const ClusterEvidence& here, std::vector<Answer>& answers) {
  std::vector<services::ConnectWorker> workers;
  std::multimap<std::string, Answer*> by_url;
  for (std::size_t index = 0; const ServiceAddress& address : known.addresses) {
    Answer& answer = answers[index++];
    if (address.service != Service::connect || answer.report ||
        answer.report.error().cause != Failure::Cause::not_found)
      continue;
    workers.push_back({address.url, address.send});
    by_url.emplace(address.url, &answer);
  }
  const auto set_report = [&](const std::string& url, Result<Report> report) {
    by_url.extract(url).mapped()->report = std::move(report);
  };
  const auto clusters = services::ConnectClusters::discover(workers, here.id);
  for (const auto& [url, error] : clusters.unanswered) set_report(url, std::unexpected(error));
  for (const std::string& url : clusters.foreign_urls) set_report(url, Report{.cluster_id = "another"});
  bool has_empty_cluster = false;
  for (const services::ConnectCluster& cluster : clusters.all) {
    if (!cluster.is_apache) continue;  // Highwater 1.0.0 hides other teams' connectors
    // Workers without connectors may be of one cluster, and must not account for two groups.
    bool is_reported = cluster.statuses.empty() && std::exchange(has_empty_cluster, true);
    for (const services::ConnectWorker& worker : cluster.workers)
      set_report(worker.url, std::exchange(is_reported, true) ? Report() : apache_report(cluster, here.topics));
  }
}

// A guess by a topic's name is wrong where one of our workers names that topic as its own.
void drop_refuted_guesses(const std::string& cluster_id, std::vector<Answer>& answers) {
  std::set<std::string> claimed;
  std::vector<Dependent*> guesses;
  for (Answer& answer : answers) {
    if (!answer.report) continue;
    for (Dependent& dependent : answer.report->dependents) {
      if (dependent.kind != Kind::service) continue;
      if (answer.report->is_apache) guesses.push_back(&dependent);
      for (const TopicRole& use : dependent.topics)
        if (!answer.report->is_apache && answer.report->cluster_id == cluster_id) claimed.insert(use.topic);
    }
  }
  for (Dependent* guess : guesses)
    std::erase_if(guess->topics, [&](const TopicRole& use) { return claimed.contains(use.topic); });
}

// As when somebody has resumed the connector that a migration left on Apache's workers.
void mark_duplicates(const std::string& cluster_id, std::vector<Answer>& answers) {
  std::set<std::string> ours;
  std::vector<Dependent*> theirs;
  for (Answer& answer : answers) {
    if (!answer.report || answer.report->cluster_id != cluster_id) continue;
    for (Dependent& dependent : answer.report->dependents) {
      if (dependent.kind != Kind::connector || dependent.state != "running") continue;
      if (answer.report->is_apache) {
        theirs.push_back(&dependent);
      } else {
        ours.insert(dependent.name);
      }
    }
  }
  for (Dependent* connector : theirs)
    if (ours.contains(connector->name))
      connector->trouble = {"duplicated", "A connector of this name runs on both Highwater's and Apache's workers",
                            "Stop one of the two connectors. After a migration, run: highwater connector stop " +
                                client::health::shell_word(connector->name)};
}

}  // namespace

void Services::name_cluster(const ServiceAddress& address, std::optional<Trouble>& trouble) const {
  if (trouble && std::ranges::count(addresses, Service::connect, &ServiceAddress::service) > 1)
    trouble->remedy = services::with_connect_cluster(trouble->remedy, services::worker_address(address.url));
}

Result<Services> read_services(const tools::Arguments& arguments, std::string_view bootstrap_servers) {
  Services all;
  for (const auto& [service, kind] : surveyed_services) {
    HW_ASSIGN(const std::vector<std::string> urls, services::named_urls(arguments, kind, kind.option));
    for (const std::string& url : urls) {
      HW_ASSIGN(services::Endpoint endpoint, services::Endpoint::open_at(arguments, url, kind.option));
      all.addresses.push_back(address_of(service, std::move(endpoint), true));
    }
    // Any program of this machine may listen there, so it gets no credentials.
    if (urls.empty() && bootstrap_servers == tools::local_servers)
      all.addresses.push_back(address_of(service, services::anonymous_local_endpoint(kind), false));
  }
  return all;
}

UseMap survey(ClusterEvidence cluster, const Services& services, const std::string& only_topic) {
  // At the same time, so that services which hang delay the caller only once.
  std::vector<std::future<Result<Report>>> reports;
  for (const ServiceAddress& address : services.addresses)
    reports.push_back(std::async(reports.empty() ? std::launch::deferred : std::launch::async, ask_service,
                                 std::cref(address), std::cref(only_topic)));
  Evidence evidence{.cluster = std::move(cluster), .settings = services.settings};
  for (std::size_t index = 0; const ServiceAddress& address : services.addresses) {
    Answer answer{address.service, address.is_configured, reports[index++].get()};
    const ClusterEvidence& here = evidence.cluster;
    if (answer.report && answer.report->cluster_id != here.id && answer.report->mirrored_clusters.contains(here.id))
      answer.withheld_topics = ask_withheld(address, only_topic.empty() ? here.topics : std::set{only_topic});
    evidence.answers.push_back(std::move(answer));
  }
  ask_apache_workers(services, evidence.cluster, evidence.answers);
  drop_refuted_guesses(evidence.cluster.id, evidence.answers);
  mark_duplicates(evidence.cluster.id, evidence.answers);
  for (std::size_t index = 0; const ServiceAddress& address : services.addresses)
    if (Result<Report>& report = evidence.answers[index++].report; report && address.service == Service::connect)
      for (Dependent& dependent : report->dependents) services.name_cluster(address, dependent.trouble);
  return UseMap(std::move(evidence));
}

}  // namespace highwater::usage
