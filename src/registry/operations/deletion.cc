#include "registry/operations/deletion.h"

#include <fmt/core.h>

#include <algorithm>

#include "common/foundation/base/try.h"
#include "registry/operations/configuration.h"

namespace highwater::registry {
namespace {

// Referrers in `leaving_subject` do not count.
Outcome<void> check_unreferenced(const State& state, const VersionKey& key, Deletion deletion,
                                 std::string_view leaving_subject = {}) {
  for (const VersionKey& referrer : state.referrers(key, deletion == Deletion::soft ? Show::live : Show::all))
    if (referrer.subject != leaving_subject)
      return refuse(
          Code::reference_exists,
          fmt::format("One or more references exist to version {} of subject '{}', for example from schema id {}.",
                      key.version, key.subject, state.versions(referrer.subject).at(referrer.version).id));
  return {};
}

// Serializers would be sent to a subject that does not exist.
Outcome<void> check_unassociated(const State& state, std::string_view subject, Code code) {
  if (std::ranges::none_of(state.associations(), [&](const auto& entry) { return entry.first.subject == subject; }))
    return {};
  return refuse(code, fmt::format("Subject '{}' must keep a version while it has an association", subject));
}

void remove_settings(const State& state, const std::string& scope, Change& change) {
  if (state.configs().contains(scope)) state.append_tombstones(scope_key("CONFIG", scope), change.records);
  if (state.modes().contains(scope)) state.append_tombstones(scope_key("MODE", scope), change.records);
}

// Compaction will drop the deleted records, and their ids must not be assigned again.
void keep_max_id(const State& state, const std::string& subject, Change& change) {
  change.records.push_back(max_id_record(context_of(subject), state.max_id(context_of(subject))));
}

}  // namespace

Outcome<Change> delete_version(const State& state, const VersionKey& wanted, Deletion deletion) {
  const bool is_soft = deletion == Deletion::soft;
  const bool is_latest = wanted.version == serde::latest_version;
  const auto found = state.version(wanted.subject, wanted.version, is_soft && is_latest ? Show::live : Show::all);
  if (!found) return std::unexpected(found.error());
  const auto& [number, stored] = **found;
  const VersionKey key{wanted.subject, number};
  if (is_soft && stored.is_deleted)
    return refuse(Code::version_soft_deleted,
                  fmt::format("Subject '{}' Version {} was soft deleted. Set permanent=true to delete permanently",
                              key.subject, number));
  if (!is_soft && !stored.is_deleted)
    return refuse(Code::version_not_soft_deleted,
                  fmt::format("Subject '{}' Version {} was not deleted first before being permanently deleted",
                              key.subject, number));
  auto allowed = check_writable(state, key.subject);
  if (allowed) allowed = check_unreferenced(state, key, deletion);
  if (!allowed) return std::unexpected(allowed.error());
  Change change{.response = number};
  state.append_duplicate_tombstones(context_of(key.subject), stored.id, change.records);
  if (!is_soft) {
    keep_max_id(state, key.subject, change);
    state.append_tombstones(schema_key(key), change.records);
    return change;
  }
  change.records.push_back(
      schema_record(key, stored.id, stored.schema->as_recorded(), stored.schema->guid, Liveness::deleted));
  for (const auto& [other, entry] : state.versions(key.subject))
    if (other != number && !entry.is_deleted) return change;
  HW_TRY(check_unassociated(state, key.subject, Code::no_live_version));
  remove_settings(state, key.subject, change);
  return change;
}

Outcome<Change> delete_subject(const State& state, const std::string& subject, Deletion deletion) {
  const bool is_soft = deletion == Deletion::soft;
  const Versions& versions = state.versions(subject);
  if (versions.empty()) return subject_not_found(subject);
  const bool is_live = latest_of(versions, Show::live) != nullptr;
  if (is_soft && !is_live)
    return refuse(Code::subject_soft_deleted,
                  fmt::format("Subject '{}' was soft deleted. Set permanent=true to delete permanently", subject));
  if (!is_soft && is_live)
    return refuse(Code::subject_not_soft_deleted,
                  fmt::format("Subject '{}' was not deleted first before being permanently deleted", subject));
  if (const auto writable = check_writable(state, subject); !writable) return std::unexpected(writable.error());
  HW_TRY(check_unassociated(state, subject, Code::subject_is_associated));
  Change change{.response = Json::array()};
  for (const auto& [number, stored] : versions) {
    if (is_soft && stored.is_deleted) continue;
    if (is_soft) HW_TRY(check_unreferenced(state, {subject, number}, deletion, subject));
    change.response.push(number);
  }
  if (is_soft) {
    change.records.push_back(delete_subject_record({subject, versions.rbegin()->first}));
    remove_settings(state, subject, change);
  } else {
    HW_TRY(append_subject_removal(state, subject, change));
  }
  return change;
}

Outcome<void> append_subject_removal(const State& state, const std::string& subject, Change& change) {
  const Versions& versions = state.versions(subject);
  keep_max_id(state, subject, change);
  if (latest_of(versions, Show::live) != nullptr) remove_settings(state, subject, change);
  for (const auto& [number, stored] : versions) {
    HW_TRY(check_unreferenced(state, {subject, number}, Deletion::permanent, subject));
    state.append_duplicate_tombstones(context_of(subject), stored.id, change.records);
    state.append_tombstones(schema_key({subject, number}), change.records);
  }
  return {};
}

Outcome<Change> delete_context(const State& state, const std::string& context) {
  if (context == default_context) return refuse(Code::not_permitted, "The default context cannot be deleted");
  if (!state.subjects_with_prefix(qualify("", context), Show::all).empty())
    return refuse(Code::context_not_empty,
                  fmt::format("The context '{}' is not empty: delete its subjects permanently first", context));
  Change change;
  if (state.has_context_record(context)) state.append_tombstones(context_key(context), change.records);
  return change;
}

}  // namespace highwater::registry
