// Subjects, their versions and the registry's configs.
#include <fmt/format.h>
#include <highwater/serde/parsed_schema.h>
#include <highwater/serde/registry.h>

#include <algorithm>

#include "apply/cluster/export.h"
#include "apply/cluster/plan.h"
#include "apply/cluster/subjects.h"
#include "common/foundation/base/try.h"
#include "common/http/url.h"
#include "registry/compatibility/compatibility.h"

namespace highwater::declared {
namespace {

constexpr int max_reference_depth = 200;
// One request costs about as much as listing that many versions, so a small scope asks for its own subjects.
constexpr std::size_t listed_versions_per_request = 20;

std::string config_path(const std::string& subject) {
  return subject.empty() ? "/config" : "/config/" + http::escape(subject);
}

// In the form of a PUT.
Result<Json> read_config(const Service& registry, const std::string& subject) {
  HW_ASSIGN(const std::optional<Json> found, registry.find("GET", config_path(subject)));
  Json config = Json::object();
  for (const auto& [key, value] : found ? found->members() : std::span<const Json::Member>())
    if (!value.is_null()) config.add(key == "compatibilityLevel" ? "compatibility" : key, value);
  return config;
}

// A registry reports it as the level of a subject whose config has only other keys.
Result<std::string> inherited_level(const Service& registry, const std::string& subject) {
  const std::string context = subject.starts_with(":.") ? subject.substr(0, subject.find(':', 1) + 1) : "";
  HW_ASSIGN(const Json config, registry.call("GET", config_path(context) + "?defaultToGlobal=true"));
  return config["compatibilityLevel"].text();
}

SchemaVersion parse_version(const Json& json) {
  SchemaVersion version{.text = json["schema"].text(), .metadata = json["metadata"], .rule_set = json["ruleSet"]};
  if (json["schemaType"].is_string()) version.type = json["schemaType"].text();
  for (const Json& reference : json["references"].items())
    version.references.push_back({reference["name"].text(), reference["subject"].text(),
                                  static_cast<std::int32_t>(reference["version"].as_int().value_or(0))});
  return version;
}

Result<std::optional<SchemaVersion>> read_version(const Service& registry, const std::string& subject,
                                                  std::int64_t number) {
  HW_ASSIGN(const std::optional<Json> found,
            registry.find("GET", fmt::format("{}/versions/{}", subject_path(subject), number)));
  return found.transform(parse_version);
}

// Calls `visit` for the values of the properties that a metadata object names as sensitive, anywhere in `json`.
void for_sensitive(Json& json, const std::function<void(const std::string& name, Json& value)>& visit) {
  if (Json* const properties = json.find("properties"))
    for (const Json& name : json["sensitive"].items())
      if (Json* const value = properties->find(name.text())) visit(name.text(), *value);
  for (Json::Member& member : json.members()) for_sensitive(member.value, visit);
}

Json without_secrets(Json json, const std::string& owner) {
  for_sensitive(json, [&](const std::string& name, Json& value) { value = secret_reference(owner + "/" + name); });
  return json;
}

// A version of the file, or one of the registry that the file refers to or must be compatible with.
struct Known {
  std::string alias;                        // its subject in the local registry, which parses
  serde::ParsedSchemaPtr schema = {};       // null after an error
  std::optional<std::int64_t> number = {};  // in the registry, once it is there
};
using KnownPtr = std::shared_ptr<Known>;

Json request_body(const SchemaVersion& version, const std::vector<KnownPtr>& references) {
  Json body = Json::object({{"schemaType", version.type}, {"schema", version.text}, {"references", Json::array()}});
  for (std::size_t index = 0; index < references.size(); ++index)
    body.find("references")
        ->push(Json::object({{"name", version.references[index].name},
                             {"subject", version.references[index].subject},
                             {"version", references[index]->number.value_or(0)}}));
  if (!version.metadata.is_null()) body.add("metadata", version.metadata);
  if (!version.rule_set.is_null()) body.add("ruleSet", version.rule_set);
  return body;
}

// With `is_unchecked`, the subject's level is NONE for this one request.
Result<void> register_version(const Service& registry, const std::string& subject, const Json& body, bool is_unchecked,
                              Known& known) {
  HW_ASSIGN(const Json config, read_config(registry, subject));
  if (is_unchecked) HW_TRY(registry.change("PUT", config_path(subject), Json::object({{"compatibility", "NONE"}})));
  const Result<void> registered = registry.change("POST", subject_path(subject) + "/versions", body);
  if (is_unchecked) {
    HW_TRY(registry.change("DELETE", config_path(subject)));
    if (config.size() > 0) HW_TRY(registry.change("PUT", config_path(subject), config));
  }
  HW_TRY(registered);
  HW_ASSIGN(const Json found, registry.call("POST", subject_path(subject), body));
  known.number = found["version"].as_int();
  return {};
}

class SchemaPlanner {
 public:
  SchemaPlanner(Planner& planner, const Service& registry) : planner_(planner), registry_(registry) {}

  Result<void> plan() {
    const State& wanted = planner_.wanted;
    Result<Json> defaults = plan_config("", wanted.registry, wanted.sections.contains("registry"));
    // A team may lack the right to read them. The registry then checks the new versions alone.
    if (!defaults && is_denial(defaults.error()) && wanted.registry.members.size() == 0)
      defaults = Json::object({{"compatibility", "NONE"}});
    HW_ASSIGN(defaults_, std::move(defaults));
    for (const auto& [name, subject] : wanted.subjects) {
      HW_ASSIGN(configs_[name], plan_config(name, subject.config, true));
    }
    for (const auto& [name, subject] : wanted.subjects) {
      for (std::size_t index = 0; index < subject.versions.size(); ++index) HW_TRY(plan_version(name, index, 0));
      const History& history = histories_[name];
      if (!history.declared.empty() && !history.stored.empty() && history.declared.back()->number &&
          history.declared.back()->number != history.stored.back())
        planner_.findings.note(
            subject.place,
            fmt::format("the latest version of subject {} stays {}, which is not the last version listed in the file",
                        name, history.stored.back()));
    }
    for (const auto& [version, known] : stored_) planner_.effects.referenced_subjects.insert(version.first);
    return {};
  }

 private:
  struct History {
    std::vector<std::int64_t> stored;  // the registry's versions
    std::vector<KnownPtr> declared;    // as far as they are planned
    bool is_planning = false;
  };

  Json with_secrets(Json json, const Place& place) {
    for_sensitive(
        json, [&](const std::string&, Json& value) { value = planner_.require({value.text(), place}).value_or(""); });
    return json;
  }

  // Returns the config as it will be.
  Result<Json> plan_config(const std::string& subject, const RegistryConfig& wanted, bool is_declared) {
    HW_ASSIGN(Json config, read_config(registry_, subject));
    const std::string object = subject.empty() ? "the registry" : "subject " + subject;
    const Json members = with_secrets(wanted.members, wanted.place);
    std::vector<std::string> details;
    for (const auto& [key, value] : members.members()) {
      if (config[key] == value) continue;
      details.push_back(
          value.is_object()
              ? key
              : fmt::format("{}: {}{}", key, config.contains(key) ? config[key].text() + " -> " : "", value.text()));
      config.set(key, value);
    }
    const auto put = [&registry = registry_, subject](const Json& body) {
      return registry.change("PUT", config_path(subject), body);
    };
    if (!details.empty())
      planner_.changes.push_back({Change::Kind::update, object, details, wanted.place, std::bind_front(put, members)});
    // The registry's own config always shows the defaults of its file.
    std::vector<std::string> others;
    for (const auto& [key, value] : config.members())
      if (is_declared && !subject.empty() && !members.contains(key)) others.push_back(key);
    if (config.size() > 1 && std::ranges::count(others, "compatibility") > 0) {
      HW_ASSIGN(const std::string inherited, inherited_level(registry_, subject));
      if (config["compatibility"].text() == inherited) std::erase(others, "compatibility");
    }
    if (planner_.drops_keys(
            planner_.wanted.subjects.contains(subject) ? planner_.wanted.subjects.at(subject).place : "", object,
            others))
      planner_.remove(fmt::format("{} of {}", fmt::join(others, ", "), object),
                      [&registry = registry_, subject, members, put] {
                        const Result<void> removed = registry.change("DELETE", config_path(subject));
                        return removed && members.size() > 0 ? put(members) : removed;
                      });
    return config;
  }

  const std::string& setting(const std::string& subject, std::string_view key) {
    return (configs_[subject].contains(key) ? configs_[subject] : defaults_)[key].text();
  }

  KnownPtr parse(const SchemaVersion& version, const std::vector<KnownPtr>& references, const Place& place) {
    auto known = std::make_shared<Known>(std::to_string(++aliases_));
    serde::SchemaText text{serde::parse_format(version.type).value_or(serde::Format::avro), version.text};
    for (std::size_t index = 0; index < references.size(); ++index) {
      if (references[index]->schema == nullptr) return known;
      text.references.push_back({version.references[index].name, references[index]->alias, 1});
    }
    const auto parsed = local_->import(known->alias, text);
    if (parsed) known->schema = parsed->schema;
    if (!parsed && !place.empty()) planner_.findings.error(place, "the schema is not valid: " + parsed.error().text);
    return known;
  }

  Result<KnownPtr> stored_version(const std::string& subject, std::int64_t number, const Place& place, int depth) {
    if (const auto found = stored_.find({subject, number}); found != stored_.end()) return found->second;
    HW_ASSIGN(const auto version, read_version(registry_, subject, number));
    if (!version || depth > max_reference_depth)
      return unusable(place, fmt::format("subject {} has no version {}", subject, number));
    std::vector<KnownPtr> references;
    for (const SchemaReference& reference : version->references) {
      HW_ASSIGN(references.emplace_back(), stored_version(reference.subject, reference.version, place, depth + 1));
    }
    const KnownPtr known = parse(*version, references, "");
    known->number = number;
    return stored_[{subject, number}] = known;
  }

  KnownPtr unusable(const Place& place, std::string_view text) {
    planner_.findings.error(place, text);
    return std::make_shared<Known>();
  }

  // Plans the subject's versions up to this one, each after those that it refers to.
  Result<KnownPtr> plan_version(const std::string& subject, std::size_t index, int depth) {
    const std::vector<SchemaVersion>& versions = planner_.wanted.subjects.at(subject).versions;
    const auto [entry, is_new] = histories_.try_emplace(subject);
    History& history = entry->second;
    if (is_new) {
      HW_ASSIGN(history.stored, list_versions(registry_, subject));
    }
    if (index < history.declared.size()) return history.declared[index];
    if (history.is_planning || depth > max_reference_depth)
      return unusable(versions[index].place, "the references form a cycle, or have more than 200 levels");
    history.is_planning = true;
    while (history.declared.size() <= index) {
      HW_ASSIGN(KnownPtr known, plan_next(subject, versions[history.declared.size()], history, depth));
      history.declared.push_back(std::move(known));
    }
    history.is_planning = false;
    return history.declared[index];
  }

  Result<KnownPtr> plan_next(const std::string& subject, SchemaVersion version, const History& history, int depth) {
    std::vector<KnownPtr> references;
    for (const SchemaReference& reference : version.references) {
      const auto declared = planner_.wanted.subjects.find(reference.subject);
      const auto index = static_cast<std::size_t>(reference.version - 1);
      const bool is_declared = declared != planner_.wanted.subjects.end() && index < declared->second.versions.size();
      HW_ASSIGN(references.emplace_back(),
                is_declared ? plan_version(reference.subject, index, depth + 1)
                            : stored_version(reference.subject, reference.version, version.place, depth + 1));
    }
    version.metadata = with_secrets(version.metadata, version.place);
    std::optional<Json> found;
    if (!history.stored.empty() &&
        std::ranges::all_of(references, [](const KnownPtr& known) { return known->number.has_value(); }))
      found = registry_.find("POST", subject_path(subject), request_body(version, references)).value_or(std::nullopt);
    // The registry may hold a schema that is not valid here.
    const KnownPtr known = parse(version, references, found ? "" : version.place);
    if (found) {
      known->number = (*found)["version"].as_int();
      if (!history.declared.empty() && history.declared.back()->schema != nullptr && !history.declared.back()->number)
        planner_.findings.error(version.place,
                                "the registry has this version but not the one before it in the file, which would be "
                                "registered as the latest version: remove the earlier version from the file");
      return known;
    }
    HW_ASSIGN(const std::string conflict, find_conflict(subject, *known, history, version.place));
    // Nobody reads a subject that does not exist yet, and its history may come from a time with another level.
    const bool is_unchecked = !conflict.empty() && history.stored.empty();
    if (!conflict.empty() && !is_unchecked) planner_.findings.error(version.place, conflict);
    planner_.effects.new_schemas.insert(subject);
    planner_.changes.push_back(
        {Change::Kind::create, fmt::format("schema {} of subject {}", history.declared.size() + 1, subject),
         is_unchecked ? std::vector{"registered without a check: " + conflict} : std::vector<std::string>(),
         version.place, [&registry = registry_, subject, version, references, is_unchecked, known] {
           return register_version(registry, subject, request_body(version, references), is_unchecked, *known);
         }});
    return known;
  }

  // Empty if the registry will accept it after the earlier versions. Compatibility groups are left to the registry.
  Result<std::string> find_conflict(const std::string& subject, const Known& next, const History& history,
                                    const Place& place) {
    const std::string level = setting(subject, "compatibility");
    if (next.schema == nullptr || level == "NONE" || !setting(subject, "compatibilityGroup").empty()) return "";
    std::vector<KnownPtr> earlier;
    const bool checks_all = level.ends_with("_TRANSITIVE");
    for (const std::int64_t number : history.stored) {
      if (!checks_all && number != history.stored.back()) continue;
      HW_ASSIGN(earlier.emplace_back(), stored_version(subject, number, place, 0));
    }
    std::ranges::copy_if(history.declared, std::back_inserter(earlier),
                         [](const KnownPtr& known) { return !known->number; });
    const auto policy =
        setting(subject, "compatibilityPolicy") == "LENIENT" ? registry::Policy::lenient : registry::Policy::strict;
    for (const KnownPtr& old : earlier) {
      if (old->schema == nullptr || (!checks_all && old != earlier.back())) continue;
      registry::Incompatibilities found;
      if (!level.starts_with("FORWARD")) found = registry::incompatibilities(*next.schema, *old->schema, policy);
      if (found.empty() && !level.starts_with("BACKWARD"))
        found = registry::incompatibilities(*old->schema, *next.schema, policy);
      if (!found.empty())
        return fmt::format("the schema is not {} compatible with an earlier version: {}", level, found.front().text());
    }
    return "";
  }

  Planner& planner_;
  const Service& registry_;
  Json defaults_;
  std::map<std::string, Json> configs_;
  std::map<std::string, History> histories_;
  std::map<std::pair<std::string, std::int64_t>, KnownPtr> stored_;
  std::shared_ptr<serde::MemoryRegistry> local_ = serde::MemoryRegistry::create();
  std::size_t aliases_ = 0;
};

using VersionNumbers = std::map<std::string, std::vector<std::int64_t>>;

// Answers from the registry's listings where it can, and otherwise asks about the subject.
class SubjectReader {
 public:
  SubjectReader(const Service& registry, bool lists_versions)
      : registry_(registry), configured_(list_configured_subjects(registry)) {
    if (lists_versions) versions_ = read_all_versions(registry).value_or(SubjectVersions());
  }

  bool may_have_settings(const std::string& name) const { return !configured_ || configured_->contains(name); }

  const Result<Json>& config(const std::string& name) const { return configs_.at(name); }

  // To be called first for each subject.
  Result<std::vector<std::int64_t>> numbers(const std::string& name) {
    const Result<Json>& own = configs_[name] = may_have_settings(name) ? read_config(registry_, name) : Json::object();
    // Requests about an alias, also those of `apply`, reach the versions of its target.
    if (own && own->contains("alias")) versions_.erase(name);
    const auto found = versions_.find(name);
    if (found == versions_.end()) return list_versions(registry_, name);
    std::vector<std::int64_t> listed;
    for (const auto& [number, json] : found->second) listed.push_back(number);
    return listed;
  }

  Result<std::optional<SchemaVersion>> version(const std::string& name, std::int64_t number) const {
    const auto found = versions_.find(name);
    return found == versions_.end() ? read_version(registry_, name, number) : parse_version(found->second.at(number));
  }

 private:
  const Service& registry_;
  std::optional<std::set<std::string>> configured_;
  SubjectVersions versions_;
  std::map<std::string, Result<Json>> configs_;
};

// `numbers` has the exported subjects.
Result<Subject> read_subject(const SubjectReader& reader, const std::string& name, const VersionNumbers& numbers) {
  Subject subject;
  HW_ASSIGN(const Json config, Result<Json>(reader.config(name)));
  subject.config.members = without_secrets(config, name);
  for (const std::int64_t number : numbers.at(name)) {
    HW_ASSIGN(std::optional<SchemaVersion> version, reader.version(name, number));
    if (!version) return failure(fmt::format("Subject {} changed during the export: try again.", name));
    version->metadata = without_secrets(version->metadata, fmt::format("{}/{}", name, subject.versions.size() + 1));
    // Another registry numbers the versions without the gaps of deleted ones.
    for (SchemaReference& reference : version->references) {
      const auto target = numbers.find(reference.subject);
      if (target == numbers.end() || target->second.empty()) continue;
      const auto position = std::ranges::find(target->second, reference.version);
      if (position == target->second.end())
        return failure(fmt::format("Subject {} refers to version {} of {}, which is deleted.", name, reference.version,
                                   reference.subject));
      reference.version = static_cast<std::int32_t>(position - target->second.begin()) + 1;
    }
    subject.versions.push_back(std::move(*version));
  }
  return subject;
}

void add_mode(const Service& registry, const std::string& path, const std::string& object,
              std::vector<std::string>& modes) {
  const std::string mode = registry.find("GET", path).value_or(std::nullopt).value_or(Json())["mode"].text();
  if (!mode.empty() && mode != "READWRITE") modes.push_back(fmt::format("{} of {}", mode, object));
}

}  // namespace

Result<void> plan_schemas(Planner& planner) {
  const State& wanted = planner.wanted;
  if (wanted.subjects.empty() && wanted.registry.members.size() == 0 && !planner.prunes("schemas")) return {};
  if (!planner.targets.registry)
    return failure("The file declares schemas or Schema Registry settings: specify the registry with --registry URL.");
  return SchemaPlanner(planner, *planner.targets.registry).plan();
}

Result<void> export_schemas(Exporter& exporter) {
  const Service& registry = *exporter.targets.registry;
  State& state = exporter.state;
  if (state.scope.covers_cluster()) {
    const Result<Json> defaults = read_config(registry, "");
    if (!exporter.is_denied(defaults, "the registry's settings")) {
      HW_TRY(defaults);
      state.sections.insert("registry");
      state.registry.members = without_secrets(*defaults, "registry");
    }
  }
  auto names = list_subjects(registry);
  if (exporter.is_denied(names, "schemas")) return {};
  HW_TRY(names);
  state.sections.insert("schemas");
  const std::size_t others =
      std::erase_if(*names, [&](const std::string& name) { return !state.scope.covers_subject(name); });
  SubjectReader reader(registry, others <= listed_versions_per_request * names->size());
  VersionNumbers numbers;
  for (const std::string& name : *names) {
    auto versions = reader.numbers(name);
    if (!versions && !is_denial(versions.error())) return std::unexpected(versions.error());
    numbers[name] = std::move(versions).value_or(std::vector<std::int64_t>());
  }
  std::vector<std::string> denied;
  std::vector<std::string> modes;
  for (const auto& [name, versions] : numbers) {
    Result<Subject> subject = read_subject(reader, name, numbers);
    if (!subject && !is_denial(subject.error())) return std::unexpected(subject.error());
    if (!subject || versions.empty()) {
      denied.push_back(name);
      continue;
    }
    state.subjects[name] = std::move(*subject);
    if (reader.may_have_settings(name)) add_mode(registry, "/mode/" + http::escape(name), name, modes);
  }
  if (state.sections.contains("registry")) add_mode(registry, "/mode", "the registry", modes);
  exporter.leave_out("these subjects", "you may not read them", denied);
  exporter.leave_out("these modes", "files for `highwater apply` cannot declare them", modes);
  return {};
}

}  // namespace highwater::declared
