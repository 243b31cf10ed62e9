#include "service/topic_log/write_protocol.h"

#include <utility>

#include "common/foundation/base/check.h"
#include "common/protocol/api/error_code.h"

namespace highwater::services {

void WriteProtocol::begin_write() {
  if (step_ == Step::idle) step_ = Step::send;
  // The error of an earlier write says nothing about this one.
  if (step_ == Step::failed) error_.maybe_done = false;
}

void WriteProtocol::on_result(const kafka::Result<void>& result) {
  HW_CHECK(step_ != Step::idle && step_ != Step::failed);
  if (result) {
    step_ = step_ == Step::read_back ? Step::idle : static_cast<Step>(std::to_underlying(step_) + 1);
    return;
  }
  error_ = result.error();
  if (step_ != Step::commit) error_.maybe_done = step_ == Step::read_back;
  if (error_.code == api::wire_code(api::ErrorCode::invalid_producer_epoch)) error_.kind = kafka::Error::Kind::fenced;
  step_ = Step::failed;
}

}  // namespace highwater::services
