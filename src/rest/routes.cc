#include "rest/routes.h"

#include <fmt/core.h>

#include <algorithm>
#include <array>

#include "common/foundation/base/utf8.h"
#include "common/foundation/base/whole_number.h"
#include "common/foundation/crypto/base64.h"

namespace highwater::rest {
namespace {

constexpr std::array<std::string_view, 6> embedding_names{"BINARY", "JSON", "AVRO", "PROTOBUF", "JSONSCHEMA", "STRING"};

}  // namespace

std::optional<Embedding> parse_embedding(std::string_view name) {
  for (std::size_t i = 0; i < embedding_names.size(); ++i)
    if (http::equals_ignoring_case(name, embedding_names[i])) return static_cast<Embedding>(i);
  return std::nullopt;
}

std::string_view embedding_name(Embedding embedding) { return embedding_names[static_cast<std::size_t>(embedding)]; }

std::string embedding_media_type(Embedding embedding) {
  return fmt::format("application/vnd.kafka.{}.v2+json", http::to_lower(embedding_name(embedding)));
}

std::optional<serde::Format> format_of(Embedding embedding) {
  for (const serde::Format format : {serde::Format::avro, serde::Format::protobuf, serde::Format::json_schema})
    if (embedding_of(format) == embedding) return format;
  return std::nullopt;
}

Embedding embedding_of(serde::Format format) {
  if (format == serde::Format::avro) return Embedding::avro;
  return format == serde::Format::protobuf ? Embedding::protobuf : Embedding::jsonschema;
}

Outcome<std::optional<std::string>> encode_data(const Json& data, Embedding embedding, const RegisteredSchema* schema) {
  if (data.is_null()) return std::nullopt;
  if (embedding == Embedding::json) return data.dump();
  if (format_of(embedding)) {
    auto record = serde::serialize_json(*schema, data.dump(), serde::JsonStyle::standard);
    if (!record) return refuse(Code::record_mismatch, record.error().text);
    return std::move(*record);
  }
  if (embedding == Embedding::string) {
    if (!data.is_string()) return refuse(Code::invalid_body, "expected a string");
    return utf8_text(data);
  }
  auto bytes = data.is_string() ? crypto::decode_base64(data.text()) : std::nullopt;
  if (!bytes) return refuse(Code::invalid_body, "expected base64, because the format is binary and not json");
  return bytes;
}

std::string utf8_text(const Json& string) {
  std::string text = string.text();
  // Json holds such a half in three bytes, from ED A0 80 on.
  for (std::size_t at = text.find('\xED'); at != std::string::npos; at = text.find('\xED', at + 1))
    if (!first_code_point(std::string_view(text).substr(at))) text.replace(at, 3, "\xEF\xBF\xBD");
  return text;
}

Outcome<MessageHeader> read_header(const Json& json, std::string_view name_field, Code code) {
  Fields fields(json, code);
  fields.require({name_field});
  MessageHeader header{fields.text(name_field) ? utf8_text(json[name_field]) : "", {}};
  if (const auto value = fields.text("value")) {
    header.value = crypto::decode_base64(*value);
    if (!header.value) fields.reject("value", "must be base64");
  }
  if (fields.error()) return refuse(fields.error()->at("headers"));
  return header;
}

void drop_schema_header(Message& message, serde::RecordPart part) {
  const std::string_view name = part == serde::RecordPart::key ? serde::key_schema_header : serde::value_schema_header;
  std::erase_if(message.headers, [&](const MessageHeader& header) { return header.key == name; });
}

http::Response error_response(const ApiError& error, std::string_view content_type) {
  return http::Response::json(error.status(), error.to_json(), content_type);
}

http::Response to_response(const Outcome<Json>& body, std::string_view content_type) {
  if (!body) return error_response(body.error(), content_type);
  return body->is_null() ? http::Response{204} : http::Response::json(200, *body, content_type);
}

http::Accepts v2_accepts(std::string members, std::string parameters) {
  return {std::move(parameters), std::move(members), static_cast<int>(Code::invalid_body)};
}

std::string_view v2_media_type(const http::Request& request) {
  constexpr std::array offers{v2_json, plain_json};
  return http::negotiate(request.header("Accept").value_or(""), offers).value_or(v2_json);
}

http::Response produce_response(Json body, const std::vector<Outcome<Stored>>& results, std::string_view content_type) {
  const auto has_failed = [](const Outcome<Stored>& result) { return !result; };
  const auto first = std::ranges::find_if(results, has_failed);
  if (first == results.end()) return http::Response::json(200, body, content_type);
  body.add("error_code", static_cast<int>(first->error().code));
  body.add("message", fmt::format("{} of {} records failed: {}", std::ranges::count_if(results, has_failed),
                                  results.size(), first->error().message));
  return http::Response::json(first->error().status(), body, content_type);
}

Outcome<std::int32_t> partition_parameter(const http::Request& request) {
  const auto index = whole_number<std::int32_t>(request.parameter("partition"));
  if (!index || *index < 0) return refuse(Code::partition_not_found, "Partition not found.");
  return *index;
}

}  // namespace highwater::rest
