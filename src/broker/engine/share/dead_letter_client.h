// The requests of one core for dead letters. They go to the leader of the dead-letter topic, which may be this broker
// or an Apache broker, over the inter-broker listener and with its credentials. Nothing is retried, and every call ends
// in bounded time.
#pragma once

#include <cstddef>
#include <string>

#include "broker/machines/share/dead_letter_route.h"
#include "common/foundation/base/slice.h"
#include "common/link/peers.h"
#include "common/machines/metadata/image.h"
#include "common/protocol/api/error_code.h"

namespace highwater::engine {

class ControllerChannel;

class DeadLetterTopics {
 public:
  static constexpr std::size_t calls_max = 8;  // at a time

  struct Response {
    api::ErrorCode error = api::ErrorCode::none;
    std::string message = {};
  };

  virtual ~DeadLetterTopics() = default;

  // According to the core's current metadata.
  virtual const share::DeadLetterRules& rules() = 0;
  // With acks=all. After a failure the batch may have been appended all the same.
  virtual io::Task<Response> append(share::DeadLetterRoute route, Slice batch) = 0;
  virtual io::Task<Response> create(std::string topic) = 0;
};

class DeadLetterClient final : public DeadLetterTopics {
 public:
  struct Deps {
    io::Reactor& reactor;
    ControllerChannel& controller;
    const metadata::ImageHandle& image;
    const configs::ConfigMap& broker;  // the static configuration
    NodeId node_id;
    std::string listener;  // inter.broker.listener.name
    link::Security security;
  };
  explicit DeadLetterClient(Deps deps);

  const share::DeadLetterRules& rules() override;
  io::Task<Response> append(share::DeadLetterRoute route, Slice batch) override;
  io::Task<Response> create(std::string topic) override;

 private:
  Deps deps_;
  link::Peers peers_;
  share::DeadLetterRules rules_;
  Offset rules_offset_ = no_offset;  // of the image that they come from
};

}  // namespace highwater::engine
