#include "serde/protobuf/builtin_files.h"

#include <fmt/core.h>
#include <google/protobuf/descriptor.h>
#include <google/protobuf/descriptor.pb.h>

#include <algorithm>
#include <string>
#include <string_view>
#include <utility>

#include "common/foundation/base/check.h"
#include "serde/protobuf/later_declarations.h"

namespace highwater::serde::protobuf {
namespace {

// Compiled into libprotobuf. Each follows its imports.
constexpr std::string_view library_files[] = {"any",    "source_context", "type",     "api",
                                              "empty",  "descriptor",     "duration", "field_mask",
                                              "struct", "timestamp",      "wrappers"};

// The names and numbers of Google's common types.
constexpr std::pair<std::string_view, std::string_view> google_types[] = {
    {"calendar_period", R"(enum CalendarPeriod { CALENDAR_PERIOD_UNSPECIFIED = 0; DAY = 1; WEEK = 2; FORTNIGHT = 3;
       MONTH = 4; QUARTER = 5; HALF = 6; YEAR = 7; })"},
    {"color", R"(import "google/protobuf/wrappers.proto";
       message Color { float red = 1; float green = 2; float blue = 3; google.protobuf.FloatValue alpha = 4; })"},
    {"date", "message Date { int32 year = 1; int32 month = 2; int32 day = 3; }"},
    {"datetime", R"(import "google/protobuf/duration.proto";
       message DateTime { int32 year = 1; int32 month = 2; int32 day = 3; int32 hours = 4; int32 minutes = 5;
         int32 seconds = 6; int32 nanos = 7;
         oneof time_offset { google.protobuf.Duration utc_offset = 8; TimeZone time_zone = 9; } }
       message TimeZone { string id = 1; string version = 2; })"},
    {"dayofweek", R"(enum DayOfWeek { DAY_OF_WEEK_UNSPECIFIED = 0; MONDAY = 1; TUESDAY = 2; WEDNESDAY = 3;
       THURSDAY = 4; FRIDAY = 5; SATURDAY = 6; SUNDAY = 7; })"},
    {"decimal", "message Decimal { string value = 1; }"},
    {"expr", "message Expr { string expression = 1; string title = 2; string description = 3; string location = 4; }"},
    {"fraction", "message Fraction { int64 numerator = 1; int64 denominator = 2; }"},
    {"interval", R"(import "google/protobuf/timestamp.proto";
       message Interval { google.protobuf.Timestamp start_time = 1; google.protobuf.Timestamp end_time = 2; })"},
    {"latlng", "message LatLng { double latitude = 1; double longitude = 2; }"},
    {"localized_text", "message LocalizedText { string text = 1; string language_code = 2; }"},
    {"money", "message Money { string currency_code = 1; int64 units = 2; int32 nanos = 3; }"},
    {"month", R"(enum Month { MONTH_UNSPECIFIED = 0; JANUARY = 1; FEBRUARY = 2; MARCH = 3; APRIL = 4; MAY = 5; JUNE = 6;
       JULY = 7; AUGUST = 8; SEPTEMBER = 9; OCTOBER = 10; NOVEMBER = 11; DECEMBER = 12; })"},
    {"phone_number", R"(message PhoneNumber { message ShortCode { string region_code = 1; string number = 2; }
       oneof kind { string e164_number = 1; ShortCode short_code = 2; } string extension = 3; })"},
    {"postal_address", R"(message PostalAddress { int32 revision = 1; string region_code = 2; string language_code = 3;
       string postal_code = 4; string sorting_code = 5; string administrative_area = 6; string locality = 7;
       string sublocality = 8; repeated string address_lines = 9; repeated string recipients = 10;
       string organization = 11; })"},
    {"quaternion", "message Quaternion { double x = 1; double y = 2; double z = 3; double w = 4; }"},
    {"timeofday", "message TimeOfDay { int32 hours = 1; int32 minutes = 2; int32 seconds = 3; int32 nanos = 4; }"}};

constexpr std::string_view meta_declarations = R"(import "google/protobuf/descriptor.proto";
  message Meta { string doc = 1; map<string, string> params = 2; repeated string tags = 3; repeated Rule rules = 4; }
  message Rule { string name = 1; string doc = 2; string expr = 3; string sql = 4; }
  extend google.protobuf.FileOptions { Meta file_meta = 1088; }
  extend google.protobuf.MessageOptions { Meta message_meta = 1088; }
  extend google.protobuf.FieldOptions { Meta field_meta = 1088; }
  extend google.protobuf.EnumOptions { Meta enum_meta = 1088; }
  extend google.protobuf.EnumValueOptions { Meta enum_value_meta = 1088; })";

void add_builtin(pb::DescriptorPool& pool, const std::string& name, std::string_view package, std::string_view body) {
  pb::FileDescriptorProto file;
  HW_CHECK(parse_unlinked(fmt::format("syntax = 'proto3'; package {}; {}", package, body), file).has_value());
  file.set_name(name);
  HW_CHECK(pool.BuildFile(file) != nullptr);
}

// A message that both have gets the members of both.
void merge_messages(pb::RepeatedPtrField<pb::DescriptorProto>& messages,
                    const pb::RepeatedPtrField<pb::DescriptorProto>& additions) {
  for (pb::DescriptorProto addition : additions) {
    const auto known = std::ranges::find(messages, addition.name(), &pb::DescriptorProto::name);
    pb::DescriptorProto& message = known == messages.end() ? *messages.Add() : *known;
    merge_messages(*message.mutable_nested_type(), addition.nested_type());
    addition.clear_nested_type();
    message.MergeFrom(addition);
  }
}

void add_later_declarations(std::string_view name, pb::FileDescriptorProto& file) {
  const auto* const entry = std::ranges::find(later_declarations, name, &NamedText::name);
  if (entry == std::end(later_declarations)) return;
  pb::FileDescriptorProto additions;
  HW_CHECK(parse_unlinked(entry->text, additions).has_value());
  merge_messages(*file.mutable_message_type(), additions.message_type());
  for (const auto& addition : additions.enum_type()) {
    auto& enums = *file.mutable_enum_type();
    const auto known = std::ranges::find(enums, addition.name(), &pb::EnumDescriptorProto::name);
    (known == enums.end() ? *enums.Add() : *known).MergeFrom(addition);
  }
}

void add_language_features(pb::DescriptorPool& pool) {
  for (const auto& [language, text] : language_features) {
    pb::FileDescriptorProto file;
    HW_CHECK(parse_unlinked(fmt::format("package pb; import 'google/protobuf/descriptor.proto'; {}", text), file)
                 .has_value());
    file.set_name(fmt::format("google/protobuf/{}_features.proto", language));
    HW_CHECK(pool.BuildFile(file) != nullptr);
  }
}

bool add_builtins(pb::DescriptorPool& pool) {
  for (const std::string_view name : library_files) {
    const auto* compiled =
        pb::DescriptorPool::generated_pool()->FindFileByName(fmt::format("google/protobuf/{}.proto", name));
    HW_CHECK(compiled != nullptr);
    pb::FileDescriptorProto file;
    compiled->CopyTo(&file);
    add_later_declarations(name, file);
    HW_CHECK(pool.BuildFile(file) != nullptr);
  }
  add_language_features(pool);
  for (const auto& [name, body] : google_types)
    add_builtin(pool, fmt::format("google/type/{}.proto", name), "google.type", body);
  add_builtin(pool, meta_file, "confluent", meta_declarations);
  add_builtin(pool, "confluent/type/decimal.proto", "confluent.type",
              "message Decimal { bytes value = 1; uint32 precision = 2; int32 scale = 3; }");
  add_builtin(pool, "confluent/type/variant.proto", "confluent.type",
              "message Variant { bytes metadata = 1; bytes value = 2; }");
  // The paths in Confluent's Python and Go clients.
  add_builtin(pool, "confluent/types/decimal.proto", "confluent.type", "import public 'confluent/type/decimal.proto';");
  add_builtin(pool, "confluent/types/variant.proto", "confluent.type", "import public 'confluent/type/variant.proto';");
  return true;
}

}  // namespace

const pb::DescriptorPool& builtin_files() {
  [[clang::no_destroy]] static pb::DescriptorPool pool;
  [[maybe_unused]] static const bool is_built = add_builtins(pool);
  return pool;
}

}  // namespace highwater::serde::protobuf
