#include "common/http/client/client.h"
#include "common/io/tls/client_pem.h"

namespace highwater::http {

Result<ClientTls> load_client_tls(const Properties& properties, std::string_view prefix) {
  Properties prefixed;
  for (const auto& entry : properties)
    if (entry.first.starts_with(prefix)) prefixed.insert(entry);
  const auto pem = io::tls::load_client_pem(io::tls::Settings(prefixed, std::string(prefix)));
  if (!pem) return std::unexpected(pem.error());
  return ClientTls{.trusted_pem = pem->trusted,
                   .certificate_pem = pem->certificate,
                   .key_pem = pem->key,
                   .checks_host_name = pem->checks_host_name};
}

}  // namespace highwater::http
