#include "connect/connectors/mysql/client/packet_buffer.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <vector>

#include "common/foundation/base/random.h"

namespace highwater::connect::mysql {
namespace {

constexpr std::size_t full = 0xFFFFFF;

void append_packets(std::string& stream, std::string_view message) {
  for (std::size_t size = full; size == full; message.remove_prefix(size)) {
    size = std::min(message.size(), full);
    stream += {static_cast<char>(size), static_cast<char>(size >> 8U), static_cast<char>(size >> 16U), '\0'};
    stream += message.substr(0, size);
  }
}

TEST_CASE("messages come out whole however their bytes arrive") {
  Random random(1);
  std::vector<std::string> messages;
  std::string stream;
  for (const std::size_t size : {1UL, 0UL, 200'000UL, full - 1, 7UL, full, 2 * full + 5, 3UL}) {
    std::string& message = messages.emplace_back(size, 'x');
    for (std::size_t at = 0; at < size; at += 1 + random.below(5000)) message[at] = static_cast<char>(random.next());
    append_packets(stream, message);
  }
  PacketBuffer buffer;
  std::string_view rest = stream;
  for (const std::string& expected : messages) {
    auto message = buffer.next().value();
    for (; !message; message = buffer.next().value()) {
      REQUIRE(!rest.empty());
      const auto space = buffer.space();
      const std::size_t size = rest.copy(space.data(), 1 + random.below(random.below(2) == 0 ? 3 : space.size()));
      buffer.received(size);
      rest.remove_prefix(size);
    }
    CHECK((*message == expected));
  }
  CHECK(rest.empty());
}

}  // namespace
}  // namespace highwater::connect::mysql
