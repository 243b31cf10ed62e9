// The HTTP client of one of a mirror's two registries. All calls block.
#pragma once

#include <string>
#include <utility>
#include <vector>

#include "connect/connectors/web/client/target.h"
#include "mirror/clusters/registry.h"

namespace highwater::connect::offset_mirror {

// From the keys SIDE.schema.registry.basic.auth.* and .bearer.auth.*, where `side` is source or target.
Result<void> add_registry_login(const Config& config, const std::string& side, http::ClientOptions& options);

class RegistryClient {
 public:
  // `side` is source or target.
  static TaskResult<RegistryClient> create(const Config& config, std::string side, TaskContext& context);

  // Tries each URL. A failure that may pass is an error; any other status is a response.
  TaskResult<http::Response> send(std::string method, const std::string& path, const Json& body = {});
  // Null if there is no such resource.
  TaskResult<Json> get(const std::string& path);
  // Valid while this object is not moved.
  mirroring::RegistryGet getter() {
    return [this](const std::string& path) { return get(path); };
  }
  std::string describe(const http::Response& response) const;

 private:
  RegistryClient(web::Target target, std::vector<std::string> urls, std::string side)
      : target_(std::move(target)), urls_(std::move(urls)), side_(std::move(side)) {}

  web::Target target_;
  std::vector<std::string> urls_;  // the one that last worked is first
  std::string side_;
};

}  // namespace highwater::connect::offset_mirror
