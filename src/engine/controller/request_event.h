// The controller event for a protocol request.
#pragma once

#include <memory>
#include <string>
#include <utility>

#include "engine/controller/controller_event.h"
#include "engine/controller/request_dispatch.h"
#include "engine/routing/cores.h"

namespace highwater::engine {

template <class Request, class Response>
class RequestEvent final : public ControllerEvent {
 public:
  // `was_inactive`, unless null, is set if the request fails because this node is not the active controller.
  RequestEvent(std::shared_ptr<const Request> request, std::string principal, Instant deadline,
               std::size_t request_bytes, Reply<Response> reply, std::shared_ptr<bool> was_inactive)
      : request_(std::move(request)),
        principal_(std::move(principal)),
        deadline_(deadline),
        size_(request_bytes),
        reply_(std::move(reply)),
        was_inactive_(std::move(was_inactive)) {}

  Instant deadline() const override { return deadline_; }
  std::size_t bytes() const override { return size_; }
  bool is_long(const controller::Controller& controller) const override {
    return request_dispatch::can_run_on_worker(*request_) &&
           (size_ > short_request_bytes || request_dispatch::is_expensive(*request_, controller));
  }
  Proposal decide(controller::Controller& controller, EventContext& context) override {
    context.principal = principal_;
    auto decision = request_dispatch::decide(controller, *request_, context);
    response_ = std::move(decision.answer);
    return {std::move(decision.records), decision.atomicity, {decision.kraft_version}};
  }
  void reject(const controller::Refusal& why) override {
    response_ = controller::refused<Response>(*request_, why);
    if (was_inactive_ != nullptr) *was_inactive_ = why.error == api::ErrorCode::not_controller;
  }
  void respond() override { reply_.complete(std::move(response_)); }

 private:
  // At tens of nanoseconds per byte, this stays below half a millisecond.
  static constexpr std::size_t short_request_bytes = 4 << 10;

  std::shared_ptr<const Request> request_;
  std::string principal_;
  Instant deadline_;
  std::size_t size_;
  Response response_;
  Reply<Response> reply_;
  std::shared_ptr<bool> was_inactive_;
};

}  // namespace highwater::engine
