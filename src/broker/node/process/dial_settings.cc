#include "broker/node/process/dial_settings.h"

#include <algorithm>

#include "common/machines/configs/values.h"

namespace highwater::node {

io::DialOptions dial_options(const configs::ConfigMap& values) {
  constexpr std::string_view buffer = "replica.socket.receive.buffer.bytes";
  constexpr std::string_view first = "socket.connection.setup.timeout.ms";
  constexpr std::string_view longest = "socket.connection.setup.timeout.max.ms";
  const configs::ConfigReader config(configs::Scope::broker, values);
  const auto duration_of = [&config](std::string_view key) {
    return Duration::from_ms(std::clamp<std::int64_t>(config.integer(key), 1, INT32_MAX));
  };
  io::DialOptions options;
  if (config.is_set(buffer)) options.receive_buffer_bytes = config.int32(buffer);
  if (config.is_set(first) || config.is_set(longest))
    options.timeouts = io::DialOptions::Timeouts{duration_of(first), duration_of(longest)};
  return options;
}

}  // namespace highwater::node
