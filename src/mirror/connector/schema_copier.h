// Makes the target's registry follow the source's over HTTP, as mirror/inventory/schema_plan.h decides: versions with
// their ids, soft deletions, configs and modes. A subject is in the mode IMPORT only while it is written. All calls
// block.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include "mirror/connector/registry_client.h"
#include "mirror/connector/state.h"
#include "mirror/inventory/schema_plan.h"

namespace highwater::connect::offset_mirror {

class SchemaCopier {
 public:
  static TaskResult<SchemaCopier> create(const Config& config, TaskContext& context);

  // Reads both registries and writes nothing.
  TaskResult<> check_access();
  // True if the records of all but the held topics may follow: every id of the source then means the same on the
  // target, or nothing there. False if the state must be saved first.
  TaskResult<bool> sync(StateStore& store, const mirroring::TopicScope& scope, const mirroring::Inventory& earlier);
  // After a sync(). Copies the settings of some scopes, and returns true when all have had their turn.
  TaskResult<bool> sync_settings(const mirroring::TopicScope& scope, const mirroring::Inventory& earlier);
  // The next sync() reads the target again and repeats what it has refused, and sync_settings() begins again.
  void start_over();
  // Gives back their modes to the subjects of an import that an earlier task did not finish. Needs only the target.
  TaskResult<> end_earlier_import(StateStore& store);

  // Nothing until a sync(), or all sync_settings(), have succeeded.
  const std::optional<mirroring::SchemaPlan>& plan() const { return plan_; }
  std::optional<mirroring::Items> setting_items() const;

 private:
  using Attempts = std::map<mirroring::VersionKey, mirroring::SchemaAttempt>;
  // Of a context: its config on both sides, after the copying.
  struct Defaults {
    Json source, target;
  };

  SchemaCopier(RegistryClient source, RegistryClient target, mirroring::NameFilter filter)
      : source_(std::move(source)), target_(std::move(target)), filter_(std::move(filter)) {}

  // schema_copier.cc
  TaskResult<> load_target();
  TaskResult<> find_abandoned_imports();
  TaskResult<> reserve_ids();
  TaskResult<> reserve_id(const std::string& context, std::int64_t id);
  TaskResult<> remember_modes(const mirroring::SchemaPlan& plan, StateStore& store);
  TaskResult<> carry_out(const mirroring::SchemaPlan& plan);
  TaskResult<> begin_import(const std::string& subject);
  TaskResult<> restore_modes(const MirrorState& state);
  TaskResult<> import_version(const mirroring::VersionKey& key);
  TaskResult<> delete_version(const mirroring::VersionKey& key);

  // schema_settings.cc
  TaskResult<> copy_scope(const std::string& scope, const mirroring::TopicScope& topics,
                          const mirroring::Items& earlier);
  TaskResult<> copy_context(const std::string& scope, const mirroring::ScopeSettings& source,
                            const mirroring::ScopeSettings& target);
  TaskResult<> copy_subject(const std::string& scope, const mirroring::ScopeSettings& source,
                            mirroring::ScopeSettings target, const mirroring::Items& earlier);
  TaskResult<mirroring::Item> write_config(const std::string& scope, const Json& wanted, const Json& present);
  bool has_own_subjects(const std::string& context) const;

  RegistryClient source_, target_;
  mirroring::NameFilter filter_;
  mirroring::SchemaVersions originals_;
  std::optional<mirroring::SchemaVersions> copies_;  // nothing if they must be read again
  std::size_t copies_hash_ = 0;
  bool has_checked_modes_ = false;
  Attempts imports_, deletions_;
  std::set<std::string> importing_;               // subjects whose mode must be restored
  std::map<std::string, std::int64_t> reserved_;  // by context: the source's highest id when that was last looked at
  std::map<std::string, std::string> reserve_errors_;
  std::optional<mirroring::SchemaPlan> plan_;

  std::deque<std::string> due_scopes_;
  std::set<std::string> new_subjects_;  // whose settings do not wait for the next pass
  std::map<std::string, Defaults> defaults_;
  std::map<std::string, mirroring::Items> scope_items_;
  bool has_settings_ = false;
};

}  // namespace highwater::connect::offset_mirror
