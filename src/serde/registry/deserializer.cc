#include <fmt/core.h>
#include <highwater/serde/serializer.h>

#include <array>

#include "serde/avro/decoder.h"
#include "serde/avro/resolution.h"
#include "serde/avro/to_model.h"
#include "serde/protobuf/codec.h"
#include "serde/registry/errors.h"
#include "serde/registry/framing.h"

namespace highwater::serde {
namespace {

constexpr std::size_t max_readers = 10'000;

struct MessageCodec {
  Schema model;
  DecoderPtr decoder;
};

// What is known about one writer's schema.
struct Reader {
  RegisteredSchema writer;
  std::optional<avro::Resolver> resolver = {};
  std::map<std::string, MessageCodec, std::less<>> codecs = {};  // by Protobuf message; one for other formats
};

using Readers = std::map<std::string, Reader, std::less<>>;  // by identifier

struct Payload {
  Reader* reader;
  const ParsedSchema* schema;  // of the bytes: the reader's schema after resolution
  std::string_view message;
  std::string_view bytes;
};

Result<Schema> model_of(const ParsedSchema& schema, const TranslationOptions& options) {
  if (schema.format() != Format::avro) return schema.to_model(options);
  return avro::to_model_with_logical_types(static_cast<const avro::AvroSchema&>(schema), options);
}

// Both have one format.
Result<DecoderPtr> resolving_decoder(const ParsedSchema& writer, const ParsedSchema& reader, const Schema& target,
                                     const CodecOptions& options) {
  if (writer.format() == Format::avro)
    return avro::make_resolving_decoder(static_cast<const avro::AvroSchema&>(writer).root(),
                                        static_cast<const avro::AvroSchema&>(reader).root(), target, options);
  if (writer.format() == Format::protobuf)
    return protobuf::make_resolving_decoder(static_cast<const protobuf::ProtobufSchema&>(writer),
                                            static_cast<const protobuf::ProtobufSchema&>(reader), target, options);
  return writer.decoder(target, options);
}

}  // namespace

struct Deserializer::State {
  std::shared_ptr<Registry> registry;
  DeserializerOptions options;
  std::map<std::string, std::array<Readers, 2>, std::less<>> readers = {};  // by topic and RecordPart
  std::size_t reader_count = 0;
  std::string completed = {};
  std::string resolved = {};

  // Records are then decoded in one pass, and refused only if the target cannot hold them.
  bool resolves_into_target() const { return options.reader && options.target && options.codec.lenient; }

  Result<Reader> create_reader(std::string_view identifier, RecordOrigin origin) const {
    const std::optional<std::int32_t> id = schema_id_of(identifier);
    const std::string subject =
        origin.topic.empty() ? "" : subject_name(SubjectStrategy::topic, origin.topic, origin.part);
    auto writer = id ? registry->by_id(*id, subject) : registry->by_guid(guid_text(identifier));
    if (!writer) return std::unexpected(writer.error());
    Reader reader{std::move(*writer)};
    const ParsedSchema& schema = *reader.writer.schema;
    if (options.format && schema.format() != *options.format)
      return error_of(Error::Kind::record, fmt::format("the record's schema {} is {}, not {}", reader.writer.id,
                                                       format_name(schema.format()), format_name(*options.format)));
    if (!options.reader || options.reader->format() != Format::avro || schema.format() != Format::avro) return reader;
    if (resolves_into_target()) return reader;
    auto resolver = avro::Resolver::create(static_cast<const avro::AvroSchema&>(*options.reader),
                                           static_cast<const avro::AvroSchema&>(schema));
    if (!resolver) return std::unexpected(resolver.error());
    reader.resolver = std::move(*resolver);
    return reader;
  }

  // Removes the identifier from the front of `framed`.
  Result<Reader*> reader_for(std::string_view& framed, RecordOrigin origin) {
    const auto identifier = take_schema_identifier(framed);
    if (!identifier) return std::unexpected(identifier.error());
    const auto part = static_cast<std::size_t>(origin.part);
    if (const auto of_topic = readers.find(origin.topic); of_topic != readers.end()) {
      Readers& known = of_topic->second[part];
      if (const auto found = known.find(*identifier); found != known.end()) return &found->second;
    }
    auto reader = create_reader(*identifier, origin);
    if (!reader) return std::unexpected(reader.error());
    if (++reader_count > max_readers) {
      readers.clear();
      reader_count = 1;
    }
    return &readers[std::string(origin.topic)][part].emplace(*identifier, std::move(*reader)).first->second;
  }

  // In the writer's schema.
  Result<Payload> unframe(std::string_view bytes, std::string_view header, RecordOrigin origin) {
    std::string_view& framed = header.empty() ? bytes : header;
    const auto reader = reader_for(framed, origin);
    if (!reader) return std::unexpected(reader.error());
    const ParsedSchema& schema = *(*reader)->writer.schema;
    const auto message = schema.read_message_indexes(framed);
    if (!message) return std::unexpected(message.error());
    if (omits_length(schema)) bytes = completed = with_length(bytes);
    return Payload{*reader, &schema, *message, bytes};
  }

  Result<const MessageCodec*> codec_for(const Payload& payload) const {
    auto& codecs = payload.reader->codecs;
    if (const auto found = codecs.find(payload.message); found != codecs.end()) return &found->second;
    TranslationOptions translation = options.translation;
    CodecOptions codec = options.codec;
    if (payload.schema->format() == Format::protobuf) translation.name = codec.message = payload.message;
    const Result<Schema> model = options.target ? options.target : model_of(*payload.schema, translation);
    if (!model) return std::unexpected(model.error());
    const bool is_other_version = resolves_into_target() && payload.schema != options.reader.get() &&
                                  payload.schema->format() == options.reader->format();
    auto decoder = is_other_version ? resolving_decoder(*payload.schema, *options.reader, *model, codec)
                                    : payload.schema->decoder(*model, codec);
    if (!decoder) return std::unexpected(decoder.error());
    return &codecs.emplace(payload.message, MessageCodec{*model, std::move(*decoder)}).first->second;
  }

  Result<Value> decode(std::string_view bytes, std::string_view header, RecordOrigin origin, Schema* model) {
    auto payload = unframe(bytes, header, origin);
    if (!payload) return std::unexpected(payload.error());
    if (const auto& resolver = payload->reader->resolver) {
      resolved.clear();
      if (auto done = resolver->resolve(payload->bytes, resolved); !done) return std::unexpected(done.error());
      payload->schema = options.reader.get();
      payload->bytes = resolved;
    }
    const auto codec = codec_for(*payload);
    if (!codec) return std::unexpected(codec.error());
    if (model != nullptr) *model = (*codec)->model;
    return (*codec)->decoder->decode(payload->bytes);
  }
};

Deserializer::Deserializer(std::shared_ptr<Registry> registry, DeserializerOptions options)
    : state_(std::make_unique<State>(State{std::move(registry), std::move(options)})) {}
Deserializer::Deserializer(const Deserializer& other) : state_(std::make_unique<State>(*other.state_)) {}
Deserializer::Deserializer(Deserializer&& other) noexcept = default;
Deserializer::~Deserializer() = default;

Deserializer& Deserializer::operator=(Deserializer other) noexcept {
  state_ = std::move(other.state_);
  return *this;
}

Result<TypedValue> Deserializer::deserialize(std::string_view bytes, std::string_view header, RecordOrigin origin) {
  Schema model;
  auto value = state_->decode(bytes, header, origin, &model);
  if (!value) return std::unexpected(value.error());
  return TypedValue{std::move(model), std::move(*value)};
}

Result<Value> Deserializer::decode(std::string_view bytes, std::string_view header, RecordOrigin origin) {
  return state_->decode(bytes, header, origin, nullptr);
}

Result<std::string> Deserializer::to_json(std::string_view bytes, JsonStyle style, std::string_view header,
                                          RecordOrigin origin) {
  const auto payload = state_->unframe(bytes, header, origin);
  if (!payload) return std::unexpected(payload.error());
  std::string json;
  if (auto done = payload->schema->to_json(payload->bytes, json, style, payload->message); !done)
    return std::unexpected(done.error());
  return json;
}

Result<RegisteredSchema> Deserializer::schema_of(std::string_view bytes, std::string_view header, RecordOrigin origin) {
  const auto reader = state_->reader_for(header.empty() ? bytes : header, origin);
  if (!reader) return std::unexpected(reader.error());
  return (*reader)->writer;
}

}  // namespace highwater::serde
