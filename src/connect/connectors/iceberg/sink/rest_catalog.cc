#include "connect/connectors/iceberg/sink/rest_catalog.h"

#include <fmt/core.h>

#include <algorithm>
#include <chrono>
#include <map>
#include <type_traits>
#include <utility>

#include "common/foundation/base/try.h"
#include "common/http/url.h"
#include "connect/connectors/iceberg/sink/options.h"
#include "connect/connectors/iceberg/sink/rest_session.h"
#include "connect/connectors/iceberg/sink/storage.h"
#include "connect/connectors/iceberg/table/metadata.h"

namespace highwater::connect::iceberg {
namespace {

constexpr std::string_view tls_prefix = "highwater.iceberg.";
constexpr std::string_view expiry_key = "s3.session-token-expires-at-ms";

std::int64_t earliest_expiry_ms(const Properties& settings) {
  std::int64_t earliest = INT64_MAX;
  for (const auto& [key, value] : settings)
    if (key == expiry_key || key == "gcs.oauth2.token-expires-at" || key.starts_with("adls.sas-token-expires-at-ms."))
      earliest = std::min(earliest, positive_property(settings, key, INT64_MAX));
  return earliest;
}

// Replaces storage settings. Keys come with their own token, and need no role.
void overlay(Properties& settings, const Properties& more) {
  if (more.contains("s3.access-key-id"))
    for (const char* key : {"s3.session-token", expiry_key.data(), "client.assume-role.arn"}) settings.erase(key);
  for (const auto& [key, value] : more)
    if (key.starts_with("s3.") || key.starts_with("client.") || key.starts_with("gcs.") || key.starts_with("adls."))
      settings[key] = value;
}

class RestTable final : public CatalogTable {
 public:
  RestTable(RestSession& session, Storage& storage, const std::string& name)
      : session_(session), storage_(storage), full_name_(name) {
    for (const std::string_view level : http::split_list(name, '.')) levels_.emplace_back(level);
    name_ = std::move(levels_.back());
    levels_.pop_back();
  }

  TaskResult<std::optional<Json>> load(Snapshots snapshots) override {
    HW_TRY(session_.connect());
    HW_ASSIGN(
        const http::Response response,
        session_.send({.path = table_path() + (snapshots == Snapshots::all ? "?snapshots=all" : "?snapshots=refs")}));
    if (is_missing(response)) return std::nullopt;
    if (!response.ok()) return refused("Loading", response);
    auto body = Json::parse(response.body);
    if (!body || !(*body)["metadata"].is_object()) {
      return fatal(fmt::format("The catalog's response for the table {} is unusable: {}", full_name_,
                               body ? "it has no metadata" : body.error().text));
    }
    if (!std::exchange(is_visible_, true)) {
      const auto visible = storage_.check_visible((*body)["metadata-location"].text());
      if (!visible) return fatal(fmt::format("Cannot write the table {}: {}", full_name_, visible.error().text));
    }
    take_access(*body);
    return std::move(*body->find("metadata"));
  }

  TaskResult<> create(Json request) override {
    request.set("name", name_);
    request.set("properties", json_object(creation_properties(properties_of(request["properties"]))));
    const RestSession::Request creation{
        .path = namespace_path() + "/tables", .body = &request, .needs_response = false};
    Json levels;
    for (const std::string& level : levels_) {
      levels.push(level);
      const Json body = Json::object({{"namespace", levels}, {"properties", Json::object()}});
      // The namespace may exist, and the user may lack the right to create it. The next request tells.
      HW_TRY(session_.send({.path = "namespaces", .body = &body}));
    }
    HW_ASSIGN(const http::Response response, session_.send(creation));
    return response.ok() || response.status == 409 ? TaskResult<>() : refused("Creating", response);
  }

  TaskResult<CommitOutcome> commit(Json requirements, Json updates) override {
    Json body = Json::object();
    const auto levels = json_array(levels_);
    body.add("identifier", Json::object({{"namespace", levels}, {"name", name_}}));
    body.add("requirements", std::move(requirements));
    body.add("updates", std::move(updates));
    HW_ASSIGN(const http::Response response,
              session_.send({.path = table_path(), .body = &body, .token = token_, .needs_response = false}));
    using enum CommitOutcome::Kind;
    if (response.ok()) return CommitOutcome{committed};
    if (response.status == 409 || is_missing(response)) return CommitOutcome{conflict};
    if (response.status == 400) return CommitOutcome{invalid, describe_refusal(response)};
    return refused("Committing to", response);
  }

  TaskResult<std::string> read_file(const std::string& location) override {
    return access("read", location, [&](const Properties& settings) { return storage_.read(location, settings); });
  }

  TaskResult<std::string> read_range(const std::string& location, std::int64_t offset, std::size_t size) override {
    if (size == 0) return std::string();
    const object_store::Range range{static_cast<std::uint64_t>(offset), size};
    return access("read", location,
                  [&](const Properties& settings) { return storage_.read(location, settings, range); });
  }

  TaskResult<> write_file(const std::string& location, std::string_view content) override {
    return access("write", location,
                  [&](const Properties& settings) { return storage_.write(location, content, settings); });
  }

  void remove_file(const std::string& location) override { storage_.remove(location, settings_for(location)); }

 private:
  static std::string error_type(const http::Response& response) {
    return http::to_lower(Json::parse(response.body).value_or(Json())["error"]["type"].text());
  }

  // A 404 may also come from a proxy, or mean a warehouse or a file. Catalogs spell the specification's
  // NoSuchTableException and NoSuchNamespaceException in several ways.
  static bool is_missing(const http::Response& response) {
    if (response.status != 404) return false;
    const std::string type = error_type(response);
    return type.contains("table") || type.contains("namespace") || type == "entitynotfoundexception";
  }

  std::unexpected<TaskError> refused(std::string_view action, const http::Response& response) const {
    const std::string text = fmt::format("{} the table {} failed. {}", action, full_name_, describe_refusal(response));
    // The catalog does not find the table's metadata file, as when its storage is not mounted.
    return response.status == 404 && error_type(response) == "notfoundexception" ? repeatable(text) : fatal(text);
  }

  // In the order of Java's RESTSessionCatalog.
  Properties creation_properties(Properties given) const {
    Properties settings = session_.settings();
    Properties properties = take_prefix(settings, "table-override.");
    properties.merge(given);
    properties.merge(take_prefix(settings, "table-default."));
    properties.emplace("format-version", "2");
    return properties;
  }

  std::string namespace_path() const {
    const std::string_view given = trimmed_value(session_.settings(), "namespace-separator");
    const std::string separator = http::escape(http::unescape(given.empty() ? "%1F" : given).value_or("\x1f"));
    std::string path = "namespaces/";
    for (const std::string& level : levels_) path += (&level == levels_.data() ? "" : separator) + http::escape(level);
    return path;
  }

  std::string table_path() const { return namespace_path() + "/tables/" + http::escape(name_); }

  void take_access(const Json& body) {
    const Properties config = properties_of(body["config"]);
    token_ = trimmed_value(config, "token");
    Properties common;
    overlay(common, session_.settings());
    overlay(common, config);
    settings_ = {{"", common}};
    for (const Json& credential : body["storage-credentials"].items())
      overlay(settings_.try_emplace(credential["prefix"].text(), common).first->second,
              properties_of(credential["config"]));
    const auto is_credential = [](const auto& entry) {
      return entry.first == "s3.access-key-id" || entry.first == "gcs.oauth2.token" ||
             entry.first.starts_with("adls.sas-token.");
    };
    is_vended_ = std::ranges::any_of(config, is_credential) || body["storage-credentials"].size() > 0;
    const std::int64_t now_ms = wall_clock_ms();
    renew_at_ms_ = INT64_MAX;
    for (const auto& [prefix, settings] : settings_) {
      // Without a pause, a clock that is ahead would load the table for each file.
      constexpr std::int64_t min_pause_ms = 1000;
      const std::int64_t left_ms = earliest_expiry_ms(settings) - now_ms;
      renew_at_ms_ = std::min(renew_at_ms_, now_ms + std::max(min_pause_ms, left_ms / 2));
    }
  }

  // Those of the longest prefix, which sorts last.
  const Properties& settings_for(const std::string& location) const {
    const Properties* found = nullptr;
    for (const auto& [prefix, settings] : settings_)
      if (location.starts_with(prefix)) found = &settings;
    return *found;
  }

  template <class Operation>
  TaskResult<typename std::invoke_result_t<Operation, Properties>::value_type> access(std::string_view action,
                                                                                      const std::string& location,
                                                                                      const Operation& operation) {
    for (bool renews = wall_clock_ms() >= renew_at_ms_;; renews = true) {
      if (renews) {
        HW_ASSIGN(const std::optional<Json> metadata, load(Snapshots::heads));
        if (!metadata) return retriable(fmt::format("The table {} was dropped or renamed", full_name_));
      }
      auto outcome = operation(settings_for(location));
      if (outcome) return or_fatal(std::move(outcome));
      const object_store::Error& error = outcome.error();
      // Vended credentials may have expired or been revoked.
      if (is_vended_ && !renews && error.kind != object_store::Error::Kind::unreachable) continue;
      const std::string text = fmt::format("Cannot {} {}: {}", action, location, error.text);
      return error.is_retriable() ? repeatable(text, Milliseconds(error.retry_after.ms())) : fatal(text);
    }
  }

  RestSession& session_;
  Storage& storage_;
  std::string full_name_;
  std::vector<std::string> levels_;  // of the namespace
  std::string name_;
  bool is_visible_ = false;
  // From the last load():
  std::string token_;
  std::map<std::string, Properties> settings_{{"", {}}};  // of the storage, by the prefix of locations
  bool is_vended_ = false;
  std::int64_t renew_at_ms_ = INT64_MAX;
};

class RestCatalog final : public Catalog {
 public:
  RestCatalog(RestSession session, Storage storage) : session_(std::move(session)), storage_(std::move(storage)) {}

  std::unique_ptr<CatalogTable> table(const std::string& name) override {
    return std::make_unique<RestTable>(session_, storage_, name);
  }
  void keep_alive() override { session_.keep_alive(); }
  Milliseconds idle_limit() const override { return session_.idle_limit(); }

 private:
  RestSession session_;
  Storage storage_;
};

}  // namespace

TaskResult<std::unique_ptr<Catalog>> open_rest_catalog(const Config& config, TaskContext& context) {
  const auto timeout = Duration::from_ms(config.integer("iceberg.catalog.rest.client.socket-timeout-ms"));
  HW_ASSIGN(web::Target target, web::Target::create(config, tls_prefix, {.timeout = timeout}, context));
  HW_ASSIGN(auto tls, or_fatal(http::load_client_tls(config.values(), tls_prefix)));
  Properties settings = settings_below(config, catalog_prefix);
  std::optional<RequestSigner> signer;
  if (wants_signatures(settings)) {
    HW_ASSIGN(signer, RequestSigner::create(settings, context));
  }
  return std::make_unique<RestCatalog>(RestSession(std::move(target), std::move(settings), std::move(signer)),
                                       Storage(context, std::move(tls)));
}

}  // namespace highwater::connect::iceberg
