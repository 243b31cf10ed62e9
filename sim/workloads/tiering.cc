#include "workloads/tiering.h"

#include <fmt/core.h>

#include <algorithm>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "checkers/remote_segments.h"
#include "client/admin/replicas.h"
#include "client/consumer/fetcher.h"
#include "common/io/sim/object_store.h"
#include "common/protocol/api/internal_topics.h"
#include "faults/store_faults.h"
#include "workloads/admin_client.h"
#include "workloads/reading.h"

namespace highwater::sim {

namespace {

constexpr const char* remote_metadata_topic = "__remote_log_metadata";

class Reassigner : public io::sim::Program {
 public:
  Reassigner(io::sim::Process& process, Workload& workload, Random random) : client_(process, workload, random) {
    client_.tasks().spawn(run());
  }

 private:
  io::Task<void> run() {
    while (client_.writing()) {
      co_await client_.pause(500, 3'000);
      co_await move_one();
    }
    bool is_at_rest = false;
    for (int attempt = 0; attempt < final_attempts_max && !is_at_rest; ++attempt) {
      co_await client_.between_attempts();
      const auto running = co_await client::admin::list_reassignments(client_.admin());
      if (!running) client_.after(client::Certainty::unknown);
      is_at_rest = running && running->empty();
    }
    if (!is_at_rest) client_.check("in a healed world a reassignment does not end", Checker::answered);
    client_.finished();
  }

  io::Task<void> move_one() {
    const std::optional<client::admin::Partitions> all;
    const auto elected = co_await client::admin::elect_leaders(client_.admin(), preferred, all);
    if (!elected) co_return client_.after(client::Certainty::unknown);
    const Workload& workload = client_.workload();
    std::vector<Place> places = workload.places;
    places.insert(places.end(), workload.transacted.begin(), workload.transacted.end());
    if (client_.expects_no_errors()) co_await add_coordinator_partitions(places);
    const Place place = places[client_.random().below(places.size())];
    client::admin::Replicas replicas;
    for (const auto& [broker, address] : client_.cluster().brokers()) {
      const auto at = static_cast<std::ptrdiff_t>(client_.random().below(replicas.size() + 1));
      replicas.insert(replicas.begin() + at, broker);
    }
    if (std::cmp_less(replicas.size(), workload.replication)) co_return;
    replicas.resize(static_cast<std::size_t>(workload.replication));
    const client::admin::ReplicaTargets targets{{{place.topic, place.partition}, replicas}};
    co_await client::admin::alter_reassignments(client_.admin(), targets);
  }

  io::Task<void> add_coordinator_partitions(std::vector<Place>& places) {
    const auto metadata = co_await client::admin::fetch_metadata(client_.admin(), std::nullopt);
    if (!metadata) co_return;
    for (const auto& [name, topic] : metadata->topics) {
      if (!topic || !api::is_internal_topic(name)) continue;
      for (const auto& partition : topic->partitions) places.push_back({name, partition.index});
    }
  }

  static constexpr auto preferred = client::admin::ElectionType::preferred;
  AdminClient client_;
};

class StoreAuditor : public io::sim::Program {
 public:
  StoreAuditor(io::sim::Process& process, Workload& workload, Random random) : client_(process, workload, random) {
    client_.tasks().spawn(run());
  }

 private:
  io::Task<void> run() {
    std::optional<std::string> wrong;
    for (int attempt = 0; attempt < final_attempts_max; ++attempt) {
      wrong = co_await compare();
      if (!wrong.has_value()) break;
      co_await client_.between_attempts();
    }
    client_.check(wrong, Checker::remote);
    client_.finished();
  }

  io::Task<std::optional<std::string>> compare() {
    const auto metadata = co_await client::admin::fetch_metadata(client_.admin(), std::nullopt);
    if (!metadata) co_return "no broker lists the topics";
    std::set<Uuid> topics;
    for (const auto& [name, topic] : metadata->topics) {
      if (!topic) co_return "no broker describes " + name;
      topics.insert(topic->id);
      if (name != remote_metadata_topic) continue;
      for (const client::admin::PartitionDescription& partition : topic->partitions) {
        const bool is_read = co_await read_to_end(partition.index);
        if (!is_read) co_return fmt::format("{}-{} cannot be read", name, partition.index);
      }
    }
    std::set<std::string> objects;
    const StoreFaults& faults = *client_.workload().store_faults;
    for (const auto& [key, bytes] : client_.workload().bucket->objects()) {
      const bool is_disputed = faults.disputed_folders().contains(key.substr(0, key.rfind('/') + 1));
      const auto is_of = [&key](const Uuid& topic) { return key.contains(topic.to_text()); };
      if (key.starts_with("highwater/")) continue;  // no segment
      if (!is_disputed || std::ranges::any_of(topics, is_of)) objects.insert(key);
    }
    co_return segments_.difference(topics, std::move(objects), faults.lost_objects());
  }

  io::Task<bool> read_to_end(std::int32_t partition) {
    const std::string topic = remote_metadata_topic;
    client::Fetcher consumer(client_.cluster(), {.wait_ms_max = 50});
    const auto end = co_await consumer.offset_for(topic, partition, client::latest_timestamp);
    if (!end.has_value()) co_return false;
    Offset& next = positions_[partition];
    consumer.assign(topic, partition, next);
    while (next < *end) {
      const client::FetchResult result = co_await consumer.poll();
      if (result.fetched.empty()) co_return false;
      for (const auto& fetched : result.fetched) {
        for (const ReadRecord& record : records_of(client_.workload(), fetched)) {
          if (!segments_.apply(record.value))
            client_.check(fmt::format("{}-{} offset {} is malformed", topic, partition, record.offset),
                          Checker::remote);
        }
      }
      next = consumer.position(topic, partition);
    }
    co_return true;
  }

  RemoteSegments segments_;
  std::map<std::int32_t, Offset> positions_;  // by partition of the metadata topic
  AdminClient client_;                        // last: its frames use all of the above
};

}  // namespace

void draw_tiering_settings(const Workload& workload, configs::ConfigMap& changes, Random& draws) {
  const auto draw = [&](const std::string& key, std::int64_t low, std::int64_t high) {
    changes.try_emplace(key, fmt::format("{}", draws.between(low, high)));
  };
  const std::string metadata = "rlmm.config.remote.log.metadata.topic.";
  changes["highwater.remote.storage.url"] = "file:///bucket";
  changes.try_emplace("rsm.config.compression.enabled", draws.below(4) == 0 ? "true" : "false");
  draw("rsm.config.chunk.size", 500, 20'000);
  draw("rsm.config.fetch.chunk.cache.size", 20'000, 200'000);
  draw(metadata + "num.partitions", 1, 3);
  draw(metadata + "replication.factor", workload.replication, workload.replication);
  draw(metadata + "min.isr", 1, std::min<std::int64_t>(workload.replication, 2));
  changes["rsm.config.storage.s3.api.call.timeout"] = fmt::format("{}", store_timeout.ms());
  draw("remote.log.manager.task.interval.ms", 100, 2'000);
  draw("remote.log.manager.task.retry.backoff.max.ms", 500, 3'000);
  draw("log.retention.check.interval.ms", 100, 2'000);
  draw("log.initial.task.delay.ms", 0, 500);
  changes["follower.fetch.last.tiered.offset.enable"] = draws.below(2) == 0 ? "true" : "false";
}

void make_tiered(const Scenario& scenario, client::admin::NewTopic& topic, Random& draws) {
  const auto has = [&topic](std::string_view key) {
    return std::ranges::any_of(topic.configs, [key](const auto& config) { return config.first == key; });
  };
  if (scenario.tiered.high == 0 || has("cleanup.policy")) return;
  topic.configs.emplace_back("remote.storage.enable", "true");
  // Retention by time also rolls the active segment, so the whole log becomes remote.
  const bool has_local_retention = has("local.retention.bytes");
  if (!has_local_retention && draws.below(3) == 0) {
    topic.configs.emplace_back("local.retention.ms", fmt::format("{}", draws.between(1'000, 4'000)));
  } else if (!has_local_retention) {
    topic.configs.emplace_back("local.retention.bytes", "1");
  }
  if (!has("internal.segment.bytes") && scenario.segment_bytes.high > 0)
    topic.configs.emplace_back("internal.segment.bytes", fmt::format("{}", scenario.segment_bytes.draw(draws)));
}

std::unique_ptr<io::sim::Program> make_reassigner(io::sim::Process& process, Workload& workload, Random random) {
  return std::make_unique<Reassigner>(process, workload, random);
}

std::unique_ptr<io::sim::Program> make_store_auditor(io::sim::Process& process, Workload& workload, Random random) {
  return std::make_unique<StoreAuditor>(process, workload, random);
}

}  // namespace highwater::sim
