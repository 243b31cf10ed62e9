// Counts the bytes that the logs of one core write to their files, and tells a listener when a given number was
// written.
#pragma once

#include <cstdint>
#include <utility>

namespace highwater::engine {

class WrittenBytes {
 public:
  class Listener {
   public:
    virtual ~Listener() = default;
    virtual void on_written() = 0;
  };

  void add(std::uint64_t bytes) {
    total_ += bytes;
    tell_if_due();
  }
  // Calls the listener once, when `bytes` more are written than at the last call; at once when they are written
  // already.
  void when_more(std::uint64_t bytes, Listener& listener) {
    due_ = told_ + bytes;
    listener_ = &listener;
    tell_if_due();
  }

 private:
  void tell_if_due() {
    if (listener_ == nullptr || total_ < due_) return;
    told_ = total_;
    std::exchange(listener_, nullptr)->on_written();
  }

  std::uint64_t total_ = 0;
  std::uint64_t told_ = 0;
  std::uint64_t due_ = 0;
  Listener* listener_ = nullptr;
};

}  // namespace highwater::engine
