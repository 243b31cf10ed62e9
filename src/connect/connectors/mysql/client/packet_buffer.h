// Splits received bytes into the messages of MySQL's protocol. A message of 16 MiB or more spans several packets.
// Memory follows the bytes that have arrived, and is given back after a large message.
#pragma once

#include <cstddef>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "common/foundation/base/result.h"

namespace highwater::connect::mysql {

class PacketBuffer {
 public:
  // The servers' limit for an event, and room for its headers.
  static constexpr std::size_t max_message_bytes = (std::size_t{1} << 30) + 4096;

  // The next whole message, valid until the next call of any method.
  Result<std::optional<std::string_view>> next();
  // After next() has returned nothing: where to receive. Never empty.
  std::span<char> space();
  void received(std::size_t size) { end_ += size; }

 private:
  // In order: consumed bytes up to start_; a header and joined_ bytes of the unfinished message; the rest up to end_.
  // With joined_ > 0, the next packet's header is still in place.
  std::string bytes_;
  std::size_t start_ = 0;
  std::size_t joined_ = 0;
  std::size_t end_ = 0;
};

}  // namespace highwater::connect::mysql
