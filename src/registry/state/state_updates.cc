// How records change the State.
#include <fmt/core.h>

#include <algorithm>
#include <memory>

#include "common/foundation/crypto/base64.h"
#include "registry/state/contract.h"
#include "registry/state/state.h"

namespace highwater::registry {
namespace {

// Of the map and index nodes.
constexpr std::size_t schema_overhead = 400;
constexpr std::size_t version_overhead = 250;
constexpr std::size_t setting_overhead = 250;

std::optional<int> int32_of(const Json& value) {
  const auto number = value.as_int();
  if (!number || *number < 0 || *number > INT32_MAX) return std::nullopt;
  return static_cast<int>(*number);
}

bool is_known_mode(const Json& mode) { return mode.is_null() || std::ranges::count(known_modes, mode.text()) > 0; }

Json config_of(const Json& value) {
  Json config = Json::object();
  for (const auto& [key, setting] : value.members()) {
    if (setting.is_null() || key == "subject" || key == "offset" || key == "ts") continue;
    config.add(key, key.ends_with("RuleSet") ? read_rule_set(setting).value_or(Json()) : setting);
  }
  return config;
}

VersionKey target_of(const serde::SchemaReference& reference, std::string_view referrer) {
  return {qualify(reference.subject, context_of(referrer)), reference.version};
}

// Confluent's registry records the digest as md5 if it encrypts the metadata.
std::optional<Guid> recorded_guid(const Json& value) {
  if (const auto guid = parse_guid(value["guid"].text())) return guid;
  const std::string digest = crypto::decode_base64(value["md5"].text()).value_or("");
  Guid guid;
  if (digest.size() != guid.size()) return std::nullopt;
  std::ranges::copy(digest, guid.begin());
  return guid;
}

bool reads_records_alike(const Schema& one, const Schema& other) {
  return one.format == other.format && one.text == other.text && one.references == other.references;
}

}  // namespace

Result<void> State::apply(std::string_view key_text, std::optional<std::string_view> value_text,
                          std::int64_t timestamp) {
  const auto key = Json::parse(key_text);
  if (!key || !(*key)["keytype"].is_string()) return failure("its key is not a JSON object with a keytype");
  const auto value = value_text ? Json::parse(*value_text) : Json();
  if (!value || (value_text && !value->is_object())) return failure("its value is not a JSON object");
  const std::string& type = (*key)["keytype"].text();
  const std::string scope = qualify((*key)["subject"].text());
  if (type == "SCHEMA") {
    const auto number = int32_of((*key)["version"]);
    if (!number) return failure("its key has no version");
    note_spelling(schema_key({scope, *number}), key_text, *value);
    if (value_text) return apply_schema({scope, *number}, *value, timestamp);
    duplicates_.erase({scope, *number});
    remove_version({scope, *number});
  } else if (type == "ASSOC") {
    return apply_association(AssociationKey::read(*key), key_text, *value);
  } else if (type == "CONFIG") {
    note_spelling(scope_key(type, scope), key_text, *value);
    apply_config(scope, *value);
  } else if (type == "MODE") {
    if (value_text && !is_known_mode((*value)["mode"])) return failure("its value has no known mode");
    note_spelling(scope_key(type, scope), key_text, *value);
    apply_mode(scope, (*value)["mode"]);
  } else if (type == "CONTEXT") {
    const std::string name = context_named((*key)["context"].text());
    note_spelling(context_key(name), key_text, *value);
    declared_contexts_.erase(name);
    if (value_text) declared_contexts_.insert(name);
  } else if (type == "DELETE_SUBJECT") {
    apply_delete_subject(scope, (*value)["version"].as_int().value_or(-1));
  } else if (type == "CLEAR_SUBJECT" && value_text) {
    apply_clear_subject(scope);
  } else if (type == "NOOP" && SubjectName::parse(scope).name == max_id_subject) {
    Id& max_id = contexts_[std::string(context_of(scope))].max_id;
    max_id = std::max(max_id, int32_of((*value)["maxId"]).value_or(0));
  } else if (type != "NOOP" && type != "CLEAR_SUBJECT") {
    return failure("its keytype is unknown");
  }
  return {};
}

void State::note_spelling(const std::string& key, std::string_view spelling, const Json& value) {
  if (spelling == key) return;
  auto& spellings = other_spellings_[key];
  spellings.emplace(spelling);
  if (value.is_null()) spellings.erase(std::string(spelling));
  if (spellings.empty()) other_spellings_.erase(key);
}

void State::append_tombstones(const std::string& key, std::vector<Record>& out) const {
  if (const auto found = other_spellings_.find(key); found != other_spellings_.end())
    for (const std::string& spelling : found->second) out.push_back({spelling, std::nullopt});
  out.push_back({key, std::nullopt});
}

void State::append_duplicate_tombstones(std::string_view context, Id id, std::vector<Record>& out) const {
  for (const auto& [key, taken] : duplicates_)
    if (taken == id && context_of(key.subject) == context && !versions(key.subject).contains(key.version))
      append_tombstones(schema_key(key), out);
}

void State::set_decrypt(Decrypt decrypt) {
  decrypt_ = std::move(decrypt);
  if (encrypted_count_ == 0) return;
  std::map<SchemaPtr, SchemaPtr> replacements;
  for (auto& [subject, versions] : subjects_) {
    for (auto& [number, version] : versions) {
      if (!version.schema->is_encrypted()) continue;
      SchemaPtr& replacement = replacements[version.schema];
      if (!replacement)
        replacement = StoredSchema::create(version.schema->as_recorded(), version.schema->guid, decrypt_);
      if (schema(context_of(subject), version.id) == version.schema) {
        Context& context = contexts_.find(context_of(subject))->second;
        unindex_schema(context, version.id);
        index_schema(context, version.id, replacement);
      }
      version.schema = replacement;
      if (!replacement->is_encrypted()) --encrypted_count_;
    }
  }
}

Result<void> State::apply_schema(const VersionKey& key, const Json& value, std::int64_t timestamp) {
  const auto id = int32_of(value["id"]);
  if (!id) return failure("its value has no id");
  Context& context = contexts_[std::string(context_of(key.subject))];
  auto content =
      value["schema"].is_null() ? refuse(Code::invalid_schema, "its value has no schema") : Schema::read(value);
  // Records may carry the id even if the rest is malformed. But a stray record must not use up the ids.
  if (content || *id <= INT32_MAX / 2) context.max_id = std::max(context.max_id, *id);
  if (!content) return failure(content.error().message);
  // As in Confluent's registry, the first schema keeps an id, even if it is soft-deleted: records were written with it.
  if (const SchemaPtr first = schema(context_of(key.subject), *id); first && !reads_records_alike(*first, *content)) {
    duplicates_[key] = *id;
    return failure(fmt::format("version {} of subject '{}' has the id {}, which belongs to another schema", key.version,
                               key.subject, *id));
  }
  duplicates_.erase(key);
  remove_version(key);
  const SchemaPtr known = schema(context_of(key.subject), *id);
  SchemaPtr stored = StoredSchema::create(std::move(*content), recorded_guid(value), decrypt_);
  if (!known) {
    index_schema(context, *id, stored);
  } else if (known->metadata == stored->metadata && known->rule_set == stored->rule_set) {
    stored = known;
  }
  add_version(key, {std::move(stored), timestamp, *id, value["deleted"] == true});
  return {};
}

Result<void> State::apply_association(const AssociationKey& key, std::string_view spelling, const Json& value) {
  Association association = Association::read(value);
  if (!value.is_null() && (association.key != key || key.subject.empty() || key.resource_name.empty()))
    return failure("its key and its value do not name the same resource and subject");
  note_spelling(association_key(key), spelling, value);
  if (const auto old = associations_.extract(key); !old.empty()) bytes_ -= old.mapped().bytes();
  if (value.is_null()) return {};
  bytes_ += association.bytes();
  associations_.emplace(key, std::move(association));
  return {};
}

void State::apply_config(const std::string& scope, const Json& value) {
  const auto size_of = [&](const Json& config) { return scope.size() + config.dump().size() + setting_overhead; };
  if (const auto old = configs_.extract(scope); !old.empty()) bytes_ -= size_of(old.mapped());
  if (!value.is_null()) bytes_ += size_of(configs_[scope] = config_of(value));
}

void State::apply_mode(const std::string& scope, const Json& mode) {
  if (modes_.erase(scope) > 0) bytes_ -= scope.size() + setting_overhead;
  if (!mode.is_string()) return;
  modes_[scope] = mode.text();
  bytes_ += scope.size() + setting_overhead;
}

void State::apply_delete_subject(std::string_view subject, std::int64_t last) {
  const auto found = subjects_.find(subject);
  if (found == subjects_.end()) return;
  for (auto& [number, version] : found->second) version.is_deleted = version.is_deleted || number <= last;
}

void State::apply_clear_subject(std::string_view scope) {
  const bool is_context = SubjectName::parse(scope).name.empty();
  std::vector<VersionKey> cleared;
  for (const std::string& subject : subjects_with_prefix(scope, Show::all))
    for (const auto& [number, version] : versions(subject))
      if (version.is_deleted && (is_context || subject == scope)) cleared.push_back({subject, number});
  for (const VersionKey& key : cleared) remove_version(key);
}

void State::index_schema(Context& context, Id id, const SchemaPtr& schema) {
  context.schemas.emplace(id, schema);
  if (!schema->is_encrypted()) context.by_hash.emplace(schema->hash(), id);
  context.by_guid.emplace(schema->guid, id);
  for (const Guid& guid : schema->other_guids) context.by_guid.emplace(guid, id);
  bytes_ += schema->bytes() + schema->encrypted_metadata.size() + schema_overhead;
}

void State::unindex_schema(Context& context, Id id) {
  const auto node = context.schemas.extract(id);
  if (node.empty()) return;
  context.by_hash.erase({node.mapped()->hash(), id});
  context.by_guid.erase({node.mapped()->guid, id});
  for (const Guid& guid : node.mapped()->other_guids) context.by_guid.erase({guid, id});
  bytes_ -= node.mapped()->bytes() + node.mapped()->encrypted_metadata.size() + schema_overhead;
}

void State::add_version(const VersionKey& key, Version version) {
  auto& [subject, versions] = *subjects_.try_emplace(key.subject).first;
  contexts_.find(context_of(subject))->second.uses.emplace(version.id, subject, key.version);
  for (const auto& reference : version.schema->references) referrers_[target_of(reference, subject)].insert(key);
  if (version.schema->is_encrypted()) ++encrypted_count_;
  versions.emplace(key.version, std::move(version));
  ++version_count_;
  bytes_ += subject.size() + version_overhead;
}

void State::remove_version(const VersionKey& key) {
  const auto subject = subjects_.find(key.subject);
  if (subject == subjects_.end()) return;
  const auto node = subject->second.extract(key.version);
  if (node.empty()) return;
  const Version& version = node.mapped();
  for (const auto& reference : version.schema->references) {
    const VersionKey target = target_of(reference, key.subject);
    referrers_[target].erase(key);
    if (referrers_[target].empty()) referrers_.erase(target);
  }
  Context& context = contexts_.find(context_of(key.subject))->second;
  context.uses.erase({version.id, key.subject, key.version});
  if (uses(context_of(key.subject), version.id, Show::all, 1).empty()) unindex_schema(context, version.id);
  if (subject->second.empty()) subjects_.erase(subject);
  if (version.schema->is_encrypted()) --encrypted_count_;
  --version_count_;
  bytes_ -= key.subject.size() + version_overhead;
}

}  // namespace highwater::registry
