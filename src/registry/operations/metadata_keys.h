// Encrypts the metadata properties that a schema marks as sensitive, in the format of Confluent's registry: see
// docs/dev/formats/schemas.md. Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/foundation/base/result.h"
#include "registry/state/records.h"

namespace highwater::registry {

class MetadataKeys {
 public:
  using RandomBytes = std::function<std::string(std::size_t size)>;

  // At least one secret; the current one comes first. Each yields a key, so instances need not agree on a keyset.
  explicit MetadataKeys(std::vector<std::string> secrets);

  // Adds the keys of a record of Confluent's topic _schema_encoders. Its primary key encrypts from then on.
  Result<void> add_keyset(std::string_view record_value);
  std::optional<std::string> decrypt(std::string_view ciphertext) const;
  // Changes only a schema record with sensitive values that are not encrypted yet.
  Record encrypted(Record record, const RandomBytes& random) const;

 private:
  std::vector<std::string> secrets_;
  std::map<std::string, std::string, std::less<>> keys_;  // by the prefix of their ciphertexts
  std::string primary_;                                   // one of those prefixes
};

}  // namespace highwater::registry
