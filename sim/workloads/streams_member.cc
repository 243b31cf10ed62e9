// Members of a streams group without the processing. A task is a partition whose topic is its subtopology.
#include <fmt/core.h>

#include <algorithm>
#include <iterator>

#include "client/admin/streams_groups.h"
#include "client/cluster/coordinator.h"
#include "common/protocol/messages/streams_group_heartbeat_request.h"
#include "common/protocol/messages/streams_group_heartbeat_response.h"
#include "workloads/admin_client.h"
#include "workloads/share_and_streams.h"

namespace highwater::sim {
namespace {

using Tasks = client::GroupPartitions;
using StreamsHeartbeat = messages::StreamsGroupHeartbeatRequest;

constexpr const char* application = "app";

// Subtopology 0 reads the writers' topics and repartitions them; 1 keeps a store, so its tasks have standbys.
void fill_topology(StreamsHeartbeat& request, const std::vector<Place>& places) {
  auto& subtopologies = request.topology.emplace().subtopologies;
  subtopologies.resize(2);
  subtopologies[0].subtopology_id = "0";
  for (const Place& place : places)
    if (place.partition == 0) subtopologies[0].source_topics.emplace_back(place.topic);
  subtopologies[0].repartition_sink_topics.emplace_back("app-keys-repartition");
  subtopologies[1].subtopology_id = "1";
  subtopologies[1].repartition_source_topics.emplace_back().name = "app-keys-repartition";
  subtopologies[1].state_changelog_topics.emplace_back().name = "app-counts-changelog";
}

Tasks all_tasks(const std::vector<Place>& places) {
  Tasks tasks;
  for (const Place& place : places) tasks.insert({{"0", place.partition}, {"1", place.partition}});
  return tasks;
}

void fill_tasks(auto& list, const Tasks& tasks) {
  list.emplace();
  for (const auto& [subtopology, index] : tasks) {
    if (list->empty() || list->back().subtopology_id.view() != subtopology)
      list->emplace_back().subtopology_id = subtopology;
    list->back().partitions.push_back(index);
  }
}

Tasks read_tasks(const auto& list) {
  Tasks tasks;
  for (const auto& entry : list)
    for (const std::int32_t index : entry.partitions) tasks.insert({entry.subtopology_id.str(), index});
  return tasks;
}

Tasks without_tasks(const Tasks& tasks, const Tasks& others) {
  Tasks rest;
  std::ranges::set_difference(tasks, others, std::inserter(rest, rest.end()));
  return rest;
}

class StreamsMember : public io::sim::Program {
 public:
  StreamsMember(io::sim::Process& process, Workload& workload, Random random)
      : number_(workload.streaming.members++), client_(process, workload, random) {
    client_.tasks().spawn(run());
  }

 private:
  Streaming& streaming() { return client_.workload().streaming; }

  io::Task<void> run() {
    co_await client_.pause(0, 3'000);
    for (int life = 0; !streaming().is_finished; ++life) {
      id_ = fmt::format("s{}.{}", number_, life);
      co_await live();
      co_await client_.pause(10, 2'000);
    }
    client_.finished();
  }

  io::Task<void> live() {
    client::Coordinator coordinator(client_.cluster(), client::CoordinatedKey::group, application);
    epoch_ = 0;
    may_have_missed_ = false;
    const Instant end = client_.now() + Duration::from_ms(client_.random().between(1'000, 15'000));
    // An assignment is sent once, so a member that may have missed one starts over for the final check.
    while (!streaming().is_finished && (client_.writing() ? client_.now() < end : !may_have_missed_)) {
      const Duration interval = co_await heartbeat(coordinator);
      const bool stalls = client_.writing() && client_.random().below(40) == 0;
      const std::int64_t longest_ms = stalls ? 2 * streaming().session.ms() : interval.ms();
      co_await client_.pause(interval.ms() / 2, longest_ms);
    }
    const bool leaves = client_.random().below(2) == 0;
    streaming().history.holds(application, id_, {});
    if (leaves) own({});
    active_.clear();
    standby_.clear();
    if (!leaves) co_return;
    epoch_ = -1;
    co_await heartbeat(coordinator);
  }

  StreamsHeartbeat make_request() {
    StreamsHeartbeat request;
    request.group_id = application;
    request.member_id = id_;
    request.member_epoch = epoch_;
    fill_tasks(request.active_tasks, active_);
    fill_tasks(request.standby_tasks, standby_);
    request.warmup_tasks.emplace();
    if (epoch_ != 0) return request;
    request.rebalance_timeout_ms = 300'000;
    request.process_id = wire::Text(fmt::format("process{}", number_ / 2));  // two threads each
    request.client_tags.emplace();
    fill_topology(request, client_.workload().places);
    return request;
  }

  // Returns the time until the next one.
  io::Task<Duration> heartbeat(client::Coordinator& coordinator) {
    constexpr Duration backoff = Duration::from_ms(100);
    const Instant begin = client_.now();
    const link::CallOptions options;
    const auto response = co_await coordinator.ask<messages::StreamsGroupHeartbeatResponse>(make_request(), options);
    const api::ErrorCode code =
        response ? api::error_from_wire(response->value.error_code) : client::code_of(response.error());
    coordinator.heard(code);
    if (epoch_ < 0) co_return backoff;
    if (code == api::ErrorCode::unknown_member_id || code == api::ErrorCode::fenced_member_epoch ||
        code == api::ErrorCode::group_id_not_found) {
      own({});
      standby_.clear();
      epoch_ = 0;
    } else if (code != api::ErrorCode::none) {
      may_have_missed_ = true;
      if (response && !client::is_retriable(client::classify(code)))
        client_.check(fmt::format("a heartbeat failed with {}", api::error_name(code)), Checker::groups);
    }
    if (code != api::ErrorCode::none) co_return backoff;
    apply(response->value, begin);
    co_return Duration::from_ms(response->value.heartbeat_interval_ms);
  }

  void apply(const messages::StreamsGroupHeartbeatResponse& response, Instant begin) {
    client_.workload().history->count_acknowledged();
    epoch_ = response.member_epoch;
    if (response.active_tasks) own(read_tasks(*response.active_tasks));
    if (response.standby_tasks) standby_ = read_tasks(*response.standby_tasks);
    if (without_tasks(active_, standby_) != active_)
      client_.check(fmt::format("{} has a task both as active and as standby", id_), Checker::groups);
    client_.check(streaming().history.confirmed(application, id_, active_, client_.now(), begin + streaming().session),
                  Checker::groups);
  }

  void own(Tasks tasks) {
    streaming().history.released(application, id_, without_tasks(active_, tasks), client_.now());
    streaming().history.holds(application, id_, tasks);
    active_ = std::move(tasks);
  }

  std::uint64_t number_;
  std::string id_;
  std::int32_t epoch_ = 0;
  bool may_have_missed_ = false;
  Tasks active_;
  Tasks standby_;
  AdminClient client_;  // last: its frames use all of the above
};

class StreamsObserver : public io::sim::Program {
 public:
  StreamsObserver(io::sim::Process& process, Workload& workload, Random random) : client_(process, workload, random) {
    client_.tasks().spawn(run());
  }

 private:
  io::Task<void> run() {
    while (client_.writing()) co_await client_.between_attempts();
    std::optional<std::string> missing = "nothing was checked";
    for (int attempt = 0; attempt < final_attempts_max && missing; ++attempt) {
      co_await client_.between_attempts();
      missing = co_await unsettled();
    }
    if (missing) client_.check("in a healed cluster: " + *missing, Checker::groups);
    client_.workload().streaming.is_finished = true;
    client_.finished();
  }

  io::Task<std::optional<std::string>> unsettled() {
    const Workload& workload = client_.workload();
    const std::string id = application;
    const auto group = co_await client::admin::describe_streams_group(client_.admin(), id);
    if (!group) co_return "the streams group cannot be described";
    if (group->state != "Stable" || group->members.size() != workload.streaming.members)
      co_return fmt::format("the streams group is {} with {} members", group->state, group->members.size());
    co_return workload.streaming.history.unsettled(application, all_tasks(workload.places));
  }

  AdminClient client_;
};

}  // namespace

std::unique_ptr<io::sim::Program> make_streams_member(io::sim::Process& process, Workload& workload, Random random) {
  return std::make_unique<StreamsMember>(process, workload, random);
}

std::unique_ptr<io::sim::Program> make_streams_observer(io::sim::Process& process, Workload& workload, Random random) {
  return std::make_unique<StreamsObserver>(process, workload, random);
}

void draw_streams_settings(Workload& workload, configs::ConfigMap& changes, Random& draws) {
  const std::int64_t session_ms = draws.between(1'500, 6'000);
  workload.streaming.session = Duration::from_ms(session_ms);
  changes["group.streams.min.session.timeout.ms"] = "1000";
  changes["group.streams.session.timeout.ms"] = std::to_string(session_ms);
  changes["group.streams.min.heartbeat.interval.ms"] = "100";
  changes["group.streams.heartbeat.interval.ms"] = std::to_string(session_ms / draws.between(5, 12));
  changes["group.streams.initial.rebalance.delay.ms"] = std::to_string(draws.below(2) * draws.below(2'000));
  changes["group.streams.assignment.interval.ms"] = std::to_string(draws.below(2) * draws.below(1'000));
  changes["group.streams.num.standby.replicas"] = std::to_string(draws.below(3));
  changes["offsets.topic.num.partitions"] = std::to_string(draws.between(1, 3));
}

}  // namespace highwater::sim
