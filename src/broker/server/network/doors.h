// What the handlers of one core may reach. Filled by the node, valid as long as the server of that core. A listener of
// controllers alone leaves out what only brokers have; its handlers do not ask for it.
#pragma once

#include <string>

#include "common/foundation/base/memory_gauge.h"

namespace highwater {
class LogLevels;
}
namespace highwater::auth {
class GroupSources;
}
namespace highwater::configs {
struct BrokerSettings;
}
namespace highwater::engine {
class BrokerConnections;
class ControllerChannel;
class EndOffsetClient;
class FetchMemory;
class GroupDoor;
class Markers;
class MetadataPublisher;
class PartitionRouter;
class ProducerIds;
class RaftService;
class SharePartitions;
class SharePersister;
class ShareStateRouter;
class TxnDoor;
class TxnWrites;
}  // namespace highwater::engine
namespace highwater::io {
class Reactor;
}

namespace highwater::server {

class Authorizer;
class BelongingsKeeper;
class ClientQuotas;
class ConfigValidator;
class CoreActivity;
class FetchSessions;
class NodeStatus;
class ServerMetrics;
class TopicCreation;

struct Doors {
  io::Reactor* reactor = nullptr;
  const configs::BrokerSettings* settings = nullptr;
  const ConfigValidator* config_validator = nullptr;
  std::string cluster_id;
  engine::MetadataPublisher* metadata = nullptr;
  engine::PartitionRouter* partitions = nullptr;        // null on a node that is no broker
  engine::FetchMemory* fetch_memory = nullptr;          // likewise
  engine::GroupDoor* groups = nullptr;                  // likewise
  engine::TxnDoor* transactions = nullptr;              // likewise
  engine::TxnWrites* txn_writes = nullptr;              // likewise
  engine::Markers* markers = nullptr;                   // likewise
  engine::SharePartitions* share_partitions = nullptr;  // likewise
  engine::SharePersister* share_persister = nullptr;    // likewise
  engine::ShareStateRouter* share_state = nullptr;      // likewise
  engine::EndOffsetClient* end_offsets = nullptr;       // likewise
  engine::ControllerChannel* controller = nullptr;
  engine::RaftService* metadata_log = nullptr;              // on the listeners of controllers alone
  engine::BrokerConnections* broker_connections = nullptr;  // likewise
  engine::ProducerIds* producer_ids = nullptr;
  FetchSessions* fetch_sessions = nullptr;
  BelongingsKeeper* belongings = nullptr;  // null: nothing is kept for peers
  TopicCreation* topic_creation = nullptr;
  const NodeStatus* status = nullptr;
  const MemoryGauge* memory = &MemoryGauge::unlimited();
  LogLevels* log_levels = nullptr;
  Authorizer* authorizer = nullptr;             // null: everything is allowed
  auth::GroupSources* group_sources = nullptr;  // null: nobody has groups
  ClientQuotas* quotas = nullptr;
  CoreActivity* activity = nullptr;  // null: clients are not accounted
  ServerMetrics* metrics = nullptr;  // set by the Server; null: nothing is measured
};

}  // namespace highwater::server
