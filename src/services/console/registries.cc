#include "services/console/registries.h"

#include "services/frame/credentials.h"

namespace highwater::console {
namespace {

constexpr std::size_t registry_clients_max = 64;

serde::Config with_credentials(serde::Config config, std::string_view authorization) {
  const auto credentials = services::Credentials::parse(authorization);
  if (credentials && credentials->is_token) {
    config["bearer.auth.credentials.source"] = "STATIC_TOKEN";
    config["bearer.auth.token"] = credentials->secret;
  } else if (credentials) {
    config["basic.auth.credentials.source"] = "USER_INFO";
    config["basic.auth.user.info"] = credentials->user + ':' + credentials->secret;
  }
  return config;
}

}  // namespace

Registries::Registries(services::Context& context)
    : own_authorization_(context.read_http_client_options("schema.registry.").authorization) {
  if (context.settings().text("schema.registry.url").empty()) return;
  config_ = {{"http.connect.timeout.ms", "3000"}, {"http.read.timeout.ms", "5000"}};
  for (const auto& [key, value] : context.settings().all())
    if (key == "schema.registry.url" || key.starts_with("schema.registry.ssl.")) config_[key] = value;
  if (const auto opened = serde::Registry::open(config_); !opened)
    context.settings().reject("schema.registry.url", opened.error().text);
}

std::shared_ptr<serde::Registry> Registries::of(const Caller& caller) {
  if (config_.empty()) return nullptr;
  const std::lock_guard lock(mutex_);
  if (const auto found = clients_.find(caller.user->id()); found != clients_.end()) return found->second;
  if (clients_.size() >= registry_clients_max) clients_.clear();
  const std::string& authorization = caller.authorization.empty() ? own_authorization_ : caller.authorization;
  return clients_[caller.user->id()] =
             serde::Registry::open(with_credentials(config_, authorization)).value_or(nullptr);
}

}  // namespace highwater::console
