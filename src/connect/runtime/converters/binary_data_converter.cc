// Debezium's converter for outbox payloads that are serialized already. Other values, such as heartbeats, go to a
// second converter.
#include <algorithm>

#include "connect/runtime/converters/converter.h"

namespace highwater::connect {
namespace {

constexpr std::string_view delegate_key = "delegate.converter.type";

class BinaryDataConverter final : public Converter {
 public:
  explicit BinaryDataConverter(ConverterPtr delegate) : delegate_(std::move(delegate)) {}

  TaskResult<NullableBytes> encode(std::string_view topic, const TypedValue& value) override {
    if (value.value.is_null()) return NullableBytes();
    if (value.value.type() == Type::bytes) return value.value.as_string();
    if (!delegate_) return fatal("the value is not of type bytes, and delegate.converter.type is not set");
    return delegate_->encode(topic, value);
  }

  TaskResult<TypedValue> decode(NullableBytes bytes, const kafka::Received& /*source*/) override {
    return TypedValue{Schema(Type::bytes).optional(), bytes ? Value::bytes(*bytes) : Value()};
  }

 private:
  ConverterPtr delegate_;
};

ConverterPtr create_binary(Config& config, ConverterRole role) {
  const auto type = std::ranges::find(converter_classes(), config.text(delegate_key), &ConverterClass::name);
  if (type == converter_classes().end()) return std::make_unique<BinaryDataConverter>(nullptr);
  const std::string prefix = std::string(delegate_key) + ".";
  Properties given = config.values();
  Config own(type->keys, take_prefix(given, prefix), prefix);
  ConverterPtr delegate = own.errors().empty() ? type->create(own, role) : nullptr;
  for (const auto& [key, error] : own.errors()) config.reject(key, error.substr(error.find(": ") + 2));
  for (const auto& entry : own.warnings()) config.warn(entry.first, "has no effect");
  for (const std::string& key : own.unknown_keys()) config.warn(key, "is unknown and has no effect");
  return std::make_unique<BinaryDataConverter>(std::move(delegate));
}

}  // namespace

void add_binary_data_converters(std::vector<ConverterClass>& classes) {
  for (const char* name : {"io.debezium.converters.BinaryDataConverter", "io.debezium.converters.ByteBufferConverter"})
    classes.push_back(
        {name,
         {{delegate_key, KeyType::string, unset, "The converter for values that are not bytes.",
           "org.apache.kafka.connect.json.JsonConverter,org.apache.kafka.connect.storage.StringConverter"},
          {"delegate.converter.type."}},
         create_binary});
}

}  // namespace highwater::connect
