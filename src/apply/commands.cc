// The command lines of `highwater apply` and `highwater export`.
#include <fmt/format.h>
#include <highwater/maintenance.h>

#include <algorithm>
#include <cstdio>

#include "apply/cluster/plan.h"
#include "apply/file/state_reader.h"
#include "apply/file/state_writer.h"
#include "cli/service_client/confirmation.h"
#include "cli/service_client/output_format.h"
#include "common/foundation/base/try.h"
#include "common/foundation/base/utf8.h"
#include "common/http/message.h"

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
constexpr std::string_view prunable[] = {"topics", "settings", "users", "acls", "quotas", "schemas", "connectors"};

std::vector<ArgumentRule> with_target_rules(std::vector<ArgumentRule> rules) {
  rules.push_back({"--bootstrap-server", "-b", Takes::text, Need::none, "A server of the cluster (localhost:9092)."});
  rules.push_back({"--registry", "", Takes::text, Need::none, "The registry's URL (HIGHWATER_REGISTRY_URL)."});
  rules.push_back({"--connect", "", Takes::text, Need::none, "A Connect worker's URL (HIGHWATER_CONNECT_URL)."});
  for (const ArgumentRule& rule : with_endpoint_rules({}))
    if (rule.name != "--url") rules.push_back(rule);
  return rules;
}

Result<declared::PlanOptions> read_options(const tools::Arguments& arguments) {
  declared::PlanOptions options{.resets_secrets = arguments.has("--reset-secrets"),
                                .throttle = arguments.long_integer("--throttle").value_or(kafka::default_throttle)};
  if (options.throttle < 1) return failure("--throttle must be at least 1.");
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

Result<void> check_findings(const Findings& findings) {
  for (const std::string& note : findings.notes) fmt::print(stderr, "Note: {}\n", printable(note));
  if (findings.errors.empty()) return {};
  std::string text;
  const std::size_t shown = std::min(findings.errors.size(), max_shown_errors);
  for (const std::string& error : std::span(findings.errors).first(shown)) text += printable(error) + "\n";
  if (shown < findings.errors.size()) text += fmt::format("There are {} more errors. ", findings.errors.size() - shown);
  return failure(text + "Nothing was changed.");
}

void print_changes(const std::vector<Change>& changes, bool as_json) {
  constexpr std::string_view actions[] = {"create", "update", "delete"};
  Json list = Json::array();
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
  if (as_json) fmt::print("{}\n", Json::object({{"changes", list}}).dump());
  static_cast<void>(std::fflush(stdout));
}

// Brokers and workers learn of a change shortly after it is confirmed. This also shows a value that did not last.
Result<void> await_effect(const declared::Planner& first) {
  declared::PlanOptions options = first.options;
  options.resets_secrets = false;
  std::string difference;
  for (int attempt = 0; attempt < settle_attempts; ++attempt) {
    if (attempt > 0) declared::pause(first.targets.admin, settle_interval);
    declared::Planner planner{first.targets, first.wanted, options, first.secrets};
    const Result<void> planned = plan(planner);
    if (planned && planner.changes.empty()) return {};
    difference =
        planned ? Findings::placed(planner.changes.front().place, planner.changes.front().object + " still differs")
                : planned.error().text;
  }
  return failure("All changes were accepted, but the check afterwards failed: " + difference);
}

Result<void> apply_file(const tools::Arguments& arguments) {
  HW_ASSIGN(const declared::PlanOptions options, read_options(arguments));
  Findings findings;
  const declared::State wanted = declared::read_state(arguments.text("file").value_or(""), findings);
  HW_TRY(check_findings(findings));
  HW_ASSIGN(declared::Targets targets, declared::Targets::open(arguments));
  declared::Secrets secrets(wanted.secrets, arguments.text("--secrets"));
  declared::Planner planner{targets, wanted, options, secrets};
  HW_TRY(plan(planner));
  HW_TRY(check_findings(planner.findings));
  const std::vector<Change>& changes = planner.changes;
  print_changes(changes, wants_json(arguments));
  std::FILE* const summary = wants_json(arguments) ? stderr : stdout;
  if (changes.empty() || arguments.has("--dry-run")) {
    fmt::print(summary, "{}\n", changes.empty() ? "No changes." : "Nothing was changed, because of --dry-run.");
    return {};
  }
  if (!planner.removals.empty()) HW_TRY(confirm(arguments, "This deletes what is marked with '-'."));
  HW_TRY(execute(targets.admin, changes));
  HW_TRY(await_effect(planner));
  fmt::print(summary, "Made {} change{}.\n", changes.size(), changes.size() == 1 ? "" : "s");
  return {};
}

// A service that the user did not name need not run.
bool is_available(const tools::Arguments& arguments, const std::optional<declared::Service>& service,
                  std::string_view what, std::string_view option) {
  if (service && (arguments.has(option) || arguments.has("--bootstrap-server") || service->is_listening())) return true;
  fmt::print(stderr, "Note: {} are left out; {} URL adds them\n", what, option);
  return false;
}

Result<void> export_state(const tools::Arguments& arguments) {
  HW_ASSIGN(declared::Targets targets, declared::Targets::open(arguments));
  declared::State state;
  HW_TRY(export_topics(targets, state));
  HW_TRY(export_groups(targets, state));
  HW_TRY(export_access(targets, state));
  if (!may_describe_all_topics(targets))
    fmt::print(stderr,
               "Note: you may not describe all topics, so this file may lack some. Do not use it with --prune\n");
  if (is_available(arguments, targets.registry, "schemas", "--registry"))
    HW_TRY(export_schemas(*targets.registry, state));
  if (is_available(arguments, targets.connect, "connectors", "--connect"))
    HW_TRY(export_connectors(*targets.connect, state));
  const std::string text = to_yaml(state);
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
      {{"file", "", Takes::text, Need::required, "A YAML file, a directory of them, or - for standard input."},
       {"--dry-run", "", Takes::nothing, Need::none, "Check the file and show the changes, without making them."},
       {"--prune", "", Takes::text, Need::none,
        "Delete what the file lacks, of these kinds: topics, settings, users, acls, quotas, schemas, connectors."},
       {"--yes", "-y", Takes::nothing, Need::none, "Delete without a question."},
       {"--secrets", "", Takes::text, Need::none, "A directory with a file for each ${secret:NAME}."},
       {"--reset-secrets", "", Takes::nothing, Need::none, "Also set the passwords that cannot be compared."},
       {"--throttle", "", Takes::long_integer, Need::none, "Bytes per second and broker for new replicas (50 MiB)."},
       output_format_rule});
  return run({"highwater apply",
              "Makes a cluster's topics, settings, users, ACLs, quotas, schemas and connectors match a file.",
              rules,
              {}},
             words, apply_file);
}

int export_command(std::span<const std::string> words) {
  const std::vector<ArgumentRule> rules = with_target_rules({});
  return run({"highwater export",
              "Prints a cluster's objects as a file for highwater apply, without their secrets.",
              rules,
              {}},
             words, export_state);
}

}  // namespace highwater::services
