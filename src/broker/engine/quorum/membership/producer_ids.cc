#include "broker/engine/quorum/membership/producer_ids.h"

#include <deque>
#include <utility>

#include "broker/engine/quorum/membership/controller_channel.h"
#include "common/io/reactor.h"
#include "common/protocol/api/error_code.h"
#include "common/protocol/messages/allocate_producer_ids_request.h"
#include "common/protocol/messages/allocate_producer_ids_response.h"

namespace highwater::engine {

namespace {

using IdResult = Result<ProducerId, api::ErrorCode>;

// The next block is requested when fewer ids are left (Kafka: 10 %).
constexpr ProducerId prefetch_below = 100;

}  // namespace

struct ProducerIds::State {
  State(io::Reactor& reactor, ControllerChannel& controller_channel)
      : own(reactor), channel(controller_channel), tasks(reactor.ready()) {}

  ProducerId left() const { return after - next + next_after - next_next; }

  IdResult take() {
    if (next == after) {
      next = std::exchange(next_next, 0);
      after = std::exchange(next_after, 0);
    }
    return next++;
  }

  void fetch() {
    if (fetching || next_next != next_after) return;
    fetching = true;
    tasks.spawn(fetch_block());
  }

  io::Task<void> fetch_block() {
    messages::AllocateProducerIdsRequest request;
    request.broker_id = owner.broker;
    request.broker_epoch = owner.epoch;
    auto response = co_await channel.ask<messages::AllocateProducerIdsResponse>(request, ControllerCaller());
    fetching = false;
    if (response.error_code == 0) {
      next_next = response.producer_id_start;
      next_after = next_next + response.producer_id_len;
    }
    while (!waiting.empty() && left() > 0) {
      waiting.front().complete(take());
      waiting.pop_front();
    }
    // Every failure is reported with this error, which clients retry.
    if (response.error_code != 0) {
      for (auto& each : std::exchange(waiting, {})) {
        each.complete(std::unexpected(api::ErrorCode::coordinator_load_in_progress));
      }
    } else if (!waiting.empty()) {
      fetch();
    }
  }

  io::Reactor& own;
  ControllerChannel& channel;
  ProducerIdOwner owner;
  ProducerId next = 0;
  ProducerId after = 0;
  ProducerId next_next = 0;
  ProducerId next_after = 0;
  bool fetching = false;
  std::deque<io::Promise<IdResult>> waiting;
  io::TaskGroup tasks;
};

ProducerIds::ProducerIds(io::Reactor& own, ControllerChannel& channel)
    : state_(std::make_unique<State>(own, channel)) {}
ProducerIds::~ProducerIds() = default;

void ProducerIds::set_owner(ProducerIdOwner owner) { state_->owner = owner; }

io::Future<Result<ProducerId, api::ErrorCode>> ProducerIds::next() {
  State& state = *state_;
  if (state.owner.epoch < 0) {
    return io::Future<IdResult>::ready(std::unexpected(api::ErrorCode::coordinator_load_in_progress));
  }
  if (state.left() > 0 && state.waiting.empty()) {
    IdResult taken = state.take();
    if (state.left() < prefetch_below) state.fetch();
    return io::Future<IdResult>::ready(taken);
  }
  auto [promise, future] = state.own.make_future<IdResult>();
  state.waiting.push_back(std::move(promise));
  state.fetch();
  return std::move(future);
}

}  // namespace highwater::engine
