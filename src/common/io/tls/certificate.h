// What a certificate says about its owner.
#pragma once

#include <set>
#include <string>

#include "common/foundation/base/time.h"
#include "common/io/tls/openssl.h"

namespace highwater::io::tls {

// The subject as Java's X500Principal.getName() prints it. ACLs contain this text; OpenSSL's RFC 2253 form differs.
std::string java_subject(const x509_st& certificate);

struct CertificateInfo {
  std::string subject;
  std::set<std::string> alternative_names;  // like "DNS:localhost"
  WallTime not_before;
  WallTime not_after;
  std::string expiry;  // not_after, for messages

  bool valid_at(WallTime now) const { return not_before <= now && now <= not_after; }
  bool operator==(const CertificateInfo&) const = default;
};

CertificateInfo certificate_info(const x509_st& certificate);

}  // namespace highwater::io::tls
