// Lets a client with several keys present one whose authority the server names, as Java's key manager does.
#pragma once

#include <vector>

#include "common/io/tls/store_formats.h"

namespace highwater::io::tls {

// `context` keeps its own references to the keys. If the server names none of their issuers, a connection presents what
// the context has. False if OpenSSL fails.
bool choose_keys_by_issuer(ssl_ctx_st* context, const std::vector<KeyEntry>& keys);

}  // namespace highwater::io::tls
