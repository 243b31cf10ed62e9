#include "connect/migration/command/command.h"

#include <fmt/core.h>

#include <algorithm>
#include <cstdio>

#include "common/foundation/base/secret_text.h"
#include "common/foundation/base/try.h"
#include "common/foundation/base/utf8.h"
#include "common/program/text_file.h"
#include "connect/api/config.h"
#include "connect/migration/command/driver.h"
#include "toolkit/framework/cluster_choice.h"
#include "toolkit/service_client/output_format.h"

namespace highwater::connect::migration {
namespace {

using tools::Arguments;

Json plan_json(const Plan& plan) {
  constexpr std::string_view actions[] = {"move", "none", "stay", "conflict"};  // in the order of Outcome
  Json connectors = Json::array();
  for (const ConnectorPlan& one : plan.connectors) {
    Json added = Json::object();
    for (const AddedSetting& setting : one.translation.added)
      added.set(setting.key, hide_secrets(setting.key, setting.value));
    connectors.push(Json::object({{"name", one.name},
                                  {"class", trimmed_value(one.translation.config, "connector.class")},
                                  {"version", one.translation.version},
                                  {"action", actions[static_cast<std::size_t>(one.outcome)]},
                                  {"reasons", json_array(one.reasons)},
                                  {"added_settings", added},
                                  {"differences", json_array(one.translation.differences)},
                                  {"notes", json_array(one.notes)}}));
  }
  Json settings = Json::object();
  for (const auto& [key, value] : plan.worker_settings) settings.add(key, hide_secrets(key, value));
  return Json::object({{"connectors", connectors},
                       {"worker_settings", settings},
                       {"obstacles", json_array(plan.obstacles)},
                       {"notes", json_array(plan.notes)}});
}

void print_connector(const ConnectorPlan& plan, Direction direction) {
  const bool is_back = direction == Direction::back;
  const std::string_view outcomes[] = {is_back ? "moves back" : "moves",
                                       is_back ? "is on the old cluster" : "has moved", "stays", "is in conflict"};
  const std::string_view type = trimmed_value(plan.translation.config, "connector.class");
  const std::string plugin = fmt::format("{} {}", type.substr(type.rfind('.') + 1), plan.translation.version);
  fmt::print("{} {} ({})\n", printable(plan.name), outcomes[static_cast<std::size_t>(plan.outcome)],
             printable(trim(plugin)));
  const auto print = [](std::string_view label, std::string_view text) {
    fmt::print("  {:<8} {}\n", label, printable(text));
  };
  for (const std::string& text : plan.reasons) print("because", text);
  if (plan.outcome != Outcome::move) return;
  for (const AddedSetting& setting : plan.translation.added)
    print("set", fmt::format("{}={} ({})", setting.key, hide_secrets(setting.key, setting.value), setting.why));
  for (const std::string& text : plan.translation.differences) print("differs", text);
  for (const std::string& text : plan.notes) print("note", text);
}

void print_plan(const Plan& plan, Direction direction) {
  for (const ConnectorPlan& one : plan.connectors) print_connector(one, direction);
  if (!plan.worker_settings.empty())
    fmt::print("\nAdd these settings to the new workers' file (keep existing list items), and restart the workers:\n");
  for (const auto& [key, value] : plan.worker_settings)
    fmt::print("  {}={}\n", printable(key), printable(hide_secrets(key, value)));
  for (const std::string& text : plan.notes) fmt::print("\n{}\n", text);
  if (plan.obstacles.empty())
    fmt::print("\nConnectors to move: {} of {}.\n",
               std::ranges::count(plan.connectors, Outcome::move, &ConnectorPlan::outcome), plan.connectors.size());
}

Result<std::optional<Properties>> read_worker_file(const Arguments& arguments) {
  const auto path = arguments.text("--worker-config");
  if (!path) return std::nullopt;
  HW_ASSIGN(const std::string text, program::read_text_file(*path));
  auto settings = parse_properties(text);
  if (!settings) return failure(*path + ": " + settings.error().text);
  return std::move(*settings);
}

Result<services::Endpoint> open_old_worker(const Arguments& arguments) {
  const std::string url = arguments.text("--from").value_or("");
  if (url.empty()) return failure("--from is empty: it takes the URL of a worker of the old cluster.");
  const auto choice = tools::choose_cluster(arguments);
  if (choice && !choice->profile.empty() && !choice->client.has_url(url) && !url.contains('@') &&
      choice->client.settings.contains("security.protocol"))
    fmt::print(stderr,
               "Note: the profile's login and certificates are not used for --from, because it does not list that URL. "
               "To use them, add it to the profile's {}.\n",
               tools::connect_service.key);
  return services::Endpoint::open_at(arguments, url, "--from");
}

Result<void> check_plan(const Plan& plan, const Arguments& arguments) {
  std::string problems;
  for (const std::string& text : plan.obstacles) problems += text + "\n";
  const bool needs_each = arguments.has("--connector") && arguments.has("--execute");
  for (const ConnectorPlan& one : plan.connectors)
    if (one.outcome == Outcome::conflict || (one.outcome == Outcome::stay && needs_each))
      problems += fmt::format("Connector {} cannot move.\n", one.name);
  if (!problems.empty()) return failure(problems + "Nothing was changed.");
  return {};
}

Result<void> run_migration(const services::Endpoint& target, const Arguments& arguments) {
  HW_TRY(services::check_output_format(arguments));
  const int timeout = arguments.integer("--timeout").value_or(300);
  if (timeout < 1) return failure("--timeout must be at least 1 second.");
  const Direction direction = arguments.has("--back") ? Direction::back : Direction::forward;
  HW_ASSIGN(const auto old_settings, read_worker_file(arguments));
  HW_ASSIGN(const services::Endpoint source, open_old_worker(arguments));
  const Workers workers{source, target};
  HW_ASSIGN(const Survey survey, survey_clusters(workers, old_settings, arguments.values("--connector"), direction));
  const Plan plan = make_plan(survey.old_cluster, survey.new_cluster, survey.connectors, direction);
  const bool is_json = services::wants_json(arguments);
  is_json ? fmt::print("{}\n", plan_json(plan).dump_indented()) : print_plan(plan, direction);
  HW_TRY(check_plan(plan, arguments));
  for (const ConnectorPlan& one : plan.connectors) {
    if (one.steps.empty()) continue;
    if (!arguments.has("--execute")) {
      if (!is_json) fmt::print("Nothing was changed. Add --execute to proceed.\n");
      break;
    }
    std::fflush(stdout);
    if (const auto done = carry_out(one, workers, survey.old_cluster, timeout); !done)
      return failure(
          fmt::format("Connector {}: {}\nRepeat the command to continue{}.", one.name, done.error().text,
                      direction == Direction::back ? "" : ", or add --back --connector NAME to undo this move"));
    if (!is_json)
      fmt::print("Moved {} to {}.\n", printable(one.name), direction == Direction::back ? source.url : target.url);
  }
  return {};
}

}  // namespace
}  // namespace highwater::connect::migration

namespace highwater::services {

std::vector<tools::ArgumentRule> migrate_rules() {
  using tools::Need;
  using tools::Takes;
  return {{"--from", "", Takes::text, Need::required, "A worker of the old cluster. The URL may have USER:PASSWORD@."},
          {"--worker-config", "", Takes::text, Need::none, "The old worker's properties file, for inherited settings."},
          {"--connector", "", Takes::text, Need::none, "Only this connector. May be repeated."},
          {"--execute", "", Takes::nothing, Need::none, "Move the connectors, or continue an interrupted move."},
          {"--back", "", Takes::nothing, Need::none, "Return moved connectors to the old cluster."},
          {"--timeout", "", Takes::integer, Need::none, "Timeout per step, in seconds (default: 300)."},
          output_format_rule};
}

int migrate_connectors(const Endpoint& target, const tools::Arguments& arguments) {
  const auto done = connect::migration::run_migration(target, arguments);
  return done ? 0 : report(done.error());
}

}  // namespace highwater::services
