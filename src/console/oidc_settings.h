// The highwater.console.oidc.* keys, which docs/tools/console.md describes.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "console/mount.h"
#include "service/host/service.h"

namespace highwater::console {

struct OidcSettings {
  std::string external_url;  // by which browsers reach the cluster's pages, without a trailing slash
  std::string issuer;
  std::string client_id;
  std::string client_secret;  // empty for a public client
  std::string scope;
  std::vector<http::Field> parameters;  // further ones of the authorization request
  std::string user_claim;
  std::string allowed_claim;  // empty: every user of the provider, which only a cluster that checks the token permits
  std::vector<std::string> allowed_values;
  bool acts_as_console = false;  // otherwise the access token is the user's credential
  bool ends_provider_session = false;
  Duration refresh_interval;
  http::ClientOptions client;

  // Nothing without an issuer. Records errors in the context's settings.
  static std::optional<OidcSettings> read(services::Context& context, const Mount& mount);
};

bool has_oidc_login(const Properties& properties);
// Whether the users of OpenID Connect act with the console's credentials.
bool oidc_users_act_as_console(services::Settings& settings);

}  // namespace highwater::console
