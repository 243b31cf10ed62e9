#include "connect/connectors/web/elasticsearch/document_ids.h"

#include <fmt/core.h>
#include <highwater/serde/codec.h>

#include "common/foundation/base/utf8.h"
#include "common/foundation/crypto/secrets.h"
#include "connect/api/scanning.h"
#include "serde/cdc/types.h"

namespace highwater::connect::elasticsearch {
namespace {

constexpr std::size_t max_id_bytes = 512;
// No escaped text begins like these.
constexpr std::string_view null_mark = R"(\N)", hash_mark = R"(\H)";

bool is_valid_id(std::string_view id) { return !id.empty() && id.size() <= max_id_bytes && is_utf8(id); }

// A number keeps its text when its column gets a wider type.
std::string part_text(const Value& value, const Schema& schema) {
  const Type type = value.type();
  if (type == Type::string) return std::string(value.as_string());
  if (serde::is_integer(type) || serde::is_temporal(type)) return std::to_string(value.as_int());
  const auto number = type == Type::decimal              ? value.as_decimal()
                      : cdc::is_variable_decimal(schema) ? cdc::variable_decimal(value)
                                                         : std::nullopt;
  if (number) return number->sign() == 0 ? "0" : number->without_trailing_zeros().to_string();
  std::string text;
  type == Type::bytes ? append_hex(text, value.as_string()) : serde::append_json(text, value, schema);
  return text;
}

std::string joined_members(const Value& key, const Schema& schema) {
  std::string id;
  for (std::size_t index = 0; index < key.size(); ++index) {
    const cdc::Member member = cdc::member_of(key, schema, index);
    if (index > 0) id += ':';
    if (member.value.is_null()) {
      id += null_mark;
      continue;
    }
    for (const char letter : part_text(member.value, member.schema)) {
      // A single field has the id that ExtractField$Key gives it.
      if (key.size() > 1 && (letter == ':' || letter == '\\')) id += '\\';
      id += letter;
    }
  }
  return id;
}

}  // namespace

Result<std::string> id_of_key(const TypedValue& key) {
  const auto& [schema, value] = key;
  if (value.is_null()) return failure("the key is the document id and cannot be null; see key.ignore");
  const bool has_fields = cdc::has_members(value, schema) && !cdc::is_variable_decimal(schema);
  if (has_fields && value.size() == 0) return failure("the key is the document id and has no fields; see key.ignore");
  std::string id = has_fields ? joined_members(value, schema) : part_text(value, schema);
  if (is_valid_id(id)) return id;
  if (!has_fields) return failure(fmt::format("a document id must be 1 to {} bytes of UTF-8", max_id_bytes));
  std::string hashed(hash_mark);
  append_hex(hashed, crypto::hash_of(crypto::Hash::sha_256, id));
  return hashed;
}

}  // namespace highwater::connect::elasticsearch
