#include "connect/migration/command/driver.h"

#include <fmt/core.h>

#include <algorithm>
#include <cstdio>
#include <functional>

#include "common/foundation/base/try.h"
#include "common/foundation/base/utf8.h"
#include "common/foundation/base/whole_number.h"
#include "common/http/url.h"
#include "common/io/linux/wait.h"
#include "connect/api/config.h"
#include "toolkit/service_client/connector_status.h"

namespace highwater::connect::migration {
namespace {

using services::Endpoint;
using std::chrono::seconds;

constexpr seconds silent_wait{3};
constexpr seconds watched_start{1};   // a task is RUNNING before it has connected
constexpr seconds task_creation{30};  // some connectors have no task

class Driver {
 public:
  Driver(const ConnectorPlan& plan, const Workers& workers, const Cluster& old_cluster, seconds timeout)
      : name_(plan.name),
        path_("/connectors/" + http::escape(plan.name)),
        migration_path_("/migrations/" + http::escape(plan.name)),
        step_body_(step_body(plan.translation, old_cluster)),
        progress_(plan.progress),
        old_(workers.old_worker),
        new_(workers.new_worker),
        old_cluster_(old_cluster),
        timeout_(timeout) {}

  Result<void> operator()(Phase phase) {
    progress_.phase = phase;
    return send(new_, "PUT", migration_path_, progress_.to_json());
  }

  Result<void> operator()(Operation operation) {
    switch (operation) {
      case Operation::create_new:
        return create();
      case Operation::prepare:
        return await_step("prepare", &old_);
      case Operation::stop_old:
        return stop_old();
      case Operation::take_over:
        HW_TRY(cancel_if_in_snapshot(old_, Phase::preparing));
        return copy_offsets("take-over", old_, new_);
      case Operation::start_new:
        HW_TRY(await_stop(old_));  // somebody may have resumed it
        return start(new_);
      case Operation::watch_new:
        return watch(new_);
      case Operation::stop_new:
        return stop(new_);
      case Operation::return_offsets:
        HW_TRY(cancel_if_in_snapshot(new_, Phase::moved));
        return copy_offsets("hand-back", new_, old_);
      case Operation::release:
        return await_step("release", nullptr);
      case Operation::delete_new:
        return remove();
      case Operation::start_old:
        return start(old_);
      case Operation::watch_old:
        return watch(old_);
    }
    return {};
  }

 private:
  static Result<void> send(const Endpoint& worker, std::string_view method, const std::string& path,
                           const Json& body = {}) {
    const auto response = call_worker(worker, method, path, body);
    if (!response) return failure(services::without_validation_route(response.error()));
    return {};
  }

  // `look` returns what is still awaited, or an empty text.
  Result<void> await(const std::function<Result<std::string>()>& look) const {
    const Instant silent_until = io::deadline_after(silent_wait);
    std::string shown;
    for (Retry retry({Duration::from_ms(20), Duration::from_seconds(2)}, io::deadline_after(timeout_));;) {
      HW_ASSIGN(const std::string awaited, look());
      if (awaited.empty()) return {};
      if (io::has_passed(silent_until) && std::exchange(shown, awaited) != awaited)
        fmt::print(stderr, "{}: waiting for {}.\n", printable(name_), printable(awaited));
      if (!io::wait_to_retry(retry)) return failure(fmt::format("Waited {} s for {}.", timeout_.count(), awaited));
    }
  }

  // Without its configuration. A missing connector has no state.
  Result<Instance> look_at(const Endpoint& worker) const {
    const auto status = call_worker(worker, "GET", path_ + "/status");
    if (!status && status.error().cause != Failure::Cause::not_found) return std::unexpected(status.error());
    return Instance{.status = status.value_or(Json())};
  }

  // Repeats a step of the new worker until it is done.
  Result<void> await_step(std::string_view step, const Endpoint* with_offsets) {
    return await([&]() -> Result<std::string> {
      Json body = step_body_;
      body.add("mark", progress_.mark);
      if (with_offsets != nullptr) {
        HW_ASSIGN(Json offsets, fetch_offsets(*with_offsets, name_));
        body.add("offsets", std::move(offsets));
      }
      HW_ASSIGN(const Json result, call_worker(new_, "POST", fmt::format("{}/{}", migration_path_, step), body));
      progress_.mark = result["mark"];
      offsets_ = result["offsets"];
      if (with_offsets != nullptr)
        for (const Json& note : result["notes"].items())
          fmt::print(stderr, "{}: {}\n", printable(name_), printable(note.text()));
      return result["awaited"].text();
    });
  }

  Result<void> create() const {
    HW_ASSIGN(const Instance present, look_at(new_));
    if (!present.state().empty()) return send(new_, "PUT", path_ + "/config", step_body_["config"]);
    return send(new_, "POST", "/connectors",
                Json::object({{"name", name_}, {"config", step_body_["config"]}, {"initial_state", "STOPPED"}}));
  }

  Result<void> remove() const {
    const auto deleted = call_worker(new_, "DELETE", path_);
    if (!deleted && deleted.error().cause != Failure::Cause::not_found) return std::unexpected(deleted.error());
    return {};
  }

  Result<void> await_stop(const Endpoint& worker) const {
    return await([&]() -> Result<std::string> {
      HW_ASSIGN(const Instance instance, look_at(worker));
      return instance.state() == "STOPPED" && !instance.is_active() ? "" : "it to stop at " + worker.url;
    });
  }

  Result<void> stop(const Endpoint& worker) {
    HW_ASSIGN(const Instance before, look_at(worker));
    for (const Json& task : before.status["tasks"].items())
      if (task["retrying"] == true) earlier_obstacles_.insert(task["last_error"].text());
    HW_TRY(send(worker, "PUT", path_ + "/stop"));
    HW_TRY(await_stop(worker));
    return await_step("idle", nullptr);
  }

  // Apache's leader deletes the status of a task that another worker is still stopping. A sink's group shows the end
  // of such a task. Of a source, nothing does but the limit after which its worker cancels it.
  Result<void> stop_old() {
    HW_TRY(stop(old_));
    HW_ASSIGN(const Instance instance, look_at(old_));
    if (old_cluster_.is_highwater() || instance.is_sink() || progress_.state == "STOPPED") return {};
    const Properties settings = old_cluster_.settings.value_or(Properties());
    const auto limit_ms = whole_number<std::int32_t>(trimmed_value(settings, "task.shutdown.graceful.timeout.ms"));
    io::wait_until(io::deadline_after(std::chrono::milliseconds(limit_ms.value_or(5000))));
    return {};
  }

  // A snapshot may have begun since the plan, or since the last commit before it.
  Result<void> cancel_if_in_snapshot(const Endpoint& worker, Phase before_stop) {
    HW_ASSIGN(const Json offsets, fetch_offsets(worker, name_));
    if (!has_unfinished_snapshot(offsets)) return {};
    HW_TRY(start(worker));
    HW_TRY((*this)(before_stop));
    return failure(fmt::format("It has begun a snapshot, so it remains {} at {}. Wait for it to finish.",
                               progress_.state, worker.url));
  }

  // Sinks share their consumer group, so theirs are usually equal.
  Result<void> copy_offsets(std::string_view step, const Endpoint& from, const Endpoint& to) {
    HW_TRY(await_step(step, &from));
    HW_ASSIGN(const Json present, fetch_offsets(to, name_));
    const Json changes = offset_changes(present, offsets_);
    if (changes.size() == 0) return {};
    HW_TRY(send(to, "PATCH", path_ + "/offsets", Json::object({{"offsets", changes}})));
    return await([&]() -> Result<std::string> {
      HW_ASSIGN(const Json stored, fetch_offsets(to, name_));
      return offset_changes(stored, offsets_).size() == 0 ? "" : "its offsets to appear at " + to.url;
    });
  }

  Result<void> start(const Endpoint& worker) const {
    if (progress_.state == "STOPPED") return {};
    HW_TRY(send(worker, "PUT", path_ + (progress_.state == "PAUSED" ? "/pause" : "/resume")));
    return await([&]() -> Result<std::string> {
      HW_ASSIGN(const Instance instance, look_at(worker));
      return instance.state() == progress_.state || instance.state() == "FAILED" ? "" : "it to start at " + worker.url;
    });
  }

  Result<void> watch(const Endpoint& worker) const {
    if (progress_.state != "RUNNING") return {};
    const Instant tasks_due = io::deadline_after(std::min(task_creation, timeout_ / 2));
    Instant steady = io::deadline_after(watched_start);
    return await([&]() -> Result<std::string> {
      HW_ASSIGN(const Instance instance, look_at(worker));
      Json jobs = instance.status["tasks"];
      const std::string tasks = "its tasks at " + worker.url;
      std::string awaited = jobs.size() == 0 && !io::has_passed(tasks_due) ? tasks : "";
      const bool has_progress = jobs.size() > 0 && std::ranges::all_of(jobs.items(), [](const Json& task) {
                                  return task["last_progress_ms"].is_number();
                                });
      jobs.push(instance.status["connector"]);
      for (const Json& job : jobs.items()) {
        const std::string& trace = job["trace"].text();
        if (job["state"] == "FAILED")
          return failure(fmt::format("It has moved to {}, but fails: {}", worker.url, services::trace_summary(trace)));
        if (job["state"] != "RUNNING") awaited = tasks;
        if (job["retrying"] == true && !earlier_obstacles_.contains(job["last_error"].text()))
          awaited = fmt::format("{}, which retry: {}", tasks, job["last_error"].text());
      }
      if (awaited.empty()) return has_progress || io::has_passed(steady) ? "" : tasks;
      steady = io::deadline_after(watched_start);
      return awaited;
    });
  }

  std::string name_, path_, migration_path_;
  Json step_body_;
  Progress progress_;
  Json offsets_;                             // as the last step of the new worker returned them
  std::set<std::string> earlier_obstacles_;  // for which its tasks waited before the move, such as a missing file
  const Endpoint& old_;
  const Endpoint& new_;
  const Cluster& old_cluster_;
  seconds timeout_;
};

}  // namespace

Result<void> carry_out(const ConnectorPlan& plan, const Workers& workers, const Cluster& old_cluster,
                       int timeout_seconds) {
  Driver driver(plan, workers, old_cluster, seconds(timeout_seconds));
  for (const Step& step : plan.steps) HW_TRY(std::visit(driver, step));
  return {};
}

}  // namespace highwater::connect::migration
