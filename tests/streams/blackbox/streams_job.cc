#include "streams_job.h"

#include <chrono>
#include <cstdlib>
#include <thread>

namespace highwater::streams::inline blackbox {

void eventually(const std::function<bool()>& condition) {
  for (const auto end = std::chrono::steady_clock::now() + patience; !condition();
       std::this_thread::sleep_for(Milliseconds(20)))
    if (std::chrono::steady_clock::now() > end) FAIL("timed out");
}

Text variable(const char* name) {
  const char* value = std::getenv(name);
  return value == nullptr ? throw std::runtime_error(Text(name) + " is not set") : value;
}

}  // namespace highwater::streams::inline blackbox
