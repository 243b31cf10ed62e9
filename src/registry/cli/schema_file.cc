#include "registry/cli/schema_file.h"

#include <fmt/core.h>

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <cstring>
#include <utility>

#include "common/foundation/base/utf8.h"
#include "common/foundation/base/utf8_text.h"
#include "common/foundation/base/whole_number.h"
#include "common/http/message.h"

namespace highwater::registry {
namespace {

constexpr std::size_t max_file_bytes = 16 << 20;

// A lone CR ends a line too. Dropping it would extend a Protobuf comment over the rest of the file.
std::string with_line_feeds(std::string_view text) {
  std::string result;
  for (std::size_t at = 0; at < text.size(); ++at)
    if (!text.substr(at).starts_with("\r\n")) result += text[at] == '\r' ? '\n' : text[at];
  return result;
}

Result<std::string> read_text(const std::string& path) {
  std::FILE* file = path == "-" ? stdin : std::fopen(path.c_str(), "rb");
  if (file == nullptr) return failure(fmt::format("Cannot read {}: {}.", path, std::strerror(errno)));
  std::string bytes;
  char block[65536];
  while (bytes.size() <= max_file_bytes && std::feof(file) == 0 && std::ferror(file) == 0)
    bytes.append(block, std::fread(block, 1, sizeof block, file));
  const int error = std::ferror(file) != 0 ? errno : 0;
  if (file != stdin) std::fclose(file);
  if (error != 0) return failure(fmt::format("Cannot read {}: {}.", path, std::strerror(error)));
  if (bytes.size() > max_file_bytes) return failure(fmt::format("{} is too large for a schema.", path));
  const auto saved = decode_utf8_file(bytes);
  if (!saved) return failure(fmt::format("{}: {}", path, saved.error().text));
  if (saved->find_first_not_of(" \t\r\n") == std::string::npos) return failure(fmt::format("{} is empty.", path));
  return with_line_feeds(*saved);
}

bool is_avro(const Json& json) {
  const Json& type = json["type"];
  return json.is_string() || json.is_array() || json["fields"].is_array() || json["items"].is_string() ||
         type == "record" || type == "enum" || type == "fixed" || type == "map" || type == "int" || type == "long" ||
         type == "float" || type == "double" || type == "bytes";
}

// Nearly every JSON object is a valid JSON Schema. Without these keywords, it is more likely the wrong file.
bool is_json_schema(const Json& json) {
  constexpr std::string_view keywords[] = {"$schema", "$ref",  "$defs", "definitions", "type",  "properties",
                                           "enum",    "const", "allOf", "anyOf",       "oneOf", "items"};
  return std::ranges::any_of(keywords, [&](std::string_view keyword) { return json.contains(keyword); });
}

Result<std::string> guess_type(std::string_view path, std::string_view text) {
  if (path.ends_with(".avsc")) return "AVRO";
  if (path.ends_with(".proto")) return "PROTOBUF";
  const auto json = Json::parse(text, {.allow_comments = true});
  if (!json) {
    // The registry then names the syntax error.
    if (text[text.find_first_not_of(" \t\n")] != '{' &&
        (text.contains("message ") || text.contains("syntax") || text.contains("edition")))
      return "PROTOBUF";
    return text.contains(R"("properties")") || text.contains(R"("$schema")") ? "JSON" : "AVRO";
  }
  if (is_avro(*json)) return "AVRO";
  if (is_json_schema(*json)) return "JSON";
  if ((*json)["schema"].is_string())
    return failure(
        fmt::format("{} is a registry API message, not a schema: pass the text of its 'schema' field.", path));
  return failure(fmt::format("{} looks like data, not a schema. If it is a JSON Schema, add --type json.", path));
}

// Registries accept comments in Avro, but not in JSON Schema.
std::string without_comments(const std::string& text) {
  if (Json::parse(text)) return text;
  const auto json = Json::parse(text, {.allow_comments = true});
  return json ? json->dump() : text;
}

Result<std::string> read_type(const std::string& given) {
  for (const char* type : {"AVRO", "JSON", "PROTOBUF"})
    if (http::equals_ignoring_case(given, type)) return type;
  return failure(fmt::format("--type must be avro, json or protobuf, not '{}'.", given));
}

Result<Json> read_reference(std::string_view text) {
  const std::size_t equals = text.find('=');
  if (equals == std::string_view::npos) return failure("--reference needs NAME=SUBJECT or NAME=SUBJECT@VERSION.");
  std::string_view subject = text.substr(equals + 1);
  const std::size_t at = subject.rfind('@');
  const auto number = at == std::string_view::npos ? std::nullopt : whole_number<int>(subject.substr(at + 1));
  if (number || subject.ends_with("@latest")) subject = subject.substr(0, at);
  return Json::object({{"name", text.substr(0, equals)}, {"subject", subject}, {"version", number.value_or(-1)}});
}

}  // namespace

Result<Json> read_schema_file(const std::string& path, const tools::Arguments& arguments) {
  const auto text = read_text(path);
  if (!text) return std::unexpected(text.error());
  const auto given_type = arguments.text("--type");
  const auto type = given_type ? read_type(*given_type) : guess_type(path, *text);
  if (!type) return std::unexpected(type.error());
  Json body = Json::object({{"schemaType", *type}, {"schema", *type == "JSON" ? without_comments(*text) : *text}});
  Json& references = body.add("references", Json::array());
  for (const std::string& given : arguments.values("--reference")) {
    auto reference = read_reference(given);
    if (!reference) return reference;
    references.push(std::move(*reference));
  }
  return body;
}

}  // namespace highwater::registry
