#include "broker/engine/remote/tiering/image_barrier.h"

#include <fmt/format.h>

#include <utility>

#include "common/protocol/api/error_code.h"
#include "common/protocol/messages/allocate_producer_ids_request.h"
#include "common/protocol/messages/allocate_producer_ids_response.h"

namespace highwater::engine {

io::Task<Result<void>> ImageBarrier::wait() const {
  constexpr Duration poll_interval = Duration::from_ms(10);
  const Instant deadline = reactor.now() + Duration::from_seconds(30);
  messages::AllocateProducerIdsRequest request;
  request.broker_id = broker;
  request.broker_epoch = broker_epoch;
  ControllerCaller caller;
  caller.deadline = deadline;
  const auto response = co_await controller.ask<messages::AllocateProducerIdsResponse>(request, std::move(caller));
  const api::ErrorCode error = api::error_from_wire(response.error_code);
  if (error != api::ErrorCode::none)
    co_return failure(fmt::format("the controller returned {}", api::error_name(error)));
  while (image->producer_ids().next <= response.producer_id_start) {
    if (reactor.now() >= deadline) co_return failure("this broker's metadata lags behind the controller's");
    co_await reactor.sleep_until(reactor.now() + poll_interval);
  }
  co_return Result<void>();
}

}  // namespace highwater::engine
