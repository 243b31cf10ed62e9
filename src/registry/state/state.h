// The registry's content, as a pure function of the records of _schemas. A compacted topic gives the same state as the
// whole one, unless two schemas have the same id there. Subjects and scopes are qualified names. Const functions may
// run concurrently.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <tuple>
#include <utility>
#include <vector>

#include "registry/state/records.h"
#include "registry/state/subject_name.h"

namespace highwater::registry {

template <class T>
using ByName = std::map<std::string, T, std::less<>>;

inline constexpr std::array<std::string_view, 5> known_modes = {"READWRITE", "READONLY", "READONLY_OVERRIDE", "IMPORT",
                                                                "FORWARD"};

enum class Show : std::uint8_t { live, all, deleted };

struct Version {
  SchemaPtr schema;
  std::int64_t timestamp = 0;
  Id id = 0;
  bool is_deleted = false;

  bool is_in(Show show) const { return show == Show::all || is_deleted == (show == Show::deleted); }
};
using Versions = std::map<int, Version>;
using NumberedVersion = Versions::value_type;

// Null if there is none.
const NumberedVersion* latest_of(const Versions& versions, Show show);

struct Defaults {
  std::string compatibility = "BACKWARD";
  bool is_level_chosen = false;  // the server's settings name it
  bool validates_avro_defaults = true;
  bool validates_fields = false;
  std::size_t max_bytes = std::size_t{2} << 30;  // of State::bytes()
  // Optional: whether the process has room for so many more bytes of state.
  Outcome<void> (*check_memory)(std::size_t bytes) = nullptr;
};

class State {
 public:
  explicit State(Defaults defaults = {}) : defaults_(std::move(defaults)) {}
  State(const State&) = delete;  // the indexes point into the subjects

  // A failure means that the record had no effect: it is malformed, or another schema has its id.
  Result<void> apply(std::string_view key, std::optional<std::string_view> value, std::int64_t timestamp);
  // Removes the key, also in the spellings of other writers: compaction compares bytes.
  void append_tombstones(const std::string& key, std::vector<Record>& out) const;
  // Removes the records that were skipped because the id was taken. Once the first record of the id is rewritten or
  // deleted, compaction would give the id to one of them.
  void append_duplicate_tombstones(std::string_view context, Id id, std::vector<Record>& out) const;
  // For sensitive metadata, both of later records and of those that could not be decrypted so far.
  void set_decrypt(Decrypt decrypt);

  // Each has at least one version, which may be soft-deleted.
  const ByName<Versions>& subjects() const { return subjects_; }
  // Empty for an unknown subject.
  const Versions& versions(std::string_view subject) const;
  // `number` may be serde::latest_version.
  Outcome<const NumberedVersion*> version(std::string_view subject, int number, Show show) const;
  // The subjects that have a version to show. With Show::deleted, those that have no other. The prefix may start with
  // ":*:".
  std::vector<std::string> subjects_with_prefix(std::string_view prefix, Show show) const;
  std::vector<VersionKey> referrers(const VersionKey& key, Show show) const;

  std::vector<std::string> contexts() const;
  bool has_context_record(std::string_view context) const { return declared_contexts_.contains(context); }
  // Null if there is none.
  SchemaPtr schema(std::string_view context, Id id) const;
  std::optional<Id> id_of(std::string_view context, const Schema& schema) const;
  std::vector<std::pair<std::string, Id>> ids_of(const Guid& guid) const;
  // The first `limit` versions with that id.
  std::vector<VersionKey> uses(std::string_view context, Id id, Show show, std::size_t limit = SIZE_MAX) const;
  // The newest version of the subject with that id; null if there is none.
  const NumberedVersion* use_in(std::string_view subject, Id id) const;
  // The context that a client means with an id and its subject parameter: an unqualified subject may be in any.
  std::string context_for(Id id, std::string_view subject) const;
  // Includes permanently deleted schemas.
  Id max_id(std::string_view context) const;

  // What is set for exactly that scope.
  const ByName<Json>& configs() const { return configs_; }
  const ByName<std::string>& modes() const { return modes_; }
  // With inheritance: the subject, its context, the global scope, the defaults.
  Json effective_config(std::string_view scope) const;
  // The scope whose level applies. Nothing if it is that of the defaults.
  std::optional<std::string> scope_of_level(std::string_view scope) const;
  std::string effective_mode(std::string_view scope) const;
  // Whether the mode is one in which a registration brings its id: IMPORT or FORWARD.
  bool is_importing(std::string_view scope) const;
  // The subject that this one is an alias for, or itself.
  std::string resolve_alias(const std::string& subject) const;

  const std::map<AssociationKey, Association>& associations() const { return associations_; }

  const Defaults& defaults() const { return defaults_; }
  std::size_t schema_count() const;
  std::size_t version_count() const { return version_count_; }
  // The versions whose sensitive metadata could not be decrypted.
  std::size_t encrypted_count() const { return encrypted_count_; }
  // An estimate of the memory that schemas, versions, associations, configs and modes take.
  std::size_t bytes() const { return bytes_; }

 private:
  struct Context {
    std::map<Id, SchemaPtr> schemas;
    std::set<std::pair<std::size_t, Id>> by_hash;
    std::set<std::pair<Guid, Id>> by_guid;
    std::set<std::tuple<Id, std::string_view, int>> uses;
    Id max_id = 0;
  };

  Result<void> apply_schema(const VersionKey& key, const Json& value, std::int64_t timestamp);
  Result<void> apply_association(const AssociationKey& key, std::string_view spelling, const Json& value);
  void apply_config(const std::string& scope, const Json& value);
  void apply_mode(const std::string& scope, const Json& mode);
  void apply_delete_subject(std::string_view subject, std::int64_t last);
  void apply_clear_subject(std::string_view scope);
  void note_spelling(const std::string& key, std::string_view spelling, const Json& value);
  void add_version(const VersionKey& key, Version version);
  void remove_version(const VersionKey& key);
  void index_schema(Context& context, Id id, const SchemaPtr& schema);
  void unindex_schema(Context& context, Id id);
  const Context& context(std::string_view name) const;

  Defaults defaults_;
  ByName<Versions> subjects_;
  ByName<Context> contexts_;
  std::set<std::string, std::less<>> declared_contexts_;
  std::map<VersionKey, std::set<VersionKey>> referrers_;
  ByName<Json> configs_;
  ByName<std::string> modes_;
  ByName<std::set<std::string>> other_spellings_;
  std::map<AssociationKey, Association> associations_;
  std::map<VersionKey, Id> duplicates_;  // keys whose last record was skipped because its id was taken
  Decrypt decrypt_;
  std::size_t version_count_ = 0;
  std::size_t encrypted_count_ = 0;
  std::size_t bytes_ = 0;
};

std::unexpected<Error> subject_not_found(std::string_view subject);
std::unexpected<Error> schema_not_found();

}  // namespace highwater::registry
