#include "serde/registry/http_registry.h"

#include <fmt/core.h>

#include <atomic>
#include <deque>
#include <functional>
#include <mutex>
#include <tuple>

#include "common/foundation/base/cache_capacity.h"
#include "common/foundation/crypto/base64.h"
#include "common/foundation/json/json.h"
#include "common/http/url.h"
#include "serde/registry/errors.h"
#include "serde/registry/references.h"
#include "serde/registry/stored_schema.h"
#include "serde/registry/subject_index.h"
#include "serde/registry/table_schemas.h"

namespace highwater::serde {
namespace {

constexpr const char* media_type = "application/vnd.schemaregistry.v1+json";

struct Server {
  std::string base;  // without credentials and a trailing slash
  http::Headers headers = {{"Accept", media_type}, {"Content-Type", media_type}};
};

int int_of(const Json& number) { return static_cast<int>(number.as_int().value_or(0)); }

std::string subject_path(std::string_view subject) { return "/subjects/" + http::escape(subject); }

std::string version_path(std::string_view subject, int version) {
  return subject_path(subject) + "/versions/" + (version == latest_version ? "latest" : std::to_string(version));
}

std::string normalize_query(const SchemaText& schema) { return fmt::format("?normalize={}", schema.normalize); }

std::string id_key(std::int32_t id, std::string_view subject) { return fmt::format("{} {}", id, subject); }

std::string request_body(const SchemaText& schema) {
  Json body = Json::object({{"schema", schema.text}});
  if (schema.format != Format::avro) body.add("schemaType", format_name(schema.format));
  if (schema.references.empty()) return body.dump();
  Json& references = body.add("references", Json::array());
  for (const SchemaReference& each : schema.references)
    references.push(Json::object({{"name", each.name}, {"subject", each.subject}, {"version", each.version}}));
  return body.dump();
}

Result<SchemaText> read_schema_text(const Json& body) {
  if (!body["schema"].is_string()) return error_of(Error::Kind::unreachable, "the registry's response has no schema");
  const std::string& type = body["schemaType"].text();
  const std::optional<Format> format = type.empty() ? Format::avro : parse_format(type);
  if (!format) return error_of(Error::Kind::schema, fmt::format("the schema type {} is not supported", type));
  SchemaText schema{*format, body["schema"].text()};
  for (const Json& each : body["references"].items())
    schema.references.push_back({each["name"].text(), each["subject"].text(), int_of(each["version"])});
  return schema;
}

std::vector<std::string> strings_of(const Json& array) {
  std::vector<std::string> strings;
  for (const Json& item : array.items()) strings.push_back(item.text());
  return strings;
}

Error::Kind error_kind(int status, int code) {
  if (status == 401 || status == 403 || code == registry_code::not_permitted) return Error::Kind::denied;
  // Another 404 is about the URL: it must not make a consumer skip records.
  if (status == 404 && code / 100 == 404) return Error::Kind::not_found;
  if (status == 409) return Error::Kind::incompatible;
  if (status == 400 || status == 413 || status == 422) return Error::Kind::schema;
  return Error::Kind::unreachable;
}

Result<Json> read_response(const Server& server, const http::Response& response) {
  auto body = Json::parse(response.body);
  if (response.ok() && body) return std::move(*body);
  if (response.ok())
    return error_of(Error::Kind::unreachable, server.base + " did not respond with JSON: is it a schema registry?");
  const Json details = body.value_or(Json());
  const int code = int_of(details["error_code"]);
  const Error::Kind kind = error_kind(response.status, code);
  const std::string& message = details["message"].text();
  if (!message.empty() && kind != Error::Kind::unreachable && kind != Error::Kind::denied)
    return error_of(kind, message, code);
  return error_of(kind,
                  fmt::format("the schema registry at {} responded with status {}: {}", server.base, response.status,
                              message.empty() ? http::reason_phrase(response.status) : message),
                  code);
}

class HttpRegistry final : public Registry, public SubjectIndex, public TableSchemas {
 public:
  HttpRegistry(std::vector<Server> servers, http::Client client, std::size_t cached_schemas)
      : servers_(std::move(servers)), client_(std::move(client)), capacity_(cached_schemas) {}

  Result<RegisteredSchema> by_id(std::int32_t id, std::string_view subject) override {
    const std::string key = id_key(id, subject);
    if (auto known = cached(key)) return std::move(*known);
    auto body =
        call("GET", fmt::format("/schemas/ids/{}{}{}", id,
                                subject.empty() ? "" : "?subject=", subject.empty() ? "" : http::escape(subject)));
    if (!body) return std::unexpected(body.error());
    body->set("id", id);
    // The subject may have been found in another context, to which the references then belong. Older registries do not
    // name it.
    if (!subject.empty() && !(*body)["subject"].is_string() && !(*body)["references"].items().empty()) {
      const auto users = subjects_of_id(id, subject);
      if (!users) return std::unexpected(users.error());
      if (!users->empty()) body->set("subject", users->front());
    }
    return parse_and_cache(key, subject, *body);
  }

  Result<RegisteredSchema> by_guid(std::string_view guid) override {
    const std::string key = fmt::format("guid {}", guid);
    if (auto known = cached(key)) return std::move(*known);
    auto body = call("GET", "/schemas/guids/" + http::escape(guid));
    if (!body) return std::unexpected(body.error());
    body->set("guid", guid);
    return parse_and_cache(key, {}, *body);
  }

  Result<RegisteredSchema> by_version(std::string_view subject, int version) override {
    return version_in(subject, call("GET", version_path(subject, version)));
  }

  Result<RegisteredSchema> lookup(std::string_view subject, const SchemaText& schema) override {
    return version_in(subject, call("POST", subject_path(subject) + normalize_query(schema), request_body(schema)));
  }

  Result<RegisteredSchema> add(std::string_view subject, const SchemaText& schema) override {
    const auto parsed = parse(in_context_of(subject, schema));
    if (!parsed) return std::unexpected(parsed.error());
    const auto body = call("POST", subject_path(subject) + "/versions" + normalize_query(schema), request_body(schema));
    if (!body) return std::unexpected(body.error());
    if (!(*body)["id"].as_int()) return error_of(Error::Kind::unreachable, "the registry's response has no id");
    return RegisteredSchema{int_of((*body)["id"]), int_of((*body)["version"]), (*body)["guid"].text(), *parsed,
                            schema.references};
  }

  Result<std::vector<std::string>> incompatibilities(std::string_view subject, const SchemaText& schema) override {
    const auto body =
        call("POST", "/compatibility" + subject_path(subject) + "/versions" + normalize_query(schema) + "&verbose=true",
             request_body(schema));
    std::vector<std::string> reasons;
    if (!body && body.error().code == registry_code::subject_not_found) return reasons;
    if (!body) return std::unexpected(body.error());
    if ((*body)["is_compatible"].as_bool().value_or(false)) return reasons;
    reasons = strings_of((*body)["messages"]);
    if (reasons.empty()) reasons.emplace_back("the registry gave no reason");
    return reasons;
  }

  Result<std::vector<std::string>> subjects() override {
    const auto body = call("GET", "/subjects");
    if (!body) return std::unexpected(body.error());
    return strings_of(*body);
  }

  Result<void> remove_subject(std::string_view subject) override {
    if (const auto body = call("DELETE", subject_path(subject)); !body) return std::unexpected(body.error());
    return {};
  }

  void cancel() override { client_.cancel(); }

  Result<std::vector<std::string>> subjects_of_id(std::int32_t id, std::string_view subject) override {
    const std::string context = subject.empty() ? "" : "&subject=" + http::escape(subject);
    const auto body = call("GET", fmt::format("/schemas/ids/{}/subjects?deleted=true{}", id, context));
    if (!body) return std::unexpected(body.error());
    return strings_of(*body);
  }

  Result<std::vector<std::string>> subjects_of_guid(std::string_view guid) override {
    const auto body = call("GET", fmt::format("/schemas/guids/{}/ids", http::escape(guid)));
    if (!body) return std::unexpected(body.error());
    std::vector<std::string> all;
    for (const Json& each : body->items()) {
      const auto found = subjects_of_id(int_of(each["id"]), fmt::format(":{}:", each["context"].text()));
      if (!found) return std::unexpected(found.error());
      all.insert(all.end(), found->begin(), found->end());
    }
    return all;
  }

  Result<std::string> resolve_alias(std::string_view subject) override {
    constexpr std::string_view default_context = ":.:";
    const auto config = call("GET", "/config/" + http::escape(subject));
    if (!config && config.error().kind != Error::Kind::not_found) return std::unexpected(config.error());
    std::string target(subject);
    if (config && !(*config)["alias"].text().empty())
      target = in_context_of(subject, {.references = {{.subject = (*config)["alias"].text()}}}).references[0].subject;
    return target.starts_with(default_context) ? target.substr(default_context.size()) : target;
  }

  Result<void> add_changed_table(std::string_view subject, const SchemaText& schema) override {
    const std::string path = subject_path(subject) + "/versions" + normalize_query(schema);
    Result<Json> added = call("POST", path + "&tableChanged=true", request_body(schema));
    if (!added && added.error().kind == Error::Kind::incompatible &&
        added.error().code != registry_code::level_is_chosen) {
      const Result<bool> is_allowed = may_skip_check(subject, schema);
      if (!is_allowed) return std::unexpected(is_allowed.error());
      if (!*is_allowed) return std::unexpected(added.error());
      const std::string config = "/config/" + http::escape(subject);
      if (const auto set = call("PUT", config, R"({"compatibility":"NONE"})"); !set)
        return std::unexpected(set.error());
      added = call("POST", path, request_body(schema));
      std::ignore = call("DELETE", config);  // otherwise the level stays NONE, which stops nothing
    }
    if (!added) return std::unexpected(added.error());
    return {};
  }

 private:
  // The rule by which Highwater's registry decides on tableChanged, for one that ignores that parameter. Its API does
  // not tell a global BACKWARD that somebody has set from the default.
  Result<bool> may_skip_check(std::string_view subject, const SchemaText& schema) {
    const std::string config = "/config/" + http::escape(subject);
    std::vector<std::string_view> scopes{subject};
    if (const std::size_t end = subject.find(':', 1); subject.starts_with(":.") && end != std::string_view::npos)
      scopes.push_back(subject.substr(0, end + 1));
    for (const std::string_view scope : scopes) {
      const auto own = call("GET", "/config/" + http::escape(scope));
      if (own) return false;
      if (own.error().kind != Error::Kind::not_found) return std::unexpected(own.error());
    }
    const auto inherited = call("GET", config + "?defaultToGlobal=true");
    if (!inherited) return std::unexpected(inherited.error());
    const auto latest = by_version(subject, latest_version);
    if (!latest) return std::unexpected(latest.error());
    const auto next = parse(in_context_of(subject, schema));
    return (*inherited)["compatibilityLevel"] == "BACKWARD" && next && latest->schema->format() == schema.format &&
           latest->schema->name() == (*next)->name();
  }

  Result<SchemaText> text_of(std::string_view subject, int version) override {
    const auto body = call("GET", version_path(subject, version) + (version == latest_version ? "" : "?deleted=true"));
    if (!body) return std::unexpected(body.error());
    return read_schema_text(*body);
  }

  // Starts with the server that responded last.
  Result<Json> call(const char* method, const std::string& path, std::string_view body = {}) {
    const std::size_t first = current_;
    Result<Json> result;
    for (std::size_t attempt = 0; attempt < servers_.size(); ++attempt) {
      const std::size_t index = (first + attempt) % servers_.size();
      result = call_server(servers_[index], method, path, body);
      if (result || result.error().kind != Error::Kind::unreachable) {
        current_ = index;
        break;
      }
    }
    return result;
  }

  Result<Json> call_server(const Server& server, const char* method, const std::string& path,
                           std::string_view body) const {
    const auto response =
        client_.send({.method = method, .url = server.base + path, .headers = server.headers, .body = body});
    if (response) return read_response(server, *response);
    using enum http::ClientError::Kind;
    const bool is_denied = response.error().kind == tls || response.error().kind == no_credentials;
    return error_of(is_denied ? Error::Kind::denied : Error::Kind::unreachable,
                    "schema registry: " + response.error().text);
  }

  Result<RegisteredSchema> version_in(std::string_view subject, const Result<Json>& body) {
    if (!body) return std::unexpected(body.error());
    const std::string key = id_key(int_of((*body)["id"]), subject);
    auto known = cached(key);
    if (!known) return parse_and_cache(key, subject, *body);
    known->version = int_of((*body)["version"]);
    return std::move(*known);
  }

  std::optional<RegisteredSchema> cached(const std::string& key) {
    const std::lock_guard lock(mutex_);
    const auto found = cache_.find(key);
    if (found == cache_.end()) return std::nullopt;
    return found->second;
  }

  Result<RegisteredSchema> parse_and_cache(const std::string& key, std::string_view subject, const Json& body) {
    auto text = read_schema_text(body);
    if (!text) return std::unexpected(text.error());
    const std::string& found_under = body["subject"].text();
    const auto dependencies =
        fetch_dependencies(in_context_of(found_under.starts_with(":.") ? found_under : subject, *text),
                           std::bind_front(&HttpRegistry::text_of, this));
    if (!dependencies) return std::unexpected(dependencies.error());
    const auto parsed = parse_stored(text->format, text->text, *dependencies);
    if (!parsed) return std::unexpected(parsed.error());
    RegisteredSchema schema{int_of(body["id"]), int_of(body["version"]), body["guid"].text(), *parsed,
                            std::move(text->references)};
    const std::lock_guard lock(mutex_);
    if (cache_.emplace(key, schema).second) oldest_first_.push_back(key);
    while (oldest_first_.size() > cache_capacity(capacity_)) {
      cache_.erase(oldest_first_.front());
      oldest_first_.pop_front();
    }
    return schema;
  }

  std::vector<Server> servers_;
  http::Client client_;
  std::size_t capacity_;
  std::atomic<std::size_t> current_ = 0;
  std::mutex mutex_;
  std::map<std::string, RegisteredSchema> cache_;
  std::deque<std::string> oldest_first_;
};

constexpr char no_urls[] = "schema.registry.url is not set";

}  // namespace

std::optional<std::string> why_invalid_registry_urls(std::string_view urls) {
  const std::vector<std::string_view> texts = http::split_list(urls);
  if (texts.empty()) return no_urls;
  for (const std::string_view text : texts)
    if (const auto url = http::Url::parse(text); !url) return url.error().text;
  return std::nullopt;
}

Result<std::shared_ptr<Registry>> open_http_registry(std::string_view urls, http::ClientOptions options,
                                                     std::size_t cached_schemas) {
  std::vector<Server> servers;
  for (const std::string_view text : http::split_list(urls)) {
    const auto url = http::Url::parse(text);
    if (!url) return error_of(Error::Kind::config, "schema.registry.url: " + url.error().text);
    Server server{url->origin() + url->target};
    while (server.base.ends_with('/')) server.base.pop_back();
    if (!options.has_credentials() && !url->user_info.empty())
      server.headers.push_back({"Authorization", "Basic " + crypto::encode_base64(url->user_info)});
    servers.push_back(std::move(server));
  }
  if (servers.empty()) return error_of(Error::Kind::config, no_urls);
  return std::make_shared<HttpRegistry>(std::move(servers), http::Client(std::move(options)), cached_schemas);
}

std::shared_ptr<Registry> http_registry_on(std::string url, http::Client client) {
  return std::make_shared<HttpRegistry>(std::vector<Server>{{std::move(url)}}, std::move(client),
                                        default_cached_schemas);
}

}  // namespace highwater::serde
