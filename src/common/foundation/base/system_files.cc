#include "common/foundation/base/system_files.h"

#include <unistd.h>

#include <array>
#include <climits>

namespace highwater {

std::string system_ca_file() {
  // Debian, Ubuntu and Arch; Red Hat and its relatives, in two places; SUSE; others.
  for (const char* const path :
       {"/etc/ssl/certs/ca-certificates.crt", "/etc/pki/tls/certs/ca-bundle.crt",
        "/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem", "/etc/ssl/ca-bundle.pem", "/etc/ssl/cert.pem"})
    if (::access(path, R_OK) == 0) return path;
  return {};
}

std::string program_directory() {
  std::array<char, PATH_MAX> buffer{};
  const std::string self =
      ::readlink("/proc/self/exe", buffer.data(), buffer.size() - 1) > 0 ? buffer.data() : "/usr/bin/";
  return self.substr(0, self.rfind('/'));
}

}  // namespace highwater
