#include "rest/schema_cache.h"

#include <fmt/core.h>

#include "common/foundation/base/cache_capacity.h"
#include "common/io/linux/clock.h"

namespace highwater::rest {
namespace {

constexpr std::size_t max_cached_schemas = 10'000;
constexpr std::size_t max_cached_key_bytes = 16 << 20;

std::string version_key(const std::string& subject, int version) { return fmt::format("v{} {}", version, subject); }

}  // namespace

Outcome<void> SchemaCache::require_registry() const {
  if (registry_) return {};
  return refuse(Code::invalid_schema, "This proxy has no schema registry: set schema.registry.url.");
}

std::optional<SchemaCache::Entry> SchemaCache::find(const std::string& key) {
  const std::lock_guard lock(mutex_);
  const auto found = entries_.find(key);
  return found == entries_.end() ? std::nullopt : std::optional(found->second);
}

void SchemaCache::store(const std::string& key, std::optional<RegisteredSchema> schema) {
  const std::lock_guard lock(mutex_);
  if (entries_.size() >= cache_capacity(max_cached_schemas) || key_bytes_ > cache_capacity(max_cached_key_bytes)) {
    entries_.clear();
    key_bytes_ = 0;
  }
  if (entries_.insert_or_assign(key, Entry{std::move(schema), io::read_monotonic() + options_.lifetime}).second)
    key_bytes_ += key.size();
}

void SchemaCache::expire_latest(const std::string& subject) {
  const std::lock_guard lock(mutex_);
  if (const auto found = entries_.find(version_key(subject, serde::latest_version)); found != entries_.end())
    found->second.expires = {};
}

Outcome<RegisteredSchema> SchemaCache::by_id(std::int32_t id, const std::string& subject) {
  if (const auto present = require_registry(); !present) return refuse(present.error());
  auto schema = registry_->by_id(id, subject);
  if (!schema) return refuse(schema.error());
  return std::move(*schema);
}

Outcome<std::optional<RegisteredSchema>> SchemaCache::by_version(const std::string& subject, int version) {
  if (!registry_) return std::nullopt;
  const std::string key = version_key(subject, version);
  const std::optional<Entry> known = find(key);
  if (known && io::read_monotonic() < known->expires) return known->schema;
  // Meanwhile, other requests go on with the known schema.
  if (known && known->schema) store(key, known->schema);
  const auto fetched = registry_->by_version(subject, version);
  std::optional<RegisteredSchema> schema;
  if (fetched) {
    schema = *fetched;
  } else if (fetched.error().kind == serde::Error::Kind::unreachable && known && known->schema) {
    schema = known->schema;
  } else if (fetched.error().kind != serde::Error::Kind::not_found) {
    return refuse(fetched.error());
  }
  store(key, schema);
  return schema;
}

Outcome<RegisteredSchema> SchemaCache::by_text(const std::string& subject, serde::Format format,
                                               const std::string& text, const Trial& trial) {
  if (const auto present = require_registry(); !present) return refuse(present.error());
  const std::string key = fmt::format("{} {} {}{}", serde::format_name(format), subject.size(), subject, text);
  const auto [known, expires] = find(key).value_or(Entry{});
  if (known && io::read_monotonic() < expires) return *known;
  const serde::SchemaText schema{.format = format, .text = text, .normalize = options_.normalize};
  if (!known) {
    const auto parsed = registry_->parse(schema);
    if (!parsed) return refuse(Code::invalid_schema, "Invalid schema: " + parsed.error().text);
    if (const auto tried = trial({.schema = *parsed}); !tried) return refuse(tried.error());
  }
  auto registered = options_.auto_register ? registry_->add(subject, schema) : registry_->lookup(subject, schema);
  if (!registered && registered.error().kind == serde::Error::Kind::unreachable && known) registered = *known;
  if (!registered) return refuse(registered.error());
  store(key, *registered);
  if (!known) expire_latest(subject);
  return std::move(*registered);
}

}  // namespace highwater::rest
