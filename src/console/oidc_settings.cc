#include "console/oidc_settings.h"

#include <fmt/format.h>

#include <algorithm>

#include "common/http/url.h"
#include "console/oidc/messages.h"

namespace highwater::console {
namespace {

std::string oidc_key(std::string_view name) { return fmt::format("highwater.console.oidc.{}", name); }

std::string read_external_origin(services::Settings& settings, const std::string& base) {
  constexpr std::string_view key = "highwater.console.external.url";
  const auto url = http::Url::parse(settings.text(key));
  if (url && !url->host.empty() && url->user_info.empty()) {
    const std::string& path = url->target;
    if (!path.empty() && path != "/" && path != base && path != base + '/')
      settings.reject(key, "the path in this URL must be empty or equal to highwater.console.base.path");
    return url->scheme + "://" + url->authority();
  }
  settings.reject(
      key, "OpenID Connect needs the URL by which browsers reach the console, such as https://console.example.com");
  return {};
}

std::vector<http::Field> read_parameters(services::Settings& settings) {
  constexpr std::string_view own[] = {"client_id",     "code_challenge", "code_challenge_method",
                                      "nonce",         "redirect_uri",   "response_mode",
                                      "response_type", "scope",          "state"};
  std::vector<http::Field> parameters;
  for (const auto& [name, value] : settings.with_prefix(oidc_key("parameter."))) {
    if (std::ranges::count(own, name) > 0)
      settings.reject(oidc_key("parameter." + name), "this parameter is set by the console and cannot be overridden");
    parameters.push_back({name, value});
  }
  return parameters;
}

void read_access(services::Context& context, OidcSettings& oidc) {
  services::Settings& settings = context.settings();
  oidc.user_claim = settings.text(oidc_key("user.claim"), "sub");
  oidc.allowed_claim = settings.text(oidc_key("allowed.claim"));
  oidc.allowed_values = settings.list(oidc_key("allowed.values"));
  oidc.acts_as_console = oidc_users_act_as_console(settings);
  if (oidc.allowed_claim.empty() != oidc.allowed_values.empty())
    settings.reject(oidc_key("allowed.claim"), "set it together with " + oidc_key("allowed.values"));
  else if (oidc.acts_as_console && oidc.allowed_claim.empty())
    settings.reject(oidc_key("allowed.claim"),
                    "this key must be set, or every user of the provider would act with the console's credentials");
  if (!oidc.acts_as_console && !context.login_methods().tokens)
    settings.reject(oidc_key("credentials"),
                    "the value 'token' needs a cluster with OAUTHBEARER. To let the users act with the console's "
                    "credentials instead, set this key to 'console'");
  if (!oidc.acts_as_console && settings.find(oidc_key("user.claim")))
    settings.reject(oidc_key("user.claim"),
                    "the user name is determined by the brokers' sasl.oauthbearer.sub.claim.name");
}

}  // namespace

bool has_oidc_login(const Properties& properties) { return properties.contains(oidc_key("issuer")); }

bool oidc_users_act_as_console(services::Settings& settings) {
  return has_oidc_login(settings.all()) && settings.choice(oidc_key("credentials"), {"token", "console"}) == "console";
}

std::optional<OidcSettings> OidcSettings::read(services::Context& context, const Mount& mount) {
  services::Settings& settings = context.settings();
  if (!has_oidc_login(settings.all())) {
    if (!settings.with_prefix(oidc_key("")).empty())
      settings.reject(oidc_key("issuer"), "this key is missing, so the other OpenID Connect keys would have no effect");
    return std::nullopt;
  }
  OidcSettings oidc{.external_url = read_external_origin(settings, mount.base) + mount.path,
                    .issuer = settings.text(oidc_key("issuer")),
                    .client_id = settings.text(oidc_key("client.id")),
                    .client_secret = settings.text(oidc_key("client.secret")),
                    .scope = settings.text(oidc_key("scope"), "openid profile email"),
                    .parameters = read_parameters(settings)};
  if (!oidc::is_protected_url(oidc.issuer) || oidc.issuer.contains('?'))
    settings.reject(oidc_key("issuer"), "expected an https URL without a query; http is allowed only on loopback");
  if (oidc.client_id.empty()) settings.reject(oidc_key("client.id"), "it is missing");
  if (std::ranges::count(http::split_list(oidc.scope, ' '), "openid") == 0)
    settings.reject(oidc_key("scope"), "expected scopes that are separated by spaces and include openid");
  read_access(context, oidc);
  oidc.ends_provider_session = settings.flag(oidc_key("provider.logout")).value_or(false);
  oidc.refresh_interval = Duration::from_ms(settings.integer(oidc_key("refresh.ms"), 300'000, 100));
  oidc.client = context.read_http_client_options(oidc_key(""));
  if (oidc.client.has_credentials())
    settings.reject(oidc_key("client.secret"), "use this key instead of basic.auth.* and bearer.auth.*");
  oidc.client.connect_timeout = oidc.client.timeout = Duration::from_seconds(5);
  oidc.client.response_bytes = 1 << 20;
  return oidc;
}

}  // namespace highwater::console
