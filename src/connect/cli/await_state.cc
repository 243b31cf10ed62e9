#include "connect/cli/await_state.h"

#include <fmt/core.h>

#include <chrono>
#include <cstdint>
#include <utility>

#include "common/http/url.h"
#include "common/io/linux/wait.h"
#include "toolkit/service_client/connector_status.h"

namespace highwater::services {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

constexpr seconds time_limit{60};
constexpr milliseconds watched_start{1000};    // a task is RUNNING before it has connected
constexpr milliseconds former_failure{3000};   // until another worker has replaced the status of a failed task
constexpr milliseconds task_creation{15'000};  // some of Apache's connectors have no task

// What one status means.
struct Finding {
  enum class Kind : std::uint8_t { pending, reached, failed };
  Kind kind = Kind::pending;
  std::string text;
  milliseconds steady{0};  // for how long the statuses must mean the same
};

Finding judge_running(const Json& status, const Json& before) {
  using enum Finding::Kind;
  const Json problem = connector_problem(status);
  const std::string& kind = problem["kind"].text();
  if (kind == "failed" || kind == "held") {
    const bool is_known = connector_problem(before)["kind"] == problem["kind"];
    return {failed, fmt::format("it {}: {}", kind == "held" ? "is held" : "has failed", problem["cause"].text()),
            is_known ? former_failure : milliseconds(0)};
  }
  if (status["connector"]["state"] != "RUNNING") return {pending, "it has not started"};
  if (status["tasks"].size() == 0) return {reached, "", task_creation};
  for (const Json& task : status["tasks"].items())
    if (task["state"] != "RUNNING")
      return {pending, fmt::format("task {} is {}", task["id"].text(), task["state"].text())};
  return {reached, kind == "retrying" || kind == "stalled" ? problem["cause"].text() : "", watched_start};
}

// A task that has failed does no work either.
Finding judge_halted(const Json& status, std::string_view state) {
  using enum Finding::Kind;
  const std::string& own = status["connector"]["state"].text();
  if (own != state && own != "FAILED") return {pending, fmt::format("it is not {}", state)};
  for (const Json& task : status["tasks"].items())
    if (task["state"] == "RUNNING" || task["state"] == "RESTARTING" ||
        (task["state"] == "PAUSED" && state == "STOPPED"))
      return {pending, fmt::format("task {} is still {}", task["id"].text(), task["state"].text())};
  return {reached};
}

}  // namespace

Result<std::string> await_state(const Endpoint& worker, const std::string& name, std::string_view state,
                                const Json& before) {
  using enum Finding::Kind;
  Finding last;
  Instant steady_until = io::deadline_after({});
  for (Retry retry({Duration::from_ms(20), Duration::from_ms(200)}, io::deadline_after(time_limit));;) {
    const auto status = worker.call("GET", "/connectors/" + http::escape(name) + "/status");
    // A new connector has no status yet, and a worker refuses requests during a rebalance.
    if (!status && (status.error().code == 401 || status.error().code == 403)) return std::unexpected(status.error());
    Finding now = !status              ? Finding{pending, status.error().text}
                  : state == "RUNNING" ? judge_running(*status, before)
                                       : judge_halted(*status, state);
    if (now.kind != last.kind || now.steady != last.steady) steady_until = io::deadline_after(now.steady);
    last = std::move(now);
    if (last.kind == reached && io::has_passed(steady_until)) return last.text;
    if (last.kind == failed && io::has_passed(steady_until)) return failure(last.text);
    if (!io::wait_to_retry(retry)) return failure(fmt::format("after {} s, {}", time_limit.count(), last.text));
  }
}

}  // namespace highwater::services
