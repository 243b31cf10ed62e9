// Access to the cluster with one user's credentials. Thread-safe, except for ClusterEnvironment; calls block.
#pragma once

#include <highwater/runtime.h>

#include <map>
#include <memory>
#include <mutex>
#include <set>
#include <string>

#include "service/host/user.h"
#include "sql/engine/environment.h"
#include "sql/execution/insert.h"
#include "sql/runtime/partitioner_sample.h"

namespace highwater::sql {

// "CONTEXT: reason", of the kind that says whether a retry or a permission would help.
std::unexpected<Error> cluster_error(std::string_view context, const kafka::Error& error);
bool is_unknown_topic(const kafka::Error& error);
SqlResult<void> require(const services::User& user, api::AclOperation operation, std::string_view topic);
kafka::Partitions all_partitions(const std::string& topic, std::int64_t count);
kafka::Record as_record(const InsertedRecord& record, const KeyPlacer& placer);

using ProducerPtr = std::shared_ptr<kafka::Producer>;

class Clients {
 public:
  static SqlResult<std::shared_ptr<Clients>> open(kafka::Config config, const kafka::Runtime& runtime);
  Clients(kafka::Config config, kafka::Runtime runtime, kafka::Admin admin)
      : config_(std::move(config)), runtime_(std::move(runtime)), admin_(std::move(admin)) {}

  const kafka::Runtime& runtime() const { return runtime_; }

  kafka::Admin& admin() { return admin_; }
  // Fails if the topic does not exist. If it was replaced, the result is a new producer that knows its partitions.
  SqlResult<ProducerPtr> producer_for(const std::string& topic);
  // For INSERT and DELETE. It samples a topic at most every two seconds.
  KeyPlacer placer_for(const Source& target);
  SqlResult<kafka::Partitions> partitions_of(const std::string& topic);
  // Where the committed records of its partitions end, or with kafka::earliest, begin.
  SqlResult<std::map<kafka::Partition, kafka::Position>> end_of(const std::string& topic,
                                                                std::int64_t end = kafka::latest);
  // A consumer of committed records, without a group.
  SqlResult<kafka::Consumer> open_consumer(kafka::Config overrides = {}) const;
  kafka::Result<kafka::Producer> open_producer(kafka::Config overrides) const;
  // The last stable offsets. Unlike end_of(), it keeps its connections.
  kafka::Result<kafka::Offsets> stable_ends(const kafka::Partitions& partitions);

 private:
  struct SampledPlacer {
    KeyPlacer placer;
    std::int64_t expires_at = 0;  // monotonic nanoseconds
  };

  kafka::Config config_;
  kafka::Runtime runtime_;
  kafka::Admin admin_;
  std::mutex mutex_;
  std::map<std::pair<std::string, std::size_t>, SampledPlacer> placers_;  // by topic id and partition count
  ProducerPtr producer_;
  std::unique_ptr<kafka::Consumer> idle_lister_;                         // for stable_ends()
  std::map<std::string, std::pair<std::string, std::size_t>> produced_;  // the id and the partition count by topic
};
using ClientsPtr = std::shared_ptr<Clients>;

// Keeps the clients of the most recent users.
class ClientCache {
 public:
  ClientCache(kafka::Config config, kafka::Runtime runtime)
      : config_(std::move(config)), runtime_(std::move(runtime)) {}
  SqlResult<ClientsPtr> of(const services::User& user);
  // Requests keep the clients that they have.
  void clear();

 private:
  struct Entry {
    ClientsPtr clients;
    std::uint64_t last_use = 0;
  };

  kafka::Config config_;
  kafka::Runtime runtime_;
  std::mutex mutex_;
  std::map<std::string, Entry> entries_;
  std::uint64_t uses_ = 0;
};

class ClusterEnvironment final : public Environment {
 public:
  using FindDefinition = std::function<DefinitionPtr(const std::string& topic)>;
  ClusterEnvironment(Clients& clients, RegistryPtr registry, FindDefinition find_definition = {})
      : clients_(clients),
        admin_(clients.admin()),
        registry_(std::move(registry)),
        find_definition_(std::move(find_definition)) {}

  SqlResult<std::optional<TopicSettings>> describe_topic(const std::string& name) override;
  SqlResult<void> create_topic(const std::string& name, const TopicSettings& settings) override;
  SqlResult<std::optional<TopicExtent>> describe_extent(const std::string& name, std::int64_t age_ms) override;
  RegistryPtr registry() override { return registry_; }
  DefinitionPtr table_definition(const std::string& topic) override {
    return find_definition_ ? find_definition_(topic) : nullptr;
  }
  std::int64_t now_ms() const override;
  bool shares_rows() const override { return true; }
  SqlResult<std::optional<Columns>> captured_columns(const Source& source) override;
  SqlResult<bool> has_lost_only_truncated(const Source& source) override;
  SqlResult<void> check_captured_keys(const Source& source) override;
  std::int64_t event_time_delay_ms(const Source& source) override;

  // With its subjects in the registry.
  SqlResult<void> delete_topic(const Source& source);
  // For validating the rest of a script.
  void assume_deleted(const std::string& topic) { deleted_.insert(topic); }
  void assume_created(const std::string& topic, std::int32_t partitions) { created_[topic] = partitions; }

 private:
  // A change takes a moment to reach every broker.
  enum class Presence : std::uint8_t { absent, present };
  void wait_until(const std::string& topic, Presence wanted);

  Clients& clients_;
  kafka::Admin& admin_;
  RegistryPtr registry_;
  FindDefinition find_definition_;
  std::set<std::string> deleted_;
  std::map<std::string, std::int32_t> created_;
};

}  // namespace highwater::sql
