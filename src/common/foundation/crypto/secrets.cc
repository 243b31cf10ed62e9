#include "common/foundation/crypto/secrets.h"

#include <openssl/crypto.h>
#include <openssl/evp.h>
#include <openssl/hmac.h>
#include <openssl/rand.h>

#include "common/foundation/base/bytes.h"
#include "common/foundation/base/check.h"

namespace highwater::crypto {
namespace {

const EVP_MD* algorithm(Hash hash) { return hash == Hash::sha_256 ? EVP_sha256() : EVP_sha512(); }

std::string buffer_for(Hash hash) {
  std::string buffer(static_cast<std::size_t>(EVP_MD_get_size(algorithm(hash))), '\0');
  return buffer;
}

unsigned char* writable(std::string& buffer) { return reinterpret_cast<unsigned char*>(buffer.data()); }

}  // namespace

std::string hash_of(Hash hash, std::string_view bytes) {
  std::string out = buffer_for(hash);
  HW_CHECK(EVP_Digest(bytes.data(), bytes.size(), writable(out), nullptr, algorithm(hash), nullptr) == 1);
  return out;
}

std::string hmac_of(Hash hash, std::string_view key, std::string_view bytes) {
  std::string out = buffer_for(hash);
  if (key.empty()) key = "";  // OpenSSL refuses a null key
  HW_CHECK(HMAC(algorithm(hash), key.data(), static_cast<int>(key.size()), as_bytes(bytes).data(), bytes.size(),
                writable(out), nullptr) != nullptr);
  return out;
}

bool equal_secrets(std::string_view left, std::string_view right) {
  return left.size() == right.size() && CRYPTO_memcmp(left.data(), right.data(), left.size()) == 0;
}

std::string secure_random(std::size_t size) {
  std::string out(size, '\0');
  HW_CHECK(RAND_bytes(writable(out), static_cast<int>(size)) == 1);
  return out;
}

}  // namespace highwater::crypto
