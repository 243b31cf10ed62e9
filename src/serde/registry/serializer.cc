#include <fmt/core.h>
#include <highwater/serde/serializer.h>

#include <unordered_map>

#include "serde/registry/errors.h"
#include "serde/registry/framing.h"

namespace highwater::serde {
namespace {

constexpr std::size_t max_writers = 10'000;

struct Writer {
  RegisteredSchema schema;
  std::string identifier;  // with the message indexes
  EncoderPtr encoder;
};

}  // namespace

struct Serializer::State {
  std::shared_ptr<Registry> registry;
  SerializerOptions options;
  std::map<std::string, std::unordered_map<Schema, Writer, SchemaHash>, std::less<>> writers = {};  // by topic
  std::size_t writer_count = 0;

  bool uses_existing_schema() const { return options.schema_id || options.use_latest; }

  Result<const Writer*> writer_for(std::string_view topic, const Schema& source) {
    if (const auto of_topic = writers.find(topic); of_topic != writers.end())
      if (const auto found = of_topic->second.find(source); found != of_topic->second.end()) return &found->second;
    auto writer = create_writer(topic, source);
    if (!writer) return std::unexpected(writer.error());
    if (++writer_count > max_writers) {
      writers.clear();
      writer_count = 1;
    }
    return &writers[std::string(topic)].emplace(source, std::move(*writer)).first->second;
  }

  Result<RegisteredSchema> choose_schema(std::string_view topic, const Schema& source) const {
    const auto subject = [&](std::string_view record) {
      return subject_name(options.strategy, topic, options.part, record);
    };
    if (options.schema_id)
      return registry->by_id(*options.schema_id, subject_name(SubjectStrategy::topic, topic, options.part));
    if (options.use_latest && options.strategy == SubjectStrategy::topic) return registry->by_version(subject({}));
    const auto own = ParsedSchema::from_model(options.format, source, options.translation);
    if (!own) return std::unexpected(own.error());
    const std::string record = (*own)->name();
    if (record.empty() && options.strategy != SubjectStrategy::topic)
      return error_of(Error::Kind::schema, "the subject name strategy needs a schema with a name");
    if (options.use_latest) return registry->by_version(subject(record));
    const SchemaText text{.format = options.format, .text = (*own)->canonical(), .normalize = options.normalize};
    return options.auto_register ? registry->add(subject(record), text) : registry->lookup(subject(record), text);
  }

  Result<void> append_identifier(std::string_view topic, Writer& writer) const {
    if (!options.guid_in_header) {
      append_schema_id(writer.identifier, writer.schema.id);
      return {};
    }
    if (writer.schema.guid.empty()) {
      const auto complete =
          registry->by_id(writer.schema.id, subject_name(SubjectStrategy::topic, topic, options.part));
      if (!complete) return std::unexpected(complete.error());
      writer.schema.guid = complete->guid;
    }
    return append_schema_guid(writer.identifier, writer.schema.guid);
  }

  Result<Writer> create_writer(std::string_view topic, const Schema& source) const {
    auto chosen = choose_schema(topic, source);
    if (!chosen) return std::unexpected(chosen.error());
    Writer writer{std::move(*chosen), {}, {}};
    const ParsedSchema& schema = *writer.schema.schema;
    if (schema.format() != options.format)
      return error_of(Error::Kind::schema, fmt::format("schema {} is {}, not {}", writer.schema.id,
                                                       format_name(schema.format()), format_name(options.format)));
    CodecOptions codec = options.codec;
    if (codec.message.empty() && options.format == Format::protobuf && uses_existing_schema())
      codec.message = options.translation.name;
    auto written = append_identifier(topic, writer);
    if (written) written = schema.write_message_indexes(codec.message, writer.identifier);
    if (!written) return std::unexpected(written.error());
    auto encoder = schema.encoder(source, codec);
    if (!encoder) return std::unexpected(encoder.error());
    writer.encoder = std::move(*encoder);
    return writer;
  }
};

Serializer::Serializer(std::shared_ptr<Registry> registry, SerializerOptions options)
    : state_(std::make_unique<State>(State{std::move(registry), std::move(options)})) {}
Serializer::Serializer(const Serializer& other) : state_(std::make_unique<State>(*other.state_)) {}
Serializer::Serializer(Serializer&& other) noexcept = default;
Serializer::~Serializer() = default;

Serializer& Serializer::operator=(Serializer other) noexcept {
  state_ = std::move(other.state_);
  return *this;
}

Result<RegisteredSchema> Serializer::prepare(std::string_view topic, const Schema& schema) {
  const auto writer = state_->writer_for(topic, schema);
  if (!writer) return std::unexpected(writer.error());
  return (*writer)->schema;
}

Result<void> Serializer::serialize(std::string_view topic, const Schema& schema, const Value& value, std::string& out,
                                   std::string* header) {
  const bool uses_header = state_->options.guid_in_header;
  if (uses_header && header == nullptr)
    return error_of(Error::Kind::config,
                    "the schema's GUID must be written to a header, but the caller does not write headers");
  const auto writer = state_->writer_for(topic, schema);
  if (!writer) return std::unexpected(writer.error());
  const std::size_t size_before = out.size();
  if (uses_header) {
    *header = (*writer)->identifier;
  } else {
    out += (*writer)->identifier;
  }
  const std::size_t payload_start = out.size();
  auto encoded = (*writer)->encoder->encode(value, out);
  if (encoded && omits_length(*(*writer)->schema.schema)) remove_length(out, payload_start);
  if (!encoded) out.resize(size_before);
  return encoded;
}

std::string subject_name(SubjectStrategy strategy, std::string_view topic, RecordPart part, std::string_view record) {
  if (strategy == SubjectStrategy::record) return std::string(record);
  if (strategy == SubjectStrategy::topic_record) return fmt::format("{}-{}", topic, record);
  return fmt::format("{}-{}", topic, part == RecordPart::key ? "key" : "value");
}

Result<std::string> serialize_json(const RegisteredSchema& schema, std::string_view json, JsonStyle style,
                                   std::string_view message) {
  std::string record;
  append_schema_id(record, schema.id);
  auto written = schema.schema->write_message_indexes(message, record);
  const std::size_t payload_start = record.size();
  if (written) written = schema.schema->from_json(json, record, style, message);
  if (!written) return std::unexpected(written.error());
  if (omits_length(*schema.schema)) remove_length(record, payload_start);
  return record;
}

}  // namespace highwater::serde
