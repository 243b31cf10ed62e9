// Creates topics that clients asked for and that do not exist yet (Kafka: AutoTopicCreationManager). Kafka tells the
// client at once that the topic is unknown; stock clients then wait between 100 ms and a second before they ask again.
// We answer when the topic is there and its partitions are open, which takes milliseconds, and as Kafka does when that
// takes longer than `wait_max`. One per core; bounded: what does not fit is asked for again by the client's next
// request.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "broker/engine/quorum/membership/controller_channel.h"
#include "broker/server/network/node_status.h"
#include "broker/server/network/request_context.h"
#include "common/foundation/base/log.h"
#include "common/io/task.h"
#include "common/machines/configs/broker_settings.h"
#include "common/protocol/api/error_code.h"
#include "common/protocol/messages/create_topics_request.h"

namespace highwater::server {

class TopicCreation {
 public:
  static constexpr std::size_t asked_for_max = 1000;

  struct Deps {
    io::Reactor& reactor;
    const configs::BrokerSettings& settings;
    engine::ControllerChannel& controller;
    engine::PartitionRouter& partitions;
    NodeStatus& status;
    Logger log;
  };
  explicit TopicCreation(Deps deps);

  // Asks the controller for those of `topics` that are not asked for already. Names must be valid. Ready when these
  // were made or refused, or wait_max is over: a look at the metadata tells.
  io::Future<io::Done> ask_for(const std::vector<std::string>& topics, const RequestContext& context);
  // Begins to create the topic of a coordinator for this broker itself, unless that is under way.
  void ask_for_state_topic(std::string_view topic);

  // Starts to create the internal topics of a streams group, as the client. A topic that fails is not tried again for
  // `pause`; the result has "name (reason)" for each such topic.
  using Topic = messages::CreateTopicsRequest::CreatableTopic;
  std::vector<std::string> ask_for_streams_topics(const std::vector<Topic>& topics, Duration pause,
                                                  const RequestContext& context);

 private:
  static constexpr Duration wait_max = Duration::from_ms(500);

  io::Task<void> create(std::vector<std::string> topics, engine::ControllerCaller caller);
  io::Task<void> create_for_streams(messages::CreateTopicsRequest request, engine::ControllerCaller caller,
                                    Duration pause);
  io::Task<void> create_and_tell(std::uint64_t waiter, io::Task<void> creation);
  io::Task<void> give_up(std::uint64_t waiter);
  void tell(std::uint64_t waiter);
  void warn(std::string_view topic, api::ErrorCode error, std::string_view message);

  io::Reactor& reactor_;
  const configs::BrokerSettings& settings_;
  engine::ControllerChannel& controller_;
  engine::PartitionRouter& partitions_;
  NodeStatus& status_;
  Logger log_;
  std::uint64_t last_waiter_ = 0;
  std::map<std::uint64_t, io::Promise<io::Done>> waiters_;
  std::set<std::string, std::less<>> asked_for_;
  // State topics that cannot have their replicas. Clients ask for them again and again; one line says it.
  std::set<std::string, std::less<>> warned_of_;
  struct Failure {
    std::string reason;
    Instant until;
  };
  std::map<std::string, Failure, std::less<>> streams_failures_;  // at most asked_for_max
  io::TaskGroup tasks_;
};

}  // namespace highwater::server
