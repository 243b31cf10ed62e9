#include "cli/kafka/consumer_groups/consumer_groups.h"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <re2/re2.h>

#include <algorithm>
#include <array>

#include "cli/kafka/consumer_groups/describe_groups.h"
#include "cli/kafka/consumer_groups/group_commands.h"
#include "cli/kafka/consumer_groups/group_options.h"
#include "cli/kafka/consumer_groups/reset_offsets.h"
#include "toolkit/framework/console.h"
#include "toolkit/framework/endings.h"
#include "toolkit/framework/shown.h"
#include "toolkit/framework/words.h"
#include "toolkit/queries/groups.h"

namespace highwater::tools {
namespace {

constexpr std::string_view purpose_text =
    "This tool helps to list, describe, delete and manage the offsets of consumer groups.";

constexpr std::array<std::string_view, 7> states = {"Stable", "PreparingRebalance", "CompletingRebalance", "Empty",
                                                    "Dead",   "Assigning",          "Reconciling"};
constexpr std::array<std::string_view, 2> types = {"Consumer", "Classic"};

// kafka-consumer-groups knows groups of consumers alone.
bool is_of_consumers(const ListedGroup& group) {
  return group.type == "Consumer" ||
         ((group.type.empty() || group.type == "Classic") && (group.protocol == "consumer" || group.protocol.empty()));
}

Outcome<std::vector<ListedGroup>> consumer_groups(Session& session, const GroupFilter& filter) {
  Outcome<std::vector<ListedGroup>> groups = list_groups(session, filter);
  if (!groups) return std::unexpected(in_execution(groups.error()));
  std::erase_if(*groups, [](const ListedGroup& group) { return !is_of_consumers(group); });
  return groups;
}

Outcome<std::vector<std::string>> chosen_groups(Session& session, const Options& options) {
  if (!options.has("all-groups")) return options.values("group");
  const auto groups = consumer_groups(session, {});
  if (!groups) return std::unexpected(at_run_time(groups.error()));
  std::vector<std::string> names;
  for (const ListedGroup& group : *groups) names.push_back(group.id);
  return names;
}

Outcome<void> list_groups(Session& session, const Options& options) {
  const auto wanted_states = parse_names(options, "state", "state", states);
  const auto wanted_types = parse_names(options, "type", "types", types);
  if (!wanted_types) return std::unexpected(wanted_types.error());
  if (!wanted_states) return std::unexpected(wanted_states.error());
  auto groups = consumer_groups(session, {.states = *wanted_states, .types = *wanted_types});
  if (!groups)
    return std::unexpected(options.count({"state", "type"}) == 0 ? at_run_time(groups.error()) : groups.error());
  for (ListedGroup& group : *groups) group.id = shown(group.id);
  if (options.count({"state", "type"}) == 0) {
    for (const ListedGroup& group : *groups) say("{}\n", group.id);
    return {};
  }
  std::size_t width = 15;
  for (const ListedGroup& group : *groups) width = std::max(width, group.id.size());
  width += 10;
  const auto row = [&](std::string_view id, std::string_view type, std::string_view state) {
    say("{:<{}}{}{}\n", id, width, options.has("type") ? fmt::format(" {:<20}", type) : "",
        options.has("state") ? fmt::format(" {:<20}", state) : "");
  };
  row("GROUP", "TYPE", "STATE");
  for (const ListedGroup& group : *groups) row(group.id, group.type, group.state);
  return {};
}

Outcome<void> remove_groups(Session& session, const std::vector<std::string>& groups) {
  std::vector<std::string> deleted;
  std::vector<std::pair<std::string, Refusal>> refused;
  for (const std::string& group : groups) {
    if (const Outcome<void> done = delete_group(session, group)) {
      deleted.push_back(group);
    } else {
      refused.emplace_back(group, done.error());
    }
  }
  if (refused.empty()) {
    say("Deletion of requested consumer groups ({}) was successful.\n", deleted.empty() ? "" : quoted_names(deleted));
    return {};
  }
  say("\nError: Deletion of some consumer groups failed:\n");
  for (const auto& [group, refusal] : refused)
    say("* Group '{}' could not be deleted due to: {}\n", group, refusal.as_thrown());
  if (!deleted.empty()) say("\nThese consumer groups were deleted successfully: {}\n", quoted_names(deleted));
  return {};
}

Outcome<void> work(const Options& options) {
  const auto session = open_group_session(options);
  if (!session) return std::unexpected(session.error());
  if (options.has("list")) return list_groups(**session, options);
  if (options.has("delete-offsets")) {
    const auto group = options.text("group");
    if (!group) return std::unexpected(group.error());
    return remove_offsets(**session, **group, options.values("topic"));
  }
  const auto groups = chosen_groups(**session, options);
  if (!groups) return std::unexpected(groups.error());
  if (options.has("describe")) return describe_groups(**session, options, *groups);
  if (options.has("delete")) return remove_groups(**session, *groups);
  return reset_offsets(**session, options, *groups);
}

// What re2j says, which Apache's tool asks.
std::string told_problem(const re2::RE2& expression) {
  constexpr std::array<std::pair<re2::RE2::ErrorCode, std::string_view>, 4> texts = {
      {{re2::RE2::ErrorMissingParen, "missing closing )"},
       {re2::RE2::ErrorMissingBracket, "missing closing ]"},
       {re2::RE2::ErrorRepeatArgument, "missing argument to repetition operator"},
       {re2::RE2::ErrorTrailingBackslash, "trailing backslash at end of expression"}}};
  for (const auto& [code, text] : texts)
    if (code == expression.error_code()) return std::string(text);
  return expression.error().substr(0, expression.error().find(':'));
}

int validate_expression(const std::string& text) {
  const re2::RE2 expression(text, re2::RE2::Quiet);
  if (expression.ok()) {
    say("The regular expression `{}` is valid.\n", text);
  } else {
    say("The regular expression `{}` is invalid: {}.\n", text, told_problem(expression));
  }
  return success;
}

}  // namespace

int run_consumer_groups(std::span<const std::string> arguments) {
  const Outcome<Options> options = Options::read(group_rules(), arguments);
  if (!options) {
    complain("Exception in thread \"main\" {}\n", options.error().as_thrown());
    return failed;
  }
  if (const auto ended = help_or_version(*options, purpose_text)) return *ended;
  if (const Outcome<void> checked = check_group_options(*options); !checked)
    return tell_refusal(group_rules(), checked.error());
  if (options->has("validate-regex")) return validate_expression(options->values("validate-regex").front());
  const Outcome<void> done = work(*options);
  if (done) return success;
  const Refusal& refusal = done.error();
  if (refusal.type.empty() || refusal.type.starts_with("joptsimple.")) return tell_usage(group_rules(), refusal.text);
  // The status says nothing of it: so does Apache's tool.
  say("\nError: Executing consumer group command failed due to {}\n", refusal.text);
  complain("{}\n", refusal.as_thrown());
  return success;
}

}  // namespace highwater::tools
