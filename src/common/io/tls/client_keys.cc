#include "common/io/tls/client_keys.h"

#include <openssl/ssl.h>

#include <algorithm>
#include <memory>
#include <ranges>
#include <span>

namespace highwater::io::tls {
namespace {

using Keys = std::vector<KeyEntry>;

void free_keys(void* /*context*/, void* keys, CRYPTO_EX_DATA* /*data*/, int /*index*/, long /*number*/,
               void* /*argument*/) {
  const std::unique_ptr<Keys> freed(static_cast<Keys*>(keys));
}

bool has_issuer_among(const KeyEntry& entry, const STACK_OF(X509_NAME) * authorities) {
  for (int i = 0; i < sk_X509_NAME_num(authorities); ++i) {
    const auto is_issued = [&](const Certificate& certificate) {
      return X509_NAME_cmp(X509_get_issuer_name(certificate.get()), sk_X509_NAME_value(authorities, i)) == 0;
    };
    if (std::ranges::any_of(entry.chain, is_issued)) return true;
  }
  return false;
}

// OpenSSL calls it when the server has asked for a certificate.
int present_named_keys(SSL* connection, void* keys) {
  const auto* const authorities = SSL_get0_peer_CA_list(connection);
  bool is_first = true;
  // A later key replaces one of its type and becomes the current one, so the store's first match is set last.
  for (const KeyEntry& entry : std::views::reverse(*static_cast<const Keys*>(keys))) {
    if (!has_issuer_among(entry, authorities)) continue;
    if (is_first) SSL_certs_clear(connection);
    is_first = false;
    const auto issuers = owned(sk_X509_new_null(), [](auto* stack) { sk_X509_free(stack); });
    for (const Certificate& issuer : std::span(entry.chain).subspan(1)) sk_X509_push(issuers.get(), issuer.get());
    if (SSL_use_cert_and_key(connection, entry.chain.front().get(), entry.key.get(), issuers.get(), 1) != 1) return 0;
  }
  return 1;
}

}  // namespace

bool choose_keys_by_issuer(ssl_ctx_st* context, const std::vector<KeyEntry>& keys) {
  // Connections may outlive our Context, so the keys belong to OpenSSL's.
  static const int index = SSL_CTX_get_ex_new_index(0, nullptr, nullptr, nullptr, free_keys);
  auto shared = std::make_unique<Keys>();
  for (const KeyEntry& entry : keys) {
    KeyEntry& copy = shared->emplace_back();
    EVP_PKEY_up_ref(entry.key.get());
    copy.key.reset(entry.key.get());
    for (const Certificate& certificate : entry.chain) {
      X509_up_ref(certificate.get());
      copy.chain.emplace_back(certificate.get());
    }
  }
  if (index < 0 || SSL_CTX_set_ex_data(context, index, shared.get()) != 1) return false;
  SSL_CTX_set_cert_cb(context, present_named_keys, shared.release());
  return true;
}

}  // namespace highwater::io::tls
