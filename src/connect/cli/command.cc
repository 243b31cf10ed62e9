// The command `highwater connector`, a client of the REST API. It also works with Apache's workers.
#include "connect/migration/command/command.h"

#include <fmt/core.h>

#include <algorithm>
#include <cstdio>
#include <utility>
#include <vector>

#include "common/foundation/base/secret_text.h"
#include "common/foundation/base/try.h"
#include "common/foundation/base/utf8.h"
#include "common/foundation/base/utf8_text.h"
#include "common/http/url.h"
#include "common/program/text_file.h"
#include "connect/api/config.h"
#include "connect/api/connector_file.h"
#include "connect/api/results.h"
#include "connect/cli/await_state.h"
#include "connect/cli/verify_command.h"
#include "serde/datetime/calendar.h"
#include "toolkit/command/remedy.h"
#include "toolkit/service_client/confirmation.h"
#include "toolkit/service_client/connect_endpoints.h"
#include "toolkit/service_client/connector_status.h"
#include "toolkit/service_client/output_format.h"
#include "toolkit/service_client/table.h"

namespace highwater::services {
namespace {

using tools::Arguments;
using tools::Need;
using tools::Takes;

struct Installation {
  ConnectEndpoints endpoints;
  ConnectClusters clusters;
  std::string chosen;  // the cluster of --cluster or the file, or empty

  std::string location(const ConnectCluster& cluster) const {
    return clusters.are_several() ? " on cluster " + cluster.name : "";
  }
};

void print_warning(const Arguments& arguments, std::string_view text) {
  if (!text.empty()) fmt::print(stderr, "Warning: {}\n", printable(tools::with_cluster_named(text, arguments)));
}

Result<Installation> open_installation(const Arguments& arguments, const std::string& cluster_of_file = {}) {
  std::string chosen = arguments.text("--cluster").value_or(cluster_of_file);
  HW_ASSIGN(ConnectEndpoints endpoints, ConnectEndpoints::open(arguments));
  // To create a connector, all clusters are needed: another one may run it.
  if (arguments.command() != "create") endpoints.narrow_to(chosen);
  HW_ASSIGN(ConnectClusters clusters, chosen.empty() ? endpoints.discover_if_several() : endpoints.discover());
  for (const std::string& warning : clusters.warnings()) print_warning(arguments, warning);
  return Installation{std::move(endpoints), std::move(clusters), std::move(chosen)};
}

Result<const ConnectCluster*> with_choice_advice(Result<const ConnectCluster*> found) {
  if (!found && found.error().cause == Failure::Cause::invalid_value) found.error().text += " Choose with --cluster.";
  return found;
}

// If none has the connector, the first one, which then says so.
Result<const ConnectCluster*> cluster_of(const Installation& site, const std::string& name) {
  HW_ASSIGN(const auto candidates, site.clusters.named(site.chosen));
  HW_ASSIGN(const ConnectCluster* const found, with_choice_advice(site.clusters.find(name, site.chosen)));
  if (found == nullptr) return candidates.front();
  if (std::ranges::count_if(candidates, [&](const ConnectCluster* each) { return each->statuses.contains(name); }) > 1)
    fmt::print(stderr,
               "Note: several clusters have a connector {}. This is the one on {}; use --cluster to choose another.\n",
               printable(name), printable(found->name));
  return found;
}

std::string path_of(const std::string& name) { return "/connectors/" + http::escape(name); }

// The sentence, or {"connector": NAME, KEY: VALUE}.
void print_result(const Arguments& arguments, const std::string& name, const char* key, const Json& value,
                  const std::string& sentence) {
  fmt::print("{}\n",
             wants_json(arguments) ? Json::object({{"connector", name}, {key, value}}).dump() : printable(sentence));
}

std::string state_of(const Json& status) {
  return status["retrying"].as_bool() == true && status["state"].text() == "RUNNING" ? "RETRYING"
                                                                                     : status["state"].text();
}

std::string lag_of(std::span<const Json> tasks) {
  for (const std::string_view key : {"lag", "lag_bytes"}) {
    if (std::ranges::none_of(tasks, [&](const Json& task) { return task.contains(key); })) continue;
    std::int64_t sum = 0;
    for (const Json& task : tasks) sum += task[key].as_int().value_or(0);
    return fmt::format("{}{}", sum, key == "lag" ? "" : " bytes");
  }
  return "-";
}

std::string last_progress_of(const Json& job) {
  const auto time_ms = job["last_progress_ms"].as_int();
  if (!time_ms) return "-";
  const std::string text = datetime::format_iso_timestamp(*time_ms);
  return text.substr(0, text.rfind('.')) + "Z";
}

// A connector is RUNNING even if its tasks are not, so their trouble takes precedence.
Row summary(const std::string& name, const Json& status) {
  const auto tasks = status["tasks"].items();
  std::string state = state_of(status["connector"]);
  for (const char* trouble : {"UNASSIGNED", "RETRYING", "FAILED"})
    if (std::ranges::count(tasks, trouble, state_of) > 0) state = trouble;
  return {name, status["type"].text(), state,
          fmt::format("{}/{}", std::ranges::count(tasks, "RUNNING", state_of), tasks.size()), lag_of(tasks)};
}

std::int64_t count_gaps(const Json& status) {
  std::int64_t count = 0;
  for (const Json& task : status["tasks"].items())
    count += static_cast<std::int64_t>(task["gaps"].size()) + task["unlisted_gaps"].as_int().value_or(0);
  return count;
}

Result<void> list(const Arguments& arguments) {
  HW_ASSIGN(const Installation site, open_installation(arguments));
  HW_ASSIGN(const Json listed,
            site.clusters.are_several() || !site.chosen.empty()
                ? site.clusters.list_connectors("?expand=status", site.chosen)
                : site.endpoints.of(site.clusters.all.front()).call("GET", "/connectors?expand=status"));
  const bool only_orphaned = arguments.has("--orphaned");
  Json shown = Json::object();
  std::vector<std::pair<std::string, const Json*>> entries;
  for (const auto& [name, about] : listed.members()) {
    std::vector<const Json*> alike{&about};
    for (const Json& other : about["namesakes"].items()) alike.push_back(&other);
    std::erase_if(alike, [&](const Json* each) { return only_orphaned && (*each)["status"]["orphaned"] != true; });
    if (!alike.empty()) shown.add(name, *alike.front());
    for (const Json* each : alike) entries.emplace_back(name, each);
  }
  std::vector<Row> rows{{"NAME", "TYPE", "STATE", "TASKS", "LAG"}};
  if (only_orphaned) rows.front().emplace_back("OWNER");
  const bool has_gaps =
      std::ranges::any_of(entries, [](const auto& entry) { return count_gaps((*entry.second)["status"]) > 0; });
  if (has_gaps) rows.front().emplace_back("GAPS");
  if (site.clusters.are_several()) rows.front().emplace_back("CLUSTER");
  for (const auto& [name, about] : entries) {
    const Json& status = (*about)["status"];
    rows.push_back(summary(name, status));
    if (only_orphaned) rows.back().push_back(status["owner"].text());
    if (has_gaps) rows.back().push_back(std::to_string(count_gaps(status)));
    if (site.clusters.are_several()) rows.back().push_back((*about)["cluster"].text());
  }
  wants_json(arguments) ? fmt::print("{}\n", shown.dump_indented()) : print_table(rows);
  return {};
}

Result<void> hand_over(const Endpoint& endpoint, const Arguments& arguments) {
  const std::string name = arguments.text("name").value_or("");
  const auto owner = arguments.text("--to");
  HW_ASSIGN(const Json result,
            endpoint.call("PUT", path_of(name) + "/owner", owner ? Json::object({{"owner", *owner}}) : Json::object()));
  print_result(arguments, name, "owner", result["owner"],
               fmt::format("Connector {} now belongs to {}.", name, result["owner"].text()));
  return {};
}

void show_gaps(const Json& status, const Arguments& arguments) {
  std::vector<Row> rows{{"TABLE", "GAP"}};
  std::int64_t unlisted = 0;
  for (const Json& task : status["tasks"].items()) {
    for (const Json& gap : task["gaps"].items())
      rows.push_back({gap["table"].text(), tools::with_cluster_named(gap["reason"].text(), arguments)});
    unlisted += task["unlisted_gaps"].as_int().value_or(0);
  }
  if (rows.size() == 1) return;
  fmt::print("\n");
  print_table(rows);
  if (unlisted > 0) fmt::print("and {} more\n", unlisted);
}

void show_mode(const Json& status) {
  if (const Json& capture = status["capture"]; !capture.is_null())
    fmt::print("\nCapture: {}{}{}\n", printable(capture["mode"].text()), capture.contains("reason") ? ". " : "",
               printable(capture["reason"].text()));
  const auto setting = [](const Json::Member& member) { return member.key + "=" + member.value.text(); };
  if (const Json& kept = status["kept_settings"]; kept.size() > 0)
    fmt::print("\nFormer defaults, kept until you set other values: {}\n",
               printable(connect::join_items(kept.members(), ", ", setting)));
}

// `cluster` is empty if there is only one.
Result<void> show(const Endpoint& endpoint, const Arguments& arguments, const std::string& cluster) {
  const std::string name = arguments.text("name").value_or("");
  // Only the worker knows the types of the keys, but Apache's hides nothing.
  const bool shows_secrets = arguments.has("--show-secrets");
  auto config = endpoint.call("GET", path_of(name) + (shows_secrets ? "/config" : "/config?hide_secrets=true"));
  if (config && !shows_secrets)
    for (auto& [key, value] : config->members())
      if (value.is_string()) value = hide_secrets(key, value.text());
  const auto status =
      connect::and_then(config, [&](const Json&) { return endpoint.call("GET", path_of(name) + "/status"); });
  if (!status) return std::unexpected(status.error());
  if (wants_json(arguments)) {
    Json shown = Json::object({{"config", *config}, {"status", *status}});
    if (!cluster.empty()) shown.add("cluster", cluster);
    fmt::print("{}\n", shown.dump_indented());
    return {};
  }
  std::vector<Row> rows{{"PART", "STATE", "WORKER", "LAG", "LAST PROGRESS", "LAST ERROR"}};
  const auto add = [&](std::string part, const Json& job) {
    const std::string& error = job[job.contains("trace") ? "trace" : "last_error"].text();
    rows.push_back({std::move(part), state_of(job), job["worker_id"].text(), lag_of({&job, 1}), last_progress_of(job),
                    tools::with_cluster_named(trace_summary(error), arguments)});
  };
  add("connector", (*status)["connector"]);
  for (const Json& task : (*status)["tasks"].items()) add("task " + task["id"].text(), task);
  print_table(rows);
  show_gaps(*status, arguments);
  if (!cluster.empty()) fmt::print("\nCluster: {}\n", printable(cluster));
  show_mode(*status);
  if (status->contains("owner"))
    fmt::print("\nOwner: {}{}\n", printable((*status)["owner"].text()),
               status->contains("orphaned") ? " (has left)" : "");
  if (const Json problem = connector_problem(*status); problem.contains("remedy"))
    fmt::print("\n{}\n", printable(tools::with_cluster_named(problem["remedy"].text(), arguments)));
  fmt::print("\n");
  for (const auto& [key, value] : config->members()) fmt::print("{}={}\n", printable(key), printable(value.text()));
  return {};
}

// The body of POST /connectors, with the name also in its configuration, and perhaps "cluster".
Result<Json> read_file(const Arguments& arguments) {
  const std::string path = arguments.text("file").value_or("");
  HW_ASSIGN(const std::string text, program::read_text_file(path == "-" ? "/dev/stdin" : path));
  auto body = connect::parse_connector_file(text);
  if (!body) return failure(path + ": " + body.error().text);
  const auto chosen = arguments.text("--name");
  const std::string name = chosen.value_or((*body)["name"].text());
  if (name.empty()) return failure(path + " has no name for the connector; add one or use --name.");
  if (body->contains("cluster") && (*body)["cluster"].text().empty())
    return failure(path + ": \"cluster\" takes the name of a Connect cluster.");
  body->set("name", name);
  if (const auto owner = arguments.text("--owner")) body->set("owner", *owner);
  if (chosen || !(*body)["config"].contains("name")) body->find("config")->set("name", connect::trim(name));
  return body;
}

// Prints the warnings, and returns the errors, one per line.
Result<std::string> check_config(const Endpoint& endpoint, const Json& config, const Arguments& arguments) {
  const std::string_view type = connect::trim(config["connector.class"].text());
  if (type.empty()) return "The configuration has no connector.class";
  HW_ASSIGN(const Json result,
            endpoint.call("PUT", "/connector-plugins/" + http::escape(type) + "/config/validate", config));
  std::string errors;
  for (const Json& key : result["configs"].items()) {
    if (key["definition"]["group"].text() == connect::warnings_group)
      print_warning(arguments, key["definition"]["documentation"].text());
    for (const Json& error : key["value"]["errors"].items()) errors += (errors.empty() ? "" : "\n") + error.text();
  }
  return errors;
}

Result<const ConnectCluster*> place(const Installation& site, const Json& body, const Arguments& arguments) {
  HW_ASSIGN(const ConnectCluster* const cluster,
            with_choice_advice(site.clusters.place(body["name"].text(), body["config"], site.chosen)));
  if (cluster->is_apache && body.contains("owner"))
    return failure(fmt::format("Apache's workers do not support connector owners: leave the owner out{}.",
                               site.location(*cluster)));
  print_warning(arguments, ignored_keys_warning(*cluster, body["config"]));
  return cluster;
}

std::unexpected<Failure> refusal_by(const Installation& site, const ConnectCluster& cluster, const std::string& text) {
  if (!site.clusters.are_several()) return failure(text);
  return failure(fmt::format("{}\nThat is the response of cluster {}; use --cluster to choose another cluster.", text,
                             cluster.name));
}

Result<void> validate(const Arguments& arguments) {
  HW_ASSIGN(const Json body, read_file(arguments));
  HW_ASSIGN(Installation site, open_installation(arguments, body["cluster"].text()));
  // A file can be checked for one cluster while its connector still runs on another.
  for (ConnectCluster& each : site.clusters.all)
    if (!site.chosen.empty() && !each.is_named(site.chosen)) each.statuses.clear();
  HW_ASSIGN(const ConnectCluster* const cluster, place(site, body, arguments));
  const auto errors = check_config(site.endpoints.of(*cluster), body["config"], arguments);
  if (!errors || !errors->empty()) return refusal_by(site, *cluster, errors ? *errors : errors.error().text);
  const std::string& name = body["name"].text();
  print_result(arguments, name, "valid", true,
               fmt::format("The configuration of {} is valid{}.", name, site.location(*cluster)));
  return {};
}

// `done` says what the worker has accepted, as in "Created connector a". Returns a further sentence, or an empty text.
Result<std::string> await(const Endpoint& endpoint, const std::string& name, std::string_view state, const Json& before,
                          const std::string& done) {
  const auto obstacle = await_state(endpoint, name, state, before);
  if (!obstacle) return failure(fmt::format("{}, but {}", done, obstacle.error().text));
  return obstacle->empty() ? "" : " It waits: " + *obstacle;
}

// A new configuration and a restart leave a connector paused or stopped.
std::string lasting_state(const Json& status) {
  const std::string& state = status["connector"]["state"].text();
  return state == "PAUSED" || state == "STOPPED" ? state : "RUNNING";
}

Result<void> create(const Arguments& arguments) {
  HW_ASSIGN(Json body, read_file(arguments));
  HW_ASSIGN(const Installation site, open_installation(arguments, body["cluster"].text()));
  body.erase("cluster");
  HW_ASSIGN(const ConnectCluster* const cluster, place(site, body, arguments));
  const Endpoint& endpoint = site.endpoints.of(*cluster);
  const std::string name = body["name"].text(), location = site.location(*cluster);
  const bool replaces = endpoint.call("GET", path_of(name)).has_value();
  if (replaces && !arguments.has("--replace"))
    return failure(fmt::format("Connector {} already exists{}. Use --replace to update it.", name, location));
  // Scripts that list further workers for the map of use rely on the first URL alone.
  const bool is_at_first_url = &endpoint == &site.endpoints.first();
  if (!replaces && arguments.has("--replace") && !site.clusters.unanswered.empty() && site.chosen.empty() &&
      !is_at_first_url)
    return failure(fmt::format("Connector {} may exist on the worker that did not answer. If not, add --cluster {}.",
                               name, cluster->name));
  const Json before = endpoint.call("GET", path_of(name) + "/status").value_or(Json());
  const std::string initial = http::to_lower(std::as_const(body)["initial_state"].text());
  const std::string state = replaces               ? lasting_state(before)
                            : initial == "paused"  ? "PAUSED"
                            : initial == "stopped" ? "STOPPED"
                                                   : "RUNNING";
  const Json& owner = body["owner"];
  const std::string query = owner.is_null() ? "" : "?owner=" + http::escape(owner.text());
  const auto done = replaces ? endpoint.call("PUT", path_of(name) + "/config" + query, body["config"])
                             : endpoint.call("POST", "/connectors", body);
  if (!done) return refusal_by(site, *cluster, services::without_validation_route(done.error()));
  if (!owner.is_null() && (*done)["owner"] != owner)
    return failure("The connector was updated, but this worker cannot set its owner. Upgrade it.");
  static_cast<void>(check_config(endpoint, body["config"], arguments));  // for the warnings
  const std::string sentence = fmt::format("{} connector {}{}", replaces ? "Updated" : "Created", name, location);
  HW_ASSIGN(const std::string obstacle, await(endpoint, std::string(connect::trim(name)), state, before, sentence));
  print_result(arguments, name, "action", replaces ? "update" : "create", sentence + "." + obstacle);
  return {};
}

Result<void> plugins(const Arguments& arguments) {
  HW_ASSIGN(const Installation site, open_installation(arguments));
  HW_ASSIGN(const Json all, site.clusters.are_several() || !site.chosen.empty()
                                ? site.clusters.list_plugins("", site.chosen)
                                : site.endpoints.of(site.clusters.all.front()).call("GET", "/connector-plugins"));
  std::vector<Row> rows{{"TYPE", "CLASS"}};
  if (site.clusters.are_several()) rows.front().emplace_back("CLUSTERS");
  for (const Json& plugin : all.items()) {
    rows.push_back({plugin["type"].text(), plugin["class"].text()});
    if (site.clusters.are_several())
      rows.back().push_back(connect::join_items(plugin["clusters"].items(), ", ", &Json::text));
  }
  wants_json(arguments) ? fmt::print("{}\n", all.dump_indented()) : print_table(rows);
  return {};
}

Result<void> control(const Endpoint& endpoint, const Arguments& arguments) {
  struct Action {
    std::string_view command, method, suffix, done, state;
  };
  static constexpr Action actions[] = {{"pause", "PUT", "/pause", "Paused", "PAUSED"},
                                       {"resume", "PUT", "/resume", "Resumed", "RUNNING"},
                                       {"stop", "PUT", "/stop", "Stopped", "STOPPED"},
                                       {"restart", "POST", "/restart?includeTasks=true", "Restarted"},
                                       {"delete", "DELETE", "", "Deleted"}};
  const Action& action = *std::ranges::find(actions, arguments.command(), &Action::command);
  const std::string name = arguments.text("name").value_or("");
  const Json status = endpoint.call("GET", path_of(name) + "/status").value_or(Json());
  HW_TRY(endpoint.call(action.method, path_of(name).append(action.suffix)));
  const bool deletes = action.command == "delete";
  const std::string state = action.state.empty() ? lasting_state(status) : std::string(action.state);
  HW_ASSIGN(
      const std::string obstacle,
      deletes ? Result<std::string>()
              : await(endpoint, name, state, status, fmt::format("Connector {} was told to {}", name, action.command)));
  const std::string note = deletes ? status["deletion_note"].text() : "";
  if (wants_json(arguments) && !note.empty()) {
    fmt::print("{}\n", Json::object({{"connector", name}, {"action", action.command}, {"note", note}}).dump());
    return {};
  }
  print_result(arguments, name, "action", std::string(action.command),
               fmt::format("{} connector {}.{}{}", action.done, name, note.empty() ? obstacle : " ", note));
  return {};
}

Result<void> change_offsets(const Endpoint& endpoint, const Arguments& arguments, const std::string& name) {
  Json body;
  const auto path = arguments.text("--set");
  if (path) {
    HW_ASSIGN(const std::string bytes, program::read_text_file(*path == "-" ? "/dev/stdin" : *path));
    auto parsed = connect::and_then(decode_utf8_file(bytes), [](const std::string& text) { return Json::parse(text); });
    if (!parsed) return failure(*path + ": " + parsed.error().text);
    body = std::move(*parsed);
  }
  HW_TRY(confirm(arguments, fmt::format("Connector {} will {}.", name,
                                        path ? "skip or repeat records" : "restart like a new connector")));
  HW_ASSIGN(const Json result, endpoint.call(path ? "PATCH" : "DELETE", path_of(name) + "/offsets", body));
  print_result(arguments, name, "message", result["message"], result["message"].text());
  return {};
}

Result<void> offsets(const Endpoint& endpoint, const Arguments& arguments) {
  const std::string name = arguments.text("name").value_or("");
  if (arguments.has("--reset") || arguments.has("--set")) return change_offsets(endpoint, arguments, name);
  HW_ASSIGN(const Json stored, endpoint.call("GET", path_of(name) + "/offsets"));
  std::vector<Row> rows{{"PARTITION", "OFFSET"}};
  for (const Json& entry : stored["offsets"].items())
    rows.push_back({entry["partition"].dump(), entry["offset"].dump()});
  wants_json(arguments) ? fmt::print("{}\n", stored.dump_indented()) : print_table(rows);
  return {};
}

Result<int> exit_status(const Result<void>& done) {
  HW_TRY(done);
  return 0;
}

Result<int> run_on_connector(const Arguments& arguments, const std::string& name) {
  const std::string_view command = arguments.command();
  if (name.empty()) return failure("The connector's name is empty.");
  HW_ASSIGN(const Installation site, open_installation(arguments));
  HW_ASSIGN(const ConnectCluster* const cluster, cluster_of(site, name));
  const Endpoint& endpoint = site.endpoints.of(*cluster);
  if (cluster->is_apache && (command == "verify" || command == "hand-over")) {
    HW_TRY(endpoint.call("GET", path_of(name)));
    return failure(fmt::format("Connector {} runs on Apache's workers, which do not support {}.{}", name, command,
                               command == "verify" ? " " + move_sink_advice(name, cluster->worker().url) : ""));
  }
  if (command == "resume" && cluster->is_apache && !cluster->runs(name) && !site.clusters.unanswered.empty() &&
      site.chosen.empty())
    return failure(
        fmt::format("Connector {} may have moved to the worker that did not answer. If not, add --cluster {}.", name,
                    cluster->name));
  // Pausing a stopped connector starts its tasks too.
  if (command == "resume" || command == "pause") HW_TRY(site.clusters.check_may_start(*cluster, name));
  if (command == "verify") return verify_connector(endpoint, arguments);
  if (command == "show" || command == "describe")
    return exit_status(show(endpoint, arguments, site.clusters.are_several() ? cluster->name : ""));
  if (command == "hand-over") return exit_status(hand_over(endpoint, arguments));
  return exit_status(command == "offsets" ? offsets(endpoint, arguments) : control(endpoint, arguments));
}

Result<int> run(const Arguments& arguments) {
  const std::string_view command = arguments.command();
  HW_TRY(check_output_format(arguments));
  if (command == "list") return exit_status(list(arguments));
  if (command == "plugins") return exit_status(plugins(arguments));
  if (command == "validate") return exit_status(validate(arguments));
  if (command == "create") return exit_status(create(arguments));
  if (command != "migrate") return run_on_connector(arguments, arguments.text("name").value_or(""));
  HW_ASSIGN(ConnectEndpoints endpoints, ConnectEndpoints::open(arguments));
  HW_ASSIGN(const Endpoint* const target, endpoints.choose_highwater_worker());
  return migrate_connectors(*target, arguments);
}

}  // namespace

int connector_command(std::span<const std::string> words) {
  constexpr tools::ArgumentRule name{"name", "", Takes::text, Need::required, "The name of the connector."};
  constexpr tools::ArgumentRule json{"--json", "", Takes::nothing, Need::none, "Print the worker's JSON."};
  const auto rules_with = [](std::initializer_list<tools::ArgumentRule> own) {
    auto rules = with_endpoint_rules(
        own, "Worker URLs, comma-separated, one per cluster (default: HIGHWATER_CONNECT_URL, or localhost:8083).");
    rules.push_back(connect_cluster_rule);
    return rules;
  };
  const auto plain_rules = rules_with({});
  const auto name_rules = rules_with({name, output_format_rule});
  const auto plugin_rules = rules_with({output_format_rule});
  const auto offset_rules = rules_with(
      {name,
       {"--reset", "", Takes::nothing, Need::at_most_one_of, "Delete the offsets."},
       {"--set", "", Takes::text, Need::at_most_one_of, "Set offsets from this file, in the format of --json."},
       {"--yes", "-y", Takes::nothing, Need::none, "Do not ask for confirmation."},
       output_format_rule});
  const auto list_rules = rules_with(
      {{"--orphaned", "", Takes::nothing, Need::none, "List only connectors whose owner was removed or disabled."},
       json,
       output_format_rule});
  const auto owner_rules =
      rules_with({name,
                  {"--to", "", Takes::text, Need::none, "The new owner, as Group:NAME or User:NAME (default: you)."},
                  output_format_rule});
  const auto show_rules =
      rules_with({name,
                  {"--show-secrets", "", Takes::nothing, Need::none, "Do not hide passwords and other secrets."},
                  json,
                  output_format_rule});
  constexpr tools::ArgumentRule file{"file", "", Takes::text, Need::required,
                                     "The configuration, as JSON or properties; - is the standard input."};
  constexpr tools::ArgumentRule other_name{"--name", "", Takes::text, Need::none,
                                           "The name, instead of the one in the file."};
  const auto validate_rules = rules_with({file, other_name, output_format_rule});
  const auto create_rules =
      rules_with({file,
                  other_name,
                  {"--owner", "", Takes::text, Need::none,
                   "The owner, such as Group:NAME (default: you, unless a group owns it)."},
                  {"--replace", "", Takes::nothing, Need::none, "Update the connector if it exists."},
                  output_format_rule});
  auto verification_rules = rules_with({name});
  const auto verify_options = verify_rules();
  verification_rules.insert(verification_rules.begin() + 1, verify_options.begin(), verify_options.end());
  auto migration_rules = migrate_rules();
  migration_rules.insert(migration_rules.end(), plain_rules.begin(), plain_rules.end());
  const tools::CommandRule commands[] = {
      {"list",
       "List the connectors with their state and lag.\n"
       "highwater connector list",
       list_rules},
      {"create",
       "Create a connector from a file, and wait until it runs.\n"
       "highwater connector create sink.json",
       create_rules},
      {"validate",
       "Show the errors and warnings of a connector file.\n"
       "highwater connector validate sink.json",
       validate_rules},
      {"show",
       "Show a connector's tasks, errors and configuration.\n"
       "highwater connector show sink",
       show_rules},
      {"describe",
       "The same as show.\n"
       "highwater connector describe sink",
       show_rules},
      {"pause",
       "Pause a connector's tasks.\n"
       "highwater connector pause sink",
       name_rules},
      {"resume",
       "Resume a paused or stopped connector.\n"
       "highwater connector resume sink",
       name_rules},
      {"stop", "Stop a connector's tasks, so that its offsets can be changed.\nhighwater connector stop sink",
       name_rules},
      {"offsets",
       "Show a connector's offsets, or change those of a stopped one.\n"
       "highwater connector offsets sink",
       offset_rules},
      {"restart",
       "Restart a connector and its tasks.\n"
       "highwater connector restart sink",
       name_rules},
      {"hand-over",
       "Change a connector's owner. Its offsets remain.\nhighwater connector hand-over sink --to Group:payments",
       owner_rules},
      {"delete",
       "Delete a connector. Its offsets remain, and so does its replication slot in PostgreSQL.\n"
       "highwater connector delete sink",
       name_rules},
      {"verify",
       "Compare the copy that a JDBC, Iceberg or Elasticsearch sink writes with its source tables.\n"
       "highwater connector verify sink",
       verification_rules},
      {"migrate",
       "Plan or run the migration of an Apache cluster's connectors.\nhighwater connector migrate --from "
       "http://apache:8083",
       migration_rules},
      {"plugins",
       "List the connector classes.\n"
       "highwater connector plugins",
       plugin_rules}};
  const tools::ProgramRule program{"highwater connector", "Manage the connectors of Connect clusters.", plain_rules,
                                   commands};
  const auto arguments = Arguments::read(program, words);
  if (!arguments) return report(program, arguments.error());
  const Result<int> status = run(*arguments);
  return status ? *status : report({tools::with_cluster_named(status.error().text, *arguments)});
}

}  // namespace highwater::services
