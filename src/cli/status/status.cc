#include "cli/status/status.h"

#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <chrono>
#include <cstring>
#include <nlohmann/json.hpp>

#include "cli/commands/topic_use.h"
#include "client/admin/diagnostics.h"
#include "client/health/health.h"
#include "common/foundation/base/utf8.h"
#include "toolkit/activity/findings.h"
#include "toolkit/command/remedy.h"
#include "toolkit/command/target.h"
#include "toolkit/framework/console.h"
#include "toolkit/usage/cluster_survey.h"
#include "toolkit/usage/service_health.h"

namespace highwater::tools {
namespace {

namespace health = client::health;

constexpr std::array status_rules = {
    ArgumentRule{"--production", "", Takes::nothing, Need::none,
                 "Also check the hosts, the settings, and whether the cluster survives the loss of a node or rack."},
    usage::connect_rule,
    usage::sql_rule,
    ArgumentRule{"--controllers", "", Takes::text, Need::none,
                 "HOST:PORT of a controller: also check the nodes that are only controllers."},
    ArgumentRule{"--controller-config", "", Takes::text, Need::none,
                 "A client properties file for the controllers' listener (default: that of --command-config)."},
    server_rule,
    config_rule,
    output_rule,
};
constexpr ProgramRule status_program{
    "highwater status",
    "Checks the health of a cluster and its connectors, queries and mirrors. Exit "
    "status: 0 healthy, 1 error, 2 degraded, 3 critical; with --production, 4 if there is advice.\n"
    "highwater status -b localhost:9092 --production",
    status_rules,
    {}};

std::string broker_table(const health::Health& cluster) {
  std::vector<nlohmann::ordered_json> rows;
  for (const auto& [id, broker] : cluster.brokers) {
    rows.push_back({{"broker", id},
                    {"state", broker.state},
                    {"address", broker.node.host.empty() ? "-" : health::address_of(broker.node)},
                    {"rack", broker.node.rack.value_or("-")},
                    {"leaders", broker.leaders},
                    {"replicas", broker.replicas},
                    {"disk", broker.disk_used_percent ? fmt::format("{}%", *broker.disk_used_percent) : "-"},
                    {"release", broker.release.empty() ? "-" : broker.release}});
  }
  return rows_text(rows, Output::table);
}

std::string with_examples(std::string_view summary, const std::vector<std::string>& examples, std::size_t count) {
  std::string line(summary);
  if (examples.empty()) return line;
  line += fmt::format(": {}", fmt::join(examples, ", "));
  if (count > examples.size()) line += fmt::format(" and {} more", count - examples.size());
  return printable(line);
}

void print_problem(const health::Problem& problem, const Arguments& arguments) {
  say("{:<8}  {}\n", health::severity_name(problem), with_examples(problem.summary, problem.examples, problem.count));
  if (!problem.remedy.empty()) say("          Remedy: {}\n", with_cluster_named(problem.remedy, arguments));
  for (const std::string& command : problem.commands) say("            {}\n", command);
  for (const auto& [cause, affected] : problem.causes) {
    const health::CauseText text = health::text_of(cause);
    say("          Cause: {}\n", with_examples(text.summary, health::examples_of(affected), affected.size()));
    say("          Remedy: {}\n", with_cluster_named(text.remedy, arguments));
  }
}

void print_production(const health::Production& production) {
  std::vector<nlohmann::ordered_json> rows;
  bool lacks_syncs = false;
  for (const auto& [id, host] : production.hosts)
    for (const auto& directory : host.directories) {
      lacks_syncs |= directory.last_sync_us < 0;
      rows.push_back({{"broker", id},
                      {"open_files", host.facts.open_files_max},
                      {"memory", fmt::format("{} MiB", host.facts.memory_bytes >> 20)},
                      {"file_system", directory.file_system.empty() ? "-" : directory.file_system},
                      {"sync", directory.last_sync_us < 0
                                   ? "-"
                                   : fmt::format("{:.1f} ms", static_cast<double>(directory.last_sync_us) / 1000)},
                      {"directory", directory.path}});
    }
  if (!rows.empty()) write_out('\n' + rows_text(rows, Output::table));
  if (lacks_syncs) write_out("Disk sync times are available after a few seconds of writes to the directory.\n");
  const auto answer = [](std::optional<bool> survives) {
    if (!survives) return "unknown";
    return *survives ? "yes" : "no";
  };
  say("\nSurvives the loss of a node: {}. Of a rack: {}{}.\n", answer(production.survives_node_loss),
      answer(production.survives_rack_loss), production.has_racks ? "" : " (no broker has broker.rack)");
}

void print_health(const health::Health& cluster, const Arguments& arguments) {
  if (cluster.status == health::Status::healthy && !cluster.skipped.empty()) {
    say("Cluster {} has no known problem, but not everything could be checked.\n", printable(cluster.cluster_id));
  } else {
    say("Cluster {} is {}.\n", printable(cluster.cluster_id), health::status_name(cluster.status));
  }
  say("Active controller: {}. Topics: {}. Partitions: {}.\n\n",
      cluster.controller != no_node ? std::to_string(cluster.controller) : "unknown", cluster.topics,
      cluster.partitions);
  write_out(broker_table(cluster));
  std::vector<nlohmann::ordered_json> controllers;
  for (const auto& [id, release] : cluster.controller_releases)
    controllers.push_back({{"controller", id}, {"release", release.empty() ? "-" : release}});
  if (!controllers.empty()) write_out('\n' + rows_text(controllers, Output::table));
  if (cluster.production) print_production(*cluster.production);
  if (!cluster.problems.empty() || !cluster.advice.empty()) write_out("\n");
  for (const health::Problem& problem : cluster.problems) print_problem(problem, arguments);
  for (const health::Problem& advice : cluster.advice) print_problem(advice, arguments);
  std::set<std::string> skipped = cluster.skipped;
  for (const usage::Service service : {usage::Service::connect, usage::Service::sql})
    skipped.erase(std::string(usage::name_of(service)));  // a note tells why
  if (!skipped.empty())
    write_out(
        fmt::format("\nNot checked (not authorized, not supported or no response): {}.\n", fmt::join(skipped, ", ")));
}

// Returns notes.
std::vector<std::string> check_work(Session& session, const usage::Services& services, health::Health& cluster) {
  usage::ClusterEvidence evidence{.id = cluster.cluster_id};
  // A broker that hangs must not delay the report about it.
  const auto is_up = [](const auto& entry) { return entry.second.state == "up"; };
  if (cluster.status != health::Status::critical && std::ranges::all_of(cluster.brokers, is_up))
    evidence = session.call("listGroups", usage::ask_for_services(session.admin())).value_or(evidence);
  return usage::check_services(std::move(evidence), services, cluster);
}

// Only advice, since anyone who reaches a listener can send such a request.
void check_clients(Session& session, health::Health& cluster) {
  const auto is_silent = [](const auto& entry) { return entry.second.state == "unreachable"; };
  if (cluster.status == health::Status::critical || std::ranges::any_of(cluster.brokers, is_silent)) return;
  const auto seen = session.wait(admin::describe_activity(session.admin(), activity::window_max));
  if (!seen) return;
  const std::vector<activity::Finding> refused = activity::find_refused_clients(seen->total);
  if (refused.empty()) return;
  health::Problem advice{.severity = health::Status::healthy,
                         .code = "clients_refused",
                         .summary = "Old clients were refused in the last minute",
                         .count = refused.size(),
                         .remedy = refused.front().remedy};
  for (const activity::Finding& one : std::span(refused).first(std::min(refused.size(), health::examples_max)))
    advice.examples.push_back(one.text.substr(0, one.text.size() - 1));  // without the period
  cluster.advice.push_back(std::move(advice));
}

// Null without --controllers. Their listener often has another network and login, so it is never tried unasked.
Outcome<std::unique_ptr<Session>> open_controllers(const Arguments& arguments, const Target& target) {
  const auto servers = arguments.text("--controllers");
  const auto path = arguments.text("--controller-config");
  if (!servers && path) return terse("--controller-config needs --controllers");
  if (!servers) return std::unique_ptr<Session>();
  if (servers->empty()) return terse("--controllers is empty: it takes HOST:PORT, such as localhost:9093");
  if (!path && !target.profile.empty() && is_secured(*target.session))
    return terse(
        "--controllers needs --controller-config, because the credentials of a connection profile are sent only to the "
        "servers that the profile lists");
  if (path && ::access(path->c_str(), R_OK) != 0)
    return terse(printable(fmt::format("'{}' cannot be read: {}", *path, std::strerror(errno))));
  const Outcome<Properties> properties = path ? read_command_config(path) : Outcome<Properties>(target.properties);
  if (!properties) return std::unexpected(properties.error());
  return Session::open({.to = Connection::To::controllers,
                        .servers = *servers,
                        .properties = *properties,
                        .audience = Connection::Audience::people,
                        .config_option = "--controller-config"});
}

void check_controllers(Session& session, Duration timeout, health::Health& cluster, std::vector<std::string>& notes) {
  const health::ControllerObservation seen =
      session.wait(health::observe_controllers(session.admin(), cluster, timeout));
  health::add_controllers(seen, cluster);
  if (!seen.cluster)
    notes.push_back(printable("The controllers were not checked: " +
                              session.refusal(seen.cluster.error(), "describeCluster").text));
}

io::Task<admin::Result<health::Health>> note_refusal(io::Task<admin::Result<health::Health>> check, bool& is_refused) {
  admin::Result<health::Health> result = co_await std::move(check);
  is_refused = !result && !result.error().from_broker() && result.error().cause.link == link::LinkError::unreachable;
  co_return result;
}

Outcome<health::Health> check_cluster(Session& session, Duration timeout, const health::Options& options) {
  bool is_refused = false;
  Outcome<health::Health> cluster = session.call(
      "describeCluster", note_refusal(health::check_health(session.admin(), timeout, options), is_refused));
  if (is_refused)
    cluster.error().text +=
        " A node opens it only once a controller is active; its log and /readyz say what it waits for.";
  return cluster;
}

int exit_status_of(const health::Health& cluster) {
  if (cluster.status != health::Status::healthy) return cluster.status == health::Status::degraded ? 2 : 3;
  return cluster.production && (!cluster.advice.empty() || cluster.production->survives_node_loss != true) ? 4 : 0;
}

}  // namespace

int run_status(std::span<const std::string> words) {
  const auto arguments = Arguments::read(status_program, words);
  if (!arguments) return tell_person(status_program, arguments.error());
  const auto begun = std::chrono::steady_clock::now();
  const Outcome<Target> target = open_target(*arguments);
  // That has looked up the bootstrap servers. With a slow name server, the name of each node takes as long.
  const std::chrono::nanoseconds lookup_time = std::chrono::steady_clock::now() - begun;
  const Duration timeout = Duration::from_seconds(5) + Duration{lookup_time.count()};
  if (!target) return tell_person(target.error());
  const Outcome<usage::Services> services = services_of(*target, *arguments);
  if (!services) return tell_person(services.error());
  const Outcome<std::unique_ptr<Session>> controllers = open_controllers(*arguments, *target);
  if (!controllers) return tell_person(controllers.error());
  const health::Options options{arguments->has("--production") ? health::Depth::production : health::Depth::advice,
                                connection_options(*arguments)};
  auto cluster = check_cluster(*target->session, timeout, options);
  if (!cluster) return tell_person(cluster.error());
  check_clients(*target->session, *cluster);
  std::vector<std::string> notes = check_work(*target->session, *services, *cluster);
  notes.insert(notes.begin(), cluster->notes.begin(), cluster->notes.end());
  if (*controllers != nullptr) check_controllers(**controllers, timeout, *cluster, notes);
  if (target->output == Output::json) {
    highwater::Json json = health::to_json(*cluster);
    highwater::Json& list = json.add("notes", highwater::Json::array());
    for (const std::string& note : notes) list.push(note);
    name_cluster_in(json, *arguments);
    write_out(json.dump() + '\n');
  } else {
    print_health(*cluster, *arguments);
    if (!notes.empty()) write_out(with_cluster_named(fmt::format("\n{}\n", fmt::join(notes, "\n")), *arguments));
  }
  const int written = end_well();
  return written != 0 ? written : exit_status_of(*cluster);
}

}  // namespace highwater::tools
