// Decides about batches by their schema ids, from cached answers of the registry. One per core. Pure: the caller runs
// the lookups and timers.
//
// Responses leave a connection in order, so a waiting batch delays those of other topics. It therefore waits only
// briefly, and once the registry has been slower than that, no batch waits until a lookup is fast again.
#pragma once

#include <absl/container/flat_hash_map.h>

#include <cstddef>
#include <cstdint>
#include <span>
#include <utility>
#include <vector>

#include "broker/machines/schema/lookup.h"
#include "broker/machines/schema/lru_map.h"
#include "common/foundation/base/ids.h"
#include "common/foundation/base/result.h"
#include "common/foundation/base/time.h"
#include "common/protocol/records/schema_id.h"

namespace highwater::schema {

struct CheckerOptions {
  std::size_t cache_size = 10'000;                   // of registered ids, and again of the others
  Duration missing_ttl = Duration::from_seconds(5);  // of "not registered"
  Duration wait_max = Duration::from_ms(250);        // of a batch for its lookups
};

// A registered id is looked up again after this time, and accepted until the registry says otherwise.
inline constexpr Duration refresh_interval = Duration::from_seconds(300);
// Between a failed lookup and the next one for that id.
inline constexpr Duration failure_backoff = Duration::from_ms(500);
// How long the later batches of a producer are held back for one that it does not send again.
inline constexpr Duration deferral_lifetime = Duration::from_seconds(60);
inline constexpr std::size_t deferrals_max = 10'000;
inline constexpr std::size_t lookups_max = 64;
inline constexpr std::size_t batch_lookups_max = 8;

struct CacheKey {
  std::uint64_t policy = 0;  // as in Batch
  records::SchemaUse use;

  bool operator==(const CacheKey&) const = default;
  template <class H>
  friend H AbslHashValue(H state, const CacheKey& key) {  // NOLINT(readability-identifier-naming)
    return H::combine(std::move(state), key.policy, key.use.field, key.use.id.high, key.use.id.low);
  }
};

struct Batch {
  std::uint64_t policy = 0;  // differs between topics, and changes with a topic's policy
  std::span<const records::SchemaUse> uses;
  Instant since;  // of its first check
  std::int32_t partition = 0;
  ProducerId producer = no_producer_id;
  std::int16_t epoch = -1;
  std::int32_t sequence = -1;
};

enum class Action : std::uint8_t {
  accept,
  reject,
  wait,   // check again after an answer, or at deadline_of()
  defer,  // respond with a retriable error
};

struct Decision {
  Action action = Action::accept;
  std::vector<records::SchemaUse> unregistered;  // with Action::reject
  std::vector<records::SchemaUse> lookups;       // to start, whatever the action; each must get on_answer()
};

class Checker {
 public:
  explicit Checker(const CheckerOptions& options);

  Decision check(const Batch& batch, Instant now);
  void on_answer(const CacheKey& key, const Result<Registration>& answer, Instant now);

  Instant deadline_of(const Batch& batch) const { return batch.since + options_.wait_max; }
  std::size_t cached() const { return registered_.size() + others_.size(); }

 private:
  enum class Status : std::uint8_t { registered, unregistered, failed, pending, unknown };
  struct Miss {
    Status status;  // unregistered or failed
    Instant expires;
  };
  struct ProducerKey {
    std::uint64_t policy;
    std::int32_t partition;
    ProducerId producer;

    bool operator==(const ProducerKey&) const = default;
    template <class H>
    friend H AbslHashValue(H state, const ProducerKey& key) {  // NOLINT(readability-identifier-naming)
      return H::combine(std::move(state), key.policy, key.partition, key.producer);
    }
  };
  struct Deferral {
    std::int16_t epoch;
    std::int32_t sequence;
    Instant expires;
  };

  Decision check_ids(const Batch& batch, Instant now);
  Status status_of(const CacheKey& key, Instant since, Instant now, Decision& decision);
  void start_lookup(const CacheKey& key, Instant now, Decision& decision);

  CheckerOptions options_;
  // A key is in at most one of these two. They are separate so that bad ids cannot evict good ones.
  LruMap<CacheKey, Instant> registered_;  // to the time of its refresh
  LruMap<CacheKey, Miss> others_;
  absl::flat_hash_map<CacheKey, Instant> pending_;  // to the start of its lookup; at most lookups_max
  LruMap<ProducerKey, Deferral> deferrals_;         // the first batch that each producer must send again
  bool is_registry_slow_ = false;
};

}  // namespace highwater::schema
