#include "serde/protobuf/syntax.h"

#include <fmt/core.h>
#include <google/protobuf/stubs/logging.h>

#include <algorithm>
#include <cctype>
#include <cstdint>
#include <type_traits>
#include <utility>

#include "common/foundation/base/try.h"
#include "common/foundation/base/utf8.h"
#include "common/foundation/crypto/base64.h"
#include "serde/protobuf/source_text.h"

namespace highwater::serde::protobuf {
namespace {

constexpr std::size_t max_name_bytes = 1000;
// libprotobuf compares each reserved or extension range, and each option, with all others of its element.
constexpr std::int64_t max_comparisons = 4'000'000;

constexpr int edition_field = 14, option_dependency_field = 15;

int visibility_field(const pb::Message& type) {
  return type.GetDescriptor() == pb::DescriptorProto::descriptor() ? 11 : 6;
}

Result<void> parse_serialized(std::string_view base64, pb::FileDescriptorProto& out) {
  const auto bytes = crypto::decode_base64(base64);
  if (!bytes || !out.ParseFromString(*bytes))
    return invalid_schema("the text is neither a .proto file nor a FileDescriptorProto in base64.");
  if (out.syntax() == "editions" && edition_of(out) != Edition::of_2023 && edition_of(out) != Edition::of_2024)
    return invalid_schema("Only the editions 2023 and 2024 are supported.");
  for_each_element(out, [](auto& element) {
    element.mutable_unknown_fields()->DeleteByNumber(mark_number);
    if (element.has_options()) element.mutable_options()->mutable_unknown_fields()->DeleteByNumber(mark_number);
  });
  return {};
}

std::size_t longest_name(const pb::RepeatedPtrField<pb::DescriptorProto>& messages) {
  std::size_t longest = 0;
  for (const auto& message : messages)
    longest = std::max(longest, message.name().size() + 1 + longest_name(message.nested_type()));
  return longest;
}

Result<void> check_file_size(pb::FileDescriptorProto& file) {
  std::size_t elements = 0, name_bytes = file.package().size() + longest_name(file.message_type());
  std::int64_t comparisons = 0;
  for_each_element(file, [&]<class Element>(Element& element) {
    ++elements;
    const std::int64_t options = element.options().uninterpreted_option_size();
    comparisons += options * (options - 1);
    for (const auto& option : element.options().uninterpreted_option())
      comparisons += std::int64_t{option.name_size()} * (option.name_size() - 1) * 10;
    if constexpr (requires { element.name(); }) name_bytes = std::max(name_bytes, element.name().size());
    if constexpr (std::is_same_v<Element, pb::DescriptorProto>) {
      const std::int64_t ranges = element.reserved_range_size() + element.extension_range_size();
      comparisons += ranges * (ranges + element.field_size() / 16);
    } else if constexpr (std::is_same_v<Element, pb::EnumDescriptorProto>) {
      const std::int64_t ranges = element.reserved_range_size();
      comparisons += ranges * (ranges + element.value_size() / 16);
    }
  });
  if (elements > max_schema_types) return invalid_schema(fmt::format("more than {} declarations.", max_schema_types));
  if (name_bytes > max_name_bytes) return invalid_schema(fmt::format("a name exceeds {} bytes.", max_name_bytes));
  if (comparisons > max_comparisons) return invalid_schema("too many reserved ranges or options in one declaration.");
  return {};
}

}  // namespace

std::optional<std::uint64_t> unknown_number(const pb::Message& message, int number) {
  const pb::UnknownFieldSet& fields = message.GetReflection()->GetUnknownFields(message);
  for (int i = fields.field_count(); i-- > 0;) {
    const pb::UnknownField& field = fields.field(i);
    if (field.number() == number && field.type() == pb::UnknownField::TYPE_VARINT) return field.varint();
  }
  return std::nullopt;
}

std::vector<std::string_view> unknown_bytes(const pb::Message& message, int number) {
  const pb::UnknownFieldSet& fields = message.GetReflection()->GetUnknownFields(message);
  std::vector<std::string_view> found;
  for (int i = 0; i < fields.field_count(); ++i) {
    const pb::UnknownField& field = fields.field(i);
    if (field.number() == number && field.type() == pb::UnknownField::TYPE_LENGTH_DELIMITED)
      found.emplace_back(field.length_delimited());
  }
  return found;
}

Edition edition_of(const pb::FileDescriptorProto& file) {
  if (file.syntax() != "editions") return file.syntax() == "proto3" ? Edition::proto3 : Edition::proto2;
  return static_cast<Edition>(std::min<std::uint64_t>(unknown_number(file, edition_field).value_or(0), UINT16_MAX));
}

std::vector<std::string_view> option_imports(const pb::FileDescriptorProto& file) {
  return unknown_bytes(file, option_dependency_field);
}

void set_edition(pb::FileDescriptorProto& file, Edition edition, std::span<const std::string> imports) {
  file.set_syntax("editions");
  file.mutable_unknown_fields()->AddVarint(edition_field, std::to_underlying(edition));
  for (const std::string& name : imports)
    file.mutable_unknown_fields()->AddLengthDelimited(option_dependency_field, name);
}

Visibility visibility_of(const pb::Message& type) {
  const std::uint64_t number = unknown_number(type, visibility_field(type)).value_or(0);
  return number > std::to_underlying(Visibility::exported) ? Visibility::unset : static_cast<Visibility>(number);
}

void set_visibility(pb::Message& type, Visibility visibility) {
  if (visibility == Visibility::unset) return;
  type.GetReflection()->MutableUnknownFields(&type)->AddVarint(visibility_field(type), std::to_underlying(visibility));
}

std::string_view reserved_layout(const pb::Message& type) {
  const auto marks = unknown_bytes(type, mark_number);
  return marks.empty() ? "" : marks.back();
}

void set_reserved_layout(pb::Message& type, const std::string& layout) {
  if (!layout.empty()) type.GetReflection()->MutableUnknownFields(&type)->AddLengthDelimited(mark_number, layout);
}

std::unexpected<Error> invalid_schema(std::string_view problem) {
  return std::unexpected(Error{Error::Kind::schema, "Invalid Protobuf schema: " + printable(problem.substr(0, 1000))});
}

bool is_serialized(std::string_view text) {
  const auto is_digit = [](char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '+' || c == '/' ||
           c == '=';
  };
  return std::ranges::all_of(text, is_digit);
}

std::string default_json_name(std::string_view field_name) {
  std::string name;
  bool starts_word = false;
  for (const char c : field_name) {
    if (c != '_') name += starts_word ? static_cast<char>(std::toupper(static_cast<unsigned char>(c))) : c;
    starts_word = c == '_';
  }
  return name;
}

std::string entry_name_of(std::string_view field_name) {
  return default_json_name("_" + std::string(field_name)) + "Entry";
}

bool is_custom_option(const pb::UninterpretedOption& option) {
  return std::any_of(option.name().begin(), option.name().end(), [](const auto& part) { return part.is_extension(); });
}

bool is_confluent_option(const pb::UninterpretedOption& option) {
  if (!is_custom_option(option)) return false;
  const std::string& name = option.name(0).name_part();
  return name.starts_with("confluent.") || name.starts_with(".confluent.");
}

int remove_options(pb::FileDescriptorProto& file, const std::function<bool(const pb::UninterpretedOption&)>& matches) {
  int count = 0;
  for_each_element(file, [&](auto& element) {
    if (!element.has_options()) return;
    Options& options = *element.mutable_options()->mutable_uninterpreted_option();
    const auto kept = std::remove_if(options.begin(), options.end(), matches);
    count += static_cast<int>(options.end() - kept);
    options.erase(kept, options.end());
  });
  return count;
}

Result<void> parse_unlinked(std::string_view text, pb::FileDescriptorProto& out) {
  if (text.size() > max_schema_bytes) return invalid_schema(fmt::format("larger than {} bytes.", max_schema_bytes));
  if (text.starts_with("\xEF\xBB\xBF")) text.remove_prefix(3);
  if (text.find_first_not_of(" \t\r\n") == std::string_view::npos) return invalid_schema("the file is empty.");
  const pb::LogSilencer silencer;
  out.Clear();
  HW_TRY(is_serialized(text) ? parse_serialized(text, out) : parse_source_text(text, out));
  out.clear_source_code_info();
  return check_file_size(out);
}

}  // namespace highwater::serde::protobuf
