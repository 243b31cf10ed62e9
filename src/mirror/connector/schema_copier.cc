#include "mirror/connector/schema_copier.h"

#include <fmt/core.h>

#include <algorithm>
#include <functional>

#include "common/auth/bearer/bearer_login.h"
#include "common/foundation/base/try.h"
#include "common/http/url.h"
#include "mirror/clusters/clusters.h"

namespace highwater::connect::offset_mirror {
namespace {

using VersionMap = std::map<std::pair<std::string, std::int64_t>, Json>;

constexpr std::size_t page_size = 200;
constexpr std::size_t versions_max = 1'000'000;
constexpr int reference_depth_max = 100;
constexpr std::int64_t invalid_schema = 42201;

std::size_t hash_of(const Json& version) {
  return std::hash<std::string>()(version["id"].text() + " " + version["schema"].text());
}

// Returns whether it is new.
bool add_version(VersionMap& versions, Json version) {
  const auto number = version["version"].as_int();
  if (!number || !version["subject"].is_string() || !version["id"].as_int()) return false;
  std::pair key(version["subject"].text(), *number);
  return versions.emplace(std::move(key), std::move(version)).second;
}

// For registries without GET /schemas.
TaskResult<> list_by_subject(RegistryClient& registry, VersionMap& versions) {
  HW_ASSIGN(const Json subjects, registry.get("/subjects?deleted=true"));
  if (!subjects.is_array()) return fatal("GET /subjects found no Schema Registry; check the registries' URLs");
  for (const Json& subject : subjects.items()) {
    const std::string path = "/subjects/" + http::escape(subject.text()) + "/versions";
    HW_ASSIGN(const Json numbers, registry.get(path + "?deleted=true"));
    for (const Json& number : numbers.items()) {
      HW_ASSIGN(Json version, registry.get(fmt::format("{}/{}?deleted=true", path, http::escape(number.text()))));
      add_version(versions, std::move(version));
    }
  }
  return {};
}

// With soft-deleted ones, which old records may use.
TaskResult<VersionMap> list_versions(RegistryClient& registry) {
  VersionMap versions;
  HW_ASSIGN(const Json contexts, registry.get("/contexts"));
  std::vector<std::string> filters{""};
  for (const Json& context : contexts.items())
    if (context.text() != ".") filters.push_back("&subjectPrefix=" + http::escape(":" + context.text() + ":"));
  for (const std::string& filter : filters) {
    // A registry may return less than a page, or ignore the offset.
    for (std::size_t offset = 0, added = 1; added > 0;) {
      HW_ASSIGN(Json page,
                registry.get(fmt::format("/schemas?deleted=true&offset={}&limit={}{}", offset, page_size, filter)));
      if (!page.is_array()) {
        HW_TRY(list_by_subject(registry, versions));
        return versions;
      }
      added = 0;
      offset += page.size();
      for (Json& version : page.items()) added += add_version(versions, std::move(version)) ? 1u : 0u;
      if (versions.size() > versions_max)
        return fatal(fmt::format("A registry has more than {} versions", versions_max));
    }
  }
  return versions;
}

// A reference without a context is to the referrer's.
std::string referenced_subject(const std::string& referrer, const std::string& subject) {
  if (subject.starts_with(":.:")) return subject.substr(3);
  if (subject.starts_with(":.") || !referrer.starts_with(":.")) return subject;
  return referrer.substr(0, referrer.find(':', 1) + 1) + subject;
}

}  // namespace

Result<void> add_registry_login(const Config& config, const std::string& side, http::ClientOptions& options) {
  const std::string prefix = side + ".schema.registry.";
  if (const std::string_view login = config.text(prefix + "basic.auth.user.info"); !login.empty()) {
    const std::size_t colon = std::min(login.find(':'), login.size());
    options.authorization =
        http::basic_authorization(login.substr(0, colon), login.substr(std::min(colon + 1, login.size())));
  }
  const Properties bearer = auth::bearer_settings(config.values(), prefix);
  // The worker's own login never goes to a registry that a connector names.
  const kafka::Config own = mirroring::given_client_settings(
      config, side == "source" ? mirroring::Side::source : mirroring::Side::target, ClientKind::admin);
  if (auth::bearer_source(bearer) == auth::inherited_bearer_source && !own.contains("sasl.jaas.config"))
    return failure(fmt::format("{} needs {}.cluster.sasl.jaas.config", auth::inherited_bearer_source, side));
  return auth::add_bearer_login(bearer, {own.begin(), own.end()}, options);
}

TaskResult<RegistryClient> RegistryClient::create(const Config& config, std::string side, TaskContext& context) {
  const std::string prefix = side + ".schema.registry.";
  auto tls = http::load_client_tls(config.values(), prefix);  // also for the OAuth provider
  if (!tls) return fatal(tls.error().text);
  http::ClientOptions options{.tls = std::move(*tls), .timeout = Duration::from_ms(config.integer("admin.timeout.ms"))};
  if (const auto added = add_registry_login(config, side, options); !added) return fatal(added.error().text);
  HW_ASSIGN(web::Target target, web::Target::create(config, prefix, std::move(options), context));
  return RegistryClient(std::move(target), config.list(prefix + "url"), std::move(side));
}

std::string RegistryClient::describe(const http::Response& response) const {
  return web::describe("The " + side_ + "'s registry", response);
}

TaskResult<http::Response> RegistryClient::send(std::string method, const std::string& path, const Json& body) {
  const std::string text = body.is_null() ? "" : body.dump();
  TaskError error;
  for (std::size_t i = 0; i < urls_.size(); ++i) {
    auto response = target_.send({method,
                                  web::without_final_slashes(urls_.front()) + path,
                                  {{"Content-Type", "application/vnd.schemaregistry.v1+json"}},
                                  text});
    if (response && (response->status == 401 || response->status == 403)) return fatal(describe(*response));
    if (response && !web::is_transient(response->status)) return response;
    error = response ? retriable(describe(*response)).error() : response.error();
    if (!response) error.text = fmt::format("The {}'s registry: {}", side_, error.text);
    std::ranges::rotate(urls_, urls_.begin() + 1);
  }
  return std::unexpected(std::move(error));
}

TaskResult<Json> RegistryClient::get(const std::string& path) {
  HW_ASSIGN(const http::Response response, send("GET", path));
  if (response.status == 404 || response.status == 405) return Json();
  if (!response.ok()) return fatal(describe(response));
  auto json = Json::parse(response.body);
  if (!json) return fatal(fmt::format("The {}'s registry did not respond with JSON; check its URL", side_));
  return std::move(*json);
}

TaskResult<SchemaCopier> SchemaCopier::create(const Config& config, TaskContext& context) {
  HW_ASSIGN(RegistryClient source, RegistryClient::create(config, "source", context));
  HW_ASSIGN(RegistryClient target, RegistryClient::create(config, "target", context));
  return SchemaCopier(std::move(source), std::move(target), mirroring::NameFilter::all_but(config, "subjects.exclude"));
}

TaskResult<> SchemaCopier::check_access() {
  HW_TRY(list_versions(source_));
  HW_TRY(list_versions(target_));
  return {};
}

TaskResult<bool> SchemaCopier::sync(StateStore& store) {
  HW_ASSIGN(const Versions originals, list_versions(source_));
  if (!has_loaded_target_) HW_TRY(load_target(originals));
  Missing missing;
  for (const auto& entry : originals)
    if (filter_.matches(entry.first.first)) add_missing(entry.first, originals, 0, missing);
  auto& imports = store.state().imports;
  for (const Key& key : missing.in_order) {
    if (imports.contains(key.first)) continue;
    HW_ASSIGN(const Json own, target_.get("/mode/" + http::escape(key.first)));
    imports[key.first] = own["mode"].text() == "IMPORT" ? "" : own["mode"].text();
    store.save_soon();
  }
  if (!missing.in_order.empty() && !store.is_saved()) return false;
  TaskResult<> result;
  for (auto key = missing.in_order.begin(); result && key != missing.in_order.end(); ++key) {
    result = import_version(*key, originals.at(*key));
    if (result) done_[*key] = hash_of(originals.at(*key));
  }
  HW_TRY(restore_modes(store.state()));
  status_.copied = done_.size() - status_.skipped.size();
  HW_TRY(result);
  if (!std::exchange(imports, {}).empty()) store.save_soon();
  return true;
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
    const std::string path = "/mode/" + http::escape(subject);
    const auto own = state.imports.find(subject);
    HW_ASSIGN(const http::Response response, own == state.imports.end() || own->second.empty()
                                                 ? target_.send("DELETE", path)
                                                 : target_.send("PUT", path, Json::object({{"mode", own->second}})));
    if (!response.ok() && response.status != 404)
      return fatal(fmt::format("Subject {} may still be in the mode IMPORT. {}", subject, target_.describe(response)));
  }
  return {};
}

TaskResult<> SchemaCopier::load_target(const Versions& originals) {
  HW_ASSIGN(const Versions copies, list_versions(target_));
  std::set<std::string> subjects;
  for (const auto& [key, version] : copies) {
    const auto original = originals.find(key);
    if (original == originals.end() || hash_of(original->second) != hash_of(version)) continue;
    done_[key] = hash_of(version);
    subjects.insert(key.first);
  }
  // A mirror may have been deleted, with its state, in the middle of an import.
  for (const std::string& subject : subjects) {
    HW_ASSIGN(const Json mode, target_.get("/mode/" + http::escape(subject)));
    if (mode["mode"].text() == "IMPORT") importing_.insert(subject);
  }
  has_loaded_target_ = true;
  return {};
}

void SchemaCopier::add_missing(const Key& key, const Versions& originals, int depth, Missing& missing) const {
  const auto original = originals.find(key);
  if (original == originals.end() || depth > reference_depth_max) return;  // the target then refuses the referrer
  if (const auto known = done_.find(key); known != done_.end() && known->second == hash_of(original->second)) return;
  if (!missing.seen.insert(key).second) return;
  for (const Json& reference : original->second["references"].items())
    add_missing(
        {referenced_subject(key.first, reference["subject"].text()), reference["version"].as_int().value_or(-1)},
        originals, depth + 1, missing);
  missing.in_order.push_back(key);
}

TaskResult<> SchemaCopier::import_version(const Key& key, const Json& version) {
  const std::string subject = http::escape(key.first);
  const std::string name = fmt::format("{} version {}", key.first, key.second);
  if (!importing_.contains(key.first)) {
    HW_TRY(copy_config(subject));
    importing_.insert(key.first);
    HW_ASSIGN(const http::Response set,
              target_.send("PUT", "/mode/" + subject + "?force=true", Json::object({{"mode", "IMPORT"}})));
    if (!set.ok()) return fatal(fmt::format("Cannot import subject {}. {}", key.first, target_.describe(set)));
  }
  Json body = Json::object();
  for (const char* member : {"id", "version", "schema", "schemaType", "references", "metadata", "ruleSet"})
    if (!version[member].is_null()) body.add(member, version[member]);
  const std::string path = "/subjects/" + subject + "/versions";
  HW_ASSIGN(const http::Response response, target_.send("POST", path, body));
  const Json answer = Json::parse(response.body).value_or(Json());
  status_.skipped.erase(name);
  if (response.ok() && answer["id"] == version["id"]) {
    if (version["deleted"].as_bool().value_or(false))
      HW_TRY(target_.send("DELETE", fmt::format("{}/{}", path, key.second)));
    return {};
  }
  // Its records then cannot be decoded on the target, but are not decoded wrongly.
  if (answer["error_code"].as_int() == invalid_schema) {
    HW_ASSIGN(const Json other, target_.get(fmt::format("/schemas/ids/{}?subject={}", version["id"].text(), subject)));
    if (other.is_null()) {
      status_.skipped[name] = target_.describe(response);
      return {};
    }
  }
  return fatal(
      fmt::format("Schema {} ({}) cannot keep its id, so records wait. Remove the other schema from the target's "
                  "registry, or add the subject to subjects.exclude. {}",
                  version["id"].text(), name, target_.describe(response)));
}

// The compatibility level, for the versions that are registered after a promotion.
TaskResult<> SchemaCopier::copy_config(const std::string& subject) {
  const auto config = source_.get("/config/" + subject);
  if (!config) return config.error().is_retriable() ? std::unexpected(config.error()) : TaskResult<>();
  if (const Json& level = (*config)["compatibilityLevel"]; level.is_string())
    HW_TRY(target_.send("PUT", "/config/" + subject, Json::object({{"compatibility", level}})));
  return {};
}

}  // namespace highwater::connect::offset_mirror
