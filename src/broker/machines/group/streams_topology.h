// The topology of a streams group, and what it means in a cluster: the partitions of its internal topics, its tasks,
// and why it cannot run yet. Kafka: StreamsTopology, InternalTopicManager.
#pragma once

#include <cstdint>
#include <expected>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "broker/machines/group/answers.h"
#include "broker/machines/group/refusal.h"
#include "broker/machines/group/streams_assignor.h"
#include "common/machines/metadata/image.h"
#include "common/protocol/messages/streams_group_heartbeat_request.h"
#include "common/protocol/messages/streams_group_topology_value.h"

namespace highwater::group {

struct StreamsTopology {
  using Subtopology = messages::StreamsGroupTopologyValue::Subtopology;

  explicit StreamsTopology(messages::StreamsGroupTopologyValue stored);
  const Subtopology* find(std::string_view id) const;
  // The subtopology that consumes the topic; null if none does.
  const Subtopology* reader_of(std::string_view topic) const;
  std::size_t heap_bytes() const;

  messages::StreamsGroupTopologyValue value;  // owns its bytes; subtopologies are sorted by id
  // Source, repartition and changelog topics, each with the index of the subtopology that consumes it.
  std::map<std::string, std::optional<std::size_t>, std::less<>> topics;
};

messages::StreamsGroupTopologyValue topology_value(const messages::StreamsGroupHeartbeatRequest::Topology& topology);

struct ConfiguredTopology {
  struct Problem {
    StreamsStatus status;
    std::string detail;
  };
  std::optional<Problem> problem;                                        // none: the group is ready
  std::vector<SubtopologyTasks> tasks;                                   // sorted by id; empty unless ready
  std::map<std::string, std::int32_t, std::less<>> internal_partitions;  // by topic
  std::vector<messages::CreateTopicsRequest::CreatableTopic> missing_topics;

  std::size_t heap_bytes() const;
};

// Refuses with STREAMS_INVALID_TOPOLOGY what is malformed, or beyond the maxima in limits.h.
std::expected<ConfiguredTopology, Refusal> configure_topology(const StreamsTopology& topology,
                                                              const metadata::MetadataImage& image);

}  // namespace highwater::group
