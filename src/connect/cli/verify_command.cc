#include "connect/cli/verify_command.h"

#include <fmt/core.h>
#include <unistd.h>

#include <algorithm>
#include <csignal>
#include <ctime>

#include "cli/comparison/report.h"
#include "cli/service_client/output_format.h"
#include "common/foundation/base/retry.h"
#include "common/foundation/base/try.h"
#include "common/foundation/base/utf8.h"
#include "common/http/url.h"
#include "connect/api/and_then.h"

namespace highwater::services {
namespace {

namespace comparison = tools::comparison;
using tools::Need;
using tools::Takes;

Result<Json> options_of(const tools::Arguments& arguments) {
  Json options = Json::object({{"repair", arguments.has("--repair")}});
  for (const auto& [flag, key] : {std::pair{"--source", "sources"}, std::pair{"--table", "tables"},
                                  std::pair{"--topic", "topics"}, std::pair{"--skip-column", "skip_columns"}}) {
    Json& names = options.add(key, Json::array());
    for (const std::string& name : arguments.values(flag)) names.push(name);
  }
  for (const std::string_view flag : {"--rate", "--timeout"}) {
    const auto number = arguments.long_integer(flag);
    if (number.value_or(1) < 1) return failure(fmt::format("{} must be at least 1.", flag));
    if (number) options.add(flag.substr(2), *number);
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

// An interrupt cancels the verification, whose results so far are then returned.
Result<Json> follow(const Endpoint& endpoint, const std::string& path, const Json& options) {
  sigset_t stops, before;
  sigemptyset(&stops);
  for (const int number : {SIGINT, SIGTERM, SIGHUP}) sigaddset(&stops, number);
  HW_ASSIGN(Json status, endpoint.call("POST", path, options));
  pthread_sigmask(SIG_BLOCK, &stops, &before);
  const Json started = status["started_ms"];
  for (Retry retry({Duration::from_ms(10), Duration::from_ms(250)}); status["state"].text() == "RUNNING";) {
    const timespec delay{0, retry.next_delay().nanoseconds};
    if (sigtimedwait(&stops, nullptr, &delay) > 0) {
      pthread_sigmask(SIG_SETMASK, &before, nullptr);  // a second one ends the command
      sigemptyset(&stops);
      HW_TRY(endpoint.call("DELETE", path));
    }
    HW_ASSIGN(status, endpoint.call("GET", path));
    if (status["started_ms"] != started) return failure("Another verification has replaced this one.");
    show_progress(status);
  }
  return status;
}

std::vector<comparison::Part> parts_of(const Json& status) {
  std::vector<comparison::Part> parts;
  for (const Json& table : status["tables"].items()) {
    const std::string& result = table["result"].text();
    comparison::Part& part = parts.emplace_back(table["name"].text());
    part.verdict = result == "equal"       ? comparison::Verdict::equal
                   : result == "different" ? comparison::Verdict::different
                                           : comparison::Verdict::unknown;
    part.checked = static_cast<std::uint64_t>(table["checked"].as_int().value_or(0));
    part.lag = table["lag"].as_int();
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
          {"--rate", "", Takes::long_integer, Need::none, "Bytes per second to read (33554432)."},
          {"--timeout", "", Takes::long_integer, Need::none, "Seconds to wait for a pipeline without progress (900)."},
          {"--repair", "", Takes::nothing, Need::at_most_one_of, "Have the source send the rows that differ again."},
          {"--cancel", "", Takes::nothing, Need::at_most_one_of, "Cancel the running verification instead."},
          output_format_rule};
}

int verify_connector(const Endpoint& endpoint, const tools::Arguments& arguments) {
  if (const auto valid = check_output_format(arguments); !valid) return report(valid.error());
  const std::string name = arguments.text("name").value_or("");
  if (name.empty()) return report(Failure{"The connector's name is empty."});
  const std::string path = "/connectors/" + http::escape(name) + "/verification";
  if (arguments.has("--cancel")) {
    if (const auto done = endpoint.call("DELETE", path); !done) return report(done.error());
    fmt::print("Cancelling the verification of {}.\n", printable(name));
    return 0;
  }
  const auto status =
      connect::and_then(options_of(arguments), [&](const Json& options) { return follow(endpoint, path, options); });
  if (!status) return report(status.error());
  return comparison::report(parts_of(*status), wants_json(arguments) ? tools::Output::json : tools::Output::table);
}

}  // namespace highwater::services
