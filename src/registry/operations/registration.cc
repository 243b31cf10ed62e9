#include "registry/operations/registration.h"

#include <fmt/format.h>

#include <algorithm>
#include <memory>
#include <ranges>

#include "common/foundation/base/try.h"
#include "common/foundation/base/whole_number.h"
#include "registry/operations/configuration.h"
#include "registry/operations/evolution.h"
#include "registry/state/contract.h"
#include "serde/avro/schema.h"
#include "serde/protobuf/syntax.h"

namespace highwater::registry {
namespace {

constexpr std::string_view version_property = "confluent:version";

std::string without_version_property(const std::string& metadata) {
  if (!metadata.contains(version_property)) return metadata;
  Json document = contract_document(metadata);
  if (Json* properties = document.find("properties")) properties->erase(version_property);
  document = merge_metadata(document, {});
  return document.size() == 0 ? "" : document.dump();
}

std::string with_version_property(const Json& metadata, int number) {
  const Json stamp = Json::object({{"properties", Json::object({{std::string(version_property), number}})}});
  return contract_text(merge_metadata(metadata, stamp));
}

bool has_same_contract(const StoredSchema& stored, const Schema& wanted) {
  if (stored.rule_set != wanted.rule_set) return false;
  if (stored.metadata == wanted.metadata || without_version_property(stored.metadata) == wanted.metadata) return true;
  // The digest covers the values that could not be decrypted.
  return stored.is_encrypted() &&
         Schema{stored.format, stored.text, stored.references, wanted.metadata, stored.rule_set}.digest() ==
             stored.guid;
}

// Earlier releases did not indent the blank lines of a Protobuf file.
bool has_same_spelling(std::string_view one, std::string_view other) {
  const auto is_visible = [](char letter) { return letter != ' '; };
  return std::ranges::equal(one | std::views::filter(is_visible), other | std::views::filter(is_visible));
}

// Registries differ in details, but print JSON without blanks, and a Protobuf file with a last line break.
bool may_be_printed_by_registry(const Schema& schema) {
  if (schema.format == serde::Format::protobuf) return schema.text.ends_with("}\n") || schema.text.ends_with(";\n");
  const auto document = Json::parse(schema.text);
  return document && document->dump().size() == schema.text.size();
}

// The rule set of a request to POST .../tags. Without one, the new version inherits.
Outcome<Json> requested_rules(const Json& body, const Schema& latest) {
  if (body["rulesToMerge"].is_null() && body["rulesToRemove"].is_null()) return read_rule_set(body["ruleSet"]);
  if (!body["ruleSet"].is_null())
    return refuse(Code::invalid_rule_set, "ruleSet cannot be combined with rulesToMerge or rulesToRemove");
  if (!body["rulesToRemove"].is_null() && !body["rulesToRemove"].is_array())
    return refuse(Code::invalid_rule_set, "rulesToRemove must be a list of names");
  HW_ASSIGN(const Json added, read_rule_set(body["rulesToMerge"]));
  return without_rules(merge_rule_sets(contract_document(latest.rule_set), added), body["rulesToRemove"]);
}

// One request against one state.
class Registration {
 public:
  Registration(const State& state, const SchemaRequest& request)
      : state_(state),
        request_(request),
        subject_(request.subject),
        context_(context_of(subject_)),
        versions_(state.versions(subject_)),
        latest_(latest_of(versions_, Show::live)),
        config_(state.effective_config(subject_)) {}

  Outcome<void> parse() {
    Schema schema = request_.schema;
    if (schema.text.empty() && latest_ != nullptr && !(schema.metadata.empty() && schema.rule_set.empty())) {
      const Schema& previous = *latest_->second.schema;  // the request changes only metadata or rules
      schema = {previous.format, previous.text, previous.references, schema.metadata, schema.rule_set};
    }
    const bool is_importing = state_.is_importing(subject_);
    Form form = request_.form.value_or(config_["normalize"] == true ? Form::normalized : Form::canonical);
    if (is_importing) form = Form::canonical;
    HW_ASSIGN(const TagChanges changes, tag_changes());
    if (!changes.empty()) {
      HW_ASSIGN(const Candidate untagged, prepare_candidate(state_, context_, schema, Form::canonical));
      if (untagged.defect && !untagged.parsed) return std::unexpected(*untagged.defect);
      HW_ASSIGN(schema.text, change_tags(untagged.schema, changes));
    }
    // An imported schema keeps its text, and so its GUID, which records may carry.
    const bool keeps_text = is_importing && may_be_printed_by_registry(schema);
    std::string given = keeps_text ? schema.text : "";
    HW_ASSIGN(candidate_, prepare_candidate(state_, context_, std::move(schema), form));
    if (keeps_text) candidate_.schema.text = std::move(given);
    return {};
  }

  const Candidate& candidate() const { return candidate_; }

  // A serialized Protobuf file is answered with one. Confluent's Python client caches the response, and its
  // deserializer cannot read text.
  std::string_view response_format() const {
    const bool is_serialized = request_.schema.format == serde::Format::protobuf && !request_.schema.text.empty() &&
                               serde::protobuf::is_serialized(request_.schema.text);
    return request_.format.empty() && is_serialized && candidate_.parsed ? "serialized"
                                                                         : std::string_view(request_.format);
  }

  // A version with the candidate's content. The contract as it is goes before the one that it would inherit, then the
  // same spelling before another, then the newest.
  const NumberedVersion* find(Show show) const {
    if (latest_of(versions_, show) == nullptr) return nullptr;
    const ContentMatcher matcher(state_, context_, candidate_);
    const Schema inherited = inherited_contract();
    const NumberedVersion* best = nullptr;
    int best_rank = 0;
    for (auto entry = versions_.rbegin(); entry != versions_.rend(); ++entry) {
      const Version& stored = entry->second;
      if (!stored.is_in(show) || (names_version() && entry->first != request_.version) ||
          (request_.id && stored.id != request_.id) || !matcher.matches(*stored.schema))
        continue;
      // To remove a tag must change the latest version, even if an older one never had the tag.
      if (!request_.tag_changes.empty() && !names_version() && &*entry != latest_) continue;
      const bool is_as_given = has_same_contract(*stored.schema, candidate_.schema);
      if (!is_as_given && !has_same_contract(*stored.schema, inherited)) continue;
      const bool is_spelled_alike = has_same_spelling(stored.schema->text, candidate_.schema.text);
      if (is_as_given && is_spelled_alike) return &*entry;
      if (const int rank = is_as_given ? 3 : is_spelled_alike ? 2 : 1; rank > best_rank) {
        best = &*entry;
        best_rank = rank;
      }
    }
    return best;
  }

  // What a new schema must pass, but a stored one need not.
  Outcome<void> validate() const {
    if (candidate_.defect && !tolerates_defect()) return std::unexpected(*candidate_.defect);
    if (state_.is_importing(subject_)) return {};
    for (const auto& reference : candidate_.schema.references)
      if (!state_.version(qualify(reference.subject, context_), reference.version, Show::live))
        return refuse(Code::invalid_schema,
                      fmt::format("Invalid schema: reference '{}' names a deleted version", reference.name));
    const bool checks_defaults = config_["validateNewSchemas"].as_bool().value_or(
        state_.defaults().validates_avro_defaults || candidate_.form == Form::normalized);
    if (candidate_.schema.format != serde::Format::avro || !checks_defaults) return {};
    const auto valid = static_cast<const serde::avro::AvroSchema&>(*candidate_.parsed).validate_defaults();
    if (!valid) return refuse(Code::invalid_schema, fmt::format("Invalid schema: {}", valid.error().text));
    return {};
  }

  std::vector<std::string> problems(const NumberedVersion* against) {
    inherit_contract();
    return evolution_problems(state_, subject_, candidate_, against);
  }

  Outcome<Change> add() {
    HW_TRY(validate());
    if (const auto writable = check_writable(state_, subject_); !writable) return std::unexpected(writable.error());
    if (const auto fits = check_capacity(state_, candidate_.schema.bytes()); !fits)
      return std::unexpected(fits.error());
    const int last = versions_.empty() ? 0 : versions_.rbegin()->first;
    if (last == INT32_MAX && !names_version())
      return refuse(Code::not_permitted, fmt::format("Subject {} has no version numbers left", subject_));
    const int number = names_version() ? *request_.version : last + 1;
    const auto id = state_.is_importing(subject_) ? admit_import(number) : admit(number, last);
    if (!id) return std::unexpected(id.error());
    return change_for(number, *id);
  }

 private:
  bool names_version() const { return request_.version && request_.version != serde::latest_version; }

  Outcome<TagChanges> tag_changes() const {
    TagChanges changes = request_.tag_changes;
    if (!request_.propagates_tags || latest_ == nullptr) return changes;
    HW_ASSIGN(const auto inherited, tagged_entities(*latest_->second.schema));
    changes.added.insert(changes.added.begin(), inherited.begin(), inherited.end());
    return changes;
  }

  // Confluent's registry takes Protobuf files that do not link. They can be imported, registered under further subjects
  // and evolved, but no subject begins with a new one.
  bool tolerates_defect() const {
    if (state_.is_importing(subject_)) return candidate_.is_unlinked;
    return candidate_.parsed && (state_.id_of(context_, candidate_.schema) ||
                                 (latest_ != nullptr && !parse_schema(state_, context_, *latest_->second.schema)));
  }

  // Only metadata and rule_set are set.
  Schema inherited_contract() const {
    const Schema& given = candidate_.schema;
    const Schema& previous = latest_ != nullptr ? *latest_->second.schema : given;
    const Json metadata =
        contract_document(given.metadata.empty() ? without_version_property(previous.metadata) : given.metadata);
    const Json rules = contract_document(given.rule_set.empty() ? previous.rule_set : given.rule_set);
    return {.metadata = contract_text(
                merge_metadata(merge_metadata(config_["defaultMetadata"], metadata), config_["overrideMetadata"])),
            .rule_set = contract_text(
                merge_rule_sets(merge_rule_sets(config_["defaultRuleSet"], rules), config_["overrideRuleSet"]))};
  }

  void inherit_contract() {
    Schema inherited = inherited_contract();
    candidate_.schema.metadata = std::move(inherited.metadata);
    candidate_.schema.rule_set = std::move(inherited.rule_set);
  }

  // A client that asks for a version number gets it in the metadata, and so an id of its own.
  Outcome<void> set_version_property(int number) {
    const Json metadata = contract_document(candidate_.schema.metadata);
    const std::string& given = metadata["properties"][version_property].text();
    if (!given.empty() && given != "0" && given != std::to_string(number)) return wrong_version();
    if (given.empty() && !request_.version && !(latest_ && latest_->second.schema->metadata.contains(version_property)))
      return {};
    candidate_.schema.metadata = with_version_property(metadata, number);
    return {};
  }

  static std::unexpected<Error> wrong_version() {
    return refuse(Code::invalid_schema, "Version is not one more than previous version");
  }

  // A soft-deleted version gets its id back in any spelling.
  std::optional<Id> known_id() const {
    if (const auto same = state_.id_of(context_, candidate_.schema)) return same;
    const NumberedVersion* deleted = find(Show::deleted);
    if (deleted == nullptr || deleted->second.schema->metadata != candidate_.schema.metadata) return std::nullopt;
    return deleted->second.id;
  }

  std::unexpected<Error> incompatible(const std::vector<std::string>& found) const {
    const std::string& level = config_["compatibilityLevel"].text();
    const std::string text = fmt::format(
        "Schema being registered is incompatible with an earlier schema for subject \"{}\" at level {}, details: [{}]",
        subject_, level, fmt::join(found, "; "));
    const std::string place = request_.is_changed_table ? place_of_level(state_, subject_) : "";
    if (place.empty()) return refuse(Code::incompatible, text);
    return refuse(
        Code::level_is_chosen,
        fmt::format("The level {} was set {}, so it also applies to a changed table. {}", level, place, text));
  }

  Outcome<Id> admit(int number, int last) {
    if (request_.id) return refuse(Code::not_permitted, fmt::format("Subject {} is not in import mode", subject_));
    if (number - 1 != last) return wrong_version();
    if (candidate_.schema.metadata.empty() && latest_ != nullptr && latest_->second.schema->is_encrypted())
      return refuse(Code::not_permitted,
                    "The new version would inherit sensitive metadata that cannot be decrypted: send its metadata, or "
                    "set the registry's metadata.encoder.secret");
    if (const auto found = problems(nullptr);
        !found.empty() && !(request_.is_changed_table && may_follow_table(state_, subject_, candidate_)))
      return incompatible(found);
    if (const auto set = set_version_property(number); !set) return std::unexpected(set.error());
    if (const auto known = known_id()) return *known;
    if (state_.max_id(context_) == INT32_MAX) return refuse(Code::not_permitted, "The context has no schema ids left");
    return state_.max_id(context_) + 1;
  }

  Outcome<Id> admit_import(int number) {
    if (!request_.id)
      return refuse(Code::not_permitted, fmt::format("Subject {} is in {} mode, so the request needs an id", subject_,
                                                     state_.effective_mode(subject_)));
    if (const SchemaPtr known = state_.schema(context_, *request_.id)) {
      if (!ContentMatcher(state_, context_, candidate_).matches(*known) ||
          !has_same_contract(*known, candidate_.schema))
        return refuse(Code::not_permitted,
                      fmt::format("Overwrite new schema with id {} is not permitted.", *request_.id));
      candidate_.schema = *known;
    }
    if (const auto taken = versions_.find(number); taken != versions_.end() && taken->second.id != request_.id)
      return refuse(Code::id_mismatch,
                    fmt::format("Version {} of subject {} has id {}, not {}. Delete it permanently to replace it.",
                                number, subject_, taken->second.id, *request_.id));
    return *request_.id;
  }

  Outcome<Change> change_for(int number, Id id) const {
    SchemaPtr stored = state_.schema(context_, id);
    if (!stored) stored = StoredSchema::create(candidate_.schema, std::nullopt, {});
    auto response = describe_version(state_, subject_, {number, {.schema = stored, .id = id}}, response_format());
    if (!response) return std::unexpected(response.error());
    Change change{.response = std::move(*response)};
    if (context_ != default_context && !state_.has_context_record(context_))
      change.records.push_back(context_record(context_));
    state_.append_duplicate_tombstones(context_, id, change.records);
    change.records.push_back(
        schema_record({subject_, number}, id, stored->as_recorded(), stored->guid, Liveness::live));
    // As in Confluent's registry, the new version replaces soft-deleted ones of the same schema.
    for (const auto& [older, entry] : versions_)
      if (entry.is_deleted && entry.id == id && older < number &&
          state_.referrers({subject_, older}, Show::all).empty())
        state_.append_tombstones(schema_key({subject_, older}), change.records);
    return change;
  }

  const State& state_;
  const SchemaRequest& request_;
  const std::string& subject_;
  std::string_view context_;
  const Versions& versions_;
  const NumberedVersion* latest_;
  Json config_;
  Candidate candidate_;
};

}  // namespace

Outcome<SchemaRequest> SchemaRequest::read(std::string subject, const Json& body) {
  auto schema = Schema::read(body);
  if (!schema) return std::unexpected(schema.error());
  if (contract_document(schema->metadata)["properties"].contains(encrypted_property))
    return refuse(Code::invalid_schema, fmt::format("The metadata property {} is reserved", encrypted_property));
  SchemaRequest request{.subject = std::move(subject), .schema = std::move(*schema)};
  HW_ASSIGN(request.tag_changes, TagChanges::read(body["schemaTagsToAdd"], body["schemaTagsToRemove"]));
  request.propagates_tags = body["propagateSchemaTags"] == true;
  // Clients send -1 and 0 for "none".
  const auto id = body["id"].is_null() ? -1 : whole_number<Id>(body["id"].text());
  const auto number = body["version"].is_null() ? 0 : whole_number<int>(body["version"].text());
  if (!id) return refuse(Code::invalid_schema, "The id must be a 32-bit integer");
  if (!number || *number < -1) return refuse(Code::invalid_version, "The version must be a positive 32-bit integer");
  if (*id > 0) request.id = id;
  if (*number != 0) request.version = number;
  // As in Confluent's registry, a change of tags gets the property confluent:version.
  if (!request.version && !request.tag_changes.empty()) request.version = serde::latest_version;
  return request;
}

Outcome<Change> register_schema(const State& state, const SchemaRequest& request) {
  if (const auto valid = check_subject_name(request.subject); !valid) return std::unexpected(valid.error());
  Registration registration(state, request);
  if (const auto parsed = registration.parse(); !parsed) return std::unexpected(parsed.error());
  const NumberedVersion* existing = registration.find(Show::live);
  if (existing == nullptr) return registration.add();
  auto response = describe_version(state, request.subject, *existing, registration.response_format());
  if (!response) return std::unexpected(response.error());
  response->erase("ts");  // so that a repeated request gets the same response
  return Change{.response = std::move(*response)};
}

Outcome<Change> register_tagged(const State& state, const VersionKey& key, const Json& body) {
  HW_ASSIGN(const NumberedVersion* base, state.version(key.subject, key.version, Show::live));
  const StoredSchema& schema = *base->second.schema;
  const Versions& versions = state.versions(key.subject);
  const NumberedVersion& latest = *latest_of(versions, Show::live);
  if (schema.is_encrypted() && body["metadata"].is_null())
    return refuse(Code::not_permitted, "The version has sensitive metadata that cannot be decrypted");
  HW_ASSIGN(SchemaRequest request, SchemaRequest::read(key.subject, Json::object({{"metadata", body["metadata"]},
                                                                                  {"version", body["newVersion"]}})));
  HW_ASSIGN(request.tag_changes, TagChanges::read(body["tagsToAdd"], body["tagsToRemove"]));
  HW_ASSIGN(const Json rules, requested_rules(body, *latest.second.schema));
  const Json metadata = contract_document(body["metadata"].is_null() ? schema.metadata : request.schema.metadata);
  const auto set_version = [&](int number) {
    request.version = number;
    request.schema = {schema.format, schema.text, schema.references, with_version_property(metadata, number),
                      contract_text(rules)};
  };
  if (const int requested = request.version.value_or(0); requested > 0) {
    set_version(requested);
    return register_schema(state, request);
  }
  set_version(latest.first);  // a repeated request finds its result
  const int last = versions.rbegin()->first;
  if (!look_up_schema(state, request, Show::live)) set_version(last == INT32_MAX ? last : last + 1);
  return register_schema(state, request);
}

Outcome<Json> look_up_schema(const State& state, const SchemaRequest& request, Show show) {
  if (latest_of(state.versions(request.subject), show) == nullptr) return subject_not_found(request.subject);
  Registration registration(state, request);
  if (const auto parsed = registration.parse(); !parsed) return std::unexpected(parsed.error());
  const NumberedVersion* found = registration.find(show);
  if (found == nullptr) return std::unexpected(registration.candidate().defect.value_or(schema_not_found().error()));
  return describe_version(state, request.subject, *found, registration.response_format());
}

Outcome<std::vector<std::string>> test_schema(const State& state, const SchemaRequest& request,
                                              std::optional<int> version) {
  const NumberedVersion* against = nullptr;
  if (version) {
    against = state.version(request.subject, *version, Show::live).value_or(nullptr);
    if (against == nullptr && *version != serde::latest_version)
      return refuse(Code::version_not_found, fmt::format("Version {} not found.", *version));
  }
  Registration registration(state, request);
  if (const auto parsed = registration.parse(); !parsed) return std::unexpected(parsed.error());
  if (registration.find(Show::live) == nullptr) HW_TRY(registration.validate());
  if (!registration.candidate().parsed) return std::vector<std::string>();
  return registration.problems(against);
}

Outcome<Json> describe_version(const State& state, std::string_view subject, const NumberedVersion& entry,
                               std::string_view format) {
  const auto& [number, stored] = entry;
  Json object = Json::object(
      {{"subject", subject}, {"version", number}, {"id", stored.id}, {"guid", guid_text(stored.schema->guid)}});
  stored.schema->write(object);
  if (!format.empty()) {
    auto text = formatted_text(state, context_of(subject), *stored.schema, format);
    if (!text) return std::unexpected(text.error());
    object.set("schema", std::move(*text));
  }
  if (stored.timestamp > 0) object.add("ts", stored.timestamp);
  object.add("deleted", stored.is_deleted);
  return object;
}

}  // namespace highwater::registry
