#include "service/host/cluster_user.h"

#include <fmt/core.h>

#include <algorithm>
#include <mutex>
#include <utility>

#include "common/foundation/base/cache_capacity.h"
#include "common/foundation/base/utf8.h"
#include "common/io/linux/clock.h"
#include "common/protocol/api/acl_names.h"

namespace highwater::services {
namespace {

constexpr std::size_t cached_name_bytes_max = 4 << 20;  // per user
constexpr std::size_t cache_entry_bytes = 96;
// Short, so that a new ACL acts almost at once.
constexpr Duration denial_cache_time = Duration::from_seconds(1);
// In an outage, so that not every read waits for a failure.
constexpr Duration outage_retry_interval = Duration::from_seconds(1);

bool has_operation(std::uint32_t bits, api::AclOperation operation) {
  return ((bits >> static_cast<int>(operation)) & 1) != 0;
}

bool only_reads(api::AclOperation operation) {
  using enum api::AclOperation;
  return operation == read || operation == describe || operation == describe_configs;
}

std::string_view resource_name(api::AclResource resource, std::string_view name) {
  return resource == api::AclResource::cluster ? "" : name;
}

class LocalUser final : public User {
 public:
  LocalUser(std::string principal, std::string id) : principal_(std::move(principal)), id_(std::move(id)) {}

  bool is_anonymous() const override { return id_ == anonymous_principal; }
  bool acts_as_service() const override { return true; }
  const std::string& principal() const override { return principal_; }
  const std::string& id() const override { return id_; }
  kafka::Config client_config(kafka::Config base) const override { return base; }
  Result<bool> may(const Permission&) const override { return true; }
  Result<std::vector<bool>> may_each(api::AclOperation, api::AclResource,
                                     std::span<const std::string> names) const override {
    return std::vector<bool>(names.size(), true);
  }
  std::optional<bool> may_cached(const Permission&) const override { return true; }

 private:
  std::string principal_;
  std::string id_;
};

class ClusterUser final : public User {
 public:
  ClusterUser(VerifiedLogin login, const ClusterUser* earlier) : login_(std::move(login)) {
    if (earlier == nullptr || login_.outage_time == Duration{}) return;
    const std::lock_guard lock(earlier->mutex_);
    cache_ = earlier->cache_;
    cache_bytes_ = earlier->cache_bytes_;
  }

  bool is_anonymous() const override { return false; }
  const std::string& principal() const override { return login_.principal; }
  const std::string& id() const override { return login_.id; }
  std::shared_ptr<const PasswordGuard> password() const override { return login_.password; }

  // The listener is replaced too: on another one, the service's certificate could count instead of the user.
  kafka::Config client_config(kafka::Config base) const override {
    const auto is_connection_key = [](const auto& entry) {
      const std::string& key = entry.first;
      return key == "bootstrap.servers" || key == "security.protocol" || key.starts_with("ssl.") ||
             key.starts_with("sasl.");
    };
    std::erase_if(base, is_connection_key);
    for (const auto& entry : login_.config)
      if (is_connection_key(entry)) base.insert(entry);
    return base;
  }

  Result<Account> account() const override {
    auto told = login_.probe->login_facts();
    if (!told) return failure(told.error().text);
    Account account{.uses_scram = login_.config.at("sasl.mechanism").starts_with("SCRAM-")};
    if (!*told) return account;
    client::admin::LoginFacts& facts = **told;
    account.is_in_directory = facts.source == api::LoginSource::directory || facts.follows_directory;
    account.are_groups_known = facts.groups_known;
    account.groups = std::move(facts.groups);
    return account;
  }

  Result<bool> may(const Permission& permission) const override {
    const std::string name(permission.name);
    const auto allowed = may_each(permission.operation, permission.resource, {&name, 1});
    if (!allowed) return std::unexpected(allowed.error());
    return allowed->front();
  }

  Result<std::vector<bool>> may_each(api::AclOperation operation, api::AclResource resource,
                                     std::span<const std::string> names) const override {
    std::vector<bool> allowed;
    std::vector<std::string> unknown;
    std::vector<std::size_t> positions;
    for (const std::string& name : names) {
      const auto cached = may_cached({operation, resource, name});
      if (!cached) {
        unknown.emplace_back(resource_name(resource, name));
        positions.push_back(allowed.size());
      }
      allowed.push_back(cached.value_or(false));
    }
    auto operations = login_.probe->authorized_operations(resource, unknown);
    if (!operations) {
      note_outage();
      for (std::size_t i = 0; i < unknown.size(); ++i) {
        const auto last = may_cached({operation, resource, unknown[i]});
        if (!last) return failure(operations.error().text);
        allowed[positions[i]] = *last;
      }
      return allowed;
    }
    for (std::size_t i = 0; i < unknown.size(); ++i) {
      const std::uint32_t bits = (*operations)[unknown[i]];
      allowed[positions[i]] = has_operation(bits, operation);
      remember(resource, unknown[i], bits);
    }
    return allowed;
  }

  std::optional<bool> may_cached(const Permission& permission) const override {
    if (permission.name.size() > INT16_MAX || !is_utf8(permission.name)) return false;  // the protocol cannot carry it
    const std::lock_guard lock(mutex_);
    const auto& entries = cache_[permission.resource];
    const auto found = entries.find(resource_name(permission.resource, permission.name));
    if (found == entries.end()) return std::nullopt;
    const bool allowed = has_operation(found->second.operations, permission.operation);
    const Instant now = io::read_monotonic();
    const Duration age = now - found->second.time;
    if (now < next_attempt_ && only_reads(permission.operation) && age < login_.cache_time + login_.outage_time)
      return allowed;
    // An earlier login may have had other groups.
    if (found->second.time < created_ || age >= login_.cache_time || (!allowed && age >= denial_cache_time))
      return std::nullopt;
    return allowed;
  }

 private:
  struct Entry {
    std::uint32_t operations;
    Instant time;
  };

  void note_outage() const {
    const std::lock_guard lock(mutex_);
    if (login_.outage_time > Duration{}) next_attempt_ = io::read_monotonic() + outage_retry_interval;
  }

  void remember(api::AclResource resource, const std::string& name, std::uint32_t operations) const {
    const std::lock_guard lock(mutex_);
    if (cache_bytes_ > cache_capacity(cached_name_bytes_max)) {
      cache_.clear();
      cache_bytes_ = 0;
    }
    if (cache_[resource].insert_or_assign(name, Entry{operations, io::read_monotonic()}).second)
      cache_bytes_ += name.size() + cache_entry_bytes;
  }

  VerifiedLogin login_;
  Instant created_ = io::read_monotonic();
  mutable std::mutex mutex_;
  mutable Instant next_attempt_;  // until then, the last verdicts on reads count
  mutable std::map<api::AclResource, std::map<std::string, Entry, std::less<>>> cache_;
  mutable std::size_t cache_bytes_ = 0;
};

}  // namespace

UserPtr make_cluster_user(VerifiedLogin login, const UserPtr& earlier) {
  return std::make_shared<ClusterUser>(std::move(login), static_cast<const ClusterUser*>(earlier.get()));
}

UserPtr make_anonymous_user() {
  return std::make_shared<LocalUser>(std::string(anonymous_principal), std::string(anonymous_principal));
}

UserPtr make_local_user(std::string_view name, std::string id) {
  return std::make_shared<LocalUser>(fmt::format("User:{}", name), std::move(id));
}

std::string_view operation_name(api::AclOperation operation) {
  return api::acl_names::name_of(api::acl_names::operations, std::to_underlying(operation));
}

std::string resource_text(const Permission& permission) {
  if (permission.resource == api::AclResource::cluster) return "the cluster";
  return fmt::format("{} {}", permission.resource == api::AclResource::topic ? "topic" : "group", permission.name);
}

std::string denial_message(const User& user, const Permission& permission) {
  using enum api::AclOperation;
  // Brokers report the operations only to those who may describe the resource.
  const bool implies_describe =
      permission.operation >= read && permission.operation <= describe && permission.operation != create;
  return fmt::format("{} needs {}{} on {}.", user.principal(), operation_name(permission.operation),
                     implies_describe ? "" : " and DESCRIBE", resource_text(permission));
}

}  // namespace highwater::services
