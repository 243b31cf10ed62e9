#include "broker/engine/remote/storage/key_pairs.h"

#include <fmt/core.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/pem.h>
#include <openssl/rsa.h>

#include "common/foundation/base/bytes.h"
#include "common/foundation/base/check.h"
#include "common/foundation/base/try.h"

namespace highwater::engine {
namespace {

struct KeyKind {
  std::string_view setting;
  std::string_view description;
  decltype(&PEM_read_bio_PUBKEY) parse;
};

constexpr KeyKind public_kind{"public.key.file", "RSA public key (BEGIN PUBLIC KEY)", PEM_read_bio_PUBKEY};
constexpr KeyKind private_kind{"private.key.file", "unencrypted RSA private key (BEGIN PRIVATE KEY)",
                               PEM_read_bio_PrivateKey};

// Without this, OpenSSL asks on the terminal.
int no_password(char* /*buffer*/, int /*size*/, int /*is_writing*/, void* /*context*/) { return -1; }

Result<std::shared_ptr<EVP_PKEY>> read_key(const KeyKind& kind, const std::string& setting, const std::string& path,
                                           const KeyPairs::FileReader& read) {
  const auto pem = read(path);
  if (!pem) return failure(fmt::format("{}{}: {}", setting, kind.setting, pem.error().text));
  const std::unique_ptr<BIO, decltype(&BIO_free)> input(BIO_new_mem_buf(pem->data(), static_cast<int>(pem->size())),
                                                        BIO_free);
  std::shared_ptr<EVP_PKEY> key(kind.parse(input.get(), nullptr, no_password, nullptr), EVP_PKEY_free);
  ERR_clear_error();
  if (key == nullptr || EVP_PKEY_is_a(key.get(), "RSA") != 1)
    return failure(fmt::format("{}{}: {} contains no {}", setting, kind.setting, path, kind.description));
  return key;
}

// Empty if it fails.
std::string run_oaep(EVP_PKEY* key, decltype(&EVP_PKEY_encrypt_init) begin, decltype(&EVP_PKEY_encrypt) run,
                     std::string_view input) {
  const std::unique_ptr<EVP_PKEY_CTX, decltype(&EVP_PKEY_CTX_free)> context(EVP_PKEY_CTX_new(key, nullptr),
                                                                            EVP_PKEY_CTX_free);
  std::string output(static_cast<std::size_t>(EVP_PKEY_get_size(key)), '\0');
  std::size_t size = output.size();
  const bool is_done = context != nullptr && begin(context.get()) > 0 &&
                       EVP_PKEY_CTX_set_rsa_padding(context.get(), RSA_PKCS1_OAEP_PADDING) > 0 &&
                       EVP_PKEY_CTX_set_rsa_oaep_md(context.get(), EVP_sha3_512()) > 0 &&
                       EVP_PKEY_CTX_set_rsa_mgf1_md(context.get(), EVP_sha3_512()) > 0 &&
                       run(context.get(), reinterpret_cast<unsigned char*>(output.data()), &size,
                           as_bytes(input).data(), input.size()) > 0;
  ERR_clear_error();
  output.resize(is_done ? size : 0);
  return output;
}

}  // namespace

Result<std::shared_ptr<const KeyPairs>> KeyPairs::load(const std::vector<configs::KeyPairFiles>& files,
                                                       const FileReader& read) {
  auto pairs = std::make_shared<KeyPairs>();
  const std::string sample(32, 'k');
  for (const configs::KeyPairFiles& file : files) {
    Pair& pair = pairs->pairs_[file.id];
    pair.setting = file.setting;
    HW_ASSIGN(pair.public_key, read_key(public_kind, file.setting, file.public_key_file, read));
    HW_ASSIGN(pair.private_key, read_key(private_kind, file.setting, file.private_key_file, read));
    const auto wrapped = pairs->wrap(file.id, sample);
    if (!wrapped)
      return failure(fmt::format("{}{}: the key in {} is too short; use 2048 bits or more", file.setting,
                                 public_kind.setting, file.public_key_file));
    if (run_oaep(pairs->pair(file.id).private_key.get(), EVP_PKEY_decrypt_init, EVP_PKEY_decrypt, *wrapped) != sample)
      return failure(fmt::format("{}{}: {} does not belong to the public key in {}", file.setting, private_kind.setting,
                                 file.private_key_file, file.public_key_file));
  }
  return pairs;
}

const KeyPairs::Pair& KeyPairs::pair(std::string_view id) const {
  const auto found = pairs_.find(id);
  HW_CHECK(found != pairs_.end());
  return found->second;
}

Result<std::string> KeyPairs::wrap(std::string_view id, std::string_view data_key) const {
  std::string wrapped = run_oaep(pair(id).public_key.get(), EVP_PKEY_encrypt_init, EVP_PKEY_encrypt, data_key);
  if (wrapped.empty()) return failure(fmt::format("the key pair {} cannot encrypt a data key", id));
  return wrapped;
}

Result<std::string> KeyPairs::unwrap(std::string_view id, std::string_view wrapped) const {
  std::string key = run_oaep(pair(id).private_key.get(), EVP_PKEY_decrypt_init, EVP_PKEY_decrypt, wrapped);
  for (const auto& [other_id, other] : pairs_)
    if (key.empty() && other_id != id)
      key = run_oaep(other.private_key.get(), EVP_PKEY_decrypt_init, EVP_PKEY_decrypt, wrapped);
  if (key.empty())
    return failure(
        fmt::format("the key in {}{} does not decrypt the segment's data key: the segment was written with a different "
                    "encryption key pair that had the same key id, or the object is damaged",
                    pair(id).setting, private_kind.setting));
  return key;
}

}  // namespace highwater::engine
