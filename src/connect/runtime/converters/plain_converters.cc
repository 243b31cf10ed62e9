// The converters for strings, bytes, numbers and header literals.
#include <fmt/core.h>
#include <highwater/serde/codec.h>

#include "common/foundation/base/utf8.h"
#include "connect/api/value_text.h"
#include "connect/runtime/converters/converter.h"

namespace highwater::connect {
namespace {

class StringConverter final : public Converter {
 public:
  explicit StringConverter(const Config& config) : is_latin_1_(config.text("converter.encoding") == "ISO-8859-1") {}

  TaskResult<NullableBytes> encode(std::string_view /*topic*/, const TypedValue& value) override {
    if (value.value.is_null()) return NullableBytes();
    if (value.value.type() == Type::string && !is_latin_1_) return value.value.as_string();
    text_.clear();
    append_java_text(text_, value.value, value.schema);
    if (is_latin_1_) text_ = to_latin_1(text_);
    return text_;
  }

  TaskResult<TypedValue> decode(NullableBytes bytes, const kafka::Received& /*source*/) override {
    if (!bytes) return TypedValue{schema_, {}};
    if (!is_latin_1_) return TypedValue{schema_, Value::string(*bytes)};
    text_.clear();
    for (const char byte : *bytes) append_utf8(text_, static_cast<unsigned char>(byte));
    return TypedValue{schema_, Value::string(text_)};
  }

 private:
  static std::string to_latin_1(std::string_view text) {
    std::string out;
    while (!text.empty()) {
      const CodePoint point = first_code_point(text).value_or(CodePoint{'?', 1});
      out += point.value <= 0xff ? static_cast<char>(point.value) : '?';
      text.remove_prefix(point.bytes);
    }
    return out;
  }

  bool is_latin_1_;
  Schema schema_ = Schema(Type::string).optional();
  std::string text_;
};

class PrimitiveConverter final : public Converter {
 public:
  explicit PrimitiveConverter(Type type)
      : schema_(Schema(type).optional()),
        encoder_(*serde::primitive_encoder(type)),
        decoder_(*serde::primitive_decoder(type)) {}

  TaskResult<NullableBytes> encode(std::string_view /*topic*/, const TypedValue& value) override {
    if (value.value.is_null()) return NullableBytes();
    if (value.value.type() != schema_.type())
      return fatal(fmt::format("expected a value of type {}, but it is of type {}", type_name(schema_.type()),
                               type_name(value.value.type())));
    if (schema_.type() == Type::bytes) return value.value.as_string();
    bytes_.clear();
    if (const auto encoded = encoder_->encode(value.value, bytes_); !encoded) return fatal(encoded.error().text);
    return bytes_;
  }

  TaskResult<TypedValue> decode(NullableBytes bytes, const kafka::Received& /*source*/) override {
    if (!bytes) return TypedValue{schema_, {}};
    HW_ASSIGN(auto value, or_fatal(decoder_->decode(*bytes)));
    return TypedValue{schema_, std::move(value)};
  }

 private:
  Schema schema_;
  serde::EncoderPtr encoder_;
  serde::DecoderPtr decoder_;
  std::string bytes_;
};

class SimpleHeaderConverter final : public Converter {
 public:
  TaskResult<NullableBytes> encode(std::string_view /*topic*/, const TypedValue& value) override {
    if (value.value.is_null()) return NullableBytes();
    text_ = literal_text(value.value, value.schema);
    return text_;
  }

  TaskResult<TypedValue> decode(NullableBytes bytes, const kafka::Received& /*source*/) override {
    return bytes ? parse_literal(*bytes) : TypedValue{};
  }

 private:
  std::string text_;
};

template <Type type>
ConverterPtr create_primitive(Config& /*config*/, ConverterRole /*role*/) {
  return std::make_unique<PrimitiveConverter>(type);
}

}  // namespace

void add_plain_converters(std::vector<ConverterClass>& classes) {
  classes.insert(
      classes.end(),
      {{"org.apache.kafka.connect.storage.StringConverter",
        {{"converter.encoding", KeyType::string, "UTF-8", "The character set.", "UTF-8,UTF8,ISO-8859-1"}},
        [](Config& config, ConverterRole) -> ConverterPtr { return std::make_unique<StringConverter>(config); }},
       {.name = "org.apache.kafka.connect.storage.SimpleHeaderConverter",
        .create = [](Config&, ConverterRole) -> ConverterPtr { return std::make_unique<SimpleHeaderConverter>(); },
        .converts_records = false},
       {"org.apache.kafka.connect.converters.ByteArrayConverter", {}, create_primitive<Type::bytes>},
       {"org.apache.kafka.connect.converters.BooleanConverter", {}, create_primitive<Type::boolean>},
       {"org.apache.kafka.connect.converters.ShortConverter", {}, create_primitive<Type::int16>},
       {"org.apache.kafka.connect.converters.IntegerConverter", {}, create_primitive<Type::int32>},
       {"org.apache.kafka.connect.converters.LongConverter", {}, create_primitive<Type::int64>},
       {"org.apache.kafka.connect.converters.FloatConverter", {}, create_primitive<Type::float32>},
       {"org.apache.kafka.connect.converters.DoubleConverter", {}, create_primitive<Type::float64>}});
}

}  // namespace highwater::connect
