// Tells standard error every few seconds how much a command has done.
#pragma once

#include <fmt/core.h>

#include <cstdint>
#include <cstdio>
#include <string>
#include <string_view>

#include "common/foundation/base/print.h"
#include "common/io/host.h"

namespace highwater::node::backup {

inline std::string size_text(std::uint64_t bytes) {
  constexpr std::uint64_t mebibyte = std::uint64_t{1} << 20;
  if (bytes < mebibyte) return fmt::format("{} bytes", bytes);
  return fmt::format("{:.1f} MiB", static_cast<double>(bytes) / mebibyte);
}

class Progress {
 public:
  Progress(io::Host& host, std::string_view label) : host_(host), label_(label) {}

  std::uint64_t bytes() const { return bytes_; }
  void add(std::uint64_t bytes) {
    bytes_ += bytes;
    if (bytes_ >> 16 == (bytes_ - bytes) >> 16) return;  // a small batch is checked faster than the clock is read
    if (host_.now() < last_line_ + Duration::from_seconds(5)) return;
    last_line_ = host_.now();
    print_to(stderr, "{} {} so far\n", label_, size_text(bytes_));
  }

 private:
  io::Host& host_;
  std::string_view label_;
  std::uint64_t bytes_ = 0;
  Instant last_line_ = host_.now();
};

}  // namespace highwater::node::backup
