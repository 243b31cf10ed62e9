// Prints bytes as one of Kafka's deserializer classes would: those of org.apache.kafka.common.serialization, and the
// windowed ones of Kafka Streams.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "common/foundation/base/bytes.h"
#include "common/foundation/base/properties.h"
#include "toolkit/framework/refusal.h"

namespace highwater::tools {

class Deserializer {
 public:
  // The class is the value of `key`, and its own settings have the prefix "`key`.". As in Apache's tool, a class that
  // cannot be configured is logged as an error, and the bytes are then printed unchanged.
  static Deserializer configure(const Properties& properties, const std::string& key);
  // The same, but fails for such a class.
  static Outcome<Deserializer> create(const Properties& properties, const std::string& key);

  // Appends to `text`. Fails for bytes that are not of the type.
  Outcome<void> write(ByteView bytes, std::string& text) const;

 private:
  enum class Type : std::uint8_t { text, int16, int32, int64, float32, float64, boolean };
  enum class Window : std::uint8_t { none, time, session };

  static std::optional<Type> find_type(std::string_view name);
  Outcome<void> write_plain(ByteView bytes, std::string& text) const;

  Type type_ = Type::text;
  Window window_ = Window::none;
  std::int64_t window_ms_ = 0;
};

}  // namespace highwater::tools
