#include "connect/cli/verify_command.h"

#include <fmt/core.h>
#include <unistd.h>

#include <algorithm>
#include <csignal>
#include <cstdio>
#include <ctime>

#include "common/foundation/base/retry.h"
#include "common/foundation/base/try.h"
#include "common/foundation/base/utf8.h"
#include "common/http/url.h"
#include "connect/api/clocks.h"
#include "connect/api/config.h"
#include "connect/api/results.h"
#include "toolkit/command/remedy.h"
#include "toolkit/comparison/report.h"
#include "toolkit/service_client/output_format.h"

namespace highwater::services {
namespace {

namespace comparison = tools::comparison;
using tools::Need;
using tools::Takes;

constexpr std::int64_t delay_report_ms = 10'000;

Result<Json> options_of(const tools::Arguments& arguments) {
  Json options = Json::object({{"repair", arguments.has("--repair")}});
  for (const auto& [flag, key] : {std::pair{"--source", "sources"}, std::pair{"--table", "tables"},
                                  std::pair{"--topic", "topics"}, std::pair{"--skip-column", "skip_columns"}}) {
    Json& names = options.add(key, Json::array());
    for (const std::string& name : arguments.values(flag)) names.push(name);
  }
  for (const std::string_view flag : {"--dry-run", "--delete-other-rows"})
    if (arguments.has(flag) && !arguments.has("--repair")) return failure(fmt::format("{} needs --repair.", flag));
  if (arguments.has("--dry-run")) options.add("dry_run", true);
  for (const std::string_view flag : {"--rate", "--timeout", "--delete-other-rows"}) {
    const auto number = arguments.long_integer(flag);
    if (number.value_or(1) < 1) return failure(fmt::format("{} must be at least 1.", flag));
    if (number) options.add(connect::replace_all(flag.substr(2), "-", "_"), *number);
  }
  return options;
}

void show_progress(const Json& status) {
  if (isatty(STDERR_FILENO) == 0) return;
  const std::string line = status["state"].text() != "RUNNING"
                               ? ""
                               : fmt::format("{} rows read; {}", status["rows_read"].text(), status["activity"].text());
  fmt::print(stderr, "\r\x1b[K{:.79}", printable(line));
}

// The line of progress needs a terminal, and has no room for a cause. Returns the text, which it does not repeat.
std::string show_delay(const Endpoint& endpoint, const Json& status, const std::string& shown) {
  const std::string path = "/connectors/" + http::escape(status["connector"].text()) + "/status";
  const std::string cause = endpoint.call("GET", path).value_or(Json())["problem"]["cause"].text();
  std::string text = status["activity"].text() + (cause.empty() ? "" : ". The sink reports: " + cause);
  if (text != shown) fmt::print(stderr, "{}Still {}\n", isatty(STDERR_FILENO) != 0 ? "\r\x1b[K" : "", printable(text));
  return text;
}

std::string stage_of(const Json& line) { return line["stage"].is_null() ? "-" : line["stage"].text() + "."; }

// Prints the lines from `shown` on, and returns their number.
std::size_t show_plan(const Json& status, std::size_t shown) {
  const auto lines = status["plan"].items();
  if (shown >= lines.size()) return shown;
  if (isatty(STDERR_FILENO) != 0) fmt::print(stderr, "\r\x1b[K");
  if (shown == 0) fmt::print("Plan{}:\n", status["dry_run"] == true ? " (dry run)" : "");
  for (const Json& line : lines.subspan(shown))
    fmt::print("{:>3} {}\n", stage_of(line), printable(line["table"].text() + ": " + line["text"].text()));
  static_cast<void>(std::fflush(stdout));
  return lines.size();
}

// An interrupt cancels the verification, whose results so far are then returned.
Result<Json> follow(const Endpoint& endpoint, const std::string& path, const Json& options, bool shows_plan) {
  sigset_t stops, before;
  sigemptyset(&stops);
  for (const int number : {SIGINT, SIGTERM, SIGHUP}) sigaddset(&stops, number);
  HW_ASSIGN(Json status, endpoint.call("POST", path, options));
  pthread_sigmask(SIG_BLOCK, &stops, &before);
  const Json started = status["started_ms"];
  std::size_t plan_lines = shows_plan ? show_plan(status, 0) : 0;
  std::string delay_text;
  std::int64_t shown_ms = connect::monotonic_ms();
  for (Retry retry({Duration::from_ms(10), Duration::from_ms(250)}); status["state"].text() == "RUNNING";) {
    const timespec delay{0, retry.next_delay().nanoseconds};
    if (sigtimedwait(&stops, nullptr, &delay) > 0) {
      pthread_sigmask(SIG_SETMASK, &before, nullptr);  // a second one ends the command
      sigemptyset(&stops);
      HW_TRY(endpoint.call("DELETE", path));
    }
    HW_ASSIGN(status, endpoint.call("GET", path));
    if (status["started_ms"] != started) return failure("Another verification has replaced this one.");
    if (shows_plan) plan_lines = show_plan(status, plan_lines);
    show_progress(status);
    if (connect::monotonic_ms() < shown_ms + delay_report_ms || status["activity"].text().empty()) continue;
    delay_text = show_delay(endpoint, status, delay_text);
    shown_ms = connect::monotonic_ms();
  }
  if (plan_lines > 0) fmt::print("\n");
  static_cast<void>(std::fflush(stdout));
  return status;
}

// With `includes_plan`, a table's findings begin with its lines of the plan. The first also gets those of the parents
// that were not chosen.
std::vector<comparison::Part> parts_of(const Json& status, bool includes_plan) {
  std::vector<comparison::Part> parts;
  for (const Json& table : status["tables"].items()) {
    const std::string& result = table["result"].text();
    comparison::Part& part = parts.emplace_back(table["name"].text());
    part.verdict = result == "equal"       ? comparison::Verdict::equal
                   : result == "different" ? comparison::Verdict::different
                                           : comparison::Verdict::unknown;
    part.checked = static_cast<std::uint64_t>(table["checked"].as_int().value_or(0));
    part.lag = table["lag"].as_int();
    for (const Json& line : includes_plan ? status["plan"].items() : std::span<const Json>()) {
      const bool is_own = line["table"] == table["name"];
      const auto is_named = [&](const Json& other) { return other["name"] == line["table"]; };
      if (is_own || (parts.size() == 1 && std::ranges::none_of(status["tables"].items(), is_named)))
        part.add(part.verdict, fmt::format("plan: {} {}{}", stage_of(line), is_own ? "" : line["table"].text() + ": ",
                                           line["text"].text()));
    }
    for (const Json& finding : table["findings"].items()) part.add(part.verdict, finding.text());
    part.more_findings += static_cast<std::size_t>(table["more_findings"].as_int().value_or(0));
  }
  if (status["state"].text() == "CANCELLED")
    parts.emplace_back(status["connector"].text()).add(comparison::Verdict::unknown, "not all tables were compared");
  return parts;
}

}  // namespace

std::vector<tools::ArgumentRule> verify_rules() {
  return {{"--source", "", Takes::text, Need::none, "Only this source connector; can be repeated."},
          {"--table", "", Takes::text, Need::none, "Only this source table, as SCHEMA.TABLE; can be repeated."},
          comparison::topic_rule,
          {"--skip-column", "", Takes::text, Need::none, "Leave out source columns of this name; can be repeated."},
          {"--rate", "", Takes::long_integer, Need::none, "Bytes per second to read (default: 33554432)."},
          {"--timeout", "", Takes::long_integer, Need::none, "Seconds to wait for pipeline progress (default: 900)."},
          {"--repair", "", Takes::nothing, Need::at_most_one_of, "Make the source resend the rows that differ."},
          {"--dry-run", "", Takes::nothing, Need::none, "With --repair: only show the plan."},
          {"--delete-other-rows", "", Takes::long_integer, Need::none,
           "With --repair: also delete rows that the pipeline is not known to have written, if there are at most this "
           "many."},
          {"--cancel", "", Takes::nothing, Need::at_most_one_of, "Cancel the running verification instead."},
          output_format_rule};
}

std::string move_sink_advice(const std::string& sink, std::string_view old_url) {
  return fmt::format(
      "Move the sink to the Highwater cluster of its source with `highwater connector migrate --from {} --connector "
      "{}`. A sink that must stay gets missing and outdated rows from an incremental snapshot of the source, but keeps "
      "deleted ones.",
      old_url, printable(sink));
}

int verify_connector(const Endpoint& endpoint, const tools::Arguments& arguments) {
  const std::string name = arguments.text("name").value_or("");
  const std::string path = "/connectors/" + http::escape(name) + "/verification";
  if (arguments.has("--cancel")) {
    if (const auto done = endpoint.call("DELETE", path); !done) return report(done.error());
    fmt::print("Cancelling the verification of {}.\n", printable(name));
    return 0;
  }
  const auto status = connect::and_then(options_of(arguments), [&](const Json& options) {
    return follow(endpoint, path, options, !wants_json(arguments));
  });
  if (!status && status.error().cause == Failure::Cause::not_found &&
      !endpoint.call("GET", "/connectors/" + http::escape(name)))
    return report({fmt::format("{} It may run in another Connect cluster. {}", status.error().text,
                               move_sink_advice(name, "URL"))});
  if (!status) return report({tools::with_cluster_named(status.error().text, arguments)});
  std::vector<comparison::Part> parts = parts_of(*status, wants_json(arguments) && arguments.has("--dry-run"));
  for (comparison::Part& part : parts)
    for (std::string& finding : part.findings) finding = tools::with_cluster_named(finding, arguments);
  return comparison::report(parts, wants_json(arguments) ? tools::Output::json : tools::Output::table);
}

}  // namespace highwater::services
