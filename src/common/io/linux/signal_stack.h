// Gives a thread a second stack for signal handlers, so that a crash is reported even if its own stack has overflowed.
#pragma once

#include <signal.h>
#include <sys/mman.h>

#include <cstddef>

namespace highwater::io {

// Lives on the thread that it serves. The pages take no memory before a signal. A sanitizer's stack stays in place.
class SignalStack {
 public:
  SignalStack() {
    stack_t stack{};
    if (sigaltstack(nullptr, &stack) != 0 || (stack.ss_flags & SS_DISABLE) == 0) return;
    memory_ = mmap(nullptr, bytes, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_STACK, -1, 0);
    stack = {.ss_sp = memory_, .ss_flags = 0, .ss_size = bytes};
    if (memory_ != MAP_FAILED) sigaltstack(&stack, nullptr);
  }
  SignalStack(const SignalStack&) = delete;
  SignalStack& operator=(const SignalStack&) = delete;
  ~SignalStack() {
    if (memory_ == MAP_FAILED) return;
    const stack_t none{.ss_sp = nullptr, .ss_flags = SS_DISABLE, .ss_size = 0};
    sigaltstack(&none, nullptr);
    munmap(memory_, bytes);
  }

 private:
  static constexpr std::size_t bytes = 64 << 10;

  void* memory_ = MAP_FAILED;
};

}  // namespace highwater::io
