// A client's stores as PEM text, the form in which libcurl takes them.
#pragma once

#include <string>

#include "common/foundation/base/result.h"
#include "common/io/tls/settings.h"

namespace highwater::io::tls {

struct ClientPem {
  std::string trusted;      // empty without a trust store
  std::string certificate;  // the chain; empty without a key store
  std::string key;          // not encrypted
  bool checks_host_name = true;
};

// Blocks, like load_stores().
Result<ClientPem> load_client_pem(const Settings& settings);

}  // namespace highwater::io::tls
