// Keeps connectors' secrets from the console's callers. It works with Apache's workers too, which return them in
// configurations and repeat them in stack traces, and on the results of SQL statements.
// All requests are made as the caller, and block.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "common/foundation/base/mutex.h"
#include "console/connector_secrets.h"
#include "toolkit/service_client/connect_clusters.h"

namespace highwater::console {

// The keys that each plugin declares as passwords, cached for a minute. Thread-safe.
class PluginPasswords {
 public:
  // Nothing if the worker does not tell. Empty if it lacks the plugin.
  std::optional<std::set<std::string>> of(const services::ConnectWorker& worker, const std::string& plugin);

 private:
  struct Entry {
    Instant expiry;
    std::set<std::string> keys;
  };

  Mutex mutex_;
  std::map<std::pair<std::string, std::string>, Entry> entries_ HW_GUARDED_BY(mutex_);  // by URL and plugin
};

// For one request and its response.
class SecretFilter {
 public:
  // `clusters` has a worker of each Connect cluster that the response may come from. `path` has the decoded segments.
  SecretFilter(PluginPasswords& passwords, std::vector<services::ConnectWorker> clusters,
               std::vector<std::string> path);

  // The body to send, with the stored secrets in place of the hidden ones. They come from the first cluster, which must
  // be the one that gets the request.
  Result<std::string, http::Response> restore(std::string_view method, std::string_view body);
  void hide(http::Response& response);
  // Only in traces and error messages, for a response whose configurations the console itself evaluates.
  void hide_in_errors(http::Response& response);

 private:
  enum class Scope : std::uint8_t { everything, errors };

  Result<Json, http::Response> stored_config(const std::string& connector) const;
  Result<Properties, http::Response> restore_patch(Json& patch);
  DeclaredSecrets declared_in(const Json& config);
  const std::vector<Json>& configs_of(const std::string& connector);
  std::string redact(std::string_view text, const std::string& connector);
  void filter(http::Response& response, Scope scope);
  void hide_in(Json& json, const std::string& connector, Scope scope);
  void hide_in_validation(Json& result);

  PluginPasswords& passwords_;
  std::vector<services::ConnectWorker> clusters_;
  std::vector<std::string> path_;
  std::string connector_;  // that the path names
  bool is_validation_;
  Json submitted_;                // the request's configuration
  Properties validation_errors_;  // of the secrets that were not restored
  std::set<std::string> failed_plugins_;
  std::optional<std::map<std::string, std::vector<Json>>> configs_;  // loaded on first use, by connector
};

}  // namespace highwater::console
