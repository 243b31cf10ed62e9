// Reads the offsets of source connectors from the topics of a Connect cluster; see docs/dev/formats/connect.md. Blocks.
#pragma once

#include <highwater/client.h>

#include <cstddef>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "client/internal/read_to_end.h"
#include "mirror/clusters/clusters.h"

namespace highwater::connect::mirroring {

struct ConnectorOffset {
  Json partition, offset;

  bool operator==(const ConnectorOffset&) const = default;
};
// By sorted_text() of the partition.
using ConnectorOffsets = std::map<std::string, ConnectorOffset>;
// Equal for objects that differ only in the order of their members.
std::string sorted_text(Json object);

struct SourceConnector {
  ConnectorOffsets offsets;
  std::set<std::string> topics;  // that it has written to; empty if its workers have not recorded them
  bool is_running = false;       // as far as they have recorded it; one that was killed has not
};
using SourceConnectors = std::map<std::string, SourceConnector>;
// Whether the offsets under this name are the gaps or key schemas of a sink; see docs/dev/formats/origins.md. Their
// topics are those that the sink has read.
bool is_sink_state(std::string_view name);

struct ConnectTopics {
  std::string offsets, status;      // empty if there is none
  std::vector<std::string> others;  // whose names suggest the offsets of further Connect clusters

  bool operator==(const ConnectTopics&) const = default;
};
inline constexpr char usual_offsets_topic[] = "connect-offsets";
// From source.offset.storage.topic and source.status.storage.topic, or else by the usual names among `topics`.
ConnectTopics find_connect_topics(const Config& config, const std::set<std::string>& topics);

class ConnectOffsetReader {
 public:
  static constexpr std::size_t offsets_max = 1'000'000;

  // `admin` outlives the object. `consumer` has the settings of a consumer of the same cluster.
  ConnectOffsetReader(kafka::Admin& admin, kafka::Config consumer, const ConnectTopics& topics);

  // Reads for a moment. True once it has all that the topics had at the first call, or the first since the last true.
  kafka::Result<bool> read();
  // Without mirrors, whose offsets are their state, and without the positions of sinks.
  SourceConnectors connectors() const;

 private:
  struct Log {
    std::string topic, id;
    std::size_t partitions = 0;
    std::optional<kafka::Consumer> consumer;
    std::optional<kafka::TopicRead> reading;  // up to ends that are not reached yet
  };

  // Returns whether the log is read from its start.
  kafka::Result<bool> find_ends(Log& log);
  kafka::Result<bool> read_log(Log& log, const std::function<void()>& clear,
                               const std::function<void(const kafka::Received&)>& apply);
  void apply_offset(const kafka::Received& record);
  void apply_status(const kafka::Received& record);

  kafka::Admin* admin_;
  kafka::Config consumer_;
  Log offset_log_, status_log_;
  bool has_offsets_ = false;  // of this round
  std::map<std::string, ConnectorOffsets> offsets_;
  std::size_t offset_count_ = 0;
  std::map<std::string, std::set<std::string>> topics_, running_tasks_;  // by connector
};

}  // namespace highwater::connect::mirroring
