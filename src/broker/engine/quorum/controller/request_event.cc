#include "broker/engine/quorum/controller/request_event.h"

#include <utility>

namespace highwater::engine {

namespace {

// At tens of nanoseconds per byte, this stays below half a millisecond.
constexpr std::size_t short_request_bytes = 4 << 10;

class RequestEvent final : public ControllerEvent {
 public:
  RequestEvent(std::shared_ptr<ControllerOperation> operation, std::string principal, Instant deadline,
               std::size_t request_bytes, OperationDone done)
      : operation_(std::move(operation)),
        principal_(std::move(principal)),
        deadline_(deadline),
        size_(request_bytes),
        done_(std::move(done)) {}

  Instant deadline() const override { return deadline_; }
  std::size_t bytes() const override { return size_; }
  bool is_long(const controller::Controller& controller) const override {
    return operation_->can_run_on_worker() && (size_ > short_request_bytes || operation_->is_expensive(controller));
  }
  bool needs_retired_controllers() const override { return operation_->needs_retired_controllers(); }
  Proposal decide(controller::Controller& controller, EventContext& context) override {
    context.principal = principal_;
    return operation_->decide(controller, context);
  }
  void reject(const controller::Refusal& why) override {
    operation_->reject(why);
    outcome_ = why.error == api::ErrorCode::not_controller ? LocalOutcome::not_active : LocalOutcome::answered;
  }
  void respond() override { done_(outcome_); }

 private:
  std::shared_ptr<ControllerOperation> operation_;
  std::string principal_;
  Instant deadline_;
  std::size_t size_;
  OperationDone done_;
  LocalOutcome outcome_ = LocalOutcome::answered;
};

}  // namespace

std::unique_ptr<ControllerEvent> make_request_event(std::shared_ptr<ControllerOperation> operation,
                                                    std::string principal, Instant deadline, std::size_t request_bytes,
                                                    OperationDone done) {
  return std::make_unique<RequestEvent>(std::move(operation), std::move(principal), deadline, request_bytes,
                                        std::move(done));
}

}  // namespace highwater::engine
