// Copies the state of a running node into a Snapshot, in slices of a few hundred items per loop iteration.
#pragma once

#include "broker/engine/quorum/metadata_log/metadata_publisher.h"
#include "broker/node/components.h"
#include "broker/node/monitoring/core_caller.h"
#include "broker/node/monitoring/end_offset_reader.h"

namespace highwater::node::monitoring {

class Collector final : private engine::MetadataListener {
 public:
  // Create it on core 0, and call close() there before the node stops.
  Collector(Components components, const configs::BrokerSettings& settings, const link::Security& security);
  void close();

  // These block, so no core may call them. They fail after close() and if a core does not respond.
  std::optional<Snapshot> collect();  // one call at a time
  Result<void> check_alive();
  Result<void> check_ready();
  Result<void> check_in_sync();  // implies check_ready()

  const MemoryGauge& memory() const { return *node_.memory; }
  const std::string& cluster_id() const { return node_.cluster_id; }

 private:
  void on_image(const metadata::ImageHandle& image, const metadata::MetadataDelta& delta) override;
  void copy_node(Snapshot& out) const;
  bool copy_server(io::Reactor& reactor, const server::Server& source, Snapshot& out);
  bool copy_replicas(const CoreComponents& core, Snapshot& out);
  bool copy_groups(const CoreComponents& core, Snapshot& out);
  io::Reactor& first_core() const { return *node_.cores[0].reactor; }

  Components node_;
  const configs::BrokerSettings& settings_;
  CoreCaller caller_;
  EndOffsetReader end_offsets_;
  PartitionChanges changes_;  // on core 0
  std::vector<double> core_cpu_seconds_ = std::vector<double>(node_.cores.size());
};

}  // namespace highwater::node::monitoring
