#include "toolkit/formats/record_json.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <vector>

#include "common/foundation/crypto/base64.h"
#include "common/foundation/wire/reader.h"
#include "common/machines/configs/values.h"

namespace highwater::tools {
namespace {

// The least that an element takes: a longer count than bytes is refused before anything is made.
constexpr wire::ElementSize smallest{.on_wire = 1, .in_memory = 1};

std::string json_text(std::string_view text) {
  std::string result = "\"";
  for (const char c : text) {
    constexpr std::string_view letters = "\"\\\b\f\n\r\t", escapes = "\"\\bfnrt";
    if (const std::size_t known = letters.find(c); known != std::string_view::npos) {
      result += {'\\', escapes[known]};
    } else if (static_cast<unsigned char>(c) < 0x20) {
      result += fmt::format("\\u{:04X}", static_cast<unsigned char>(c));
    } else {
      result += c;
    }
  }
  return result + '"';
}

std::string transaction_status_text(std::int8_t status) {
  constexpr std::array<std::string_view, 8> names = {"Empty",        "Ongoing",          "PrepareCommit",
                                                     "PrepareAbort", "CompleteCommit",   "CompleteAbort",
                                                     "Dead",         "PrepareEpochFence"};
  const auto index = static_cast<std::uint8_t>(status);
  return index < names.size() ? json_text(names[index]) : json_text(std::to_string(status));
}

class Teller {
 public:
  Teller(std::int16_t version, const MessageShape& shape, std::span<const Embedded> embedded)
      : version_(version), is_flexible_(shape.flexible.has(version)), embedded_(embedded) {}

  std::string structure(wire::Reader& reader, const StructShape& shape) const {
    std::vector<std::string> values(shape.fields.size());
    for (std::size_t index = 0; index < values.size() && reader.ok(); ++index)
      if (shape.fields[index].in_line.has(version_)) values[index] = value(reader, shape.fields[index], Place::in_line);
    if (is_flexible_ && reader.ok()) {
      wire::TagCursor tags(reader);
      while (tags.next()) {
        const auto field = std::ranges::find_if(shape.fields, [&](const FieldShape& one) {
          return one.tagged.has(version_) && one.tag == static_cast<std::int64_t>(tags.tag());
        });
        if (field == shape.fields.end()) continue;
        values[static_cast<std::size_t>(field - shape.fields.begin())] = value(tags.field(), *field, Place::tagged);
        tags.finish_field();
      }
    }
    std::string result = "{";
    for (std::size_t index = 0; index < values.size(); ++index) {
      if (values[index].empty()) continue;
      if (result.size() > 1) result += ',';
      result += fmt::format("\"{}\":{}", shape.fields[index].name, values[index]);
    }
    return result + '}';
  }

 private:
  wire::Form form() const { return is_flexible_ ? wire::Form::compact : wire::Form::classic; }

  // What says that a struct is null depends on it.
  enum class Place : std::uint8_t { in_line, tagged };

  std::string value(wire::Reader& reader, const FieldShape& field, Place place) const {
    const bool nullable = field.nullable.has(version_);
    if (field.type == FieldType::structure && !field.is_array && nullable) {
      const bool is_there = place == Place::tagged ? reader.uvarint() != 0 : reader.present();
      return is_there ? structure(reader, *field.structure) : "null";
    }
    if (!field.is_array) return element(reader, field, nullable);
    const auto count = nullable ? reader.nullable_count(form(), smallest) : reader.count(form(), smallest);
    if (!count) return "null";
    std::string result = "[";
    for (std::size_t index = 0; index < *count && reader.ok(); ++index) {
      if (index > 0) result += ',';
      result += element(reader, field, false);
    }
    return result + ']';
  }

  std::string element(wire::Reader& reader, const FieldShape& field, bool nullable) const {
    switch (field.type) {
      case FieldType::boolean:
        return reader.boolean() ? "true" : "false";
      case FieldType::i8:
        return field.name == "transactionStatus" ? transaction_status_text(reader.i8()) : std::to_string(reader.i8());
      case FieldType::i16:
        return std::to_string(reader.i16());
      case FieldType::u16:
        return std::to_string(reader.u16());
      case FieldType::i32:
        return std::to_string(reader.i32());
      case FieldType::u32:
        return std::to_string(reader.u32());
      case FieldType::i64:
        return std::to_string(reader.i64());
      case FieldType::f64:
        return configs::java_double(reader.f64());
      case FieldType::uuid:
        return json_text(reader.uuid().to_text());
      case FieldType::string: {
        const auto text = nullable ? reader.nullable_text(form()) : reader.text(form());
        return text ? json_text(text->view()) : "null";
      }
      case FieldType::bytes:
      case FieldType::records: {
        const auto bytes = nullable ? reader.nullable_blob(form()) : reader.blob(form());
        return bytes ? blob(bytes->view(), field) : "null";
      }
      case FieldType::structure:
        return structure(reader, *field.structure);
    }
    return "null";
  }

  std::string blob(ByteView bytes, const FieldShape& field) const {
    const auto inner = std::ranges::find(embedded_, field.name, &Embedded::field);
    if (inner != embedded_.end() && bytes.size() >= 2) {
      wire::Reader reader(bytes);
      const std::int16_t version = std::min(reader.i16(), inner->shape->versions.highest);
      if (const auto told = message_json(reader.rest(), version, *inner->shape)) return *told;
    }
    return json_text(crypto::encode_base64(as_text(bytes)));
  }

  std::int16_t version_;
  bool is_flexible_;
  std::span<const Embedded> embedded_;
};

const MessageShape* shape_in(MessageKind kind, std::int16_t key, CoordinatorLog log) {
  const auto found = std::ranges::find_if(message_shapes(), [&](const MessageShape& shape) {
    const bool is_share = shape.name.starts_with("ShareSnapshot") || shape.name.starts_with("ShareUpdate");
    const CoordinatorLog home = is_share                                   ? CoordinatorLog::shares
                                : shape.name.starts_with("TransactionLog") ? CoordinatorLog::transactions
                                                                           : CoordinatorLog::groups;
    return shape.kind == kind && shape.key == key && (kind == MessageKind::metadata || home == log);
  });
  return found == message_shapes().end() ? nullptr : &*found;
}

// TopicRecord is TOPIC_RECORD.
std::string constant_name(std::string_view name) {
  std::string result;
  for (const char c : name) {
    const bool is_capital = c >= 'A' && c <= 'Z';
    if (is_capital && !result.empty()) result += '_';
    result += c >= 'a' && c <= 'z' ? static_cast<char>(c - 'a' + 'A') : c;
  }
  return result;
}

// What members said of themselves is told too when they are consumers.
std::expected<std::string, std::string> value_json(ByteView bytes, std::int16_t version, const MessageShape& shape) {
  const auto plain = message_json(bytes, version, shape);
  if (!plain || shape.name != "GroupMetadataValue" || !plain->starts_with(R"({"protocolType":"consumer",)"))
    return plain;
  const std::array embedded = {Embedded{"subscription", find_shape("ConsumerProtocolSubscription")},
                               Embedded{"assignment", find_shape("ConsumerProtocolAssignment")}};
  return message_json(bytes, version, shape, embedded);
}

std::expected<std::string, std::string> metadata_json(ByteView value) {
  wire::Reader reader(value);
  const std::uint32_t frame = reader.uvarint(), type = reader.uvarint(), version = reader.uvarint();
  if (!reader.ok()) return std::unexpected(reader.error());
  if (frame != 1)
    return std::unexpected(
        fmt::format("Could not deserialize metadata record due to unknown frame version {}(only frame version 1 is "
                    "supported)",
                    frame));
  const MessageShape* const shape =
      type > INT16_MAX ? nullptr : shape_in(MessageKind::metadata, static_cast<std::int16_t>(type), {});
  if (shape == nullptr)
    return std::unexpected(
        fmt::format("org.apache.kafka.common.errors.UnsupportedVersionException: Unknown metadata id {}", type));
  const auto data =
      message_json(reader.rest(), static_cast<std::int16_t>(std::min<std::uint32_t>(version, INT16_MAX)), *shape);
  if (!data) return data;
  return fmt::format(R"({{"type":"{}","version":{},"data":{}}})", constant_name(shape->name), version, *data);
}

}  // namespace

const MessageShape* find_shape(std::string_view name) {
  const auto found = std::ranges::find(message_shapes(), name, &MessageShape::name);
  return found == message_shapes().end() ? nullptr : &*found;
}

std::expected<std::string, std::string> message_json(ByteView bytes, std::int16_t version, const MessageShape& shape,
                                                     std::span<const Embedded> embedded) {
  if (!shape.versions.has(version)) return std::unexpected(fmt::format("{} has no version {}", shape.name, version));
  wire::Reader reader(bytes);
  std::string text = Teller(version, shape, embedded).structure(reader, *shape.body);
  if (!reader.ok()) return std::unexpected(reader.error());
  return text;
}

RecordText metadata_text(const records::Record& record) {
  const auto json = metadata_json(record.value.bytes);
  return {.key = {}, .value = json ? *json : fmt::format("Error at {}, skipping. {}", record.offset, json.error())};
}

RecordText coordinator_text(CoordinatorLog log, const records::Record& record) {
  const auto wrong = [&record](std::string_view why) {
    return RecordText{.key = fmt::format("Error at offset {}, skipping. {}", record.offset, why), .value = {}};
  };
  wire::Reader keys(record.key.bytes);
  const std::int16_t type = keys.i16();
  if (!keys.ok()) return wrong("Could not read version from key's buffer.");
  const MessageShape* const key_shape = shape_in(MessageKind::key, type, log);
  const MessageShape* const value_shape = shape_in(MessageKind::value, type, log);
  if (key_shape == nullptr || value_shape == nullptr)
    return {.key = fmt::format("Unknown record type {} at offset {}, skipping.", type, record.offset), .value = {}};
  const auto key = message_json(keys.rest(), 0, *key_shape);
  if (!key) return wrong(key.error());
  RecordText text{.key = fmt::format(R"({{"type":"{}","data":{}}})", type, *key), .value = "<DELETE>"};
  if (!record.value.present) return text;
  wire::Reader values(record.value.bytes);
  const std::int16_t version = values.i16();
  const auto value = value_json(values.rest(), version, *value_shape);
  if (!value) return wrong(value.error());
  text.value = fmt::format(R"({{"version":"{}","data":{}}})", version, *value);
  return text;
}

std::expected<std::string, std::string> coordinator_json(const CoordinatorRecords& wanted,
                                                         const records::Record& record) {
  if (!record.key.present) return "";
  wire::Reader keys(record.key.bytes);
  const std::int16_t type = keys.i16();
  if (!keys.ok()) return std::unexpected("Could not read version from key's buffer.");
  const MessageShape* const key_shape = shape_in(MessageKind::key, type, wanted.log);
  const MessageShape* const value_shape = shape_in(MessageKind::value, type, wanted.log);
  if (key_shape == nullptr || value_shape == nullptr || type < wanted.first_type || type > wanted.last_type) return "";
  const auto key = message_json(keys.rest(), 0, *key_shape);
  if (!key) return key;
  std::string value = "null";
  if (record.value.present) {
    wire::Reader values(record.value.bytes);
    const std::int16_t version = values.i16();
    if (!values.ok()) return std::unexpected("Could not read version from value's buffer.");
    const auto data = message_json(values.rest(), version, *value_shape);
    if (!data) return data;
    value = fmt::format(R"({{"version":{},"data":{}}})", version, *data);
  }
  return fmt::format(R"({{"key":{{"type":{},"data":{}}},"value":{}}})", type, *key, value);
}

std::string control_text(records::ControlType type, const records::Record& record) {
  struct Known {
    records::ControlType type;
    std::string_view told;
    std::string_view shape;
  };
  using enum records::ControlType;
  constexpr std::array known = {Known{leader_change, "LeaderChange:", "LeaderChangeMessage"},
                                Known{snapshot_header, "SnapshotHeader", "SnapshotHeaderRecord"},
                                Known{snapshot_footer, "SnapshotFooter", "SnapshotFooterRecord"},
                                Known{kraft_version, "KRaftVersion", "KRaftVersionRecord"},
                                Known{kraft_voters, "KRaftVoters", "VotersRecord"}};
  const auto* const found = std::ranges::find(known, type, &Known::type);
  if (found == known.end()) return {};
  // Kafka writes all of them in their version 0.
  const auto json = message_json(record.value.bytes, 0, *find_shape(found->shape));
  return fmt::format(" {} {}", found->told, json ? *json : json.error());
}

}  // namespace highwater::tools
