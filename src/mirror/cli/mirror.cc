#include "mirror/cli/mirror.h"

#include <fmt/core.h>

#include <algorithm>
#include <chrono>
#include <memory>
#include <utility>

#include "common/foundation/base/try.h"
#include "common/foundation/base/utf8.h"
#include "common/http/url.h"
#include "common/io/linux/linux_reactor.h"
#include "mirror/clusters/filters.h"
#include "toolkit/command/target.h"
#include "toolkit/framework/console.h"

namespace highwater::mirror_cli {
namespace {

constexpr int default_timeout_seconds = 60;
constexpr Duration stop_time_max = Duration::from_seconds(10);

// Connect's API has no way to wait for a change.
class Polling {
 public:
  static Result<Polling> begin(Duration limit) {
    HW_ASSIGN(auto reactor, io::make_linux_reactor({.file_engine = io::FileEngineKind::thread}));
    return Polling(std::move(reactor), limit);
  }

  // Pauses; false when the time is over.
  bool again() {
    reactor_->run_for(pause_);
    pause_ = std::min(pause_ + Duration::from_ms(20), Duration::from_ms(500));
    return reactor_->now() < deadline_;
  }

 private:
  Polling(std::unique_ptr<io::LinuxReactor> reactor, Duration limit)
      : reactor_(std::move(reactor)), deadline_(reactor_->now() + limit) {}

  std::unique_ptr<io::LinuxReactor> reactor_;
  Instant deadline_;
  Duration pause_ = Duration::from_ms(20);
};

std::string path_of(const std::string& name) { return "/connectors/" + http::escape(name); }

std::string new_request() { return std::to_string(std::chrono::system_clock::now().time_since_epoch().count()); }

Json to_json(const Properties& config) {
  Json object = Json::object();
  for (const auto& [key, value] : config) object.add(key, value);
  return object;
}

Result<void> outcome_of(const Result<Json>& response) {
  if (response) return {};
  return failure(services::without_validation_route(response.error()));
}

// A connector is RUNNING even if its task is not.
const Json& job_of(const Json& status) {
  const bool is_running = status["connector"]["state"].text() == "RUNNING";
  return is_running && status["tasks"].size() > 0 ? status["tasks"].at(0) : status["connector"];
}

}  // namespace

Properties properties_of(const Json& config) {
  Properties properties;
  for (const auto& [key, value] : config.members()) properties[key] = value.text();
  return properties;
}

Result<connect::Config> topic_keys(const Endpoint& worker, Properties config) {
  HW_ASSIGN(const Json definitions, worker.call("GET", fmt::format("/connector-plugins/{}/config", mirror_class)));
  for (const Json& key : definitions.items())
    if (key["name"].text() == "topics.exclude") config.emplace("topics.exclude", key["default_value"].text());
  std::vector<connect::ConfigKey> keys;
  connect::mirroring::add_topic_filter_keys(keys);
  return connect::Config(keys, config);
}

bool is_mirror(const Json& config) {
  return connect::names_class(connect::trim(config["connector.class"].text()), mirror_class, "Connector");
}

bool has_ended(const Json& reported) {
  return reported["state"].text() == "promoted" || reported["state"].text() == "failed_over";
}

Mirror::Mirror(const Endpoint& worker, std::string name) : worker_(&worker), name_(std::move(name)) {}

Result<Mirror> Mirror::open(const Endpoint& worker, std::string name) {
  Mirror mirror(worker, std::move(name));
  auto config = worker.call("GET", path_of(mirror.name_) + "/config");
  if (config && !is_mirror(*config))
    return failure(
        fmt::format("Connector '{}' is not an offset-preserving mirror; see highwater connector.", mirror.name_));
  if (config) {
    mirror.config_ = std::move(*config);
    return mirror;
  }
  if (config.error().cause != Failure::Cause::not_found) return std::unexpected(config.error());
  HW_ASSIGN(const Json connectors, worker.call("GET", "/connectors?expand=info"));
  std::set<std::string> names;
  for (const auto& [other, about] : connectors.members())
    if (is_mirror(about["info"]["config"])) names.insert(other);
  return failure(tools::unknown_name("mirror", mirror.name_, names).error().text);
}

Result<MirrorView> Mirror::view() const {
  HW_ASSIGN(const Json status, worker_->call("GET", path_of(name_) + "/status"));
  const Json& job = job_of(status);
  const std::string& state = job["state"].text();
  if (state == "FAILED") return MirrorView{{}, "failed", job["trace"].text()};
  if (state == "STOPPED") return MirrorView{{}, "stopped", ""};
  if (state == "UNASSIGNED") return MirrorView{{}, "unassigned", ""};
  auto published = worker_->call("GET", path_of(name_) + "/report");
  if (!published && published.error().cause != Failure::Cause::not_found)
    return MirrorView{{}, "unknown", published.error().text};
  MirrorView view{std::move(published).value_or(Json()), "starting", job["trace"].text()};
  if (!view.report.is_null() && !view.report["topics"].is_array())
    return failure("The worker's response is not a mirror status report.");
  if (!view.report.is_null()) view.state = view.report["state"].text();
  if (state == "PAUSED" && !has_ended(view.report)) view.state = "paused";
  if (const Json& problem = status["problem"]; problem["kind"].text() == "held")
    view.hold = problem["cause"].text() + " " + problem["remedy"].text();
  if (state != "PAUSED") view.stall = view.report["cut_off"].text();
  if (!view.stall.empty() && view.state == "mirroring") view.state = "cut_off";
  if (view.stall.empty() && status["problem"]["kind"].text() == "stalled")
    view.stall = status["problem"]["cause"].text();
  if (view.message.empty()) view.message = view.report["message"].text();
  if (view.report.is_null() && job["retrying"].as_bool() == true) view.message = job["last_error"].text();
  return view;
}

Result<Json> Mirror::report() const {
  HW_ASSIGN(MirrorView seen, view());
  if (!seen.report.is_null() && seen.state != "checking") return std::move(seen.report);
  return failure(
      fmt::format("The partitions of mirror '{0}' are unknown while its state is {1}. See highwater mirror "
                  "status {0}.",
                  name_, seen.state));
}

Result<void> Mirror::send(std::string_view method, std::string_view suffix, const Json& body) const {
  return outcome_of(worker_->call(method, path_of(name_).append(suffix), body));
}

Result<void> Mirror::create(const Properties& config, const std::string& owner) {
  Json body = Json::object({{"name", name_}, {"config", to_json(config)}});
  body.find("config")->set("mirror.request", request_ = new_request());
  if (!owner.empty()) body.add("owner", owner);
  return outcome_of(worker_->call("POST", "/connectors", body));
}

Result<void> Mirror::replace(const Properties& config, const std::string& owner) {
  return configure("PUT", to_json(config), owner);
}

Result<void> Mirror::change(Json keys) { return configure("PATCH", std::move(keys)); }

Result<void> Mirror::configure(std::string_view method, Json keys, const std::string& owner) {
  keys.set("mirror.request", request_ = new_request());
  HW_ASSIGN(const Json status, worker_->call("GET", path_of(name_) + "/status"));
  const std::string& state = job_of(status)["state"].text();
  const Result<Json> stored = worker_->call(
      method, path_of(name_) + (owner.empty() ? "/config" : "/config?owner=" + http::escape(owner)), keys);
  HW_TRY(outcome_of(stored));
  if (!owner.empty() && (*stored)["owner"].text() != owner)
    return failure("The mirror was changed, but this worker cannot set its owner. Upgrade the worker.");
  if (state == "FAILED") {
    // A status does not tell which configuration has failed, so the old one must be gone before the wait begins.
    HW_TRY(send("PUT", "/stop"));
    HW_ASSIGN(Polling polling, Polling::begin(stop_time_max));
    while (worker_->call("GET", path_of(name_) + "/status").value_or(Json())["tasks"].size() > 0)
      if (!polling.again()) break;
  }
  const bool is_halted = state == "FAILED" || state == "PAUSED" || state == "STOPPED";
  return is_halted ? send("PUT", "/resume") : Result<void>();
}

Result<std::optional<MirrorView>> Mirror::wait(const tools::Arguments& arguments,
                                               const std::function<bool(const Json&)>& is_done) const {
  return wait_for(Duration::from_seconds(arguments.integer("--timeout").value_or(default_timeout_seconds)), is_done);
}

Result<std::optional<MirrorView>> Mirror::wait_for(Duration limit,
                                                   const std::function<bool(const Json&)>& is_done) const {
  HW_ASSIGN(Polling polling, Polling::begin(limit));
  for (std::string told;;) {
    // The status of a new connector follows its configuration, and a worker may restart meanwhile.
    auto seen = view();
    const bool is_current =
        seen && !seen->report.is_null() && (request_.empty() || seen->report["request"].text() == request_);
    if (seen && (seen->has_failed() || (is_current && is_done(seen->report)))) return std::move(*seen);
    if (seen && (is_current || seen->report.is_null()) && !seen->message.empty() && seen->message != told) {
      told = seen->message;
      tools::complain("Waiting: {}\n", printable(told));
    }
    if (!polling.again()) {
      if (!seen) return std::unexpected(seen.error());
      return std::nullopt;
    }
  }
}

Result<void> Mirror::remove() const {
  HW_TRY(send("PUT", "/stop"));
  HW_TRY(send("DELETE", "/offsets"));
  return send("DELETE", "");
}

}  // namespace highwater::mirror_cli
