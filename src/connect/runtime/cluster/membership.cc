#include "connect/runtime/cluster/membership.h"

#include <fmt/core.h>

#include <algorithm>
#include <condition_variable>
#include <mutex>
#include <optional>

#include "common/protocol/api/error_code.h"
#include "connect/api/clocks.h"
#include "connect/runtime/cluster/assignor.h"

namespace highwater::connect {
namespace {

using ViewPtr = std::shared_ptr<const ClusterView>;

// Not one of Apache's names: a mixed group would assign Java plugins to workers that cannot run them.
constexpr const char* protocol_name = "highwater-1";

Json jobs_to_json(const Jobs& jobs) {
  return json_array(jobs, [&](const JobId& job) { return Json::array({job.connector, job.task}); });
}

Jobs jobs_from_json(const Json& json) {
  Jobs jobs;
  for (const Json& job : json.items())
    jobs.insert({job.at(0).text(), static_cast<int>(job.at(1).as_int().value_or(JobId::no_task))});
  return jobs;
}

class GroupMembership final : public Membership {
 public:
  GroupMembership(const WorkerConfig& config, const kafka::Runtime& runtime, const ConfigStore& configs, Logger log)
      : config_(config),
        runtime_(runtime),
        configs_(configs),
        log_(std::move(log)),
        assignor_(config.rebalance_delay_ms) {}

  Result<void> open() {
    auto member = kafka::GroupMember::open(
        config_.member,
        {.type = "connect",
         .names = {protocol_name},
         .metadata = [this](const std::string&) { return metadata(); },
         .assign = [this](const std::string&, const auto& members) { return assign(members); }},
        runtime_);
    if (!member) return failure(member.error().text);
    const std::lock_guard lock(member_mutex_);
    member_ = std::move(*member);
    return {};
  }

  Result<ViewPtr> poll(kafka::Milliseconds limit, const ConfiguredJobs& configured, const Jobs& stopping) override {
    {
      const std::lock_guard lock(mutex_);
      stopping_ = stopping;
    }
    // A member does not recover from some errors.
    if (has_failed_)
      if (const auto opened = open(); !opened) return std::unexpected(opened.error());
    if (needs_rebalance(configured)) member_->request_rebalance();
    const auto event = member_->poll(limit);
    has_failed_ = !event;
    const std::lock_guard lock(mutex_);
    if (!event) {
      view_ = std::make_shared<ClusterView>();
      if (event.error().code != api::wire_code(api::ErrorCode::inconsistent_group_protocol))
        return failure(event.error().text);
      return failure(fmt::format(
          "The group {} has members that are not Highwater workers; stop them or change group.id", config_.group));
    }
    if (event->kind == kafka::GroupEvent::Kind::rebalancing) is_rebalancing_ = true;
    if (event->kind == kafka::GroupEvent::Kind::assigned) accept(*event);
    if (event->kind == kafka::GroupEvent::Kind::lost) {
      log_.warn("Lost contact with the group {}; stopping all tasks until this worker has rejoined", config_.group);
      view_ = std::make_shared<ClusterView>();
    }
    return view_;
  }

  void wake() override {
    const std::lock_guard lock(member_mutex_);
    member_->wakeup();
  }

  void leave() override { static_cast<void>(member_->close()); }

 private:
  bool needs_rebalance(const ConfiguredJobs& configured) {
    const std::lock_guard lock(mutex_);
    if (is_rebalancing_) return false;
    is_rebalancing_ = std::ranges::any_of(
        released_, [&](const JobId& job) { return configured.jobs.contains(job) && !stopping_.contains(job); });
    if (is_rebalancing_ || !view_->is_leader) return is_rebalancing_;
    const bool is_newer = configured.offset > assigned_offset_;
    assigned_offset_ = std::max(assigned_offset_, configured.offset);
    is_rebalancing_ =
        is_newer ? assignor_.needs_rebalance(configured.jobs, monotonic_ms()) : assignor_.is_overdue(monotonic_ms());
    return is_rebalancing_;
  }

  void accept(const kafka::GroupEvent& event) {
    const Json json = Json::parse(event.assignment).value_or(Json());
    auto view = std::make_shared<ClusterView>(event.generation, event.member == event.leader);
    view->leader_url = json["leader"].text();
    for (const auto& [id, url] : json["workers"].members()) view->workers[id] = url.text();
    view->jobs = jobs_from_json(json["jobs"]);
    if (!view->is_leader) assignor_ = Assignor(config_.rebalance_delay_ms);
    view->waiting = assignor_.waiting();
    released_ = std::exchange(reported_, {});
    std::erase_if(released_, [&](const JobId& job) { return view->jobs.contains(job); });
    is_rebalancing_ = false;
    log_.info("Joined the group {} in generation {} as {} of {} workers, with {} connectors and tasks", config_.group,
              event.generation, view->is_leader ? "the leader" : "one", view->workers.size(), view->jobs.size());
    view_ = std::move(view);
  }

  // The generation makes the bytes differ, so that rejoining always starts a rebalance.
  std::string metadata() {
    const std::lock_guard lock(mutex_);
    reported_ = view_->jobs;
    reported_.insert(stopping_.begin(), stopping_.end());
    return Json::object({{"id", config_.id},
                         {"url", config_.url},
                         {"generation", view_->generation},
                         {"jobs", jobs_to_json(reported_)}})
        .dump();
  }

  kafka::GroupProtocol::Assignments assign(const std::vector<kafka::GroupProtocol::Member>& members) {
    Placement running;
    Json workers = Json::object();
    for (const auto& member : members) {
      const Json json = Json::parse(member.metadata).value_or(Json());
      running[member.id] = jobs_from_json(json["jobs"]);
      if (workers.contains(json["id"].text()))
        log_.error("Several workers have the address {}; give each its own listeners or rest.advertised.host.name",
                   json["id"].text());
      workers.set(json["id"].text(), json["url"]);
    }
    const ConfigStore::Snapshot snapshot = configs_.snapshot();
    const Jobs configured = jobs_of(snapshot.connectors);
    const std::lock_guard lock(mutex_);
    assigned_offset_ = snapshot.offset;
    kafka::GroupProtocol::Assignments assignments;
    for (const auto& [member, jobs] : assignor_.assign(configured, running, monotonic_ms()))
      assignments[member] =
          Json::object({{"leader", config_.url}, {"workers", workers}, {"jobs", jobs_to_json(jobs)}}).dump();
    if (!assignor_.waiting().empty())
      log_.warn("{} connectors and tasks wait for their worker to return, for at most scheduled.rebalance.max.delay.ms",
                assignor_.waiting().size());
    return assignments;
  }

  const WorkerConfig& config_;
  const kafka::Runtime& runtime_;
  const ConfigStore& configs_;
  Logger log_;
  std::mutex mutex_;  // the member's event loop calls metadata() and assign()
  Assignor assignor_;
  std::int64_t assigned_offset_ = -1;  // of the config topic: its jobs are assigned, or a rebalance is requested
  ViewPtr view_ = std::make_shared<ClusterView>();
  bool is_rebalancing_ = false;
  Jobs stopping_;
  Jobs reported_;  // as running here, when this worker last asked to join
  Jobs released_;  // reported and not assigned: once such a job has stopped, another rebalance finds it a worker
  bool has_failed_ = false;
  std::mutex member_mutex_;  // held to replace the member, and by other threads to use it
  std::optional<kafka::GroupMember> member_;
};

class StandaloneMembership final : public Membership {
 public:
  explicit StandaloneMembership(const WorkerConfig& config)
      : view_(std::make_shared<ClusterView>(
            ClusterView{.is_leader = true, .leader_url = config.url, .workers = {{config.id, config.url}}})) {}

  Result<ViewPtr> poll(kafka::Milliseconds limit, const ConfiguredJobs& configured, const Jobs& /*stopping*/) override {
    if (std::exchange(offset_, configured.offset) != configured.offset) {
      const auto next = std::make_shared<ClusterView>(*view_);
      next->jobs = configured.jobs;
      return view_ = next;
    }
    std::unique_lock lock(mutex_);
    woken_.wait_for(lock, limit, [this] { return std::exchange(is_woken_, false); });
    return view_;
  }

  void wake() override {
    const std::lock_guard lock(mutex_);
    is_woken_ = true;
    woken_.notify_one();
  }

 private:
  ViewPtr view_;
  std::int64_t offset_ = -1;  // of its jobs
  std::mutex mutex_;
  std::condition_variable woken_;
  bool is_woken_ = true;
};

}  // namespace

Result<std::unique_ptr<Membership>> make_group_membership(const WorkerConfig& config, const kafka::Runtime& runtime,
                                                          const ConfigStore& configs, const Logger& log) {
  auto membership = std::make_unique<GroupMembership>(config, runtime, configs, log);
  if (const auto opened = membership->open(); !opened) return std::unexpected(opened.error());
  return membership;
}

std::unique_ptr<Membership> make_standalone_membership(const WorkerConfig& config) {
  return std::make_unique<StandaloneMembership>(config);
}

}  // namespace highwater::connect
