#include "registry/operations/metadata_keys.h"

#include <openssl/evp.h>

#include <memory>
#include <utility>

#include "common/foundation/base/check.h"
#include "common/foundation/crypto/base64.h"
#include "common/foundation/crypto/secrets.h"
#include "serde/protobuf/wire.h"

namespace highwater::registry {
namespace {

using serde::protobuf::WireField;
using Cipher = std::unique_ptr<EVP_CIPHER_CTX, decltype(&EVP_CIPHER_CTX_free)>;

constexpr std::size_t key_bytes = 16, prefix_bytes = 5, nonce_bytes = 12, tag_bytes = 16;
constexpr char tink_prefix = 1;

enum class Direction : std::uint8_t { decrypt, encrypt };

// The first block of HKDF-SHA256 (RFC 5869) without a salt.
std::string derive(std::string_view secret, const std::string& purpose) {
  const std::string extracted = crypto::hmac_of(crypto::Hash::sha_256, std::string(32, '\0'), secret);
  return crypto::hmac_of(crypto::Hash::sha_256, extracted, purpose + '\1');
}

const unsigned char* bytes_of(std::string_view text) { return reinterpret_cast<const unsigned char*>(text.data()); }

// AES-GCM without associated data. Writes or checks `tag`.
std::optional<std::string> transform(Direction direction, std::string_view key, std::string_view nonce,
                                     std::string_view input, std::string& tag) {
  const Cipher cipher(EVP_CIPHER_CTX_new(), EVP_CIPHER_CTX_free);
  const bool encrypts = direction == Direction::encrypt;
  std::string output(input.size(), '\0');
  auto* out = reinterpret_cast<unsigned char*>(output.data());
  int size = 0;
  const bool is_done =
      cipher && (key.size() == key_bytes || key.size() == 2 * key_bytes) &&
      EVP_CipherInit_ex(cipher.get(), key.size() == key_bytes ? EVP_aes_128_gcm() : EVP_aes_256_gcm(), nullptr,
                        bytes_of(key), bytes_of(nonce), encrypts ? 1 : 0) == 1 &&
      EVP_CipherUpdate(cipher.get(), out, &size, bytes_of(input), static_cast<int>(input.size())) == 1 &&
      (encrypts || EVP_CIPHER_CTX_ctrl(cipher.get(), EVP_CTRL_GCM_SET_TAG, tag_bytes, tag.data()) == 1) &&
      EVP_CipherFinal_ex(cipher.get(), out + size, &size) == 1 &&
      (!encrypts || EVP_CIPHER_CTX_ctrl(cipher.get(), EVP_CTRL_GCM_GET_TAG, tag_bytes, tag.data()) == 1);
  return is_done ? std::optional(std::move(output)) : std::nullopt;
}

// `sealed` is the nonce, the ciphertext and the tag.
std::optional<std::string> unseal(std::string_view key, std::string_view sealed) {
  if (sealed.size() < nonce_bytes + tag_bytes) return std::nullopt;
  std::string tag(sealed.substr(sealed.size() - tag_bytes));
  return transform(Direction::decrypt, key, sealed.substr(0, nonce_bytes),
                   sealed.substr(nonce_bytes, sealed.size() - nonce_bytes - tag_bytes), tag);
}

std::string seal(std::string_view key, const std::string& nonce, std::string_view text) {
  std::string tag(tag_bytes, '\0');
  const auto ciphertext = transform(Direction::encrypt, key, nonce, text, tag);
  HW_CHECK(ciphertext.has_value());
  return nonce + *ciphertext + tag;
}

WireField field_of(std::string_view message, std::uint32_t number) {
  for (WireField field; serde::protobuf::read_field(message, field);)
    if (field.number == number) return field;
  return {};
}

std::string prefix_of(std::uint64_t key_id) {
  std::string prefix(1, tink_prefix);
  for (int shift = 24; shift >= 0; shift -= 8) prefix += static_cast<char>(key_id >> shift);
  return prefix;
}

}  // namespace

MetadataKeys::MetadataKeys(std::vector<std::string> secrets) : secrets_(std::move(secrets)) {
  for (const std::string& secret : secrets_) {
    const std::string material = derive(secret, "highwater metadata key");
    const std::string prefix = tink_prefix + material.substr(key_bytes, prefix_bytes - 1);
    keys_.emplace(prefix, material.substr(0, key_bytes));
    if (primary_.empty()) primary_ = prefix;
  }
}

Result<void> MetadataKeys::add_keyset(std::string_view record_value) {
  const std::string encoded = Json::parse(record_value).value_or(Json())["encryptedKeyset"].text();
  const auto sealed = encoded.find_first_of("-_") == std::string::npos ? crypto::decode_base64(encoded)
                                                                       : crypto::decode_base64url(encoded);
  if (encoded.empty() || !sealed) return failure("it is not an encrypted keyset");
  std::optional<std::string> keyset;
  for (const std::string& secret : secrets_)
    if (!keyset) keyset = unseal(derive(secret, "").substr(0, key_bytes), *sealed);
  if (!keyset) return failure("metadata.encoder.secret does not decrypt it");
  // Tink's messages Keyset (1 primary_key_id, 2 key), Key (1 key_data, 3 key_id), KeyData (2 value) and AesGcmKey
  // (3 key_value).
  std::string_view rest = *keyset;
  for (WireField field; serde::protobuf::read_field(rest, field);) {
    if (field.number != 2) continue;
    const std::string_view key = field_of(field_of(field_of(field.bytes, 1).bytes, 2).bytes, 3).bytes;
    if (key.size() != key_bytes && key.size() != 2 * key_bytes) return failure("it has a key that is not for AES-GCM");
    keys_[prefix_of(field_of(field.bytes, 3).bits)] = key;
  }
  if (const std::string primary = prefix_of(field_of(*keyset, 1).bits); keys_.contains(primary)) primary_ = primary;
  return {};
}

std::optional<std::string> MetadataKeys::decrypt(std::string_view ciphertext) const {
  const std::string bytes = crypto::decode_base64(ciphertext).value_or("");
  const auto key = keys_.find(bytes.substr(0, prefix_bytes));
  return key == keys_.end() ? std::nullopt : unseal(key->second, std::string_view(bytes).substr(prefix_bytes));
}

Record MetadataKeys::encrypted(Record record, const RandomBytes& random) const {
  if (!record.value || !record.value->contains(R"("sensitive":)")) return record;
  Json value = Json::parse(*record.value).value_or(Json());
  const Json names = value["metadata"]["sensitive"];
  const auto guid = parse_guid(value["guid"].text());
  if (!guid || names.size() == 0 || value["metadata"]["properties"].size() == 0) return record;
  Json& properties = *value.find("metadata")->find("properties");
  if (properties.contains(encrypted_property)) return record;
  for (const Json& name : names.items())
    if (Json* plain = properties.find(name.text()))
      *plain = crypto::encode_base64(primary_ + seal(keys_.at(primary_), random(nonce_bytes), plain->text()));
  properties.add(encrypted_property, "true");
  value.add("md5", crypto::encode_base64(std::string(guid->begin(), guid->end())));
  record.value = value.dump();
  return record;
}

}  // namespace highwater::registry
