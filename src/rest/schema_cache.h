// Finds and registers the schemas of produced records, and remembers the results for a short time, so that a request
// rarely waits for the registry. Thread-safe; calls may block.
#pragma once

#include <highwater/serde/serializer.h>

#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>

#include "common/foundation/base/time.h"
#include "rest/api_error.h"

namespace highwater::rest {

using serde::RegisteredSchema;

class SchemaCache {
 public:
  struct Options {
    Duration lifetime;
    bool auto_register = true;
    bool normalize = false;
  };
  // Tries the request's records with a schema that is not registered yet.
  using Trial = std::function<Outcome<void>(const RegisteredSchema&)>;

  // `registry` is null if none is configured.
  SchemaCache(std::shared_ptr<serde::Registry> registry, Options options)
      : registry_(std::move(registry)), options_(options) {}

  const std::shared_ptr<serde::Registry>& registry() const { return registry_; }
  Outcome<void> require_registry() const;
  Outcome<RegisteredSchema> by_id(std::int32_t id, const std::string& subject);
  // Returns nothing if the subject or version does not exist. While the registry is down, a known schema stays valid.
  Outcome<std::optional<RegisteredSchema>> by_version(const std::string& subject, int version);
  // The next by_version() of the latest version asks the registry.
  void expire_latest(const std::string& subject);
  Outcome<RegisteredSchema> by_text(const std::string& subject, serde::Format format, const std::string& text,
                                    const Trial& trial);

 private:
  struct Entry {
    std::optional<RegisteredSchema> schema;
    Instant expires;
  };
  std::optional<Entry> find(const std::string& key);
  void store(const std::string& key, std::optional<RegisteredSchema> schema);

  std::shared_ptr<serde::Registry> registry_;
  Options options_;
  std::mutex mutex_;
  std::map<std::string, Entry> entries_;
  std::size_t key_bytes_ = 0;
};

}  // namespace highwater::rest
