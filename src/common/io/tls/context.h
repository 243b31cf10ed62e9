// Certificates, trust, versions and ciphers for one end of TLS connections. Immutable, and shared by all cores.
#pragma once

#include <cstdint>
#include <memory>
#include <mutex>
#include <string>
#include <utility>
#include <vector>

#include "common/io/tls/certificate.h"
#include "common/io/tls/settings.h"
#include "common/io/tls/store_formats.h"

namespace highwater::io::tls {

enum class Role : std::uint8_t { client, server };

class Context;
using ContextHandle = std::shared_ptr<const Context>;

class Context {
 public:
  // Without trusted certificates in `store`, the system's authorities are trusted. A failure names the key at fault.
  static Result<ContextHandle> create(Role role, const Settings& settings, const Store& store);
  // Reads the stores first, which blocks.
  static Result<ContextHandle> load(Role role, const Settings& settings);

  Role role() const { return role_; }
  bool checks_host_name() const { return checks_host_name_; }
  // The certificates that this end presents: at most one per key type.
  const std::vector<CertificateInfo>& certificates() const { return certificates_; }
  // Configured versions, cipher suites and keys that are not used.
  const std::vector<std::string>& warnings() const { return warnings_; }
  ssl_ctx_st* native() const { return native_.get(); }

 private:
  explicit Context(Role role);
  Result<void> set_versions(const Settings& settings);
  Result<void> set_ciphers(const Settings& settings);
  Result<void> set_keys(const Settings& settings, const std::vector<KeyEntry>& keys);
  Result<void> set_verification(const Settings& settings, const std::vector<Certificate>& trusted);

  Role role_;
  bool checks_host_name_ = true;
  std::unique_ptr<ssl_ctx_st, Free> native_;
  std::vector<CertificateInfo> certificates_;
  std::vector<std::string> warnings_;
};

// The context for new connections; established ones keep theirs. Thread-safe.
class ContextSource {
 public:
  explicit ContextSource(ContextHandle context) : context_(std::move(context)) {}

  ContextHandle current() const {
    const std::lock_guard lock(mutex_);
    return context_;
  }
  void replace(ContextHandle context) {
    const std::lock_guard lock(mutex_);
    context_.swap(context);
  }

 private:
  mutable std::mutex mutex_;
  ContextHandle context_;
};

}  // namespace highwater::io::tls
