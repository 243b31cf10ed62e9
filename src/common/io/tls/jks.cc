// Java's JKS format, which OpenSSL cannot read. The layout is in docs/dev/formats/jks.md.
#include <openssl/crypto.h>
#include <openssl/sha.h>
#include <openssl/x509.h>

#include "common/foundation/base/bytes.h"
#include "common/foundation/base/unicode.h"
#include "common/io/tls/store_formats.h"

namespace highwater::io::tls {
namespace {

constexpr std::string_view jks_magic = "\xFE\xED\xFE\xED";
constexpr std::size_t digest_bytes = SHA_DIGEST_LENGTH;
constexpr std::size_t key_tag = 1;
constexpr std::size_t certificate_tag = 2;
constexpr std::size_t untyped_layout = 1;
constexpr std::size_t typed_layout = 2;  // each certificate is preceded by the name of its type

// Reading past the end returns nothing and is remembered.
class JksReader {
 public:
  explicit JksReader(std::string_view bytes) : rest_(bytes) {}

  std::string_view take(std::size_t count) {
    truncated_ = truncated_ || count > rest_.size();
    if (truncated_) return {};
    return std::exchange(rest_, rest_.substr(count)).substr(0, count);
  }
  std::size_t number(std::size_t width) {
    std::size_t value = 0;
    for (const std::uint8_t byte : as_bytes(take(width))) value = value << 8 | byte;
    return value;
  }
  std::string_view sized(std::size_t width) { return take(number(width)); }
  std::size_t remaining() const { return rest_.size(); }
  bool truncated() const { return truncated_; }

 private:
  std::string_view rest_;
  bool truncated_ = false;
};

struct JksEntry {
  std::optional<std::string_view> protected_key;
  std::vector<std::string_view> certificates;
};

std::string utf16_big_endian(std::string_view text) {
  std::string out;
  for (const char16_t unit : unicode::to_utf16(text)) out += {static_cast<char>(unit >> 8), static_cast<char>(unit)};
  return out;
}

std::string sha1(std::string prefix, std::string_view bytes) {
  prefix += bytes;
  unsigned char digest[digest_bytes];
  SHA1(as_bytes(prefix).data(), prefix.size(), digest);
  OPENSSL_cleanse(prefix.data(), prefix.size());
  return std::string(as_text(digest));
}

StoreResult<PrivateKey> recover_key(std::string_view encoded, std::string_view password) {
  const unsigned char* at = as_bytes(encoded).data();
  const auto info = owned(d2i_X509_SIG(nullptr, &at, std::ssize(encoded)), X509_SIG_free);
  if (info == nullptr) return bad_content("a private key is damaged");
  const ASN1_OCTET_STRING* octets = nullptr;
  X509_SIG_get0(info.get(), nullptr, &octets);
  const std::string_view data = as_text({octets->data, static_cast<std::size_t>(octets->length)});
  if (data.size() <= 2 * digest_bytes) return bad_content("a private key is damaged");

  const std::string secret = utf16_big_endian(password);
  std::string stream(data.substr(0, digest_bytes));
  std::string plain(data.substr(digest_bytes, data.size() - 2 * digest_bytes));
  for (std::size_t i = 0; i < plain.size(); ++i) {
    if (i % digest_bytes == 0) stream = sha1(secret, stream);
    plain[i] = static_cast<char>(plain[i] ^ stream[i % digest_bytes]);
  }
  if (!data.ends_with(sha1(secret, plain))) return bad_password(StoreError::Cause::key_password);
  at = as_bytes(plain).data();
  PrivateKey key(d2i_AutoPrivateKey(nullptr, &at, std::ssize(plain)));
  OPENSSL_cleanse(plain.data(), plain.size());
  if (key == nullptr) return bad_content("a private key has an unsupported type");
  return key;
}

StoreResult<std::vector<JksEntry>> read_entries(JksReader& reader) {
  if (reader.take(jks_magic.size()) != jks_magic) return bad_content("it is not a JKS store");
  const std::size_t layout = reader.number(4);
  if (layout != untyped_layout && layout != typed_layout) return bad_content("its JKS version is unknown");
  std::vector<JksEntry> entries;
  for (std::size_t left = reader.number(4); left > 0; --left) {
    const std::size_t tag = reader.number(4);
    reader.sized(2);  // alias
    reader.take(8);   // creation time
    if (reader.truncated()) break;
    if (tag != key_tag && tag != certificate_tag) return bad_content("an entry has an unknown type");
    JksEntry& entry = entries.emplace_back();
    if (tag == key_tag) entry.protected_key = reader.sized(4);
    for (std::size_t count = tag == key_tag ? reader.number(4) : 1; count > 0 && !reader.truncated(); --count) {
      if (layout == typed_layout) reader.sized(2);
      entry.certificates.push_back(reader.sized(4));
    }
  }
  return entries;
}

StoreResult<void> add_entry(Store& store, const JksEntry& entry, const StoreAccess& access) {
  std::vector<Certificate> chain;
  for (const std::string_view encoded : entry.certificates) {
    const unsigned char* at = as_bytes(encoded).data();
    if (chain.emplace_back(d2i_X509(nullptr, &at, std::ssize(encoded))) == nullptr)
      return bad_content("a certificate is damaged");
  }
  if (chain.empty()) return {};
  if (access.use == StoreUse::trust) {
    store.trusted.push_back(std::move(chain.front()));
  } else if (entry.protected_key) {
    auto key = recover_key(*entry.protected_key, access.key_password);
    if (!key) return std::unexpected(key.error());
    store.keys.push_back({std::move(*key), std::move(chain)});
  }
  return {};
}

}  // namespace

bool is_jks(std::string_view bytes) { return bytes.starts_with(jks_magic); }

StoreResult<Store> parse_jks(std::string_view bytes, const StoreAccess& access) {
  JksReader reader(bytes);
  const auto entries = read_entries(reader);
  if (!entries) return std::unexpected(entries.error());
  const std::string_view body = bytes.substr(0, bytes.size() - reader.remaining());
  const std::string_view digest = reader.take(digest_bytes);
  if (reader.truncated()) return bad_content("it is truncated");
  if (access.store_password && digest != sha1(utf16_big_endian(*access.store_password) + "Mighty Aphrodite", body))
    return bad_password(StoreError::Cause::store_password);
  Store store;
  for (const JksEntry& entry : *entries)
    if (auto added = add_entry(store, entry, access); !added) return std::unexpected(added.error());
  return store;
}

}  // namespace highwater::io::tls
