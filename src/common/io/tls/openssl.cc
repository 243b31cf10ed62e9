#include "common/io/tls/openssl.h"

#include <openssl/err.h>
#include <openssl/ssl.h>

namespace highwater::io::tls {

void Free::operator()(BIO* bio) const { BIO_free(bio); }
void Free::operator()(EVP_PKEY* key) const { EVP_PKEY_free(key); }
void Free::operator()(SSL_CTX* context) const { SSL_CTX_free(context); }
void Free::operator()(SSL* ssl) const { SSL_free(ssl); }
void Free::operator()(X509* certificate) const { X509_free(certificate); }

Bio memory_reader(std::string_view bytes) {
  return Bio(BIO_new_mem_buf(bytes.empty() ? "" : bytes.data(), static_cast<int>(bytes.size())));
}

Bio memory_writer() { return Bio(BIO_new(BIO_s_mem())); }

std::string written_text(const Bio& writer) {
  std::string text(BIO_ctrl_pending(writer.get()), '\0');
  BIO_read(writer.get(), text.data(), static_cast<int>(text.size()));
  return text;
}

std::string take_error() {
  const char* reason = ERR_reason_error_string(ERR_peek_error());
  ERR_clear_error();
  return reason != nullptr ? reason : "unknown TLS error";
}

}  // namespace highwater::io::tls
