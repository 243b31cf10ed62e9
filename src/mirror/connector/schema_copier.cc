// The versions of the subjects, and the range of the target's own ids.
#include "mirror/connector/schema_copier.h"

#include <fmt/core.h>

#include <algorithm>

#include "common/foundation/base/try.h"
#include "common/http/url.h"

namespace highwater::connect::offset_mirror {
namespace {

using mirroring::SchemaVersion;
using mirroring::SchemaVersions;
using mirroring::VersionKey;
using AttemptOutcome = mirroring::SchemaAttempt::Outcome;

constexpr std::int64_t invalid_schema = 42201;
// Imports, the deletions that they make due, and those that had to wait for a referrer's.
constexpr int schema_rounds_max = 8;

std::string version_path(const VersionKey& key) {
  return fmt::format("/subjects/{}/versions/{}", http::escape(key.first), key.second);
}

// By context: the version with the highest id.
std::map<std::string, const SchemaVersions::value_type*> newest_versions(const SchemaVersions& versions) {
  std::map<std::string, const SchemaVersions::value_type*> newest{{"", nullptr}};
  for (const auto& entry : versions) {
    auto& known = newest[mirroring::context_scope(entry.first.first)];
    if (known == nullptr || known->second.id < entry.second.id) known = &entry;
  }
  return newest;
}

// With the ids that were deleted or reserved, if the registry tells them.
TaskResult<std::int64_t> highest_id(RegistryClient& registry, const SchemaVersions::value_type* newest) {
  if (newest == nullptr) return 0;
  const auto schema = registry.get(
      fmt::format("/schemas/ids/{}?fetchMaxId=true&subject={}", newest->second.id, http::escape(newest->first.first)));
  if (!schema && schema.error().is_retriable()) return std::unexpected(schema.error());
  return std::max(newest->second.id, schema.value_or(Json())["maxId"].as_int().value_or(0));
}

}  // namespace

TaskResult<SchemaCopier> SchemaCopier::create(const Config& config, TaskContext& context) {
  HW_ASSIGN(RegistryClient source, RegistryClient::create(config, "source", context));
  HW_ASSIGN(RegistryClient target, RegistryClient::create(config, "target", context));
  return SchemaCopier(std::move(source), std::move(target), mirroring::NameFilter::all_but(config, "subjects.exclude"));
}

TaskResult<> SchemaCopier::check_access() {
  HW_TRY(mirroring::list_versions(source_.getter()));
  HW_TRY(mirroring::list_versions(target_.getter()));
  return {};
}

TaskResult<bool> SchemaCopier::sync(StateStore& store, const mirroring::TopicScope& scope,
                                    const mirroring::Inventory& earlier) {
  HW_ASSIGN(originals_, mirroring::list_versions(source_.getter()));
  if (!copies_ || (plan_ && !plan_->held.empty())) HW_TRY(load_target());
  if (!has_checked_modes_) HW_TRY(find_abandoned_imports());
  HW_TRY(restore_modes(store.state()));
  // First, because an import moves the target's next id to where the source's is.
  HW_TRY(reserve_ids());
  const mirroring::Items& known = plan_ ? plan_->subjects : items_of(earlier, mirroring::ItemKind::subject);
  mirroring::SchemaPlan plan;
  for (int round = 0;; ++round) {
    plan = mirroring::plan_schemas({originals_, *copies_, filter_, scope, known, imports_, deletions_});
    if ((plan.imports.empty() && plan.deletions.empty()) || round == schema_rounds_max) break;
    HW_TRY(remember_modes(plan, store));
    if (!store.is_saved()) return false;
    const TaskResult<> done = carry_out(plan);
    copies_.reset();
    HW_TRY(restore_modes(store.state()));
    HW_TRY(done);
    HW_ASSIGN(copies_, mirroring::list_versions(target_.getter()));
  }
  if (!std::exchange(store.state().imports, {}).empty()) store.save_soon();
  plan_ = std::move(plan);
  for (; has_settings_ && !new_subjects_.empty(); new_subjects_.erase(new_subjects_.begin()))
    HW_TRY(copy_scope(*new_subjects_.begin(), scope, items_of(earlier, mirroring::ItemKind::schema_setting)));
  return true;
}

void SchemaCopier::start_over() {
  copies_.reset();
  copies_hash_ = 0;
  due_scopes_.clear();
  for (const auto& entry : reserve_errors_) reserved_.erase(entry.first);
}

// What the target has refused is tried again once it has changed.
TaskResult<> SchemaCopier::load_target() {
  HW_ASSIGN(copies_, mirroring::list_versions(target_.getter()));
  std::size_t hash = 1;
  for (const auto& entry : *copies_) hash = hash * 31 + entry.second.hash + (entry.second.is_deleted ? 1 : 0);
  if (std::exchange(copies_hash_, hash) == hash) return {};
  deletions_.clear();
  std::erase_if(imports_, [this](const auto& entry) {
    return entry.second.outcome != AttemptOutcome::accepted || !originals_.contains(entry.first) ||
           !copies_->contains(entry.first);
  });
  return {};
}

// A mirror may have been deleted, with its state, in the middle of an import.
TaskResult<> SchemaCopier::find_abandoned_imports() {
  std::set<std::string> subjects;
  for (const auto& [key, version] : *copies_)
    if (originals_.contains(key) && originals_.at(key).id == version.id) subjects.insert(key.first);
  for (const std::string& subject : subjects) {
    HW_ASSIGN(const Json mode, target_.get(mirroring::scope_path("mode", subject)));
    if (mode["mode"].text() == "IMPORT") importing_.insert(subject);
  }
  has_checked_modes_ = true;
  return {};
}

TaskResult<> SchemaCopier::reserve_ids() {
  auto of_target = newest_versions(*copies_);
  for (const auto& [context, newest] : newest_versions(originals_)) {
    const std::int64_t listed = newest != nullptr ? newest->second.id : 0;
    if (reserved_.contains(context) && listed < reserved_.at(context) + mirroring::schema_id_distance / 4) continue;
    HW_ASSIGN(const std::int64_t source_max, highest_id(source_, newest));
    HW_ASSIGN(const std::int64_t target_max, highest_id(target_, of_target[context]));
    const auto id = mirroring::id_to_reserve(source_max, target_max);
    const TaskResult<> reserved = id ? reserve_id(context, *id) : TaskResult<>();
    if (!reserved && reserved.error().is_retriable()) return reserved;
    reserve_errors_.erase(context);
    if (!reserved) reserve_errors_[context] = reserved.error().text;
    reserved_[context] = listed;
  }
  return {};
}

// A registry never gives out an id again, nor a lower one, also after a permanent deletion.
TaskResult<> SchemaCopier::reserve_id(const std::string& context, std::int64_t id) {
  const std::string subject = context + std::string(mirroring::id_range_subject);
  const std::string path = "/subjects/" + http::escape(subject), mode = mirroring::scope_path("mode", subject);
  const auto remove = [&]() -> TaskResult<> {
    for (const std::string& target : {path, path + "?permanent=true", mode}) HW_TRY(target_.send("DELETE", target));
    return {};
  };
  HW_TRY(remove());  // of an attempt that was interrupted
  HW_ASSIGN(http::Response response, target_.send("PUT", mode + "?force=true", Json::object({{"mode", "IMPORT"}})));
  if (response.ok()) {
    const Json body = Json::object(
        {{"id", id}, {"version", 1}, {"schema", R"({"type":"fixed","name":"HighwaterMirrorIds","size":1})"}});
    HW_ASSIGN(response, target_.send("POST", path + "/versions", body));
  }
  HW_TRY(remove());
  if (!response.ok()) return fatal(target_.describe(response));
  return {};
}

TaskResult<> SchemaCopier::remember_modes(const mirroring::SchemaPlan& plan, StateStore& store) {
  auto& imports = store.state().imports;
  for (const auto* keys : {&plan.imports, &plan.deletions}) {
    for (const VersionKey& key : *keys) {
      if (imports.contains(key.first)) continue;
      HW_ASSIGN(const Json own, target_.get(mirroring::scope_path("mode", key.first)));
      imports[key.first] = own["mode"].text() == "IMPORT" ? "" : own["mode"].text();
      store.save_soon();
    }
  }
  return {};
}

// Deletions come last: that of a subject's last version also removes its mode.
TaskResult<> SchemaCopier::carry_out(const mirroring::SchemaPlan& plan) {
  for (const VersionKey& key : plan.imports) HW_TRY(import_version(key));
  for (const VersionKey& key : plan.deletions) HW_TRY(delete_version(key));
  const auto is_done = [this](const VersionKey& key) { return !deletions_.contains(key); };
  // The others may have waited for these.
  if (std::ranges::any_of(plan.deletions, is_done))
    std::erase_if(deletions_, [](const auto& entry) { return entry.second.outcome == AttemptOutcome::refused; });
  return {};
}

TaskResult<> SchemaCopier::begin_import(const std::string& subject) {
  if (!importing_.insert(subject).second) return {};
  HW_ASSIGN(const http::Response set, target_.send("PUT", mirroring::scope_path("mode", subject) + "?force=true",
                                                   Json::object({{"mode", "IMPORT"}})));
  if (!set.ok()) return fatal(fmt::format("Cannot import subject {}. {}", subject, target_.describe(set)));
  return {};
}

TaskResult<> SchemaCopier::end_earlier_import(StateStore& store) {
  for (const auto& entry : store.state().imports) importing_.insert(entry.first);
  HW_TRY(restore_modes(store.state()));
  if (!std::exchange(store.state().imports, {}).empty()) store.save_soon();
  return {};
}

TaskResult<> SchemaCopier::restore_modes(const MirrorState& state) {
  for (; !importing_.empty(); importing_.erase(importing_.begin())) {
    const std::string& subject = *importing_.begin();
    const std::string path = mirroring::scope_path("mode", subject);
    const auto own = state.imports.find(subject);
    HW_ASSIGN(const http::Response response, own == state.imports.end() || own->second.empty()
                                                 ? target_.send("DELETE", path)
                                                 : target_.send("PUT", path, Json::object({{"mode", own->second}})));
    if (!response.ok() && response.status != 404)
      return fatal(fmt::format("Subject {} may still be in IMPORT mode. {}", subject, target_.describe(response)));
  }
  return {};
}

TaskResult<> SchemaCopier::import_version(const VersionKey& key) {
  const SchemaVersion& version = originals_.at(key);
  // Without its reference, the target might link it with another schema.
  for (const Json& reference : version.json["references"].items()) {
    const auto attempt = imports_.find(mirroring::referenced_version(key.first, reference));
    if (attempt == imports_.end() || attempt->second.outcome == AttemptOutcome::accepted) continue;
    imports_[key] = {attempt->second.outcome, version.hash, attempt->second.text};
    return {};
  }
  HW_TRY(begin_import(key.first));
  Json body = version.content();
  body.add("id", version.id);
  body.add("version", key.second);
  HW_ASSIGN(const http::Response response,
            target_.send("POST", "/subjects/" + http::escape(key.first) + "/versions", body));
  const Json answer = Json::parse(response.body).value_or(Json());
  new_subjects_.insert(key.first);
  if (response.ok() && answer["id"].as_int() == version.id) {
    imports_[key] = {AttemptOutcome::accepted, version.hash, ""};
  } else {
    imports_[key] = {
        answer["error_code"].as_int() == invalid_schema ? AttemptOutcome::invalid : AttemptOutcome::refused,
        version.hash, target_.describe(response)};
  }
  return {};
}

// Records an attempt only if the version stays.
TaskResult<> SchemaCopier::delete_version(const VersionKey& key) {
  const std::size_t hash = copies_->at(key).hash;
  if (!originals_.contains(key)) {
    // A listing can miss a version while others are deleted, and lacks the subjects that the user may not read.
    const auto original = source_.get(version_path(key) + "?deleted=true");
    if (!original && original.error().is_retriable()) return std::unexpected(original.error());
    if (!original) deletions_[key] = {AttemptOutcome::refused, hash, original.error().text};
    if (original && !original->is_null()) deletions_[key] = {AttemptOutcome::accepted, hash, ""};
    if (deletions_.contains(key)) return {};
  }
  // The mode IMPORT also lifts READONLY. If it is refused, the deletion may work all the same.
  if (const TaskResult<> begun = begin_import(key.first); !begun) {
    if (begun.error().is_retriable()) return begun;
    importing_.erase(key.first);
  }
  const auto response = target_.send("DELETE", version_path(key));
  if (!response && response.error().is_retriable()) return std::unexpected(response.error());
  if (!response || (!response->ok() && response->status != 404))
    deletions_[key] = {AttemptOutcome::refused, hash, response ? target_.describe(*response) : response.error().text};
  return {};
}

}  // namespace highwater::connect::offset_mirror
