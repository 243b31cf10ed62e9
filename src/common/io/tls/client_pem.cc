#include "common/io/tls/client_pem.h"

#include <openssl/pem.h>

#include "common/io/tls/stores.h"

namespace highwater::io::tls {
namespace {

// An empty trust store would mean the system's authorities, so a failure must not look like one.
Result<std::string> certificates_as_pem(const std::vector<Certificate>& certificates) {
  if (certificates.empty()) return "";
  const Bio pem = memory_writer();
  for (const Certificate& certificate : certificates)
    if (PEM_write_bio_X509(pem.get(), certificate.get()) != 1) return failure(take_error());
  return written_text(pem);
}

}  // namespace

Result<ClientPem> load_client_pem(const Settings& settings) {
  const auto store = load_stores(settings);
  if (!store) return std::unexpected(store.error());
  const auto trusted = certificates_as_pem(store->trusted);
  if (!trusted) return std::unexpected(trusted.error());
  ClientPem pem{.trusted = *trusted, .checks_host_name = settings.find("ssl.endpoint.identification.algorithm") != ""};
  if (store->keys.empty()) return pem;
  const Bio key = memory_writer();
  if (PEM_write_bio_PrivateKey(key.get(), store->keys.front().key.get(), nullptr, nullptr, 0, nullptr, nullptr) != 1)
    return failure("cannot use the key of " + settings.name("ssl.keystore.location") + ": " + take_error());
  const auto chain = certificates_as_pem(store->keys.front().chain);
  if (!chain) return std::unexpected(chain.error());
  pem.key = written_text(key);
  pem.certificate = *chain;
  return pem;
}

}  // namespace highwater::io::tls
