#include "broker/engine/remote/storage/object_keys.h"

#include <fmt/core.h>

#include "common/foundation/base/whole_number.h"
#include "common/foundation/wire/reader.h"
#include "common/foundation/wire/writer.h"

namespace highwater::engine {
namespace {

constexpr std::size_t id_characters = 22;
constexpr std::size_t offset_digits = 20;

enum CustomTag : std::uint8_t { remote_size_tag, object_prefix_tag, object_key_tag };

void write_field(wire::Writer& out, CustomTag tag, const wire::Writer& field) {
  out.uvarint(tag);
  out.uvarint(static_cast<std::uint32_t>(field.size()));
  out.bytes(field.flatten());
}

void write_text_field(wire::Writer& out, CustomTag tag, const std::optional<std::string>& text) {
  if (!text) return;
  wire::Writer field;
  field.uvarint(static_cast<std::uint32_t>(text->size() + 1));
  field.bytes(as_bytes(*text));
  write_field(out, tag, field);
}

std::string read_compact_text(wire::Reader& field) {
  const std::uint32_t length = field.uvarint();
  if (length == 0) field.fail("a null string");
  return std::string(as_text(field.bytes(length == 0 ? 0 : length - 1)));
}

}  // namespace

std::string partition_folder(std::string_view topic, const TopicPartition& partition) {
  return fmt::format("{}-{}/{}/", topic, partition.topic_id.to_text(), partition.index);
}

std::string main_path(const RemoteSegmentKey& segment) {
  return fmt::format("{}{:020}-{}", partition_folder(segment.topic, segment.partition), segment.start_offset,
                     segment.id.to_text());
}

std::string_view object_suffix(SegmentObject object) {
  if (object == SegmentObject::log) return ".log";
  return object == SegmentObject::indexes ? ".indexes" : ".rsm-manifest";
}

std::optional<RemoteSegmentKey> parse_object_key(std::string_view key) {
  const std::size_t first = key.find('/');
  const std::size_t second = key.rfind('/');
  if (first == second || first <= id_characters + 1) return std::nullopt;
  const std::string_view name = key.substr(second + 1);
  if (name.size() <= offset_digits + 1 + id_characters) return std::nullopt;
  const auto topic_id = Uuid::from_text(key.substr(first - id_characters, id_characters));
  const auto index = whole_number<std::int32_t>(key.substr(first + 1, second - first - 1));
  const auto start = whole_number<Offset>(name.substr(0, offset_digits));
  const auto id = Uuid::from_text(name.substr(offset_digits + 1, id_characters));
  if (!topic_id || !index || !start || !id || *index < 0 || *start < 0) return std::nullopt;
  RemoteSegmentKey segment{std::string(key.substr(0, first - id_characters - 1)), {*topic_id, *index}, *start, *id, {}};
  const std::string path = main_path(segment);
  for (const SegmentObject object : {SegmentObject::log, SegmentObject::indexes, SegmentObject::manifest})
    if (key.starts_with(path) && key.substr(path.size()) == object_suffix(object)) return segment;
  return std::nullopt;
}

std::string encode_custom_metadata(const CustomMetadata& fields) {
  const std::uint32_t count =
      (fields.remote_size ? 1U : 0U) + (fields.object_prefix ? 1U : 0U) + (fields.object_key ? 1U : 0U);
  if (count == 0) return {};
  wire::Writer out;
  out.uvarint(count);
  if (fields.remote_size) {
    wire::Writer field;
    field.varlong(*fields.remote_size);
    write_field(out, remote_size_tag, field);
  }
  write_text_field(out, object_prefix_tag, fields.object_prefix);
  write_text_field(out, object_key_tag, fields.object_key);
  return std::string(as_text(out.flatten()));
}

std::optional<CustomMetadata> decode_custom_metadata(std::string_view bytes) {
  CustomMetadata fields;
  if (bytes.empty()) return fields;
  wire::Reader reader(as_bytes(bytes));
  for (wire::TagCursor tags(reader); tags.next();) {
    if (tags.tag() > object_key_tag) continue;
    if (tags.tag() == remote_size_tag) fields.remote_size = tags.field().varlong();
    if (tags.tag() == object_prefix_tag) fields.object_prefix = read_compact_text(tags.field());
    if (tags.tag() == object_key_tag) fields.object_key = read_compact_text(tags.field());
    tags.finish_field();
  }
  if (!reader.ok()) return std::nullopt;
  return fields;
}

}  // namespace highwater::engine
