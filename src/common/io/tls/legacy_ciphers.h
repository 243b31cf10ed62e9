// The ciphers that OpenSSL 3 has retired and Java still reads stores with: DES, RC2 and RC4. A private library context
// keeps them out of the rest of the process.
#pragma once

#include <memory>
#include <string>

#include "common/io/tls/store_formats.h"

// NOLINTBEGIN(readability-identifier-naming)
struct ossl_lib_ctx_st;
struct X509_sig_st;
// NOLINTEND(readability-identifier-naming)

namespace highwater::io::tls {

// A new library context with the current and the legacy ciphers.
std::shared_ptr<ossl_lib_ctx_st> legacy_library();

// An encrypted PKCS #8 key, with a current cipher or a legacy one.
StoreResult<PrivateKey> decrypt_key(const X509_sig_st& encrypted, const std::string& password);

}  // namespace highwater::io::tls
