#include <algorithm>
#include <bit>
#include <deque>
#include <map>
#include <memory>
#include <utility>
#include <vector>

#include "common/foundation/base/try.h"
#include "common/foundation/base/whole_number.h"
#include "common/foundation/crypto/base64.h"
#include "serde/plain/conversion.h"
#include "serde/plain/exact_nulls.h"
#include "serde/plain/field_index.h"
#include "serde/protobuf/codec.h"
#include "serde/protobuf/features.h"
#include "serde/protobuf/json_mapping.h"
#include "serde/protobuf/known_types.h"
#include "serde/protobuf/model.h"

namespace highwater::serde::protobuf {
namespace {

struct WritePlan;

// One field of the message.
struct WriteSlot {
  const pb::FieldDescriptor* field = nullptr;
  pb::FieldDescriptor::Type type = {};
  WireType wire_type = {};
  std::uint32_t number = 0;
  bool omits_zero = false;
  bool is_packed = false;
  bool is_map = false;
  bool has_null_marker = false;
  Known known = Known::none;
  Schema declared;  // of a scalar or a known type
  Schema source;
  Schema item;  // of one occurrence
  std::optional<std::size_t> position;
  std::optional<std::size_t> case_position;  // within the struct of a oneof, which is at `position`
  const WritePlan* message = nullptr;
};

struct WritePlan {
  const pb::Descriptor* message = nullptr;
  Schema source;
  std::vector<WriteSlot> slots;  // by field number
  // The slots' names, then their JSON names, then two names for each oneof.
  FieldIndex names;
};

class WritePlans {
 public:
  WritePlans(const pb::Descriptor& message, const Schema& source, const CodecOptions& options) : options_(options) {
    plan_for(message, source);
    for (std::size_t i = 0; i < plans_.size(); ++i) fill(plans_[i]);
  }
  const WritePlan& root() const { return plans_.front(); }

 private:
  const WritePlan* plan_for(const pb::Descriptor& message, const Schema& source) {
    auto& candidates = known_[{&message, source.hash()}];
    for (const WritePlan* plan : candidates)
      if (plan->source == source) return plan;
    return candidates.emplace_back(&plans_.emplace_back(&message, source));
  }

  static WriteSlot slot_for(const pb::FieldDescriptor& field) {
    WriteSlot slot{&field, field.type(), wire_type_of(field), static_cast<std::uint32_t>(field.number())};
    slot.omits_zero = !has_presence(field) && !field.is_repeated() && field.containing_type()->map_key() == nullptr;
    slot.is_packed = is_packed(field);
    slot.is_map = is_map_field(field);
    slot.has_null_marker = has_null_marker(field);
    if (field.message_type() != nullptr) slot.known = known_type(*field.message_type());
    slot.declared = scalar_schema(field);
    return slot;
  }

  static void match_fields(WritePlan& plan) {
    const auto assign = [&](const Field& field, std::size_t position, std::optional<std::size_t> case_position) {
      const auto match = plan.names.find(field.name);
      if (!match || match->index >= plan.slots.size()) return;
      WriteSlot& slot = plan.slots[match->index];
      if (slot.position && !match->is_exact) return;
      slot.source = field.schema;
      slot.position = position;
      slot.case_position = case_position;
    };
    const auto fields = plan.source.fields();
    for (std::size_t i = 0; i < fields.size(); ++i) {
      assign(fields[i], i, std::nullopt);
      const auto match = plan.names.find(fields[i].name);
      if (!match || match->index < 2 * plan.slots.size()) continue;
      const auto cases = fields[i].schema.fields();
      for (std::size_t j = 0; j < cases.size(); ++j) assign(cases[j], i, j);
    }
  }

  void fill(WritePlan& plan) {
    const pb::Descriptor& message = *plan.message;
    for (int i = 0; i < message.field_count(); ++i) plan.slots.push_back(slot_for(*message.field(i)));
    std::ranges::sort(plan.slots, {}, &WriteSlot::number);
    std::vector<std::string> names;
    for (const WriteSlot& slot : plan.slots) names.push_back(slot.field->name());
    for (const WriteSlot& slot : plan.slots) names.push_back(slot.field->json_name());
    for (int i = 0; i < message.real_oneof_decl_count(); ++i)
      names.insert(names.end(), {message.oneof_decl(i)->name(), union_field_name(*message.oneof_decl(i))});
    plan.names = FieldIndex(std::move(names), options_);
    match_fields(plan);
    for (WriteSlot& slot : plan.slots) {
      if (plan.source.type() == Type::map) slot.source = plan.source.value();
      slot.item = slot.field->is_repeated() ? slot.source.element() : slot.source;
      if (slot.is_map && slot.source.type() != Type::array)
        slot.item = Schema::structure({{"key", slot.source.key()}, {"value", slot.source.value()}});
      if (const auto* type = slot.field->message_type()) slot.message = plan_for(*type, slot.item);
    }
  }

  const CodecOptions& options_;
  std::deque<WritePlan> plans_;
  std::map<std::pair<const pb::Descriptor*, std::size_t>, std::vector<const WritePlan*>> known_;
};

class RecordWriter {
 public:
  RecordWriter(const CodecSource& from, const CodecOptions& options, std::string& out)
      : from_(from), options_(options), out_(out) {}

  Result<void> message(const WritePlan& plan, const Value& value, std::size_t depth) {
    if (depth > max_depth) return too_deep();
    std::vector<const Value*> named;
    if (value.type() == Type::map) {
      named.resize(plan.slots.size());
      if (auto done = find_named(plan, value, named); !done) return done;
    } else if (value.type() != Type::structure) {
      return type_mismatch(plan.message->full_name(), type_name(value.type()));
    } else if (plan.source.type() != Type::structure || plan.source.fields().size() != value.size()) {
      return record_error("the struct has a different number of fields than its schema");
    }
    std::vector<const WriteSlot*> cases(static_cast<std::size_t>(plan.message->real_oneof_decl_count()));
    for (std::size_t i = 0; i < plan.slots.size(); ++i) {
      const WriteSlot& slot = plan.slots[i];
      const Value* item = value.type() == Type::map ? named[i] : positional(slot, value);
      if (auto done = field(slot, item, cases, depth + 1); !done)
        return in_field(slot.field->name(), std::move(done.error()));
    }
    return {};
  }

 private:
  bool is_json() const { return from_.use == ValueUse::json; }

  const Value* positional(const WriteSlot& slot, const Value& structure) const {
    if (!slot.position) return nullptr;
    const Value* item = &structure[*slot.position];
    if (slot.case_position) return *slot.case_position < item->items().size() ? &(*item)[*slot.case_position] : nullptr;
    return item->is_null() && options_.null_as_default ? &slot.source.default_value() : item;
  }

  Result<void> find_named(const WritePlan& plan, const Value& map, std::vector<const Value*>& named) const {
    for (std::size_t i = 0; i < map.size(); ++i) {
      if (map.key(i).type() != Type::string) return type_mismatch("field names", type_name(map.key(i).type()));
      const std::string_view name = map.key(i).as_string();
      const Value& item = map.value(i);
      const auto match = plan.names.find(name);
      if (match && match->index < 2 * named.size()) {
        named[match->index % named.size()] = &item;
      } else if (match && (item.type() == Type::map || item.is_null())) {
        if (auto done = find_named(plan, item, named); !done) return in_field(name, std::move(done.error()));
      } else if (is_json()) {
        return in_field(name, {.text = plan.message->full_name() + " has no such field"});
      }
    }
    return {};
  }

  void write_null_marker(std::uint64_t place) {
    write_tag(out_, null_marker_number, WireType::varint);
    write_varint(out_, place);
  }

  // In JSON, null is a value of google.protobuf.Value and of google.protobuf.NullValue.
  bool holds_null(const WriteSlot& slot) const {
    if (!is_json()) return false;
    if (const auto* type = slot.field->enum_type()) return type->full_name() == "google.protobuf.NullValue";
    return slot.message != nullptr && slot.message->message->full_name() == "google.protobuf.Value";
  }

  Result<void> field(const WriteSlot& slot, const Value* value, std::vector<const WriteSlot*>& cases,
                     std::size_t depth) {
    if (slot.has_null_marker && value != nullptr && value->is_null()) write_null_marker(slot.number);
    if (value == nullptr || (value->is_null() && (slot.field->is_repeated() || !holds_null(slot))))
      return slot.field->is_required() ? Result<void>(record_error("it is required but missing")) : Result<void>();
    if (const auto* oneof = slot.field->real_containing_oneof()) {
      if (const WriteSlot* other = std::exchange(cases[static_cast<std::size_t>(oneof->index())], &slot))
        return record_error("oneof " + oneof->name() + " already has " + other->field->name());
    }
    if (!slot.field->is_repeated()) return single(slot, *value, depth);
    if (slot.is_map && value->type() == Type::map) return entries(slot, *value, depth);
    if (value->type() != Type::array) return type_mismatch(slot.is_map ? "map" : "array", type_name(value->type()));
    return elements(slot, *value, depth + 1);
  }

  Result<void> entries(const WriteSlot& slot, const Value& map, std::size_t depth) {
    Value entry = Value::container(Type::structure, 2);
    for (std::size_t i = 0; i < map.size(); ++i) {
      const auto parts = entry.mutable_items();
      parts[0] = map.key(i);
      parts[1] = map.value(i);
      if (auto done = single(slot, entry, depth); !done) return in_element(i, std::move(done.error()));
    }
    return {};
  }

  Result<void> elements(const WriteSlot& slot, const Value& array, std::size_t depth) {
    const bool marks_nulls = slot.has_null_marker && slot.source.parameter(exact_nulls_parameter) &&
                             std::ranges::any_of(array.items(), &Value::is_null);
    const bool is_packed = slot.is_packed && array.size() > 0 && !marks_nulls;
    if (is_packed) write_tag(out_, slot.number, WireType::delimited);
    const std::size_t start = is_packed ? begin_delimited(out_) : 0;
    for (std::size_t i = 0; i < array.size(); ++i) {
      if (marks_nulls && array[i].is_null()) {
        write_null_marker(slot.number | null_item_bit);
        continue;
      }
      if (array[i].is_null() && !holds_null(slot)) return in_element(i, {.text = "a repeated field cannot hold null"});
      auto done = is_packed ? scalar(slot, array[i], Tag::packed) : single(slot, array[i], depth);
      if (!done) return in_element(i, std::move(done.error()));
    }
    if (is_packed) end_delimited(out_, start);
    return {};
  }

  Result<void> single(const WriteSlot& slot, const Value& value, std::size_t depth) {
    if (slot.message == nullptr) return scalar(slot, value, Tag::own);
    write_tag(out_, slot.number, slot.wire_type);
    const bool is_group = slot.wire_type == WireType::group;
    const std::size_t start = is_group ? 0 : begin_delimited(out_);
    if (auto done = content(slot, value, depth); !done) return done;
    is_group ? write_tag(out_, slot.number, WireType::group_end) : end_delimited(out_, start);
    return {};
  }

  Result<void> content(const WriteSlot& slot, const Value& value, std::size_t depth) {
    const pb::Descriptor& type = *slot.message->message;
    if (is_json() && type.well_known_type() == pb::Descriptor::WELLKNOWNTYPE_ANY && value.type() == Type::map) {
      const Value* url = value.find("@type");
      const bool is_named = url != nullptr && url->type() == Type::string;
      if (const auto* packed = is_named ? packed_type(*from_.pool, url->as_string()) : nullptr)
        return pack(*packed, url->as_string(), value, depth);
    }
    if (is_json() && has_json_form(type) && (slot.known == Known::none || value.type() == Type::string)) {
      // Apart from Struct and its relatives, these types may also be written as ordinary messages.
      auto done = from_standard_json(*from_.pool, type, to_json(value), out_);
      const bool is_ordinary = value.type() == Type::map && value.find("@type") == nullptr &&
                               type.file()->name() != "google/protobuf/struct.proto";
      if (done || (!is_ordinary && slot.known == Known::none)) return done;
    }
    if (slot.known == Known::none || is_container(value.type())) return message(*slot.message, value, depth);
    if (slot.known == Known::wrapper) return scalar(slot.message->slots[0], value, Tag::own);
    return write_known(slot.known, value, slot.declared, options_, out_);
  }

  // Writes a google.protobuf.Any from its JSON form.
  Result<void> pack(const pb::Descriptor& type, std::string_view url, const Value& members, std::size_t depth) {
    std::vector<Value> fields;
    for (std::size_t i = 0; i < members.size(); ++i)
      if (members.key(i).as_string() != "@type") fields.insert(fields.end(), {members.key(i), members.value(i)});
    auto& plans = packed_plans_[&type];
    if (!plans) plans = std::make_unique<WritePlans>(type, Schema(), options_);
    write_tag(out_, 1, WireType::delimited);
    write_payload(out_, {.type = WireType::delimited, .bytes = url});
    write_tag(out_, 2, WireType::delimited);
    const std::size_t start = begin_delimited(out_);
    HW_TRY(message(plans->root(), Value::map(std::move(fields)), depth));
    end_delimited(out_, start);
    return {};
  }

  enum class Tag : std::uint8_t { own, packed };

  Result<void> scalar(const WriteSlot& slot, const Value& given, Tag tag) {
    using enum pb::FieldDescriptor::Type;
    Result<Value> converted;
    const bool is_ready = given.type() == slot.declared.type() && slot.type != TYPE_ENUM;
    if (!is_ready && !(converted = convert_for(slot, given))) return std::unexpected(std::move(converted.error()));
    const Value& value = is_ready ? given : *converted;
    WireField field{.type = slot.wire_type};
    if (slot.wire_type == WireType::delimited) {
      field.bytes = value.as_string();
    } else if (slot.type == TYPE_DOUBLE) {
      field.bits = std::bit_cast<std::uint64_t>(value.as_double());
    } else if (slot.type == TYPE_FLOAT) {
      field.bits = std::bit_cast<std::uint32_t>(static_cast<float>(value.as_double()));
    } else {
      const bool is_zigzag = slot.type == TYPE_SINT32 || slot.type == TYPE_SINT64;
      field.bits = is_zigzag ? to_zigzag(value.as_int()) : static_cast<std::uint64_t>(value.as_int());
    }
    const bool is_unsigned32 = slot.type == TYPE_UINT32 || slot.type == TYPE_FIXED32;
    // In the model, a negative int64 stands for the uint64 with the same bits.
    const bool is_signed = is_ready && (is_json() || options_.lenient);
    if (is_unsigned32 ? field.bits >> 32 != 0 : is_unsigned64(slot) && is_signed && value.as_int() < 0)
      return out_of_range(slot);
    if (slot.omits_zero && field.bits == 0 && field.bytes.empty()) return {};
    if (tag == Tag::own) write_tag(out_, slot.number, slot.wire_type);
    write_payload(out_, field);
    return {};
  }

  static bool is_unsigned64(const WriteSlot& slot) {
    return slot.field->cpp_type() == pb::FieldDescriptor::CPPTYPE_UINT64;
  }

  static std::unexpected<Error> out_of_range(const WriteSlot& slot) {
    return record_error(std::string("the number is out of range for ") + slot.field->type_name());
  }

  Result<Value> convert_for(const WriteSlot& slot, const Value& value) const {
    const bool is_text = value.type() == Type::string;
    if (slot.type == pb::FieldDescriptor::TYPE_ENUM) return enum_number(*slot.field->enum_type(), value);
    if (is_text && is_json() && slot.type == pb::FieldDescriptor::TYPE_BYTES) {
      auto bytes = crypto::decode_base64(value.as_string());
      if (!bytes) bytes = crypto::decode_base64url(value.as_string());
      return bytes ? Result<Value>(Value::bytes(*bytes)) : type_mismatch("base64", "text in another format");
    }
    // JSON has no other way to write a map key, and its writers quote 64-bit integers.
    const bool reads_text =
        is_text && (options_.lenient || is_json() || slot.field->containing_type()->map_key() != nullptr);
    if (is_unsigned64(slot) && (reads_text || is_number(value.type()))) {
      const auto number = is_text                  ? Decimal::parse(value.as_string())
                          : is_float(value.type()) ? Decimal::from_double(value.as_double())
                                                   : value.as_decimal();
      if (number && number->sign() < 0) return out_of_range(slot);
      const auto whole = number ? number->with_scale(0) : std::nullopt;
      if (const auto bits = whole ? whole_number<std::uint64_t>(whole->to_string()) : std::nullopt)
        return Value::int64(static_cast<std::int64_t>(*bits));
    }
    if (!reads_text || options_.lenient || !is_number(slot.declared.type()))
      return convert_scalar(value, slot.declared, reads_text ? CodecOptions{.lenient = true} : options_, slot.item);
    const auto number = Decimal::parse(value.as_string());
    return convert_scalar(number ? Value::decimal(*number) : value, slot.declared, options_);
  }

  Result<Value> enum_number(const pb::EnumDescriptor& type, const Value& value) const {
    const auto unknown = [&] { return record_error("enum " + type.full_name() + " has no such constant"); };
    if (value.is_null()) return Value::int32(0);
    const auto quoted =
        is_json() && value.type() == Type::string ? whole_number<std::int32_t>(value.as_string()) : std::nullopt;
    if (value.type() != Type::string || quoted) {
      auto number = convert_scalar(quoted ? Value::int32(*quoted) : value, Type::int32, options_);
      if (!number || type.FindValueByNumber(static_cast<int>(number->as_int())) != nullptr || is_open(type))
        return number;
      return unknown();
    }
    const std::string name(value.as_string());
    if (const auto* constant = type.FindValueByName(name)) return Value::int32(constant->number());
    const std::string prefix = "UNKNOWN_ENUM_VALUE_" + type.name() + "_";
    const auto number = is_open(type) && name.starts_with(prefix)
                            ? whole_number<std::int32_t>(name.substr(prefix.size()))
                            : std::nullopt;
    return number ? Result<Value>(Value::int32(*number)) : unknown();
  }

  const CodecSource& from_;
  const CodecOptions& options_;
  std::string& out_;
  std::map<const pb::Descriptor*, std::unique_ptr<WritePlans>> packed_plans_;
};

class ProtobufEncoder final : public Encoder {
 public:
  ProtobufEncoder(const CodecSource& from, const Schema& source, const CodecOptions& options)
      : from_(from), options_(options), plans_(*from.message, source, options_) {}

  Result<void> encode(const Value& value, std::string& out) const override {
    return RecordWriter(from_, options_, out).message(plans_.root(), value, 0);
  }

 private:
  CodecSource from_;
  CodecOptions options_;
  WritePlans plans_;
};

}  // namespace

EncoderPtr make_encoder(const CodecSource& from, const Schema& source, const CodecOptions& options) {
  return std::make_shared<const ProtobufEncoder>(from, source, options);
}

}  // namespace highwater::serde::protobuf
