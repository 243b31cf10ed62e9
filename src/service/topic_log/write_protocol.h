// The steps of a fenced writer, and what an error in each says about the write. No I/O.
//
// A write succeeds only if it was based on the complete state: the writer first fences all earlier ones, which ends
// their transactions, and only then reads to the end. A later writer fences this one before it reads in turn.
#pragma once

#include <highwater/client.h>

#include <cstdint>
#include <optional>

namespace highwater::services {

class WriteProtocol {
 public:
  enum class Step : std::uint8_t {
    fence,         // initialize the transactional id
    read_to_end,   // replay everything that is committed
    verify_topic,  // compare the topic's id with that of the replayed one
    idle,          // nothing to do before begin_write()
    send,          // begin a transaction, and wait until the records are acknowledged
    verify_write,  // as verify_topic: a producer finds its topic by name
    commit,
    read_back,  // replay up to the records
    failed,     // final
  };

  Step step() const { return step_; }
  // Only with Step::failed. Without `maybe_done`, the records are never committed.
  const kafka::Error& error() const { return error_; }

  // Has an effect only with Step::idle.
  void begin_write();
  void on_result(const kafka::Result<void>& result);

 private:
  Step step_ = Step::fence;
  kafka::Error error_;
};

}  // namespace highwater::services
