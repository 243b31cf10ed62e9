#include "serde/protobuf/schema.h"

#include <fmt/core.h>

#include <algorithm>
#include <map>
#include <mutex>
#include <type_traits>
#include <vector>

#include "common/foundation/base/check.h"
#include "common/foundation/base/try.h"
#include "common/foundation/base/utf8.h"
#include "common/foundation/crypto/base64.h"
#include "serde/plain/conversion.h"
#include "serde/protobuf/builtin_files.h"
#include "serde/protobuf/codec.h"
#include "serde/protobuf/json_mapping.h"
#include "serde/protobuf/known_types.h"
#include "serde/protobuf/linker.h"
#include "serde/protobuf/model.h"
#include "serde/protobuf/option_text.h"
#include "serde/protobuf/printer.h"
#include "serde/protobuf/resolved_tree.h"

namespace highwater::serde::protobuf {

struct ProtobufSchema::State {
  struct JsonCodec {
    EncoderPtr encoder;
    DecoderPtr plain_decoder;
    DecoderPtr standard_decoder;
  };

  pb::DescriptorPool pool{&builtin_files()};
  Linked linked;
  // The syntax tree is rarely needed and much larger, so it is parsed from this again.
  std::string canonical;
  DecoderPtr json_reader = json_decoder();
  std::mutex mutex;
  std::map<const pb::Descriptor*, JsonCodec> json_codecs;

  const JsonCodec& json_codec(const pb::Descriptor& message) {
    const std::scoped_lock lock(mutex);
    const auto [entry, is_new] = json_codecs.try_emplace(&message);
    const CodecSource plain{nullptr, &pool, &message, ValueUse::json};
    const CodecSource standard{nullptr, &pool, &message, ValueUse::standard_json};
    if (is_new)
      entry->second = {make_encoder(plain, {}, {}), make_decoder(plain, {}, {}), make_decoder(standard, {}, {})};
    return entry->second;
  }
};

namespace {

constexpr int max_printing_rounds = 4;

Result<std::string> text_of_serialized(std::string_view base64, std::span<const Dependency> dependencies,
                                       Origin origin) {
  pb::FileDescriptorProto file;
  HW_TRY(parse_unlinked(base64, file));
  pb::DescriptorPool pool(&builtin_files());
  HW_TRY(link(file, dependencies, pool, origin));
  uninterpret_options(file, pool);
  remove_default_json_names(file);
  return canonical_text(file);
}

}  // namespace

Result<std::string> unlinked_canonical(std::string_view text) {
  pb::FileDescriptorProto file;
  HW_TRY(parse_unlinked(text, file));
  if (is_serialized(text)) {
    uninterpret_options(file, builtin_files());
    remove_default_json_names(file);
    HW_TRY(parse_unlinked(canonical_text(file), file));
  }
  return canonical_text(file);
}

ProtobufSchema::ProtobufSchema() : state_(std::make_unique<State>()) {}
ProtobufSchema::~ProtobufSchema() = default;

Result<std::shared_ptr<const ProtobufSchema>> ProtobufSchema::parse(std::string_view text,
                                                                    std::span<const Dependency> dependencies) {
  return parse_from(Origin::request, text, dependencies);
}

Result<std::shared_ptr<const ProtobufSchema>> ProtobufSchema::parse_stored(std::string_view text,
                                                                           std::span<const Dependency> dependencies) {
  return parse_from(Origin::stored, text, dependencies);
}

Result<std::shared_ptr<const ProtobufSchema>> ProtobufSchema::parse_from(Origin origin, std::string_view text,
                                                                         std::span<const Dependency> dependencies) {
  // Printing reorders declarations. The schema is always built from its canonical text, so that it behaves the same
  // before and after it is stored.
  auto current = is_serialized(text) ? text_of_serialized(text, dependencies, origin) : std::string(text);
  for (int round = 0; current && round < max_printing_rounds; ++round) {
    pb::FileDescriptorProto file;
    if (auto parsed = parse_unlinked(*current, file); !parsed) return std::unexpected(std::move(parsed.error()));
    auto schema = std::make_shared<ProtobufSchema>();
    HW_ASSIGN(schema->state_->linked, link(file, dependencies, schema->state_->pool, origin));
    schema->state_->canonical = canonical_text(file);
    if (schema->state_->canonical == *current) return schema;
    current = schema->state_->canonical;
  }
  return current ? invalid_schema("the file cannot be normalized.") : std::unexpected(std::move(current.error()));
}

Result<std::shared_ptr<const ProtobufSchema>> ProtobufSchema::from_model(const Schema& schema,
                                                                         const TranslationOptions& options) {
  const auto text = text_of_model(schema, options);
  return text ? parse(*text) : std::unexpected(text.error());
}

const pb::FileDescriptor& ProtobufSchema::file() const { return *state_->linked.file; }

Result<const pb::Descriptor*> ProtobufSchema::find_message(std::string_view message) const {
  if (file().message_type_count() == 0) return schema_error("the Protobuf schema declares no message");
  if (message.empty()) return file().message_type(0);
  if (message.starts_with('.')) message.remove_prefix(1);
  for (const std::string& name : {std::string(message), fmt::format("{}.{}", file().package(), message)}) {
    const pb::Descriptor* found = state_->pool.FindMessageTypeByName(name);
    if (found != nullptr && found->file() == &file()) return found;
  }
  return schema_error(fmt::format("the Protobuf schema has no message {}", printable(message.substr(0, 200))));
}

std::string ProtobufSchema::name() const {
  return file().message_type_count() == 0 ? "" : file().message_type(0)->full_name();
}

std::string ProtobufSchema::canonical() const { return state_->canonical; }

pb::FileDescriptorProto ProtobufSchema::tree() const {
  pb::FileDescriptorProto parsed;
  HW_CHECK(parse_unlinked(state_->canonical, parsed).has_value());
  return parsed;
}

std::string ProtobufSchema::normalized() const { return normalized_text(tree(), state_->linked); }
std::string ProtobufSchema::content() const { return content_text(tree(), state_->linked); }
std::string ProtobufSchema::shifted_indexes() const { return protobuf::shifted_indexes(file()); }

std::string ProtobufSchema::serialized() const {
  return crypto::encode_base64(serialized_bytes(tree(), state_->linked));
}

std::string ProtobufSchema::without_extensions() const {
  pb::FileDescriptorProto rest = tree();
  remove_options(rest, [](const auto& option) { return is_custom_option(option) && !is_confluent_option(option); });
  for_each_element(rest, [](auto& element) {
    if constexpr (requires { element.clear_extension(); }) element.clear_extension();
    if constexpr (requires { element.clear_extension_range(); }) element.clear_extension_range();
  });
  return canonical_text(rest);
}

Result<Schema> ProtobufSchema::to_model(const TranslationOptions& options) const {
  const auto type = find_message(options.name);
  return type ? model_of(**type, options) : std::unexpected(type.error());
}

Result<EncoderPtr> ProtobufSchema::encoder(const Schema& source, const CodecOptions& options) const {
  const auto type = find_message(options.message);
  if (!type) return std::unexpected(type.error());
  return make_encoder({shared_from_this(), &state_->pool, *type}, source, options);
}

Result<DecoderPtr> ProtobufSchema::decoder(const Schema& target, const CodecOptions& options) const {
  const auto type = find_message(options.message);
  if (!type) return std::unexpected(type.error());
  return make_decoder({shared_from_this(), &state_->pool, *type}, target, options);
}

Result<void> ProtobufSchema::from_json(std::string_view json, std::string& out, JsonStyle style,
                                       std::string_view message) const {
  const auto type = find_message(message);
  if (!type) return std::unexpected(type.error());
  const auto value = state_->json_reader->decode(json);
  if (!value) return std::unexpected(value.error());
  if (style != JsonStyle::plain && is_well_known(**type))
    return from_standard_json(state_->pool, **type, serde::to_json(*value), out);
  return state_->json_codec(**type).encoder->encode(*value, out);
}

Result<void> ProtobufSchema::to_json(std::string_view payload, std::string& out, JsonStyle style,
                                     std::string_view message) const {
  const auto type = find_message(message);
  if (!type) return std::unexpected(type.error());
  if (style != JsonStyle::plain && is_well_known(**type)) return to_standard_json(state_->pool, **type, payload, out);
  const auto& codec = state_->json_codec(**type);
  const auto value = (style == JsonStyle::plain ? codec.plain_decoder : codec.standard_decoder)->decode(payload);
  if (!value) return std::unexpected(value.error());
  append_json(out, *value);
  return {};
}

Result<void> ProtobufSchema::write_message_indexes(std::string_view message, std::string& out) const {
  const auto type = find_message(message);
  if (!type) return std::unexpected(type.error());
  std::vector<int> path;
  for (const pb::Descriptor* step = *type; step != nullptr; step = step->containing_type())
    path.push_back(step->index());
  if (path == std::vector{0}) path.clear();
  write_varint(out, 2 * path.size());
  for (auto index = path.rbegin(); index != path.rend(); ++index) write_varint(out, to_zigzag(*index));
  return {};
}

Result<std::string_view> ProtobufSchema::read_message_indexes(std::string_view& bytes) const {
  std::uint64_t count = 0;
  if (!read_varint(bytes, count) || count % 2 != 0) return record_error("the message indexes are malformed");
  const pb::Descriptor* message = nullptr;
  for (std::uint64_t step = 0; step < std::max<std::uint64_t>(count / 2, 1); ++step) {
    std::uint64_t bits = 0;
    if (count > 0 && !read_varint(bytes, bits)) return record_error("the message indexes are truncated");
    const std::int64_t index = from_zigzag(bits);
    if (index < 0 || index >= (message == nullptr ? file().message_type_count() : message->nested_type_count()))
      return record_error("the message indexes do not refer to a message of the schema");
    message = message == nullptr ? file().message_type(static_cast<int>(index))
                                 : message->nested_type(static_cast<int>(index));
  }
  return std::string_view(message->full_name());
}

}  // namespace highwater::serde::protobuf
