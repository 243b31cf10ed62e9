// The command `highwater connector`, a client of the REST API. It also works with Apache's workers.
#include <fmt/core.h>

#include <algorithm>
#include <cstdio>
#include <vector>

#include "cli/commands/remedy.h"
#include "cli/service_client/confirmation.h"
#include "cli/service_client/endpoint.h"
#include "cli/service_client/output_format.h"
#include "cli/service_client/table.h"
#include "common/foundation/base/saved_text.h"
#include "common/foundation/base/try.h"
#include "common/foundation/base/utf8.h"
#include "common/http/url.h"
#include "common/program/text_file.h"
#include "connect/api/and_then.h"
#include "connect/api/config.h"
#include "connect/api/connector_file.h"
#include "connect/api/secrets.h"
#include "connect/cli/verify_command.h"
#include "serde/datetime/calendar.h"

namespace highwater::services {
namespace {

using tools::Arguments;
using tools::Need;
using tools::Takes;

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

Result<void> list(const Endpoint& endpoint, const Arguments& arguments) {
  HW_ASSIGN(const Json listed, endpoint.call("GET", "/connectors?expand=status"));
  const bool only_orphaned = arguments.has("--orphaned");
  Json shown = Json::object();
  std::vector<Row> rows{{"NAME", "TYPE", "STATE", "TASKS", "LAG"}};
  if (only_orphaned) rows.front().emplace_back("OWNER");
  const bool has_gaps =
      std::ranges::any_of(listed.members(), [](const auto& entry) { return count_gaps(entry.value["status"]) > 0; });
  if (has_gaps) rows.front().emplace_back("GAPS");
  for (const auto& [name, about] : listed.members()) {
    if (only_orphaned && about["status"]["orphaned"] != true) continue;
    shown.add(name, about);
    rows.push_back(summary(name, about["status"]));
    if (only_orphaned) rows.back().push_back(about["status"]["owner"].text());
    if (has_gaps) rows.back().push_back(std::to_string(count_gaps(about["status"])));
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

void show_gaps(const Json& status) {
  std::vector<Row> rows{{"TABLE", "GAP"}};
  std::int64_t unlisted = 0;
  for (const Json& task : status["tasks"].items()) {
    for (const Json& gap : task["gaps"].items()) rows.push_back({gap["table"].text(), gap["reason"].text()});
    unlisted += task["unlisted_gaps"].as_int().value_or(0);
  }
  if (rows.size() == 1) return;
  fmt::print("\n");
  print_table(rows);
  if (unlisted > 0) fmt::print("and {} more\n", unlisted);
}

Result<void> show(const Endpoint& endpoint, const Arguments& arguments) {
  const std::string name = arguments.text("name").value_or("");
  const auto config = endpoint.call("GET", path_of(name) + "/config");
  const auto status =
      connect::and_then(config, [&](const Json&) { return endpoint.call("GET", path_of(name) + "/status"); });
  if (!status) return std::unexpected(status.error());
  if (wants_json(arguments)) {
    fmt::print("{}\n", Json::object({{"config", *config}, {"status", *status}}).dump_indented());
    return {};
  }
  std::vector<Row> rows{{"PART", "STATE", "WORKER", "LAG", "LAST PROGRESS", "LAST ERROR"}};
  const auto add = [&](std::string part, const Json& job) {
    const std::string& error = job[job.contains("trace") ? "trace" : "last_error"].text();
    rows.push_back({std::move(part), state_of(job), job["worker_id"].text(), lag_of({&job, 1}), last_progress_of(job),
                    error.substr(0, error.find('\n'))});
  };
  add("connector", (*status)["connector"]);
  for (const Json& task : (*status)["tasks"].items()) add("task " + task["id"].text(), task);
  print_table(rows);
  show_gaps(*status);
  if (status->contains("owner"))
    fmt::print("\nOwner: {}{}\n", printable((*status)["owner"].text()),
               status->contains("orphaned") ? " (has left)" : "");
  if (status->contains("problem"))
    fmt::print("\n{}\n", printable(tools::with_cluster_named((*status)["problem"]["remedy"].text(), arguments)));
  fmt::print("\n");
  for (const auto& [key, value] : config->members()) {
    connect::Secrets secrets;
    secrets.add_from(key, value.text());
    fmt::print("{}={}\n", printable(key), printable(secrets.redact(value.text())));
  }
  return {};
}

// The body of POST /connectors, with the name also in its configuration.
Result<Json> read_file(const Arguments& arguments) {
  const std::string path = arguments.text("file").value_or("");
  HW_ASSIGN(const std::string text, program::read_text_file(path == "-" ? "/dev/stdin" : path));
  auto body = connect::parse_connector_file(text);
  if (!body) return failure(path + ": " + body.error().text);
  const auto chosen = arguments.text("--name");
  const std::string name = chosen.value_or((*body)["name"].text());
  if (name.empty()) return failure(path + " has no name for the connector; add one or use --name.");
  body->set("name", name);
  if (const auto owner = arguments.text("--owner")) body->set("owner", *owner);
  if (chosen || !(*body)["config"].contains("name")) body->find("config")->set("name", connect::trim(name));
  return body;
}

// Prints the warnings, and returns the errors, one per line.
Result<std::string> check_config(const Endpoint& endpoint, const Json& config) {
  const std::string_view type = connect::trim(config["connector.class"].text());
  if (type.empty()) return "The configuration has no connector.class";
  HW_ASSIGN(const Json result,
            endpoint.call("PUT", "/connector-plugins/" + http::escape(type) + "/config/validate", config));
  std::string errors;
  for (const Json& key : result["configs"].items()) {
    if (key["definition"]["group"].text() == connect::warnings_group)
      fmt::print(stderr, "Warning: {}\n", printable(key["definition"]["documentation"].text()));
    for (const Json& error : key["value"]["errors"].items()) errors += (errors.empty() ? "" : "\n") + error.text();
  }
  return errors;
}

Result<void> validate(const Endpoint& endpoint, const Arguments& arguments) {
  HW_ASSIGN(const Json body, read_file(arguments));
  HW_ASSIGN(const std::string errors, check_config(endpoint, body["config"]));
  if (!errors.empty()) return failure(errors);
  const std::string& name = body["name"].text();
  print_result(arguments, name, "valid", true, fmt::format("The configuration of {} is valid.", name));
  return {};
}

Result<void> create(const Endpoint& endpoint, const Arguments& arguments) {
  const auto body = read_file(arguments);
  if (!body) return std::unexpected(body.error());
  const std::string name = (*body)["name"].text();
  const bool replaces = endpoint.call("GET", path_of(name)).has_value();
  if (replaces && !arguments.has("--replace"))
    return failure(fmt::format("Connector {} already exists. Use --replace to update it.", name));
  const Json& owner = (*body)["owner"];
  const std::string query = owner.is_null() ? "" : "?owner=" + http::escape(owner.text());
  const auto done = replaces ? endpoint.call("PUT", path_of(name) + "/config" + query, (*body)["config"])
                             : endpoint.call("POST", "/connectors", *body);
  if (!done) return failure(services::without_validation_route(done.error()));
  if (!owner.is_null() && (*done)["owner"] != owner)
    return failure("The connector was updated, but this worker cannot set its owner. Upgrade it.");
  static_cast<void>(check_config(endpoint, (*body)["config"]));  // for the warnings
  print_result(arguments, name, "action", replaces ? "update" : "create",
               fmt::format("{} connector {}.", replaces ? "Updated" : "Created", name));
  return {};
}

Result<void> plugins(const Endpoint& endpoint, const Arguments& arguments) {
  return connect::on_success(endpoint.call("GET", "/connector-plugins"), [&](const Json& all) {
    std::vector<Row> rows{{"TYPE", "CLASS"}};
    for (const Json& plugin : all.items()) rows.push_back({plugin["type"].text(), plugin["class"].text()});
    wants_json(arguments) ? fmt::print("{}\n", all.dump_indented()) : print_table(rows);
  });
}

Result<void> control(const Endpoint& endpoint, const Arguments& arguments) {
  struct Action {
    std::string_view command, method, suffix, done;
  };
  static constexpr Action actions[] = {{"pause", "PUT", "/pause", "Pausing"},
                                       {"resume", "PUT", "/resume", "Resuming"},
                                       {"stop", "PUT", "/stop", "Stopping"},
                                       {"restart", "POST", "/restart?includeTasks=true", "Restarting"},
                                       {"delete", "DELETE", "", "Deleted"}};
  const Action& action = *std::ranges::find(actions, arguments.command(), &Action::command);
  const std::string name = arguments.text("name").value_or("");
  HW_TRY(endpoint.call(action.method, path_of(name).append(action.suffix)));
  print_result(arguments, name, "action", std::string(action.command),
               fmt::format("{} connector {}.", action.done, name));
  return {};
}

Result<void> change_offsets(const Endpoint& endpoint, const Arguments& arguments, const std::string& name) {
  Json body;
  const auto path = arguments.text("--set");
  if (path) {
    HW_ASSIGN(const std::string bytes, program::read_text_file(*path == "-" ? "/dev/stdin" : *path));
    auto parsed =
        connect::and_then(decode_saved_text(bytes), [](const SavedText& saved) { return Json::parse(saved.text); });
    if (!parsed) return failure(*path + ": " + parsed.error().text);
    body = std::move(*parsed);
  }
  HW_TRY(confirm(arguments, fmt::format("Connector {} will {}.", name,
                                        path ? "skip or repeat records" : "start again as a new one does")));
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

Result<void> run(const Endpoint& endpoint, const Arguments& arguments) {
  const std::string_view command = arguments.command();
  if (auto valid = check_output_format(arguments); !valid) return valid;
  if (arguments.text("name") == "") return failure("The connector's name is empty.");
  if (command == "list") return list(endpoint, arguments);
  if (command == "show" || command == "describe") return show(endpoint, arguments);
  if (command == "validate") return validate(endpoint, arguments);
  if (command == "hand-over") return hand_over(endpoint, arguments);
  if (command == "create") return create(endpoint, arguments);
  if (command == "offsets") return offsets(endpoint, arguments);
  return command == "plugins" ? plugins(endpoint, arguments) : control(endpoint, arguments);
}

}  // namespace

int connector_command(std::span<const std::string> words) {
  constexpr tools::ArgumentRule name{"name", "", Takes::text, Need::required, "The name of the connector."};
  constexpr tools::ArgumentRule json{"--json", "", Takes::nothing, Need::none,
                                     "Print the worker's JSON, with any secrets in it."};
  const auto rules_with = [](std::initializer_list<tools::ArgumentRule> own) {
    return with_endpoint_rules(own, "A Connect worker (HIGHWATER_CONNECT_URL, or localhost:8083).");
  };
  const auto plain_rules = rules_with({});
  const auto name_rules = rules_with({name, output_format_rule});
  const auto plugin_rules = rules_with({output_format_rule});
  const auto offset_rules = rules_with({name,
                                        {"--reset", "", Takes::nothing, Need::at_most_one_of, "Delete the offsets."},
                                        {"--set", "", Takes::text, Need::at_most_one_of,
                                         "Store the offsets of this file, which has the form of --json."},
                                        {"--yes", "-y", Takes::nothing, Need::none, "Go ahead without a question."},
                                        output_format_rule});
  const auto list_rules =
      rules_with({{"--orphaned", "", Takes::nothing, Need::none, "Only connectors whose owner has left."},
                  json,
                  output_format_rule});
  const auto owner_rules =
      rules_with({name,
                  {"--to", "", Takes::text, Need::none, "The new owner, as Group:NAME or User:NAME. By default, you."},
                  output_format_rule});
  const auto show_rules = rules_with({name, json, output_format_rule});
  constexpr tools::ArgumentRule file{"file", "", Takes::text, Need::required,
                                     "The configuration, as JSON or properties; - is the standard input."};
  constexpr tools::ArgumentRule other_name{"--name", "", Takes::text, Need::none,
                                           "The name, instead of the one in the file."};
  const auto validate_rules = rules_with({file, other_name, output_format_rule});
  const auto create_rules =
      rules_with({file,
                  other_name,
                  {"--owner", "", Takes::text, Need::none,
                   "Its owner, such as Group:NAME. By default, you, unless a group owns it."},
                  {"--replace", "", Takes::nothing, Need::none, "Update the connector if it exists."},
                  output_format_rule});
  auto verification_rules = rules_with({name});
  const auto verify_options = verify_rules();
  verification_rules.insert(verification_rules.begin() + 1, verify_options.begin(), verify_options.end());
  const tools::CommandRule commands[] = {
      {"list",
       "List the connectors with their state and lag.\n"
       "highwater connector list",
       list_rules},
      {"create",
       "Create a connector from a file.\n"
       "highwater connector create sink.json",
       create_rules},
      {"validate",
       "Show the errors and warnings of a file.\n"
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
      {"stop",
       "End a connector's tasks, so that its offsets can be changed.\n"
       "highwater connector stop sink",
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
       "Give a connector another owner. Its offsets remain.\n"
       "highwater connector hand-over sink --to Group:payments",
       owner_rules},
      {"delete",
       "Delete a connector. Its offsets remain.\n"
       "highwater connector delete sink",
       name_rules},
      {"verify",
       "Compare the copy that a JDBC or Iceberg sink writes with its source tables.\n"
       "highwater connector verify sink",
       verification_rules},
      {"plugins",
       "List the connector classes.\n"
       "highwater connector plugins",
       plugin_rules}};
  const tools::ProgramRule program{"highwater connector", "Manage the connectors of a Connect cluster.", plain_rules,
                                   commands};
  const auto arguments = Arguments::read(program, words);
  if (!arguments) return report(program, arguments.error());
  const auto endpoint = Endpoint::open(*arguments, tools::connect_service);
  if (!endpoint) return report(endpoint.error());
  if (arguments->command() == "verify") return verify_connector(*endpoint, *arguments);
  const auto done = run(*endpoint, *arguments);
  return done ? 0 : report(done.error());
}

}  // namespace highwater::services
