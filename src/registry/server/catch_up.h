// Lets requests see what other instances wrote. One task reads the topic to its end for all waiting requests, so a
// request can give up while the cluster does not respond. Thread-safe.
#pragma once

#include <highwater/runtime.h>

#include <functional>
#include <memory>

namespace highwater::registry {

class CatchUp {
 public:
  using ReadToEnd = std::function<kafka::Result<void>()>;

  CatchUp(const kafka::Runtime& runtime, ReadToEnd read_to_end);
  // A running `read_to_end` must have been interrupted.
  ~CatchUp();

  // Succeeds when a read that started after this call has succeeded.
  kafka::Result<void> wait(kafka::Milliseconds limit);
  // As wait(), but fails at once while reads fail or take longer than `limit`.
  kafka::Result<void> wait_unless_stalled(kafka::Milliseconds limit);

 private:
  struct Shared;
  std::unique_ptr<Shared> shared_;
};

}  // namespace highwater::registry
