#include <google/protobuf/descriptor.pb.h>

#include <algorithm>
#include <bit>
#include <deque>
#include <map>
#include <memory>
#include <span>
#include <tuple>
#include <utility>
#include <vector>

#include "common/foundation/base/try.h"
#include "serde/plain/avro_logical_type.h"
#include "serde/plain/conversion.h"
#include "serde/plain/field_index.h"
#include "serde/protobuf/codec.h"
#include "serde/protobuf/features.h"
#include "serde/protobuf/json_mapping.h"
#include "serde/protobuf/known_types.h"
#include "serde/protobuf/model.h"
#include "serde/protobuf/stable_order.h"
#include "serde/protobuf/versions.h"

namespace highwater::serde::protobuf {
namespace {

struct ReadPlan;

// One field of the message that the target needs.
struct ReadSlot {
  const pb::FieldDescriptor* field = nullptr;
  pb::FieldDescriptor::Type type = {};
  WireType wire_type = {};
  bool is_repeated = false;
  bool is_map = false;
  bool has_presence = false;
  bool has_null_marker = false;
  bool wants_microseconds = false;
  bool is_key = false;  // of a map that becomes a JSON object
  bool is_standard = false;
  bool is_quoted = false;                           // a 64-bit integer in the standard style
  const pb::EnumDescriptor* closed_enum = nullptr;  // in the standard style
  const pb::EnumDescriptor* reader_enum = nullptr;  // its names have priority
  Known known = Known::none;
  bool has_json_form = false;
  std::uint32_t unit = 0;
  Schema target;
  Schema item;  // of one occurrence
  std::size_t position = 0;
  std::optional<std::size_t> case_position;  // within the struct of a oneof, which is at `position`
  const ReadPlan* message = nullptr;
};

struct ReadPlan {
  const pb::Descriptor* message = nullptr;
  Schema target;                           // a struct or none
  const pb::Descriptor* reader = nullptr;  // see CodecSource
  // A unit is a field or the cases of one oneof. Slots are ordered by unit.
  std::vector<ReadSlot> slots;
  std::vector<const ReadSlot*> by_small_number;
  std::map<std::uint32_t, const ReadSlot*> by_large_number;

  const ReadSlot* find(std::uint32_t number) const {
    if (number < by_small_number.size()) return by_small_number[number];
    const auto found = by_large_number.find(number);
    return found == by_large_number.end() ? nullptr : found->second;
  }
};

class ReadPlans {
 public:
  ReadPlans(const CodecSource& from, const Schema& target, const CodecOptions& options)
      : use_(from.use), options_(options) {
    plan_for(*from.message, target, from.reader);
    for (std::size_t i = 0; i < plans_.size(); ++i) fill(plans_[i]);
  }
  const ReadPlan& root() const { return plans_.front(); }

 private:
  const ReadPlan* plan_for(const pb::Descriptor& message, const Schema& wanted, const pb::Descriptor* reader) {
    const Schema target = wanted.type() == Type::structure ? wanted : Schema();
    auto& candidates = known_[{&message, reader, target.hash()}];
    for (const ReadPlan* plan : candidates)
      if (plan->target == target) return plan;
    return candidates.emplace_back(&plans_.emplace_back(&message, target, reader));
  }

  // `declared` is of the message whose names the target has, and `written` has its number in the record's message.
  ReadSlot slot_for(const pb::FieldDescriptor& declared, const pb::FieldDescriptor* written, const Schema& target,
                    std::size_t position) {
    const bool is_resolved = written != nullptr && written != &declared;
    const pb::FieldDescriptor& field = is_resolved ? field_to_read(declared, *written) : declared;
    ReadSlot slot{&field, field.type(), wire_type_of(field), field.is_repeated()};
    slot.is_map = is_map_field(field) && target.type() != Type::array && (use_ == ValueUse::model || field.is_map());
    slot.has_presence =
        has_presence(field) && !(field.containing_type()->options().map_entry() && field.message_type() == nullptr);
    slot.has_null_marker = use_ == ValueUse::model && has_null_marker(field);
    slot.is_key = use_ != ValueUse::model && field.containing_type()->map_key() == &field;
    slot.is_standard = use_ == ValueUse::standard_json;
    slot.is_quoted = slot.is_standard && (field.cpp_type() == pb::FieldDescriptor::CPPTYPE_INT64 ||
                                          field.cpp_type() == pb::FieldDescriptor::CPPTYPE_UINT64);
    if (slot.is_standard && slot.has_presence != slot.is_repeated && field.enum_type() != nullptr &&
        !is_open(*field.enum_type()))
      slot.closed_enum = field.enum_type();
    if (is_resolved) slot.reader_enum = declared.enum_type();
    const auto* oneof = declared.real_containing_oneof();
    if (oneof != nullptr) slot.has_presence = true;
    slot.unit = static_cast<std::uint32_t>(oneof != nullptr ? oneof->field(0)->number() : field.number());
    slot.target = target;
    slot.item = slot.is_repeated ? (target.type() == Type::array ? target.element() : Schema()) : target;
    slot.wants_microseconds = slot.item.parameter(avro_logical_type_parameter).value_or("").ends_with("-micros");
    slot.position = position;
    if (field.message_type() != nullptr)
      plan_message(slot, *field.message_type(), is_resolved ? declared.message_type() : nullptr);
    return slot;
  }

  void plan_message(ReadSlot& slot, const pb::Descriptor& message, const pb::Descriptor* reader) {
    Schema target = slot.item;
    if (slot.is_map) {
      target = Schema::structure({{"key", slot.target.key()}, {"value", slot.target.value()}});
    } else if (target.type() != Type::structure) {
      slot.known = known_type(message);
      slot.has_json_form = use_ != ValueUse::model && has_json_form(message);
      const bool is_kept = slot.known == Known::wrapper || (slot.known == Known::decimal && use_ == ValueUse::json);
      if (use_ != ValueUse::model && !is_kept) slot.known = Known::none;
      if (slot.known == Known::wrapper) target = Schema::structure({{"value", target}});
    }
    if (reader != nullptr && known_type(*reader) != known_type(message)) reader = nullptr;
    slot.message = plan_for(message, target, reader);
  }

  static FieldIndex names_of(const pb::Descriptor& message, const CodecOptions& options) {
    std::vector<std::string> names;
    for (int i = 0; i < message.field_count(); ++i) names.push_back(message.field(i)->name());
    for (int i = 0; i < message.real_oneof_decl_count(); ++i) names.push_back(union_field_name(*message.oneof_decl(i)));
    return {std::move(names), options};
  }

  bool goes_by_number(const ReadPlan& plan) const {
    if (plan.reader == nullptr || !have_stable_numbers(*plan.reader, *plan.message)) return false;
    const FieldIndex declared = names_of(*plan.reader, options_);
    const FieldIndex written = names_of(*plan.message, options_);
    return std::ranges::none_of(plan.target.fields(), [&](const Field& field) {
      return !declared.find(field.name) && written.find(field.name);
    });
  }

  void match_fields(ReadPlan& plan) {
    const pb::Descriptor& message = goes_by_number(plan) ? *plan.reader : *plan.message;
    const FieldIndex names = names_of(message, options_);
    std::vector<std::optional<ReadSlot>> slots(static_cast<std::size_t>(message.field_count()));
    const auto assign = [&](const Field& field, std::size_t position, std::optional<std::size_t> case_position,
                            const pb::OneofDescriptor* oneof) {
      const auto match = names.find(field.name);
      if (!match || match->index >= slots.size() || (slots[match->index] && !match->is_exact)) return;
      const pb::FieldDescriptor& declared = *message.field(static_cast<int>(match->index));
      if (oneof != nullptr && declared.containing_oneof() != oneof) return;
      slots[match->index] =
          slot_for(declared, plan.message->FindFieldByNumber(declared.number()), field.schema, position);
      slots[match->index]->case_position = case_position;
    };
    const auto fields = plan.target.fields();
    for (std::size_t i = 0; i < fields.size(); ++i) {
      assign(fields[i], i, std::nullopt, nullptr);
      const auto match = names.find(fields[i].name);
      if (!match || match->index < slots.size()) continue;
      const auto cases = fields[i].schema.fields();
      for (std::size_t j = 0; j < cases.size(); ++j)
        assign(cases[j], i, j, message.oneof_decl(static_cast<int>(match->index - slots.size())));
    }
    for (int i = 0; i < message.field_count(); ++i) {
      auto& slot = slots[static_cast<std::size_t>(i)];
      // An unwanted case of a oneof is not decoded, but it unsets the others.
      if (!slot && message.field(i)->real_containing_oneof() != nullptr)
        slot = slot_for(*message.field(i), nullptr, {}, fields.size());
      if (slot) plan.slots.push_back(std::move(*slot));
    }
  }

  void fill(ReadPlan& plan) {
    if (plan.target) match_fields(plan);
    for (int i = 0; !plan.target && i < plan.message->field_count(); ++i)
      plan.slots.push_back(slot_for(*plan.message->field(i), nullptr, {}, 0));
    sort_stably(plan.slots, &ReadSlot::unit);
    plan.by_small_number.resize(4 * plan.slots.size() + 16);
    for (const ReadSlot& slot : plan.slots) {
      const auto number = static_cast<std::uint32_t>(slot.field->number());
      (number < plan.by_small_number.size() ? plan.by_small_number[number] : plan.by_large_number[number]) = &slot;
    }
  }

  ValueUse use_;
  const CodecOptions& options_;
  std::deque<ReadPlan> plans_;
  std::map<std::tuple<const pb::Descriptor*, const pb::Descriptor*, std::size_t>, std::vector<const ReadPlan*>> known_;
};

// Reads one record. A message is scanned first, because its fields may come in any order and any number of times.
class RecordReader {
 public:
  RecordReader(const CodecSource& from, const CodecOptions& options) : from_(from), options_(options) {
    found_.reserve(24);
  }

  Result<Value> message(const ReadPlan& plan, std::string_view bytes, std::size_t depth) {
    if (depth > max_depth) return too_deep();
    const std::size_t first = found_.size();
    if (auto scanned = scan(plan, bytes); !scanned) return std::unexpected(std::move(scanned.error()));
    values_ += plan.slots.size() + plan.target.fields().size();
    if (values_ > max_record_values) return too_many_values();
    auto result = plan.target ? structure(plan, first, depth + 1) : named_values(plan, first, depth + 1);
    found_.resize(first);
    return result;
  }

 private:
  struct Occurrence {
    const ReadSlot* slot = nullptr;
    std::uint64_t bits = 0;
    std::string_view bytes = {};
    bool is_null = false;  // a null marker, of the repeated field or of one item
  };
  // Indexes into found_, which grows while nested messages are read.
  struct Run {
    std::size_t begin = 0;
    std::size_t end = 0;
  };

  void add(const Occurrence& found) {
    const pb::EnumDescriptor* closed = found.slot->closed_enum;
    if (closed == nullptr || closed->FindValueByNumber(static_cast<std::int32_t>(found.bits)) != nullptr)
      found_.push_back(found);
  }

  void add_null(const ReadPlan& plan, const WireField& marker) {
    const ReadSlot* slot = plan.find(static_cast<std::uint32_t>(marker.bits));
    if (slot == nullptr || !slot->has_null_marker || ++values_ > max_record_values) return;
    found_.push_back({.slot = slot, .bits = marker.bits & null_item_bit, .is_null = true});
  }

  Result<void> scan(const ReadPlan& plan, std::string_view bytes) {
    const auto first = static_cast<std::ptrdiff_t>(found_.size());
    for (WireField field; !bytes.empty();) {
      const bool is_whole = read_field(bytes, field);
      const ReadSlot* slot = plan.find(field.number);
      if (!is_whole) return record_error("the " + plan.message->full_name() + " is malformed or truncated");
      if (field.number == null_marker_number && slot == nullptr) add_null(plan, field);
      // A field of another wire type counts as unknown, as in Protobuf's own parsers.
      if (slot == nullptr) continue;
      if (field.type == slot->wire_type) {
        add({slot, field.bits, field.bytes});
        ++values_;
      } else if (field.type == WireType::delimited && slot->field->is_packable()) {
        for (WireField item{0, slot->wire_type}; !field.bytes.empty() && ++values_ <= max_record_values;) {
          if (!read_payload(field.bytes, item))
            return in_field(slot->field->name(), {.text = "the packed values are truncated"});
          add({slot, item.bits});
        }
      }
      if (values_ > max_record_values) return too_many_values();
    }
    const auto unit_of = [](const Occurrence& found) { return found.slot->unit; };
    if (!std::ranges::is_sorted(found_.begin() + first, found_.end(), {}, unit_of))
      sort_stably(found_.begin() + first, found_.end(), unit_of);
    return {};
  }

  // Moves `unit` on to the slot's unit. Of a oneof, only the case that came last is set.
  Run run_of(const ReadSlot& slot, Run& unit) const {
    if (unit.end < found_.size() && found_[unit.end].slot->unit == slot.unit) {
      for (; unit.end < found_.size() && found_[unit.end].slot->unit == slot.unit; ++unit.end)
        if (unit.end == unit.begin || found_[unit.end].slot != found_[unit.begin].slot) unit.begin = unit.end;
    }
    return unit.begin < unit.end && found_[unit.begin].slot == &slot ? unit : Run{};
  }

  Result<Value> structure(const ReadPlan& plan, std::size_t first, std::size_t depth) {
    const auto fields = plan.target.fields();
    Value result = Value::container(Type::structure, fields.size());
    const auto items = result.mutable_items();
    Run unit{first, first};
    for (const ReadSlot& slot : plan.slots) {
      const Run run = run_of(slot, unit);
      if (slot.position == items.size()) continue;
      auto value = field_value(slot, run, depth);
      if (!value) return in_field(slot.field->name(), std::move(value.error()));
      Value& item = items[slot.position];
      if (!slot.case_position) {
        item = std::move(*value);
      } else if (!value->is_null()) {
        item = Value::container(Type::structure, fields[slot.position].schema.fields().size());
        item.mutable_items()[*slot.case_position] = std::move(*value);
      }
    }
    for (std::size_t i = 0; i < items.size(); ++i) {
      if (!items[i].is_null()) continue;
      auto value = missing_value(fields[i].schema);
      if (!value) return in_field(fields[i].name, std::move(value.error()));
      items[i] = std::move(*value);
    }
    return result;
  }

  Result<Value> named_values(const ReadPlan& plan, std::size_t first, std::size_t depth) {
    std::vector<Value> items;
    Run unit{first, first};
    for (const ReadSlot& slot : plan.slots) {
      const Run run = run_of(slot, unit);
      auto value = field_value(slot, run, depth);
      if (!value) return in_field(slot.field->name(), std::move(value.error()));
      if (value->is_null() && run.begin == run.end) continue;
      items.push_back(Value::string(slot.is_standard ? slot.field->json_name() : slot.field->name()));
      items.push_back(std::move(*value));
    }
    return Value::map(std::move(items));
  }

  Result<Value> field_value(const ReadSlot& slot, Run run, std::size_t depth) {
    for (std::size_t i = run.begin; slot.has_null_marker && i < run.end; ++i)
      if (found_[i].is_null && (found_[i].bits == 0 || slot.is_map)) return Value();
    if (slot.is_repeated) return repeated(slot, run, depth);
    if (run.begin == run.end) {
      if (!slot.has_presence) return single(slot, {}, depth);
      return slot.field->is_required() ? Result<Value>(record_error("it is required but missing")) : Value();
    }
    if (slot.message == nullptr || run.end - run.begin == 1) return single(slot, found_[run.end - 1], depth);
    std::string merged;
    for (std::size_t i = run.begin; i < run.end; ++i) merged += found_[i].bytes;
    values_ += merged.size() / sizeof(Value);
    return single(slot, {.bytes = merged}, depth);
  }

  Result<Value> repeated(const ReadSlot& slot, Run run, std::size_t depth) {
    Value array = Value::container(Type::array, run.end - run.begin);
    const auto items = array.mutable_items();
    for (std::size_t i = 0; i < items.size(); ++i) {
      if (found_[run.begin + i].is_null) continue;
      auto item = single(slot, found_[run.begin + i], slot.is_map ? depth : depth + 1);
      if (!item) return in_element(i, std::move(item.error()));
      items[i] = std::move(*item);
    }
    if (!slot.is_map) return as_target(std::move(array), slot.target);
    std::vector<Value> entries;
    entries.reserve(2 * items.size());
    for (const Value& entry : items) entries.insert(entries.end(), {entry[0], entry[1]});
    return as_target(Value::map(std::move(entries)), slot.target);
  }

  Result<Value> as_target(Value value, const Schema& target) const {
    if (!target || (value.type() == target.type() && value.type() != Type::decimal)) return value;
    return convert(value, {}, target, options_);
  }

  Result<Value> single(const ReadSlot& slot, Occurrence found, std::size_t depth) {
    if (slot.message == nullptr) {
      Value value = scalar(slot, found);
      if ((slot.is_key || slot.is_quoted) && value.type() != Type::string) return Value::string(to_json(value));
      if (value.type() == Type::decimal && slot.item.type() == Type::int64)
        return record_error("the number is out of range for int64; declare the field as DECIMAL(20, 0)");
      return as_target(std::move(value), slot.item);
    }
    if (slot.has_json_form && slot.message->message->well_known_type() == pb::Descriptor::WELLKNOWNTYPE_ANY) {
      HW_ASSIGN(Value content, unpacked(found.bytes, depth));
      if (!content.is_null()) return content;
    }
    if (std::string json;
        slot.has_json_form && to_standard_json(*from_.pool, *slot.message->message, found.bytes, json))
      return json_decoder()->decode(json);
    if (slot.wants_microseconds && (slot.known == Known::timestamp || slot.known == Known::time))
      return read_microseconds(slot.known, found.bytes);
    const bool is_plain = slot.known == Known::none || slot.known == Known::wrapper;
    auto value = is_plain ? message(*slot.message, found.bytes, depth) : read_known(slot.known, found.bytes);
    if (!value || (is_plain && slot.known == Known::none && slot.message->target)) return value;
    if (slot.known == Known::wrapper) return (*value)[0];
    return slot.item && is_plain ? convert(*value, {}, slot.item, options_) : as_target(std::move(*value), slot.item);
  }

  // The JSON form of a google.protobuf.Any. Null if it holds no ordinary message of the schema.
  Result<Value> unpacked(std::string_view bytes, std::size_t depth) {
    std::string_view url, payload;
    for (WireField field; !bytes.empty();) {
      if (!read_field(bytes, field)) return Value();
      if (field.number == 1 || field.number == 2) (field.number == 1 ? url : payload) = field.bytes;
    }
    const pb::Descriptor* type = packed_type(*from_.pool, url);
    if (type == nullptr) return Value();
    auto& plans = packed_plans_[type];
    if (!plans)
      plans = std::make_unique<ReadPlans>(CodecSource{nullptr, from_.pool, type, ValueUse::standard_json}, Schema(),
                                          options_);
    HW_ASSIGN(const Value fields, message(plans->root(), payload, depth));
    std::vector<Value> items = {Value::string("@type"), text_value(url)};
    for (std::size_t i = 0; i < fields.size(); ++i) items.insert(items.end(), {fields.key(i), fields.value(i)});
    return Value::map(std::move(items));
  }

  Value scalar(const ReadSlot& slot, const Occurrence& found) const {
    using enum pb::FieldDescriptor::Type;
    const auto low = static_cast<std::uint32_t>(found.bits);
    switch (slot.type) {
      case TYPE_DOUBLE:
        return Value::float64(std::bit_cast<double>(found.bits));
      case TYPE_FLOAT:
        return Value::float32(std::bit_cast<float>(low));
      case TYPE_INT32:
      case TYPE_SFIXED32:
        return Value::int32(static_cast<std::int32_t>(low));
      case TYPE_SINT32:
        return Value::integer(Type::int32, from_zigzag(low));
      case TYPE_UINT32:
      case TYPE_FIXED32:
        return Value::int64(low);
      case TYPE_INT64:
      case TYPE_SFIXED64:
        return Value::int64(static_cast<std::int64_t>(found.bits));
      case TYPE_SINT64:
        return Value::int64(from_zigzag(found.bits));
      case TYPE_UINT64:
      case TYPE_FIXED64:
        // An int64 gets the same 64 bits, as in Confluent's converter. A lenient reader computes with the number.
        if (found.bits >> 63 == 0 || (slot.item.type() == Type::int64 && !options_.lenient))
          return Value::int64(static_cast<std::int64_t>(found.bits));
        return Value::decimal(*Decimal::parse(std::to_string(found.bits)));
      case TYPE_BOOL:
        return Value::boolean(found.bits != 0);
      case TYPE_ENUM:
        return enum_value(slot, static_cast<std::int32_t>(low));
      case TYPE_STRING:
        return text_value(found.bytes);
      case TYPE_BYTES:
      case TYPE_MESSAGE:
      case TYPE_GROUP:
        break;
    }
    return Value::bytes(found.bytes);
  }

  static Value enum_value(const ReadSlot& slot, std::int32_t number) {
    const pb::EnumDescriptor& type = *slot.field->enum_type();
    if (is_number(slot.item.type())) return Value::int32(number);
    if (slot.is_standard && type.full_name() == "google.protobuf.NullValue") return {};
    const auto* constant = slot.reader_enum != nullptr ? slot.reader_enum->FindValueByNumber(number) : nullptr;
    if (constant == nullptr) constant = type.FindValueByNumber(number);
    if (constant != nullptr) return Value::string(constant->name());
    // The name that Protobuf's Java library gives to a constant of a later schema.
    return slot.item ? Value::string("UNKNOWN_ENUM_VALUE_" + type.name() + "_" + std::to_string(number))
                     : Value::int32(number);
  }

  const CodecSource& from_;
  const CodecOptions& options_;
  std::vector<Occurrence> found_;
  std::size_t values_ = 0;
  std::map<const pb::Descriptor*, std::unique_ptr<ReadPlans>> packed_plans_;
};

class ProtobufDecoder final : public Decoder {
 public:
  ProtobufDecoder(const CodecSource& from, const Schema& target, const CodecOptions& options)
      : from_(from), target_(target), options_(options), plans_(from_, target_, options_) {}

  Result<Value> decode(std::string_view bytes) const override {
    auto value = RecordReader(from_, options_).message(plans_.root(), bytes, 0);
    return !value || !target_ || target_.type() == Type::structure ? value : convert(*value, {}, target_, options_);
  }

 private:
  CodecSource from_;
  Schema target_;
  CodecOptions options_;
  ReadPlans plans_;
};

}  // namespace

DecoderPtr make_decoder(const CodecSource& from, const Schema& target, const CodecOptions& options) {
  return std::make_shared<const ProtobufDecoder>(from, target, options);
}

Result<DecoderPtr> make_resolving_decoder(const ProtobufSchema& writer, const ProtobufSchema& reader,
                                          const Schema& target, const CodecOptions& options) {
  HW_ASSIGN(const pb::Descriptor* written, writer.find_message(options.message));
  // A topic may also have messages of unrelated types.
  const pb::Descriptor* declared = reader.find_message(written->full_name()).value_or(nullptr);
  return make_decoder({nullptr, writer.file().pool(), written, ValueUse::model, declared}, target, options);
}

}  // namespace highwater::serde::protobuf
