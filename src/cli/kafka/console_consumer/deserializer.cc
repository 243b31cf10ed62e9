#include "cli/kafka/console_consumer/deserializer.h"

#include <fmt/format.h>

#include <array>
#include <bit>

#include "common/foundation/base/whole_number.h"
#include "common/machines/configs/values.h"
#include "toolkit/framework/console.h"
#include "toolkit/framework/words.h"

namespace highwater::tools {

namespace {

std::uint64_t big_endian(ByteView bytes) {
  std::uint64_t value = 0;
  for (const std::uint8_t byte : bytes) value = value << 8 | byte;
  return value;
}

std::unexpected<Refusal> wrong_size(std::string_view type, std::size_t size) {
  return thrown("org.apache.kafka.common.errors.SerializationException",
                fmt::format("Size of data received by {} is not {}", type, size));
}

}  // namespace

std::optional<Deserializer::Type> Deserializer::find_type(std::string_view name) {
  constexpr std::string_view package = "org.apache.kafka.common.serialization";
  constexpr auto known = std::to_array<std::pair<std::string_view, Type>>({{"String", Type::text},
                                                                           {"ByteArray", Type::text},
                                                                           {"Bytes", Type::text},
                                                                           {"UUID", Type::text},
                                                                           {"Short", Type::int16},
                                                                           {"Integer", Type::int32},
                                                                           {"Long", Type::int64},
                                                                           {"Float", Type::float32},
                                                                           {"Double", Type::float64},
                                                                           {"Boolean", Type::boolean}});
  for (const auto& [stem, type] : known)
    if (name == fmt::format("{}.{}Deserializer", package, stem) ||
        name == fmt::format("{}.Serdes${}Serde", package, stem))
      return type;
  return std::nullopt;
}

Outcome<Deserializer> Deserializer::create(const Properties& properties, const std::string& key) {
  const auto setting = [&](const std::string& suffix) {
    const auto found = properties.find(key + suffix);
    return found == properties.end() ? std::string_view() : trimmed(found->second);
  };
  Deserializer result;
  std::string_view name = setting("");
  if (name == "org.apache.kafka.streams.kstream.SessionWindowedDeserializer") result.window_ = Window::session;
  if (name == "org.apache.kafka.streams.kstream.TimeWindowedDeserializer") {
    result.window_ = Window::time;
    result.window_ms_ = whole_number<std::int64_t>(setting(".window.size.ms")).value_or(0);
    if (result.window_ms_ <= 0)
      return thrown("java.lang.IllegalArgumentException", key + ".window.size.ms must be a positive number");
  }
  if (result.window_ != Window::none) {
    name = setting(".windowed.inner.deserializer.class");
    if (name.empty()) name = setting(".windowed.inner.class.serde");
    if (name.empty())
      return thrown("java.lang.IllegalArgumentException", key + ".windowed.inner.deserializer.class must be set");
  }
  const std::optional<Type> type = find_type(name);
  if (!type) return thrown("java.lang.ClassNotFoundException", std::string(name));
  result.type_ = *type;
  return result;
}

Deserializer Deserializer::configure(const Properties& properties, const std::string& key) {
  if (!properties.contains(key)) return {};
  const Outcome<Deserializer> created = create(properties, key);
  if (created) return *created;
  write_log(Weight::error, fmt::format("Unable to instantiate a deserializer from {}", properties.at(key)),
            "org.apache.kafka.tools.consumer.DefaultMessageFormatter", created.error().as_thrown());
  return {};
}

// A windowed key ends with the window's start. A session has its end before that.
Outcome<void> Deserializer::write(ByteView bytes, std::string& text) const {
  if (window_ == Window::none) return write_plain(bytes, text);
  const std::size_t suffix = window_ == Window::time ? 8 : 16;
  if (bytes.size() < suffix)
    return thrown("org.apache.kafka.common.errors.SerializationException",
                  fmt::format("A windowed key has at least {} bytes, and this one has {}", suffix, bytes.size()));
  const auto start = static_cast<std::int64_t>(big_endian(bytes.last(8)));
  auto end = static_cast<std::int64_t>(big_endian(bytes.last(suffix).first(8)));
  if (window_ == Window::time) end = start > INT64_MAX - window_ms_ ? INT64_MAX : start + window_ms_;
  std::string inner;
  if (auto written = write_plain(bytes.first(bytes.size() - suffix), inner); !written) return written;
  text += fmt::format("[{}@{}/{}]", inner, start, end);
  return {};
}

Outcome<void> Deserializer::write_plain(ByteView bytes, std::string& text) const {
  const auto number = [&](std::string_view type, std::size_t size, const auto& show) -> Outcome<void> {
    if (bytes.size() != size) return wrong_size(type, size);
    text += show(big_endian(bytes));
    return {};
  };
  switch (type_) {
    case Type::text:
      text += as_text(bytes);
      return {};
    case Type::int16:
      return number("ShortDeserializer", 2,
                    [](std::uint64_t bits) { return std::to_string(static_cast<std::int16_t>(bits)); });
    case Type::int32:
      return number("IntegerDeserializer", 4,
                    [](std::uint64_t bits) { return std::to_string(static_cast<std::int32_t>(bits)); });
    case Type::int64:
      return number("LongDeserializer", 8,
                    [](std::uint64_t bits) { return std::to_string(static_cast<std::int64_t>(bits)); });
    case Type::float32:
      return number("Deserializer", 4, [](std::uint64_t bits) {
        const float shortest = std::bit_cast<float>(static_cast<std::uint32_t>(bits));
        return configs::java_double(configs::parse_double(fmt::format("{}", shortest)).value_or(shortest));
      });
    case Type::float64:
      return number("Deserializer", 8,
                    [](std::uint64_t bits) { return configs::java_double(std::bit_cast<double>(bits)); });
    case Type::boolean:
      return number("BooleanDeserializer", 1,
                    [](std::uint64_t bits) { return std::string(bits == 1 ? "true" : "false"); });
  }
  return {};
}

}  // namespace highwater::tools
