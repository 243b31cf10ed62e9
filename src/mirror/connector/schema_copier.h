// Copies the schemas of one registry to another over HTTP, with their ids and version numbers, references first. A
// subject is in the mode IMPORT only while its versions are written. Nothing is deleted. All calls block.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "connect/connectors/web/client/target.h"
#include "mirror/clusters/filters.h"
#include "mirror/connector/state.h"
#include "mirror/connector/sync_status.h"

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
  std::string describe(const http::Response& response) const;

 private:
  RegistryClient(web::Target target, std::vector<std::string> urls, std::string side)
      : target_(std::move(target)), urls_(std::move(urls)), side_(std::move(side)) {}

  web::Target target_;
  std::vector<std::string> urls_;  // the one that last worked is first
  std::string side_;
};

class SchemaCopier {
 public:
  static TaskResult<SchemaCopier> create(const Config& config, TaskContext& context);

  // Reads both registries and writes nothing.
  TaskResult<> check_access();
  // True if records may follow: every id of the source then means the same on the target, or nothing there. False if
  // the state must be saved first.
  TaskResult<bool> sync(StateStore& store);
  // Gives back their modes to the subjects of an import that an earlier task did not finish. Needs only the target.
  TaskResult<> end_earlier_import(StateStore& store);
  const SyncStatus& status() const { return status_; }

 private:
  using Key = std::pair<std::string, std::int64_t>;  // subject and version
  using Versions = std::map<Key, Json>;
  struct Missing {
    std::vector<Key> in_order;  // references first
    std::set<Key> seen;
  };

  SchemaCopier(RegistryClient source, RegistryClient target, mirroring::NameFilter filter)
      : source_(std::move(source)), target_(std::move(target)), filter_(std::move(filter)) {}

  TaskResult<> load_target(const Versions& originals);
  void add_missing(const Key& key, const Versions& originals, int depth, Missing& missing) const;
  TaskResult<> restore_modes(const MirrorState& state);
  TaskResult<> import_version(const Key& key, const Json& version);
  TaskResult<> copy_config(const std::string& subject);

  RegistryClient source_, target_;
  mirroring::NameFilter filter_;
  bool has_loaded_target_ = false;
  std::map<Key, std::size_t> done_;  // with a hash of id and schema
  std::set<std::string> importing_;  // subjects whose mode must be restored
  SyncStatus status_;
};

}  // namespace highwater::connect::offset_mirror
