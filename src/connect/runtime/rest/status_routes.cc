// Shows the state of connectors and tasks, and pauses, resumes, stops and restarts them.
#include <fmt/core.h>

#include <algorithm>

#include "common/foundation/base/try.h"
#include "common/foundation/base/whole_number.h"
#include "connect/runtime/cluster/server_check.h"
#include "connect/runtime/config/capture_advice.h"
#include "connect/runtime/config/capture_mode.h"
#include "connect/runtime/rest/api.h"
#include "service/host/work_problem.h"

namespace highwater::connect {
namespace {

using http::Request;

constexpr std::int64_t stalled_retry_ms = 60'000;

JobStatus status_of(const Api& api, const JobId& id) {
  if (auto local = api.worker().jobs().status(id)) return std::move(*local);
  // A record of this worker is outdated, for example while Kafka is down.
  const JobStatus unassigned{.worker = api.environment().worker.id};
  const JobStatus stored = api.environment().statuses.find(id).value_or(unassigned);
  return stored.worker == unassigned.worker ? unassigned : stored;
}

Json to_json(const JobId& id, const JobStatus& status) {
  Json json = id.is_task() ? Json::object({{"id", id.task}}) : Json::object();
  json.add("state", state_name(status.state));
  json.add("worker_id", status.worker);
  if (!status.trace.empty()) json.add("trace", status.trace);
  json.add("version", status.version.empty() ? Json() : Json(status.version));
  status.add_progress_to(json);
  return json;
}

Json gap_problem(const std::string& word, const Properties& config, const Json& status) {
  const Json* first = nullptr;
  std::int64_t count = 0;
  for (const Json& task : status["tasks"].items()) {
    if (first == nullptr && task["gaps"].size() > 0) first = &task["gaps"].at(0);
    count += static_cast<std::int64_t>(task["gaps"].size()) + task["unlisted_gaps"].as_int().value_or(0);
  }
  if (first == nullptr) return {};
  return services::work_problem(
      "incomplete",
      fmt::format("It lists {} in {}: {}", count == 1 ? "a gap" : fmt::format("{} gaps, the first", count),
                  (*first)["table"].text(), (*first)["reason"].text()),
      status["type"].text() == "sink"
          ? fmt::format("Repair the target table with: highwater connector verify {} --repair", word)
          : "If SQL reads the table, only a new snapshot corrects its views: unless the gap names another remedy, set "
            "highwater.copy=true, then stop the connector, reset its offsets and resume it. Otherwise, repair the "
            "tables of each sink with: highwater connector verify SINK --repair. If no sink copies the table and SQL "
            "does not read it, send the signal 'close-gaps' to clear this status. To do so, " +
                how_to_close_gaps(config, (*first)["table"].text()));
}

// A task that has stopped at a gap is failed and retrying. A restart would not help it.
std::string remedy_of_failure(const std::string& word, const Json& job) {
  const std::string repair = fmt::format("highwater connector verify {} --repair", word);
  const bool needs_repair = job["trace"].text().contains(repair);
  if (job["retrying"] == true)
    return needs_repair ? "Remove the cause if it remains, then close the gap with: " + repair
                        : "Close or accept the gap as its description says";
  return "Remove the cause, then run: highwater connector restart " + word;
}

// Null if there is none. `status` has the connector and its tasks.
Json problem_of(const std::string& name, const ConnectorState& state, const Json& status) {
  if (!state.pause_cause.empty())
    return services::held_problem(state.pause_cause, state.owner.grants, "connector", name);
  if (const std::string& phase = status["migration"].text();
      !phase.empty() && phase != "preparing" && phase != "moved" && state.target == TargetState::stopped)
    return services::work_problem(
        "stalled", "Its migration is unfinished, so it may be stopped on both clusters",
        "If the command `connector migrate` is no longer running, repeat it to finish the migration");
  std::vector<const Json*> jobs{&status["connector"]};
  for (const Json& task : status["tasks"].items()) jobs.push_back(&task);
  const std::string word = services::name_in_command(name);
  for (const Json* job : jobs)
    if ((*job)["state"].text() == state_name(JobState::failed))
      return services::work_problem("failed", (*job)["trace"].text(), remedy_of_failure(word, *job));
  for (const Json* job : jobs) {
    const auto since_ms = (*job)["retrying_since_ms"].as_int();
    // A task that waits for one of its topics may still deliver the others.
    const std::int64_t idle_ms =
        wall_clock_ms() - std::max(since_ms.value_or(0), (*job)["last_progress_ms"].as_int().value_or(0));
    if (since_ms && idle_ms >= stalled_retry_ms && (*job)["state"].text() == state_name(JobState::running))
      return services::work_problem(
          "stalled", (*job)["last_error"].text(),
          "Remove the cause, or stop or delete the connector. See: highwater connector show " + word);
  }
  for (const Json* job : jobs)
    if ((*job)["retrying"] == true && (*job)["state"].text() == state_name(JobState::running))
      return services::work_problem("retrying", (*job)["last_error"].text(),
                                    "It continues when the cause is resolved. See: highwater connector show " + word);
  return gap_problem(word, state.config, status);
}

// Apache words the 404 differently for different routes.
ApiResult<ConnectorPtr> find_connector(const Api& api, const Request& request, const std::string& message) {
  const auto state = api.connector(request);
  return state ? state : api_error(404, message);
}

ApiResult<JobId> parse_task(const Request& request) {
  const auto index = whole_number<int>(request.parameter("task"));
  if (index.value_or(-1) < 0) return api_error(404, "HTTP 404 Not Found");
  return JobId{request.parameter("connector"), *index};
}

Reply get_status(Api& api, const Request& request) {
  const std::string& name = request.parameter("connector");
  HW_ASSIGN(const ConnectorPtr state, find_connector(api, request, "No status found for connector " + name));
  return ok(connector_status(api, name, *state));
}

Reply get_task_status(Api& api, const Request& request) {
  HW_ASSIGN(const JobId id, parse_task(request));
  const auto state = api.connector(request);
  if (!state || std::cmp_greater_equal(id.task, (*state)->tasks.size()))
    return api_error(404, "No status found for task " + id.text());
  return ok(to_json(id, status_of(api, id)));
}

template <TargetState target>
Reply set_target(Api& api, const Request& request) {
  const std::string& name = request.parameter("connector");
  if (const ConnectorPtr state = api.connector(request).value_or(nullptr); state && target == TargetState::started) {
    HW_ASSIGN(const std::string loss, api.owners().find_loss(*state));
    if (!loss.empty())
      return api_error(
          403,
          loss + " The connector resumes when its owner has the rights, or when it is handed over to another owner.");
    if (state->target == TargetState::stopped) HW_TRY(admit_new_state());  // it has no tasks
  }
  const auto changed = api.worker().writer().set_target(name, target);
  if (changed) return no_body(target == TargetState::stopped ? 204 : 202);
  return changed.error().status == 404 ? api_error(404, "Unknown connector " + name) : std::unexpected(changed.error());
}

Reply restart_connector(Api& api, const Request& request) {
  const std::string& name = request.parameter("connector");
  HW_ASSIGN(const auto state, find_connector(api, request, "Unknown connector: " + name));
  const RestartRequest restart{request.query_flag("includeTasks"), request.query_flag("onlyFailed")};
  Json plan = connector_status(api, name, *state);
  const auto mark = [&](Json& status) {
    if (restart.only_failed && status["state"].text() != state_name(JobState::failed)) return;
    status.set("state", state_name(JobState::restarting));
  };
  mark(*plan.find("connector"));
  for (Json& task : plan.find("tasks")->items())
    if (restart.includes_tasks) mark(task);
  HW_TRY(api.worker().writer().request_restart(name, restart));
  return restart == RestartRequest{} ? no_body(204) : ok(plan, 202);
}

// Empty if the task runs nowhere.
std::string url_of_worker(const Api& api, const JobId& id, const ClusterView& view) {
  if (view.jobs.contains(id)) return api.environment().worker.url;
  const std::string worker = status_of(api, id).worker;
  return worker != api.environment().worker.id && view.workers.contains(worker) ? view.workers.at(worker) : "";
}

Reply get_report(Api& api, const Request& request) {
  HW_TRY(api.connector(request));
  const JobId id{request.parameter("connector"), 0};
  const auto here = [&]() -> Reply {
    const auto reports = api.worker().jobs().reports();
    if (const auto found = reports.find(id); found != reports.end()) return ok(found->second->describe());
    return api_error(
        404, fmt::format("Connector {} has no report from a running task; see the connector's status", id.connector));
  };
  if (api.worker().jobs().status(id)) return here();
  const auto owner = [&](const ClusterView& view) {
    const std::string url = url_of_worker(api, id, view);
    return url.empty() ? api.environment().worker.url : url;
  };
  return api.run_at(request, owner, here);
}

Reply restart_task(Api& api, const Request& request) {
  HW_ASSIGN(const auto id, parse_task(request));
  HW_ASSIGN(const auto state, find_connector(api, request, "Unknown connector: " + id.connector));
  if (std::cmp_greater_equal(id.task, state->tasks.size())) return api_error(404, "Unknown task: " + id.text());
  const auto owner = [&](const ClusterView& view) { return url_of_worker(api, id, view); };
  return api.run_at(request, owner, [&]() -> Reply {
    HW_TRY(api.worker().restart_task(id));
    return no_body(204);
  });
}

Reply get_topics(Api& api, const Request& request) {
  if (!api.environment().worker.tracks_topics) return api_error(403, "Topic tracking is disabled.");
  const std::string& name = request.parameter("connector");
  const Json topics = json_array(api.environment().statuses.topics(name));
  return ok(Json::object({{name, Json::object({{"topics", topics}})}}));
}

Reply reset_topics(Api& api, const Request& request) {
  if (!api.environment().worker.tracks_topics) return api_error(403, "Topic tracking is disabled.");
  if (!api.environment().worker.allows_topic_reset) return api_error(403, "Topic tracking reset is disabled.");
  const auto reset = api.environment().statuses.reset_topics(request.parameter("connector"));
  return reset ? no_body(202) : api_error(500, reset.error().text);
}

}  // namespace

Json connector_status(const Api& api, const std::string& name, const ConnectorState& state) {
  Json tasks = Json::array();
  for (JobId id{name, 0}; std::cmp_less(id.task, state.tasks.size()); ++id.task)
    tasks.push(to_json(id, status_of(api, id)));
  // A removed task keeps its status until it has stopped.
  for (const auto& [id, status] : api.environment().statuses.of_connector(name))
    if (std::cmp_greater_equal(id.task, state.tasks.size())) tasks.push(to_json(id, status));
  JobStatus own = status_of(api, {name});
  if (own.trace.empty()) own.trace = state.pause_cause;
  Json status = Json::object(
      {{"name", name}, {"connector", to_json({name}, own)}, {"tasks", tasks}, {"type", connector_type(state)}});
  if (!state.owner.principal.empty()) status.add("owner", state.owner.principal);
  if (const auto mode = capture_mode(state.config)) status.add("capture", mode->to_json());
  if (owner_has_left(state)) status.add("orphaned", true);
  if (!state.kept.all.empty()) status.add("kept_settings", json_object(kept_settings(state.config, state.kept)));
  if (const std::string phase = migration_phase(api, name); !phase.empty()) status.add("migration", phase);
  if (const std::string note = deletion_note(api.environment(), name, state.config); !note.empty())
    status.add("deletion_note", note);
  if (Json problem = problem_of(name, state, status); !problem.is_null()) status.add("problem", std::move(problem));
  return status;
}

void add_status_routes(Api& api) {
  api.add("GET", "/connectors/{connector}/status", RouteKind::read, get_status);
  api.add("GET", "/connectors/{connector}/tasks/{task}/status", RouteKind::read, get_task_status);
  api.add("GET", "/connectors/{connector}/report", RouteKind::read, get_report);
  api.add("PUT", "/connectors/{connector}/pause", RouteKind::leader, set_target<TargetState::paused>);
  api.add("PUT", "/connectors/{connector}/resume", RouteKind::leader, set_target<TargetState::started>);
  api.add("PUT", "/connectors/{connector}/stop", RouteKind::leader, set_target<TargetState::stopped>);
  api.add("POST", "/connectors/{connector}/restart", RouteKind::leader, restart_connector,
          {"includeTasks:bool onlyFailed:bool"});
  api.add("POST", "/connectors/{connector}/tasks/{task}/restart", RouteKind::change, restart_task);
  api.add("GET", "/connectors/{connector}/topics", RouteKind::read, get_topics);
  api.add("PUT", "/connectors/{connector}/topics/reset", RouteKind::change, reset_topics);
}

}  // namespace highwater::connect
