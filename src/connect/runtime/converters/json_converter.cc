// JsonConverter: plain JSON, or {"schema":...,"payload":...} with schemas.enable.
#include <map>
#include <unordered_map>

#include "connect/runtime/converters/converter.h"
#include "serde/plain/envelope_schema.h"

namespace highwater::connect {
namespace {

constexpr std::string_view schema_start = R"({"schema":)";
constexpr std::string_view payload_start = R"(,"payload":)";
constexpr std::size_t max_cached_schema_bytes = 16 << 20;

class JsonConverter final : public Converter {
 public:
  explicit JsonConverter(Config& config)
      : has_envelope_(config.flag("schemas.enable")),
        cache_size_(static_cast<std::size_t>(config.integer("schemas.cache.size"))),
        options_{.null_as_default = config.flag("replace.null.with.default"),
                 .decimals_as_base64 = config.text("decimal.format") == "BASE64",
                 .fractions_as_double = true} {
    if (!has_envelope_) fixed_ = make_reader({});
    if (!has_envelope_ || config.text("schema.content").empty()) return;
    const auto schema = and_then(Json::parse(config.text("schema.content")), serde::from_envelope_schema);
    if (schema) {
      fixed_ = make_reader(*schema);
    } else {
      config.reject("schema.content", schema.error().text);
    }
  }

  TaskResult<NullableBytes> encode(std::string_view /*topic*/, const TypedValue& value) override {
    if (!value.schema && value.value.is_null()) return NullableBytes();
    const Writer& writer = writer_for(value.schema);
    text_ = writer.prefix;
    if (const auto encoded = writer.encoder->encode(value.value, text_); !encoded) return fatal(encoded.error().text);
    if (has_envelope_) text_ += '}';
    return text_;
  }

  TaskResult<TypedValue> decode(NullableBytes bytes, const kafka::Received& /*source*/) override {
    if (!bytes || (bytes->empty() && !has_envelope_)) return TypedValue{};
    if (fixed_) return fixed_->read(*bytes);
    if (auto value = decode_compact(*bytes)) return std::move(*value);
    HW_ASSIGN(const auto envelope, or_fatal(Json::parse(*bytes), "the bytes are not JSON: "));
    if (envelope.size() != 2 || !envelope.contains("schema") || !envelope.contains("payload"))
      return fatal(R"(with schemas.enable=true, the JSON must have exactly the members "schema" and "payload"; )"
                   "for plain JSON, set the converter's schemas.enable=false; in a connector's configuration, that "
                   "takes effect only if key.converter or value.converter is set there too");
    HW_ASSIGN(const auto reader, or_fatal(reader_for(envelope["schema"].dump()), "invalid schema in the envelope: "));
    return reader->read(envelope["payload"].dump());
  }

 private:
  struct Writer {
    std::string prefix;
    serde::EncoderPtr encoder;
  };

  struct Reader {
    Schema schema;
    serde::DecoderPtr decoder;

    TaskResult<TypedValue> read(std::string_view json) const {
      HW_ASSIGN(auto value, or_fatal(decoder->decode(json)));
      return TypedValue{schema, std::move(value)};
    }
  };

  Reader make_reader(const Schema& schema) const {
    serde::CodecOptions options = options_;
    options.decimals_as_base64 = true;  // both forms are always read
    return {schema, serde::json_decoder(schema, options)};
  }

  // The form that converters write: its schema is found by its text, without being parsed.
  std::optional<TypedValue> decode_compact(std::string_view bytes) {
    if (!bytes.starts_with(schema_start) || !bytes.ends_with('}')) return std::nullopt;
    bytes = bytes.substr(schema_start.size(), bytes.size() - schema_start.size() - 1);
    const bool repeats = last_read_ != nullptr && bytes.starts_with(last_read_->first) &&
                         bytes.substr(last_read_->first.size()).starts_with(payload_start);
    const std::size_t end = repeats ? last_read_->first.size() : bytes.find(payload_start);
    if (end == std::string_view::npos) return std::nullopt;
    const auto reader = repeats ? &last_read_->second : reader_for(bytes.substr(0, end));
    if (!reader) return std::nullopt;
    auto value = (*reader)->read(bytes.substr(end + payload_start.size()));
    return value ? std::optional(std::move(*value)) : std::nullopt;
  }

  Result<const Reader*> reader_for(std::string_view text) {
    auto found = readers_.find(text);
    if (found == readers_.end()) {
      const auto schema = and_then(Json::parse(text, {.max_depth = serde::max_depth}), serde::from_envelope_schema);
      if (!schema) return std::unexpected(schema.error());
      if (readers_.size() >= cache_size_ || reader_bytes_ > max_cached_schema_bytes) {
        readers_.clear();
        reader_bytes_ = 0;
      }
      reader_bytes_ += text.size();
      found = readers_.emplace(text, make_reader(*schema)).first;
    }
    last_read_ = &*found;
    return &found->second;
  }

  // The cache's key may be an equal schema that was built separately, and comparing with that visits every field.
  const Writer& writer_for(const Schema& schema) {
    if (last_writer_ == nullptr || schema != last_written_) last_writer_ = &find_writer(schema);
    last_written_ = schema;
    return *last_writer_;
  }

  const Writer& find_writer(const Schema& schema) {
    if (const auto found = writers_.find(schema); found != writers_.end()) return found->second;
    if (writers_.size() >= cache_size_) writers_.clear();
    Writer writer{{}, serde::json_encoder(schema, options_)};
    if (has_envelope_)
      writer.prefix.append(schema_start)
          .append(serde::to_envelope_schema(schema, options_).dump())
          .append(payload_start);
    return writers_.emplace(schema, std::move(writer)).first->second;
  }

  bool has_envelope_;
  std::size_t cache_size_;
  serde::CodecOptions options_;
  std::optional<Reader> fixed_;  // for input without an envelope
  std::map<std::string, Reader, std::less<>> readers_;
  std::size_t reader_bytes_ = 0;
  const std::pair<const std::string, Reader>* last_read_ = nullptr;
  std::unordered_map<Schema, Writer, serde::SchemaHash> writers_;
  Schema last_written_;
  const Writer* last_writer_ = nullptr;
  std::string text_;
};

}  // namespace

void add_json_converter(std::vector<ConverterClass>& classes) {
  classes.push_back(
      {"org.apache.kafka.connect.json.JsonConverter",
       {{"schemas.enable", KeyType::boolean, "true", "Whether each value is an envelope of schema and payload."},
        {"schema.content", KeyType::string, unset, "The schema of input that has no envelope."},
        {"schemas.cache.size", KeyType::int32, "1000", "How many schemas are cached."},
        {"decimal.format", KeyType::string, "BASE64", "How decimals are written.", "BASE64,NUMERIC"},
        {"replace.null.with.default", KeyType::boolean, "false", "Replace null with the field's default value."}},
       [](Config& config, ConverterRole) -> ConverterPtr { return std::make_unique<JsonConverter>(config); }});
}

}  // namespace highwater::connect
