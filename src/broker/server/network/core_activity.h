// The last minute of the clients of one Server, in intervals of bounded size. Used on that server's core, and outlives
// its connections. Closed intervals are immutable, so any thread may read them.
#pragma once

#include <absl/container/flat_hash_map.h>

#include <deque>
#include <memory>
#include <vector>

#include "broker/server/network/client_warnings.h"
#include "broker/server/network/diagnostics.h"
#include "common/foundation/base/counted_charge.h"
#include "common/foundation/base/memory_gauge.h"
#include "common/machines/metadata/image.h"

namespace highwater::server {

class CoreActivity {
 public:
  static constexpr Duration interval = Duration::from_seconds(5);
  static constexpr std::size_t interval_size = 256;  // clients and partitions

  // `image` is the handle that the core's publisher updates.
  CoreActivity(Diagnostics& node, engine::CoreIndex core, ListenerKind listeners, const metadata::ImageHandle& image,
               const Logger& log);
  ~CoreActivity();

  Diagnostics& node() const { return node_; }
  engine::CoreIndex core() const { return core_; }
  const metadata::MetadataImage& image() const { return *image_; }

  // Under memory pressure, intervals keep fewer clients.
  void fit_to(MemoryPressure pressure) {
    clients_max_ = pressure >= MemoryPressure::shrink_caches ? interval_size / 8 : interval_size;
  }

  // For ClientUsage.
  void attach(ClientUsage& usage);
  void detach(ClientUsage& usage);
  void add(const TopicPartition& partition, const activity::Traffic& traffic) { partitions_[partition] += traffic; }
  void add(activity::ClientKey key, activity::Client client);

  // The response has been sent, or the connection has closed.
  void finish(const RequestRecord& record, ClientUsage& client);

  // Flushes a few connections below the index `end` (rule L1). Begin with SIZE_MAX, and repeat with the result until it
  // is zero.
  std::size_t flush_some(std::size_t end);
  // The intervals that reach into the window. The last is a copy of the open one, with the window of them all.
  ActivityParts read(Duration window) const;

  ClientWarnings rejected_writes;
  ClientWarnings reached_quotas;
  ClientWarnings reached_limits;

 private:
  struct Closed {
    Instant begin;
    Instant end;
    std::shared_ptr<const activity::Report> report;
  };

  io::Task<void> close_intervals();
  std::map<activity::PartitionKey, activity::Traffic> busiest_partitions() const;
  void keep_sample(activity::SlowRequest request);

  Diagnostics& node_;
  const engine::CoreIndex core_;
  const ListenerKind listeners_;
  io::Reactor& reactor_;
  const metadata::ImageHandle& image_;
  std::vector<ClientUsage*> usages_;  // each knows its index
  Instant opened_;
  std::size_t clients_max_ = interval_size;
  activity::Report open_;                              // at most 2 * clients_max_ clients
  CountedCharge<StateKind::connections> open_charge_;  // for those clients
  absl::flat_hash_map<TopicPartition, activity::Traffic, TopicPartitionHash> partitions_;  // of the open interval
  std::deque<Closed> closed_;                                                              // oldest first
  io::TaskGroup tasks_;
};

}  // namespace highwater::server
