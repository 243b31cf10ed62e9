// Kerberos 5 through the GSS-API of MIT krb5. Every call may block on files or on the KDC, and an object is used by one
// thread at a time. Failures carry the library's text.
#pragma once

#include <memory>
#include <string>
#include <string_view>

#include "common/foundation/base/result.h"

struct gss_ctx_id_struct;
struct gss_cred_id_struct;
struct gss_name_struct;

namespace highwater::io {

// Must succeed before anything else here is used. `configuration` replaces /etc/krb5.conf for the process, unless it
// is empty or KRB5_CONFIG is set. Returns the default realm, which may be empty.
Result<std::string> load_kerberos(const std::string& configuration);

// An empty member stands for the library's default.
struct KerberosLogin {
  std::string principal;
  std::string keytab;
  std::string ticket_cache;
};

class KerberosContext {
 public:
  static Result<std::unique_ptr<KerberosContext>> acceptor(const KerberosLogin& login);
  // `service` is "name@host". With a keytab, the library obtains and refreshes the tickets in the cache by itself.
  static Result<std::unique_ptr<KerberosContext>> initiator(const KerberosLogin& login, std::string_view service);
  ~KerberosContext();
  KerberosContext(const KerberosContext&) = delete;
  KerberosContext& operator=(const KerberosContext&) = delete;

  // Takes the peer's token and returns the next one for it. Either may be empty.
  Result<std::string> step(std::string_view token);
  bool established() const { return established_; }
  // True if step() failed because no KDC responded.
  bool kdc_unavailable() const { return kdc_unavailable_; }

  // Once established. Messages are signed, not encrypted.
  Result<std::string> peer_name() const;
  Result<std::string> wrap(std::string_view message);
  Result<std::string> unwrap(std::string_view token);

 private:
  KerberosContext() = default;
  Result<void> acquire(const KerberosLogin& login);

  KerberosLogin login_;  // of an initiator, whose first step acquires the credential
  gss_ctx_id_struct* context_ = nullptr;
  gss_cred_id_struct* credential_ = nullptr;
  gss_name_struct* own_name_ = nullptr;
  gss_name_struct* peer_name_ = nullptr;
  bool initiates_ = false;
  bool established_ = false;
  bool kdc_unavailable_ = false;
};

}  // namespace highwater::io
