#include "registry/state/schema.h"

#include <fmt/format.h>
#include <openssl/evp.h>

#include <charconv>
#include <functional>
#include <set>
#include <utility>

#include "common/foundation/base/check.h"
#include "common/foundation/base/whole_number.h"
#include "registry/state/contract.h"

namespace highwater::registry {
namespace {

constexpr bool follows_dash(std::size_t byte) { return byte == 4 || byte == 6 || byte == 8 || byte == 10; }

Outcome<std::vector<serde::SchemaReference>> read_references(const Json& list) {
  if (!list.is_null() && !list.is_array()) return refuse(Code::invalid_schema, "references must be a list");
  std::vector<serde::SchemaReference> references;
  for (const Json& item : list.items()) {
    const auto number = whole_number<int>(item["version"].text());
    if (!item["name"].is_string() || !item["subject"].is_string() || !number)
      return refuse(Code::invalid_schema,
                    fmt::format("references[{}] needs a name, a subject and a version", references.size()));
    references.push_back({item["name"].text(), item["subject"].text(), *number});
  }
  return references;
}

// All keys and values in order.
void append_texts(std::string& out, const Json& value) {
  out += value.text();
  for (const Json& item : value.items()) append_texts(out, item);
  for (const auto& [key, member] : value.members()) append_texts(out += key, member);
}

void append_rules(std::string& out, const Json& rule_set, std::string_view if_enabled) {
  for (const auto& list : rule_set.members()) {
    for (const Json& rule : list.value.items()) {
      for (const char* key :
           {"name", "doc", "kind", "mode", "type", "tags", "params", "expr", "onSuccess", "onFailure"})
        append_texts(out, rule[key]);
      out += rule["disabled"] == true ? "\1" : if_enabled;
    }
  }
}

Guid digest_of(const Schema& schema, std::string_view enabled_rule_mark) {
  std::string input = schema.text;
  for (const auto& one : schema.references) {
    input += one.name + one.subject;
    for (int shift = 24; shift >= 0; shift -= 8) input += static_cast<char>(one.version >> shift);
  }
  if (!schema.metadata.empty()) {
    input += '\1';
    const Json document = contract_document(schema.metadata);
    for (const auto& part : document.members()) append_texts(input, part.value);
  }
  if (!schema.rule_set.empty()) append_rules(input += '\1', contract_document(schema.rule_set), enabled_rule_mark);
  return md5_of(input);
}

// Ciphertext is never served as a value: what cannot be decrypted is left out.
void decrypt_metadata(StoredSchema& schema, const Decrypt& decrypt) {
  Json document = contract_document(schema.metadata);
  Json* properties = document.find("properties");
  if (properties == nullptr || !properties->erase(encrypted_property)) return;
  for (const Json& name : document["sensitive"].items()) {
    Json* value = properties->find(name.text());
    if (value == nullptr) continue;
    if (auto plain = decrypt ? decrypt(value->text()) : std::nullopt) {
      *value = std::move(*plain);
      continue;
    }
    properties->erase(name.text());
    if (!schema.is_encrypted()) schema.encrypted_metadata = schema.metadata;
  }
  schema.metadata = contract_text(merge_metadata(document, {}));
}

}  // namespace

std::string guid_text(const Guid& guid) {
  constexpr std::string_view digits = "0123456789abcdef";
  std::string text;
  text.reserve(36);
  for (std::size_t i = 0; i < guid.size(); ++i) {
    if (follows_dash(i)) text += '-';
    text += digits[guid[i] >> 4];
    text += digits[guid[i] & 15];
  }
  return text;
}

std::optional<Guid> parse_guid(std::string_view text) {
  if (text.size() != 36) return std::nullopt;
  Guid guid;
  const char* next = text.data();
  for (std::size_t i = 0; i < guid.size(); ++i, next += 2) {
    if (follows_dash(i) && *next++ != '-') return std::nullopt;
    if (std::from_chars(next, next + 2, guid[i], 16).ptr != next + 2) return std::nullopt;
  }
  return guid;
}

Guid md5_of(std::string_view bytes) {
  Guid guid;
  const int is_done = EVP_Digest(bytes.data(), bytes.size(), guid.data(), nullptr, EVP_md5(), nullptr);
  HW_CHECK(is_done == 1);
  return guid;
}

std::string contract_text(const Json& document) { return document.is_null() ? "" : document.dump(); }

Json contract_document(std::string_view text) { return text.empty() ? Json() : Json::parse(text).value_or(Json()); }

Outcome<Schema> Schema::read(const Json& object) {
  const Json& type = object["schemaType"];
  const auto format = type.is_null() || type == "" ? serde::Format::avro : serde::parse_format(type.text());
  if (!format) return refuse(Code::invalid_schema, "schemaType must be AVRO, JSON or PROTOBUF");
  if (!object["schema"].is_null() && !object["schema"].is_string())
    return refuse(Code::invalid_schema, "The 'schema' field must be a string that contains the schema's text");
  auto references = read_references(object["references"]);
  if (!references) return std::unexpected(references.error());
  const auto metadata = read_metadata(object["metadata"]);
  if (!metadata) return std::unexpected(metadata.error());
  const auto rule_set = read_rule_set(object["ruleSet"]);
  if (!rule_set) return std::unexpected(rule_set.error());
  return Schema{*format, object["schema"].text(), std::move(*references), contract_text(*metadata),
                contract_text(*rule_set)};
}

void Schema::write(Json& object) const {
  object.add("schemaType", serde::format_name(format));
  if (!references.empty()) {
    Json& list = object.add("references", Json::array());
    for (const auto& one : references)
      list.push(Json::object({{"name", one.name}, {"subject", one.subject}, {"version", one.version}}));
  }
  if (!metadata.empty()) object.add("metadata", contract_document(metadata));
  if (!rule_set.empty()) object.add("ruleSet", contract_document(rule_set));
  object.add("schema", text);
}

std::size_t Schema::hash() const {
  const std::hash<std::string> of;
  std::size_t sum = (of(text) * 31 + of(metadata)) * 31 + of(rule_set);
  for (const auto& one : references) sum = sum * 31 + of(one.subject) + static_cast<std::size_t>(one.version);
  return sum;
}

std::size_t Schema::bytes() const {
  std::size_t sum = text.size() + metadata.size() + rule_set.size();
  for (const auto& one : references) sum += sizeof(one) + one.name.size() + one.subject.size();
  return sum;
}

Guid Schema::digest() const { return digest_of(*this, ""); }

std::shared_ptr<StoredSchema> StoredSchema::create(Schema content, std::optional<Guid> recorded_guid,
                                                   const Decrypt& decrypt) {
  auto stored = std::make_shared<StoredSchema>();
  static_cast<Schema&>(*stored) = std::move(content);
  const bool may_be_encrypted = stored->metadata.contains(encrypted_property);
  std::set<Guid> guids;
  if (may_be_encrypted || !stored->rule_set.empty()) guids.insert(digest_of(*stored, std::string_view("\0", 1)));
  if (may_be_encrypted) decrypt_metadata(*stored, decrypt);
  if (!guids.empty() && !stored->is_encrypted()) guids.insert(stored->digest());
  stored->guid = recorded_guid ? *recorded_guid : stored->digest();
  guids.erase(stored->guid);
  stored->other_guids.assign(guids.begin(), guids.end());
  return stored;
}

Schema StoredSchema::as_recorded() const {
  return {format, text, references, is_encrypted() ? encrypted_metadata : metadata, rule_set};
}

}  // namespace highwater::registry
