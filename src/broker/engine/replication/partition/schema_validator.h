// Schema validation for the partitions of one core: knows the topics' policies, and runs the lookups and timers that
// machines/schema asks for. Owned by the ReplicaManager.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string_view>
#include <vector>

#include "broker/machines/schema/checker.h"
#include "broker/machines/schema/lookup.h"
#include "broker/machines/schema/policy.h"
#include "common/foundation/base/log.h"
#include "common/foundation/base/uuid.h"
#include "common/io/reactor.h"
#include "common/protocol/records/batch_view.h"

namespace highwater::engine {

// Shared by all cores.
class SchemaRegistry {
 public:
  virtual ~SchemaRegistry() = default;
  // Completes on `reactor`, in a bounded time.
  virtual io::Task<Result<schema::Registration>> look_up(io::Reactor& reactor, schema::Policy policy,
                                                         records::SchemaUse use) = 0;
};

struct ValidatedTopic {
  std::uint64_t serial = 0;  // schema::Batch::policy
  schema::Policy policy;
};

inline schema::Batch schema_batch(const ValidatedTopic& topic, std::int32_t partition, records::BatchView batch,
                                  std::span<const records::SchemaUse> uses, Instant now) {
  return {topic.serial, uses, now, partition, batch.producer_id(), batch.producer_epoch(), batch.base_sequence()};
}

struct SchemaCounters {
  std::uint64_t rejected_records = 0;
  std::uint64_t deferred_batches = 0;
  std::uint64_t lookups = 0;
  std::uint64_t failed_lookups = 0;
};

class SchemaValidator {
 public:
  using Topic = std::shared_ptr<const ValidatedTopic>;

  SchemaValidator(io::Reactor& reactor, const Logger& log);

  // Call before the first append. The registry must outlive this object. Without one, every lookup fails.
  void connect(SchemaRegistry& registry, const schema::CheckerOptions& options);
  // A partition adopts the policy when it is created or configured.
  void set_policy(const Uuid& topic, std::optional<schema::Policy> policy);
  // Null for a topic without validation.
  Topic find(const Uuid& topic) const;

  // Never waits.
  bool accepts(const Topic& topic, const schema::Batch& batch);
  // Never returns Action::wait.
  io::Task<schema::Decision> decide(Topic topic, schema::Batch batch);
  // For the response to a deferred batch. The cause of a failure is only logged.
  std::string_view deferral_message() const;

  void count_rejected(std::uint64_t records) { counters_.rejected_records += records; }
  const SchemaCounters& counters() const { return counters_; }
  std::size_t cached() const { return checker_.cached(); }

 private:
  schema::Decision check(const Topic& topic, const schema::Batch& batch);
  io::Task<void> look_up(Topic topic, records::SchemaUse use);
  io::Task<void> wake_at(Instant deadline);
  void wake();

  io::Reactor& reactor_;
  Logger log_;
  SchemaRegistry* registry_ = nullptr;
  schema::Checker checker_{{}};
  std::map<Uuid, Topic> topics_;
  std::uint64_t last_serial_ = 0;
  std::vector<io::Promise<io::Done>> waiters_;  // at most one per partition
  Instant next_warning_;
  SchemaCounters counters_;
  io::TaskGroup tasks_;
};

}  // namespace highwater::engine
