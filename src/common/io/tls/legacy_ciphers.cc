#include "common/io/tls/legacy_ciphers.h"

#include <dlfcn.h>
#include <openssl/err.h>
#include <openssl/pkcs12.h>
#include <openssl/provider.h>
#include <unistd.h>

#include <string>

namespace highwater::io::tls {
namespace {

// The archive has its own libcrypto, whose built-in path names the providers of another version, or none.
OSSL_PROVIDER* load_legacy_provider(OSSL_LIB_CTX* library) {
  Dl_info crypto{};
  if (::dladdr(OpenSSL_version(OPENSSL_VERSION), &crypto) != 0) {
    const std::string file = crypto.dli_fname;
    const std::string directory = file.substr(0, file.rfind('/') + 1) + "ossl-modules";
    if (directory.starts_with('/') && ::access((directory + "/legacy.so").c_str(), R_OK) == 0)
      OSSL_PROVIDER_set_default_search_path(library, directory.c_str());
  }
  return OSSL_PROVIDER_load(library, "legacy");
}

}  // namespace

std::shared_ptr<OSSL_LIB_CTX> legacy_library() {
  struct Loaded {
    using Provider = std::unique_ptr<OSSL_PROVIDER, decltype(&OSSL_PROVIDER_unload)>;

    std::unique_ptr<OSSL_LIB_CTX, decltype(&OSSL_LIB_CTX_free)> library{OSSL_LIB_CTX_new(), OSSL_LIB_CTX_free};
    Provider standard{OSSL_PROVIDER_load(library.get(), "default"), OSSL_PROVIDER_unload};
    Provider legacy{load_legacy_provider(library.get()), OSSL_PROVIDER_unload};
  };
  const auto loaded = std::make_shared<Loaded>();
  return {loaded, loaded->library.get()};
}

StoreResult<PrivateKey> decrypt_key(const X509_SIG& encrypted, const std::string& password) {
  const auto decrypt = [&](OSSL_LIB_CTX* library) {
    return owned(PKCS8_decrypt_ex(&encrypted, password.c_str(), static_cast<int>(password.size()), library, nullptr),
                 PKCS8_PRIV_KEY_INFO_free);
  };
  auto info = decrypt(nullptr);
  if (info == nullptr) info = decrypt(legacy_library().get());
  ERR_clear_error();
  if (info == nullptr) return bad_password(StoreError::Cause::key_password);
  PrivateKey key(EVP_PKCS82PKEY(info.get()));
  if (key == nullptr) return bad_content("a private key has an unsupported type");
  return key;
}

}  // namespace highwater::io::tls
