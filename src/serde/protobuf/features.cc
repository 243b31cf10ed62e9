#include "serde/protobuf/features.h"

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>

#include "common/foundation/base/try.h"
#include "serde/protobuf/wire.h"

namespace highwater::serde::protobuf {
namespace {

using FieldProto = pb::FieldDescriptorProto;

// A field of google.protobuf.FeatureSet and one of its values.
struct Feature {
  std::uint32_t number;
  std::uint64_t value;
};
constexpr Feature implicit_presence{1, 2}, legacy_required{1, 3}, open_enum{2, 1}, packed_encoding{3, 1},
    delimited_encoding{5, 2}, legacy_json{6, 2};
constexpr int legacy_json_conflicts_option = 11;

template <class OptionsType>
constexpr int features_number = std::is_same_v<OptionsType, pb::FileOptions>      ? 50
                                : std::is_same_v<OptionsType, pb::MessageOptions> ? 12
                                : std::is_same_v<OptionsType, pb::FieldOptions>   ? 21
                                                                                  : 7;

// Nothing if the options leave the feature unset.
template <class OptionsType>
std::optional<bool> sets(const OptionsType& options, Feature feature) {
  std::optional<bool> result;
  for (std::string_view bytes : unknown_bytes(options, features_number<OptionsType>)) {
    for (WireField field; read_field(bytes, field);)
      if (field.number == feature.number) result = field.bits == feature.value;
  }
  return result;
}

// These features can be set on the element itself and on the file.
template <class Element>
std::optional<bool> inherits(const Element& element, Feature feature) {
  const auto own = sets(element.options(), feature);
  return own ? own : sets(element.file()->options(), feature);
}

Edition source_edition(const pb::FileDescriptor& file) {
  if (file.syntax() == pb::FileDescriptor::SYNTAX_PROTO3) return Edition::proto3;
  return static_cast<Edition>(
      unknown_number(file.options(), mark_number).value_or(std::to_underlying(Edition::proto2)));
}

bool has_optional_word(const pb::FieldDescriptor& field) {
  const bool is_lowered = unknown_number(field.file()->options(), mark_number).has_value();
  return is_lowered ? unknown_number(field.options(), mark_number).has_value() : field.has_optional_keyword();
}

bool is_in_map(const pb::FieldDescriptor& field) {
  return field.is_map() || field.containing_type()->options().map_entry();
}

Result<void> lower_field(FieldProto& proto, const pb::FieldDescriptor& field) {
  const auto refuse = [&](const char* problem) { return invalid_schema(field.full_name() + ": " + problem); };
  const bool is_implicit = !field.is_repeated() && !has_presence(field);
  const bool is_proto3 = source_edition(*field.file()) == Edition::proto3;
  if (is_implicit && field.has_default_value()) return refuse("a field without presence cannot have a default.");
  if (field.enum_type() != nullptr && !is_open(*field.enum_type()) && (is_implicit || is_proto3) &&
      !field.is_extension())
    return refuse("a closed enum cannot be used in proto3 or by a field without presence.");
  if (is_proto3) return {};
  if (sets(field.options(), legacy_required) == true) {
    if (field.is_repeated() || field.containing_oneof() != nullptr)
      return refuse("a repeated or oneof field cannot be required.");
    proto.set_label(FieldProto::LABEL_REQUIRED);
  }
  if (field.message_type() != nullptr && !is_in_map(field) && inherits(field, delimited_encoding) == true)
    proto.set_type(FieldProto::TYPE_GROUP);
  return {};
}

Result<void> check_json_names(const pb::Descriptor& message) {
  for (const pb::Descriptor* scope = &message; scope != nullptr; scope = scope->containing_type()) {
    if (inherits(*scope, legacy_json) == true || unknown_number(scope->options(), legacy_json_conflicts_option) == 1U)
      return {};
  }
  std::set<std::string_view> names;
  for (int i = 0; i < message.field_count(); ++i) {
    if (!names.insert(message.field(i)->json_name()).second)
      return invalid_schema(message.field(i)->full_name() + ": another field has the same JSON name.");
  }
  return {};
}

// Normalization sorts negative constants before the zero.
Result<void> check_constants(const pb::EnumDescriptor& type) {
  if (!is_open(type) || (type.value(0)->number() <= 0 && type.FindValueByNumber(0) != nullptr)) return {};
  return invalid_schema(type.full_name() + ": the first constant of an open enum must be zero.");
}

template <class Proto, class Scope>
Result<void> lower_scope(Proto& proto, const Scope& scope) {
  for (int i = 0; i < scope.enum_type_count(); ++i) HW_TRY(check_constants(*scope.enum_type(i)));
  for (int i = 0; i < scope.extension_count(); ++i)
    HW_TRY(lower_field(*proto.mutable_extension(i), *scope.extension(i)));
  if constexpr (std::is_same_v<Scope, pb::Descriptor>) {
    HW_TRY(check_json_names(scope));
    for (int i = 0; i < scope.field_count(); ++i) HW_TRY(lower_field(*proto.mutable_field(i), *scope.field(i)));
    for (int i = 0; i < scope.nested_type_count(); ++i)
      HW_TRY(lower_scope(*proto.mutable_nested_type(i), *scope.nested_type(i)));
  } else {
    for (int i = 0; i < scope.message_type_count(); ++i)
      HW_TRY(lower_scope(*proto.mutable_message_type(i), *scope.message_type(i)));
  }
  return {};
}

// proto3 gives each optional field a oneof of its own, after the declared ones.
void remove_synthetic_oneofs(pb::DescriptorProto& message) {
  for (FieldProto& field : *message.mutable_field()) {
    if (!field.proto3_optional() || !field.has_oneof_index() || message.oneof_decl().empty()) continue;
    field.clear_oneof_index();
    message.mutable_oneof_decl()->RemoveLast();
  }
}

}  // namespace

bool has_presence(const pb::FieldDescriptor& field) {
  if (field.is_repeated()) return false;
  if (field.message_type() != nullptr || field.containing_oneof() != nullptr || field.is_extension()) return true;
  if (source_edition(*field.file()) == Edition::proto3) return has_optional_word(field);
  return field.is_required() || inherits(field, implicit_presence) != true;
}

bool is_packed(const pb::FieldDescriptor& field) {
  if (!field.is_packable()) return false;
  if (field.options().has_packed()) return field.options().packed();
  return inherits(field, packed_encoding).value_or(source_edition(*field.file()) != Edition::proto2);
}

bool is_open(const pb::EnumDescriptor& type) {
  return inherits(type, open_enum).value_or(source_edition(*type.file()) != Edition::proto2);
}

bool has_label(const pb::FieldDescriptor& field) { return !field.is_optional() || has_optional_word(field); }

void lower_syntax(pb::FileDescriptorProto& file) {
  file.mutable_options()->mutable_unknown_fields()->AddVarint(mark_number, std::to_underlying(edition_of(file)));
  file.set_syntax("proto2");
  for_each_element(file, []<class Element>(Element& element) {
    if constexpr (std::is_same_v<Element, pb::DescriptorProto>) remove_synthetic_oneofs(element);
    if constexpr (std::is_same_v<Element, FieldProto>) {
      if (element.proto3_optional()) element.mutable_options()->mutable_unknown_fields()->AddVarint(mark_number, 1);
      element.clear_proto3_optional();
    }
  });
}

Result<void> lower_features(pb::FileDescriptorProto& file, const pb::FileDescriptor& draft) {
  return lower_scope(file, draft);
}

}  // namespace highwater::serde::protobuf
