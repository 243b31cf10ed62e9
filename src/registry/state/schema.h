// What an id stands for: a schema's text with its references, metadata and rules. The text is not parsed here.
#pragma once

#include <highwater/serde/registry.h>

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/foundation/json/json.h"
#include "registry/state/error.h"

namespace highwater::registry {

using Id = std::int32_t;
using Guid = std::array<std::uint8_t, 16>;

std::string guid_text(const Guid& guid);
std::optional<Guid> parse_guid(std::string_view text);
Guid md5_of(std::string_view bytes);

struct Schema {
  serde::Format format = serde::Format::avro;
  std::string text;
  std::vector<serde::SchemaReference> references;
  // Canonical JSON, or empty for none. Text takes a fraction of a document's memory.
  std::string metadata;
  std::string rule_set;

  // From the members schema, schemaType, references, metadata and ruleSet of a request or a record.
  static Outcome<Schema> read(const Json& object);
  // Adds those members.
  void write(Json& object) const;

  bool operator==(const Schema&) const = default;
  std::size_t hash() const;
  std::size_t bytes() const;
  // Confluent's MD5 digest of the content.
  Guid digest() const;
};

// Between a contract's document and Schema::metadata or Schema::rule_set.
std::string contract_text(const Json& document);
Json contract_document(std::string_view text);

// The property that marks metadata whose sensitive values are encrypted.
inline constexpr std::string_view encrypted_property = "__enc__";
// Returns nothing if it lacks the key.
using Decrypt = std::function<std::optional<std::string>(std::string_view ciphertext)>;

struct StoredSchema : Schema {
  Guid guid{};
  // Under which clients may also know it: earlier releases computed another digest for rules and encrypted metadata.
  std::vector<Guid> other_guids;
  // The metadata as stored, while it cannot be decrypted. `metadata` then lacks the sensitive values.
  std::string encrypted_metadata;
  // Hashes of the content key, by Form, computed at first use. Zero until then.
  mutable std::array<std::atomic<std::size_t>, 2> form_hashes{};

  // `content` and `recorded_guid` are as in a record. `decrypt` may be empty.
  static std::shared_ptr<StoredSchema> create(Schema content, std::optional<Guid> recorded_guid,
                                              const Decrypt& decrypt);
  // The content for a record.
  Schema as_recorded() const;
  bool is_encrypted() const { return !encrypted_metadata.empty(); }
};
using SchemaPtr = std::shared_ptr<const StoredSchema>;

}  // namespace highwater::registry
