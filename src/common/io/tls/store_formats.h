// Parsers for key and trust stores: bytes in, keys and certificates out. No error text contains a secret.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "common/foundation/base/result.h"
#include "common/io/tls/openssl.h"

namespace highwater::io::tls {

struct KeyEntry {
  PrivateKey key;
  std::vector<Certificate> chain;  // never empty; the key's own certificate comes first
};

struct Store {
  std::vector<KeyEntry> keys;        // with StoreUse::keys
  std::vector<Certificate> trusted;  // with StoreUse::trust; as in Java, includes each key's own certificate
};

enum class StoreUse : std::uint8_t { keys, trust };

struct StoreAccess {
  StoreUse use = StoreUse::trust;
  std::optional<std::string> store_password;  // without it, the store's integrity is not checked
  std::string key_password;
};

struct StoreError {
  enum class Cause : std::uint8_t { content, store_password, key_password };
  Cause cause = Cause::content;
  std::string text;  // for Cause::content
};

template <class T>
using StoreResult = Result<T, StoreError>;

inline std::unexpected<StoreError> bad_content(std::string text) {
  return std::unexpected(StoreError{StoreError::Cause::content, std::move(text)});
}
inline std::unexpected<StoreError> bad_password(StoreError::Cause which) {
  return std::unexpected(StoreError{which, {}});
}

bool is_jks(std::string_view bytes);
StoreResult<Store> parse_jks(std::string_view bytes, const StoreAccess& access);
StoreResult<Store> parse_pkcs12(std::string_view bytes, const StoreAccess& access);

// PEM text may have spaces instead of line breaks, as it does in a properties file.
StoreResult<std::vector<Certificate>> parse_pem_certificates(std::string_view text);
StoreResult<PrivateKey> parse_pem_key(std::string_view text, std::string password);

}  // namespace highwater::io::tls
