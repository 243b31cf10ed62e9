// ^C and SIGTERM end a tool that runs on and on in good order: its reactor stops, and the tool says goodbye.
#pragma once

#include "common/io/linux/linux_reactor.h"

namespace highwater::tools {

class Interruption {
 public:
  explicit Interruption(io::LinuxReactor& reactor);
  ~Interruption();
  Interruption(const Interruption&) = delete;
  Interruption& operator=(const Interruption&) = delete;

  // What a JVM answers to the signal that came: 130 or 143; 0 when none did.
  int status() const;
};

}  // namespace highwater::tools
