// The parts of a started node that monitoring reads. Valid until Node::stop(); each may be used on its own core only.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

namespace highwater {
class MemoryGauge;
}
namespace highwater::io {
class Reactor;
}
namespace highwater::engine {
class CoordinationHost;
class Cores;
class DiskMonitor;
class Fetcher;
class LogDirs;
class MetadataPublisher;
class Quorum;
class RemoteLogManager;
class RemoteReads;
class RemoteStorage;
class Repairer;
class ReplicaManager;
class SharePartitions;
}  // namespace highwater::engine
namespace highwater::server {
class FetchSessions;
class ProcessSource;
class Server;
}  // namespace highwater::server

namespace highwater::node {

class DiskReserves;

struct CoreComponents {
  // From other cores. Only on a broker.
  std::uint64_t messages_received() const;

  io::Reactor* reactor = nullptr;
  std::vector<const server::Server*> servers;
  // Null on a node that is no broker.
  const engine::Cores* cores = nullptr;
  std::uint32_t self = 0;
  const engine::ReplicaManager* replicas = nullptr;
  const engine::CoordinationHost* coordination = nullptr;
  const engine::Fetcher* fetcher = nullptr;
  const server::FetchSessions* fetch_sessions = nullptr;
  const engine::SharePartitions* shares = nullptr;
  const engine::Repairer* repairer = nullptr;
  const engine::DiskMonitor* disks = nullptr;
  // Also null without tiered storage.
  const engine::RemoteLogManager* tiering = nullptr;
  const engine::RemoteStorage* remote_storage = nullptr;
  const engine::RemoteReads* remote_reads = nullptr;
};

struct Components {
  std::string cluster_id;
  std::vector<CoreComponents> cores;
  // On core 0.
  const engine::Quorum* quorum = nullptr;
  engine::MetadataPublisher* publisher = nullptr;
  const engine::LogDirs* directories = nullptr;  // null on a node that is no broker
  const DiskReserves* reserves = nullptr;        // null without NodeDeps::volume_calls
  server::ProcessSource* process = nullptr;      // null in the simulator
  const MemoryGauge* memory = nullptr;           // for any thread
};

}  // namespace highwater::node
