// Converters between the bytes in Kafka and the keys, values and headers of records. An instance serves one thread.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string_view>
#include <vector>

#include "connect/api/config.h"
#include "connect/api/record.h"

namespace highwater::connect {

using NullableBytes = std::optional<std::string_view>;

// A fatal error blames the record; a retriable one does not.
class Converter {
 public:
  virtual ~Converter() = default;
  // The bytes are valid until the next call, and while `value` is unchanged.
  virtual TaskResult<NullableBytes> encode(std::string_view topic, const TypedValue& value) = 0;
  // `source` is the record that the bytes are part of.
  virtual TaskResult<TypedValue> decode(NullableBytes bytes, const kafka::Received& source) = 0;
  // A header that the record of the last encode() needs.
  virtual std::optional<kafka::Header> header() const { return std::nullopt; }
  // The records are those of a copy, so a schema may change as its table does; see serde/registry/table_schemas.h.
  virtual void follow_tables() {}
  // Times that the bytes have with more than milliseconds are decoded as in serde/plain/avro_logical_type.h.
  virtual void keep_microseconds() {}
  // Ends blocking calls. Any thread may call it.
  virtual void cancel() {}
};

using ConverterPtr = std::unique_ptr<Converter>;
enum class ConverterRole : std::uint8_t { key, value, header };

struct ConverterClass {
  std::string_view name;
  std::vector<ConfigKey> keys;
  // Uses no network. Reports bad values through Config::reject(), and may then return null.
  ConverterPtr (*create)(Config& config, ConverterRole role) = nullptr;
  bool converts_records = true;
  bool converts_headers = true;
  bool uses_registry = false;
  // Optional: as ConnectorClass::former_defaults, for the converter of a source. A connector may set these keys even if
  // it inherits the converter.
  Properties (*former_defaults)(const Properties& given) = nullptr;
};

const std::vector<ConverterClass>& converter_classes();

// The parts of converter_classes().
void add_plain_converters(std::vector<ConverterClass>& classes);
void add_binary_data_converters(std::vector<ConverterClass>& classes);
void add_json_converter(std::vector<ConverterClass>& classes);
void add_registry_converters(std::vector<ConverterClass>& classes);

}  // namespace highwater::connect
