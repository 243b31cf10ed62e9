#include "connect/connectors/mysql/client/tls_files.h"

#include <sys/mman.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>

#include "common/foundation/base/try.h"
#include "common/io/tls/client_pem.h"

namespace highwater::connect::mysql {

TlsFiles::~TlsFiles() {
  for (const int descriptor : descriptors_) ::close(descriptor);
}

TaskResult<> TlsFiles::load(const Properties& keys, const TaskContext& context, Settings& settings) {
  Properties stores;
  for (const std::string key : {"database.ssl.keystore", "database.ssl.truststore"}) {
    if (trimmed_value(keys, key).empty()) continue;
    HW_ASSIGN(const auto path, or_fatal(context.files().resolve(std::string(trimmed_value(keys, key)))));
    stores[key + ".location"] = path;
    if (const auto password = keys.find(key + ".password"); password != keys.end()) stores.insert(*password);
  }
  if (stores.empty()) return {};
  HW_ASSIGN(const auto pem, or_fatal(io::tls::load_client_pem(io::tls::Settings(stores, "database."))));
  if (!pem.trusted.empty()) {
    HW_ASSIGN(settings.ca_file, add(pem.trusted));
  }
  if (pem.key.empty()) return {};
  HW_ASSIGN(settings.certificate_file, add(pem.certificate));
  HW_ASSIGN(settings.key_file, add(pem.key));
  return {};
}

TaskResult<std::string> TlsFiles::add(std::string_view content) {
  const int descriptor = ::memfd_create("pem", MFD_CLOEXEC);
  if (descriptor >= 0) descriptors_.push_back(descriptor);
  if (descriptor < 0 || ::write(descriptor, content.data(), content.size()) != std::ssize(content))
    return retriable(std::string("Cannot keep the TLS stores in memory: ") + std::strerror(errno));
  return "/proc/self/fd/" + std::to_string(descriptor);
}

}  // namespace highwater::connect::mysql
