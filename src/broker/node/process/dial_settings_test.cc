#include "broker/node/process/dial_settings.h"

#include <doctest/doctest.h>

namespace highwater::node {

TEST_CASE("the keys of outgoing connections act only if they are set") {
  CHECK(dial_options({}).receive_buffer_bytes == -1);
  CHECK_FALSE(dial_options({}).timeouts.has_value());
  CHECK(dial_options({{"replica.socket.receive.buffer.bytes", "65536"}}).receive_buffer_bytes == 65'536);
  const auto first = dial_options({{"socket.connection.setup.timeout.ms", "500"}}).timeouts.value();
  CHECK(first.first.ms() == 500);
  CHECK(first.longest.ms() == 30'000);
  const auto longest =
      dial_options({{"socket.connection.setup.timeout.max.ms", "9223372036854775807"}}).timeouts.value();
  CHECK(longest.first.ms() == 10'000);
  CHECK(longest.longest.ms() == INT32_MAX);
}

}  // namespace highwater::node
