// Writes the dead letters of one core's share partitions, one batch per attempt: finds the topic, reads the records
// that are to be copied, and produces. At most DeadLetterTopics::calls_max attempts hold records at a time; the others
// wait in order. Kafka: ShareGroupDLQStateManager.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <string>
#include <vector>

#include "broker/engine/share/dead_letter_client.h"
#include "broker/engine/share/share_metrics.h"
#include "broker/machines/share/dead_letter_batch.h"
#include "broker/machines/share_state/operations.h"
#include "common/foundation/base/log.h"

namespace highwater::engine {

class PartitionRouter;
class ReplicaManager;

class DeadLetterWriter {
 public:
  struct Deps {
    io::Reactor& reactor;
    const metadata::ImageHandle& image;
    ReplicaManager& replicas;
    PartitionRouter& partitions;
    DeadLetterTopics& topics;
    ShareCounters& counters;
    Logger logger;
  };
  struct Request {
    share_state::Key key;
    std::vector<share::DeadLetters> due;  // not empty
    share::DeadLetterSizing sizing;
  };
  struct Outcome {
    // A prefix of the due ones that may be archived. Empty if there was an obstacle.
    std::vector<share::DeadLetters> finished = {};
    share::DeadLetterObstacle obstacle = share::DeadLetterObstacle::none;
    std::string explanation = {};
    share::DeadLetterSizing sizing = {};  // for the next attempt
  };
  enum class Warning : std::uint8_t { pending, discarded, without_copy, own_topic, feature_missing, count };

  explicit DeadLetterWriter(Deps deps);

  io::Future<Outcome> attempt(Request request);
  // Logs at most one line per minute, group and kind.
  void warn(Warning kind, const share_state::Key& key, std::string_view text);

 private:
  struct Queued {
    Request request;
    io::Promise<Outcome> promise;
  };

  io::Task<void> serve();
  io::Task<Outcome> run(const Request& request);
  io::Task<Outcome> create_topic(const std::string& topic);
  io::Task<Outcome> write(const Request& request, const share::DeadLetterRoute& route);
  io::Task<api::ErrorCode> read_source(TopicPartition source, share::DeadLetterInput& input);
  DeadLetterCounters& counters_of(const std::string& group);

  Deps deps_;
  std::deque<Queued> queue_;
  std::size_t serving_ = 0;
  // By kind and group; at most dead_letter_groups_max of each kind.
  std::array<std::map<std::string, Instant>, static_cast<std::size_t>(Warning::count)> warned_at_;
  io::TaskGroup tasks_;  // last: destroyed first
};

}  // namespace highwater::engine
