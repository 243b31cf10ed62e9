// Issues P-256 certificates, for `highwater dev --secure` and for tests.
#pragma once

#include <string>
#include <vector>

#include "common/foundation/base/result.h"
#include "common/foundation/base/time.h"

namespace highwater::io::tls {

struct CertificateRequest {
  std::string common_name;
  std::vector<std::string> hosts;  // DNS names and IP addresses
  WallTime not_before;
  WallTime not_after;
};

struct PemIdentity {
  std::string key;  // PKCS#8, not encrypted
  std::string certificate;
};

Result<PemIdentity> create_authority(const CertificateRequest& request);
// The certificate is valid for servers and for clients.
Result<PemIdentity> issue_certificate(const PemIdentity& authority, const CertificateRequest& request);

}  // namespace highwater::io::tls
