// The command lines of `highwater apply` and `highwater export`.
#include <fmt/format.h>

#include <algorithm>
#include <cstdio>
#include <set>

#include "apply/cluster/export.h"
#include "apply/cluster/plan.h"
#include "apply/file/state_reader.h"
#include "apply/file/state_writer.h"
#include "common/foundation/base/try.h"
#include "common/foundation/base/utf8.h"
#include "common/http/message.h"
#include "toolkit/command/remedy.h"
#include "toolkit/service_client/confirmation.h"
#include "toolkit/service_client/output_format.h"

namespace highwater::services {
namespace {

using declared::Change;
using declared::Findings;
using tools::ArgumentRule;
using tools::Need;
using tools::Takes;

constexpr std::size_t max_shown_errors = 50;
constexpr int settle_attempts = 60;
constexpr kafka::Milliseconds settle_interval{250};
constexpr std::string_view prunable[] = {"topics", "settings", "groups",     "users", "acls",
                                         "quotas", "schemas",  "connectors", "sql"};

std::vector<ArgumentRule> with_target_rules(std::vector<ArgumentRule> rules) {
  rules.push_back({"--bootstrap-server", "-b", Takes::text, Need::none,
                   "The broker to connect to (default: from the profile, or localhost:9092)."});
  rules.push_back(
      {"--registry", "", Takes::text, Need::none, "The Schema Registry URL (default: HIGHWATER_REGISTRY_URL)."});
  rules.push_back({"--connect", "", Takes::text, Need::none,
                   "The URL of each Connect cluster, comma-separated (default: HIGHWATER_CONNECT_URL)."});
  rules.push_back({"--sql", "", Takes::text, Need::none,
                   "A SQL server's URL (default: HIGHWATER_SQL_URL). Further comma-separated URLs name other services "
                   "that use topics."});
  rules.push_back(
      {"--scope", "", Takes::text, Need::none,
       "Limit the command to these comma-separated names, prefixes and principals, as in 'pay.*,Group:payments'."});
  for (const ArgumentRule& rule : with_endpoint_rules({}))
    if (rule.name != "--url") rules.push_back(rule);
  return rules;
}

Result<declared::PlanOptions> read_options(const tools::Arguments& arguments) {
  declared::PlanOptions options{.resets_secrets = arguments.has("--reset-secrets"),
                                .throttle = arguments.long_integer("--throttle")};
  if (options.throttle.value_or(1) < 1) return failure("--throttle must be at least 1.");
  for (const std::string& list : arguments.values("--prune")) {
    for (const std::string_view section : http::split_list(list)) {
      if (std::ranges::find(prunable, section) == std::end(prunable))
        return failure(fmt::format("--prune takes {}, not '{}'.", fmt::join(prunable, ", "), section));
      options.prune.emplace(section);
    }
  }
  HW_TRY(check_output_format(arguments));
  return options;
}

Result<declared::Scope> read_scope(const tools::Arguments& arguments) {
  declared::Scope scope;
  for (const std::string& list : arguments.values("--scope")) {
    // Usually a variable that a script never set, which must not mean the whole cluster.
    if (http::split_list(list).empty()) return failure("--scope is empty; '*' stands for the whole cluster.");
    for (const std::string_view entry : http::split_list(list))
      if (const Result<void> added = scope.add(entry); !added)
        return failure(fmt::format("--scope: {}.", added.error().text));
  }
  return scope;
}

Result<void> check_findings(const Findings& findings) {
  for (const std::string& note : findings.notes) fmt::print(stderr, "Note: {}\n", printable(note));
  if (findings.errors.empty()) return {};
  std::string text;
  const std::size_t shown = std::min(findings.errors.size(), max_shown_errors);
  for (const std::string& error : std::span(findings.errors).first(shown)) text += printable(error) + "\n";
  if (shown < findings.errors.size()) text += fmt::format("There are {} more errors. ", findings.errors.size() - shown);
  return failure(text + "Nothing was changed.");
}

void print_plan(const declared::Planner& planner, bool as_json) {
  constexpr std::string_view actions[] = {"create", "update", "delete"};
  Json list = Json::array();
  // What is lost comes first, although it is done last.
  std::vector<std::reference_wrapper<const Change>> changes(planner.changes.begin(), planner.changes.end());
  std::ranges::rotate(changes, changes.end() - std::ssize(planner.removals));
  for (const Change& change : changes) {
    const auto kind = std::to_underlying(change.kind);
    Json& entry =
        list.push(Json::object({{"action", actions[kind]}, {"object", change.object}, {"details", Json::array()}}));
    if (!as_json) fmt::print("{} {}\n", "+~-"[kind], printable(change.object));
    for (const std::string& detail : change.details) {
      entry.find("details")->push(detail);
      if (!as_json) fmt::print("    {}\n", printable(detail));
    }
  }
  Json result = Json::object({{"changes", list}});
  if (!planner.problems.empty()) result.add("problems", Json::array());
  for (const auto& [object, kind, cause, remedy] : planner.problems) {
    result.find("problems")
        ->push(Json::object({{"object", object}, {"kind", kind}, {"cause", cause}, {"remedy", remedy}}));
    if (as_json) continue;
    fmt::print("! {} {} {}\n", printable(object), kind == "failed" ? "has" : "is", printable(kind));
    for (const std::string& line : {cause, remedy})
      if (!line.empty()) fmt::print("    {}\n", printable(line));
  }
  if (as_json) fmt::print("{}\n", result.dump());
  static_cast<void>(std::fflush(stdout));
}

// Brokers and workers learn of a change shortly after it is confirmed. This also shows a value that did not last.
Result<void> await_effect(const declared::Planner& first) {
  declared::PlanOptions options = first.options;
  options.resets_secrets = false;
  std::set<std::string> confirmed;
  for (const Change& change : first.removals) confirmed.insert(change.object);
  // Such as a topic that had the dead letters of a group until now.
  const auto is_new_removal = [&](const Change& change) {
    return change.kind == Change::Kind::remove && !confirmed.contains(change.object);
  };
  std::string difference;
  for (int attempt = 0; attempt < settle_attempts; ++attempt) {
    if (attempt > 0) declared::pause(first.targets.admin, settle_interval);
    declared::Planner planner{first.targets, first.wanted, options, first.secrets};
    const Result<void> planned = plan(planner);
    const std::size_t later = std::erase_if(planner.changes, is_new_removal);
    if (planned && planner.changes.empty() && planner.findings.errors.empty()) {
      if (later > 0) fmt::print(stderr, "Note: applying the files again would now delete {} more objects\n", later);
      return {};
    }
    if (!planned || planner.changes.empty()) {
      difference = planned ? planner.findings.errors.front() : planned.error().text;
    } else {
      difference = Findings::placed(planner.changes.front().place, planner.changes.front().object + " still differs");
    }
  }
  return failure("All changes were accepted, but the check afterwards failed: " + difference);
}

// Held or failed work is no error of this run: it must not fail a deployment that has no part in it.
std::string text_without_changes(const declared::Planner& planner) {
  const std::size_t count = planner.problems.size();
  if (count == 0) return "No changes.";
  return fmt::format("The cluster matches the files, but {} of their connectors and queries {} no progress.", count,
                     count == 1 ? "makes" : "make");
}

void note_missing_scope(declared::Planner& planner) {
  const auto& kinds = planner.options.prune;
  if (!planner.wanted.scope.is_given() && !planner.removals.empty() && kinds.size() > kinds.count("settings"))
    planner.findings.note("", "the files have no scope, so --prune covers the whole cluster; --scope limits it");
}

Result<void> confirm_losses(const tools::Arguments& arguments, const declared::Planner& planner) {
  const std::string risk = planner.endangered.empty() ? ""
                                                      : fmt::format("The new settings of {} can lose records.",
                                                                    fmt::join(planner.endangered, ", "));
  if (!planner.removals.empty())
    return confirm(arguments, risk + (risk.empty() ? "" : " ") + "This deletes the objects marked with '-'.");
  return risk.empty() ? Result<void>() : confirm(arguments, risk);
}

Result<void> check_pruned(const declared::Planner& planner) {
  if (!planner.has_undecided_removal) return {};
  return failure("--prune is incomplete, because the use of a topic is unknown. The notes above name the cause.");
}

Result<void> apply_file(const tools::Arguments& arguments) {
  HW_ASSIGN(const declared::PlanOptions options, read_options(arguments));
  HW_ASSIGN(const declared::Scope limit, read_scope(arguments));
  Findings findings;
  const declared::State wanted = declared::read_state(arguments.values("file"), limit, findings);
  HW_TRY(check_findings(findings));
  HW_ASSIGN(declared::Targets targets, declared::Targets::open(arguments));
  declared::Secrets secrets(wanted.secrets, arguments.text("--secrets"));
  declared::Planner planner{targets, wanted, options, secrets};
  HW_TRY(plan(planner));
  note_missing_scope(planner);
  for (auto& problem : planner.problems) problem.remedy = tools::with_cluster_named(problem.remedy, arguments);
  for (std::string& note : planner.findings.notes) note = tools::with_cluster_named(note, arguments);
  HW_TRY(check_findings(planner.findings));
  const std::vector<Change>& changes = planner.changes;
  print_plan(planner, wants_json(arguments));
  std::FILE* const summary = wants_json(arguments) ? stderr : stdout;
  if (changes.empty() || arguments.has("--dry-run")) {
    fmt::print(summary, "{}\n",
               changes.empty() ? text_without_changes(planner) : "Nothing was changed, because of --dry-run.");
    return arguments.has("--dry-run") ? Result<void>() : check_pruned(planner);
  }
  HW_TRY(confirm_losses(arguments, planner));
  HW_TRY(execute(targets.admin, changes));
  HW_TRY(await_effect(planner));
  fmt::print(summary, "Made {} change{}.\n", changes.size(), changes.size() == 1 ? "" : "s");
  return check_pruned(planner);
}

// A service that the user did not name need not run.
bool is_available(const std::optional<declared::Service>& service, std::string_view what, std::string_view option) {
  if (service && service->is_expected()) return true;
  fmt::print(stderr, "Note: {} are left out; use {} URL to include them\n", what, option);
  return false;
}

Result<void> export_state(const tools::Arguments& arguments) {
  HW_ASSIGN(declared::Targets targets, declared::Targets::open(arguments));
  declared::Exporter exporter{targets};
  HW_ASSIGN(exporter.state.scope, read_scope(arguments));
  for (const auto step : {declared::export_defaults, declared::export_topics, declared::export_groups,
                          declared::export_users, declared::export_acls, declared::export_quotas})
    HW_TRY(step(exporter));
  if (is_available(targets.registry, "schemas", "--registry")) HW_TRY(export_schemas(exporter));
  if (is_available(targets.connect, "connectors", "--connect")) HW_TRY(export_connectors(exporter));
  if (is_available(targets.sql, "SQL statements", "--sql")) HW_TRY(export_sql(exporter));
  HW_TRY(check_findings(exporter.findings));
  const std::string text = to_yaml(exporter.state);
  if (std::fwrite(text.data(), 1, text.size(), stdout) != text.size() || std::fflush(stdout) != 0)
    return failure("The output could not be written.");
  return {};
}

int run(const tools::ProgramRule& program, std::span<const std::string> words,
        Result<void> (*work)(const tools::Arguments&)) {
  const auto arguments = tools::Arguments::read(program, words);
  if (!arguments) return report(program, arguments.error());
  const Result<void> done = work(*arguments);
  return done ? 0 : report(done.error());
}

}  // namespace

int apply_command(std::span<const std::string> words) {
  const std::vector<ArgumentRule> rules = with_target_rules(
      {{"file", "", Takes::several, Need::required,
        "YAML or JSON files, directories of them, or - for standard input."},
       {"--dry-run", "", Takes::nothing, Need::none, "Check the file and show the changes, without making them."},
       {"--prune", "", Takes::text, Need::none,
        "Delete objects in the scope that the files do not declare, of these kinds: topics, settings, groups, users, "
        "acls, quotas, schemas, connectors, sql."},
       {"--yes", "-y", Takes::nothing, Need::none,
        "Delete, revoke, and lower retention or durability without asking for confirmation."},
       {"--secrets", "", Takes::text, Need::none, "A directory with a file for each ${secret:NAME}."},
       {"--reset-secrets", "", Takes::nothing, Need::none,
        "Also set passwords and secret settings whose current value cannot be checked."},
       {"--throttle", "", Takes::long_integer, Need::none,
        "Rate limit for copying new replicas, in bytes per second per broker (default: that of running moves, or 50 "
        "MiB)."},
       output_format_rule});
  return run(
      {"highwater apply",
       "Updates a cluster to match the given files: topics, settings, users, ACLs, quotas, schemas, connectors and "
       "SQL.\nhighwater apply cluster.yaml --dry-run",
       rules,
       {}},
      words, apply_file);
}

int export_command(std::span<const std::string> words) {
  const std::vector<ArgumentRule> rules = with_target_rules({});
  return run({"highwater export",
              "Prints a cluster's objects as a file for highwater apply, without their secrets.\nhighwater export "
              "--scope 'pay.*'",
              rules,
              {}},
             words, export_state);
}

}  // namespace highwater::services
