#include "broker/auth/ldap_directory.h"

#include <fmt/core.h>

#include "common/foundation/base/try.h"

namespace highwater::auth {
namespace {

Result<io::tls::ContextHandle> load_directory_tls(const Properties& values, const Logger& log) {
  HW_ASSIGN(auto context, io::tls::Context::load(io::tls::Role::client, io::tls::Settings(values, "ldap.")));
  for (const std::string& warning : context->warnings()) log.warn("{}", warning);
  if (!context->checks_host_name())
    log.warn("The host names of LDAP servers are not checked against their certificates");
  return context;
}

}  // namespace

Result<std::shared_ptr<LdapDirectory>> LdapDirectory::create(const Properties& values, const Logger& log) {
  HW_ASSIGN(sasl::LdapSettings settings, sasl::LdapSettings::parse(values));
  HW_TRY(io::load_ldap());
  io::tls::ContextHandle tls;
  for (const sasl::LdapServer& server : settings.servers) {
    if (server.security == sasl::LdapServer::Security::none) {
      log.warn("Passwords are sent to {} without TLS; use ldaps:// or set highwater.ldap.starttls=true", server.url);
    } else if (tls == nullptr) {
      HW_ASSIGN(tls, load_directory_tls(values, log));
    }
  }
  return std::make_shared<LdapDirectory>(std::move(settings), std::move(tls));
}

void LdapDirectory::pass_over(std::size_t index, const sasl::Rejection& why, std::string& reasons) {
  reasons += fmt::format("{}{}: {}", reasons.empty() ? "" : "; ", settings_.servers[index].url, why.reason);
  // Even if this job runs out of time, the next one begins at another server.
  preferred_.compare_exchange_strong(index, (index + 1) % settings_.servers.size());
}

}  // namespace highwater::auth
