#include "console/registries.h"

#include "common/foundation/base/cache_capacity.h"
#include "serde/registry/http_registry.h"

namespace highwater::console {
namespace {

constexpr std::size_t registry_clients_max = 64;

}  // namespace

Registries::Registries(services::Context& context, const Upstream& upstream)
    : upstream_(upstream),
      urls_(context.settings().text("schema.registry.url")),
      options_(context.read_http_client_options("schema.registry.")) {
  options_.connect_timeout = Duration::from_seconds(3);
  options_.timeout = Duration::from_seconds(5);
  if (urls_.empty()) return;
  if (const auto why = serde::why_invalid_registry_urls(urls_)) context.settings().reject("schema.registry.url", *why);
}

std::shared_ptr<serde::Registry> Registries::of(const Caller& caller) {
  if (urls_.empty()) return nullptr;
  const std::lock_guard lock(mutex_);
  if (const auto found = clients_.find(caller.client_key()); found != clients_.end()) return found->second;
  if (clients_.size() >= cache_capacity(registry_clients_max)) clients_.clear();
  http::ClientOptions options = options_;
  if (!caller.authorization.empty()) {
    options.authorization = caller.authorization;
    options.authorize = nullptr;
  }
  if (caller.renew) options.authorize = [renew = caller.renew](const std::atomic<bool>&) { return renew(); };
  return clients_[caller.client_key()] = serde::open_http_registry(urls_, std::move(options)).value_or(nullptr);
}

Result<Json> Registries::get(const Caller& caller, std::string target) const {
  const auto installations = upstream_.installations(caller);
  if (installations.empty()) return failure("Schema Registry is not configured: set schema.registry.url.");
  return installations.front().get(std::move(target));
}

void Registries::clear() {
  const std::lock_guard lock(mutex_);
  clients_.clear();
}

}  // namespace highwater::console
