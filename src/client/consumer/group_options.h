// The settings and the errors that all kinds of group members have in common.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "client/consumer/assignor.h"
#include "client/consumer/consumer_error.h"

namespace highwater::client {

struct GroupOptions {
  std::string group;
  std::vector<std::string> topics;
  std::optional<std::string> instance_id;  // makes a static member, which may come back without a rebalance
  Duration session_timeout = Duration::from_seconds(45);     // classic only; otherwise the broker sets it
  Duration heartbeat_interval = Duration::from_seconds(3);   // the same
  Duration rebalance_timeout = Duration::from_seconds(300);  // max.poll.interval.ms
  Duration backoff = Duration::from_ms(100);
  Duration metadata_age_max = Duration::from_seconds(300);  // how often a classic leader looks for new partitions
  std::string rack;
  enum class Protocol : std::uint8_t {
    classic,  // one of the members assigns
    consumer  // the coordinator assigns (KIP-848)
  } protocol = Protocol::classic;
  // Classic only, in order of preference. Rebalances are cooperative if all of them are.
  Assignors assignors = {find_assignor("range"), find_assignor("cooperative-sticky")};
  std::string remote_assignor;  // KIP-848 only; empty lets the coordinator choose
};

struct GroupError {
  ErrorAction action = ErrorAction::fail;
  ConsumerError error;
};

template <class T>
using GroupResult = Result<T, GroupError>;

}  // namespace highwater::client
