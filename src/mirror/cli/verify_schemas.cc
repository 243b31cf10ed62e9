// Reads both registries for `verify`.
#include <fmt/core.h>

#include <utility>

#include "common/auth/bearer/bearer_login.h"
#include "common/foundation/base/try.h"
#include "common/http/url.h"
#include "mirror/cli/source_file.h"
#include "mirror/cli/verify_objects.h"
#include "mirror/inventory/schema_plan.h"

namespace highwater::mirror_cli {
namespace {

using mirroring::ItemKind;
using mirroring::SchemaVersions;
using tools::comparison::Part;

struct Registry {
  std::string_view side, advice;
  Endpoint endpoint;

  // Null if there is no such resource.
  connect::TaskResult<Json> ask(const std::string& path, const Json& body = {}) const {
    const std::string text = body.is_null() ? "" : body.dump();
    const auto response = endpoint.client.send(
        {body.is_null() ? "GET" : "POST", endpoint.url + path, {{"Content-Type", "application/json"}}, text});
    if (response && (response->status == 404 || response->status == 405)) return Json();
    if (response && response->ok())
      if (auto json = Json::parse(response->body)) return std::move(*json);
    return connect::fatal(fmt::format(
        "the {}'s registry: {}. {}", side,
        response ? fmt::format("it responded with status {}", response->status) : response.error().text, advice));
  }
  mirroring::RegistryGet getter() const {
    return [this](const std::string& path) { return ask(path); };
  }
};

template <class T>
Result<T> from_registry(connect::TaskResult<T> result) {
  if (!result) return failure(result.error().text);
  return std::move(*result);
}

// `keys` are without the prefix schema.registry.; `cluster` has the login that a token may be inherited from.
Result<Endpoint> registry_endpoint(const Properties& keys, const Properties& cluster) {
  HW_ASSIGN(http::ClientTls tls, http::load_client_tls(keys, ""));
  http::ClientOptions options{.tls = std::move(tls)};
  if (const std::string_view login = connect::trimmed_value(keys, "basic.auth.user.info"); login.contains(':'))
    options.authorization =
        http::basic_authorization(login.substr(0, login.find(':')), login.substr(login.find(':') + 1));
  HW_TRY(auth::add_bearer_login(auth::bearer_settings(keys, ""), cluster, options));
  std::string_view url = connect::trimmed_value(keys, "url");
  url = connect::trim(url.substr(0, url.find(',')));
  return Endpoint{std::string(url.substr(0, url.find_last_not_of('/') + 1)), http::Client(std::move(options))};
}

Result<Registry> registry_of_mirror(const Mirror& mirror, std::string_view side, std::string_view advice) {
  Properties all = properties_of(mirror.config());
  const Properties keys = connect::take_prefix(all, fmt::format("{}.schema.registry.", side));
  if (!is_self_contained(keys) || auth::bearer_source(auth::bearer_settings(keys, "")) == auth::inherited_bearer_source)
    return std::unexpected(Failure{
        .text = fmt::format(
            "the mirror's credentials for the {}'s registry are hidden from you, or depend on the worker's machine. {}",
            side, advice),
        .code = no_access_code});
  HW_ASSIGN(Endpoint endpoint, registry_endpoint(keys, {}));
  // The address is the worker's, which may be on another network.
  if (const auto reached = endpoint.client.send({.url = endpoint.url + "/"}); !reached)
    return std::unexpected(Failure{.text = fmt::format("the {}'s registry: {}. {}", side, reached.error().text, advice),
                                   .code = no_access_code});
  return Registry{side, advice, std::move(endpoint)};
}

Result<Registry> open_source_registry(const VerifiedMirror& verified) {
  constexpr std::string_view advice = "Use --source with a file that has schema.registry.url and the credentials";
  const tools::Arguments& arguments = verified.call.arguments;
  // Standard input cannot be read twice.
  if (const auto path = arguments.text("--source"); path && *path != "-") {
    HW_ASSIGN(SourceFile file, read_source_file(*path, arguments.text("--source-server")));
    if (!file.registry.empty()) {
      HW_ASSIGN(Endpoint endpoint,
                registry_endpoint(connect::take_prefix(file.registry, "schema.registry."), file.cluster));
      return Registry{"source", advice, std::move(endpoint)};
    }
  }
  return registry_of_mirror(verified.mirror, "source", advice);
}

Result<Registry> open_target_registry(const VerifiedMirror& verified) {
  constexpr std::string_view advice = "Use --target-registry with a URL that this machine can reach";
  if (!verified.call.arguments.has("--target-registry")) return registry_of_mirror(verified.mirror, "target", advice);
  HW_ASSIGN(Endpoint endpoint, Endpoint::open(verified.call.arguments, tools::registry_service, "--target-registry"));
  return Registry{"target", advice, std::move(endpoint)};
}

class SchemaVerification {
 public:
  SchemaVerification(const VerifiedMirror& verified, const Registry& source, const Registry& target, Part& part)
      : verified_(verified),
        source_(source),
        target_(target),
        part_(part),
        filter_(mirroring::NameFilter::all_but(verified.settings, "subjects.exclude")) {}

  Result<void> run() {
    HW_ASSIGN(const SchemaVersions copies, from_registry(mirroring::list_versions(target_.getter())));
    HW_ASSIGN(const SchemaVersions originals, from_registry(mirroring::list_versions(source_.getter())));
    for (const auto& [key, original] : originals) {
      if (!is_compared(key.first)) continue;
      const auto copy = copies.find(key);
      if (!compare_version(key, &original, copy == copies.end() ? nullptr : &copy->second, item(key.first),
                           ending_of(key.first), part_))
        continue;
      HW_ASSIGN(const Json found, from_registry(target_.ask("/subjects/" + http::escape(key.first) + "?deleted=true",
                                                            original.content())));
      if (found["id"].as_int() != original.id)
        part_.add(
            tools::comparison::Verdict::different,
            fmt::format("{} version {} has the same id on the target, but a different schema", key.first, key.second));
    }
    for (const auto& [key, copy] : copies)
      if (!originals.contains(key) && item(key.first) != nullptr && is_compared(key.first))
        compare_version(key, nullptr, &copy, item(key.first), ending_of(key.first), part_);
    if (verified_.ending == Ending::reversed) return {};
    for (const std::string& scope : mirroring::scopes_of(originals)) HW_TRY(compare_scope(scope));
    return {};
  }

 private:
  const mirroring::Item* item(const std::string& subject) const { return verified_.item(ItemKind::subject, subject); }
  bool is_compared(const std::string& subject) const {
    return filter_.matches(subject) && !verified_.is_listed(ItemKind::subject, subject);
  }
  Ending ending_of(const std::string& subject) const {
    return item(subject) != nullptr ? verified_.ending_of(item(subject)->topics) : verified_.ending;
  }

  // The configs that apply, because the mirror may give each subject the source's default.
  Result<void> compare_scope(const std::string& scope) {
    const bool is_context = mirroring::is_context_scope(scope);
    const std::string config_name = mirroring::scope_item_name("config", scope);
    const std::string mode_name = mirroring::scope_item_name("mode", scope);
    const bool is_listed = verified_.is_listed(ItemKind::schema_setting, config_name);
    const bool has_item = verified_.item(ItemKind::schema_setting, config_name) != nullptr;
    // The settings of a new subject are a part of the lag.
    if (!is_context && (is_listed || !is_compared(scope) || (item(scope) == nullptr && !has_item))) return {};
    const std::string context = mirroring::context_scope(scope);
    if (!is_context && !defaults_.contains(context)) return {};
    auto copy = from_registry(mirroring::read_scope_settings(target_.getter(), scope));
    auto original = from_registry(mirroring::read_scope_settings(source_.getter(), scope));
    if (!copy || !original) return is_listed ? Result<void>() : std::unexpected((copy ? original : copy).error());
    if (is_context) {
      // Until the mirror has seen the context, its defaults are a part of the lag too.
      if (!has_item && verified_.ending == Ending::none) return {};
      defaults_[scope] = {original->config, copy->config};
    } else {
      original->config = mirroring::inherit_config(defaults_.at(context).first, original->config);
      copy->config = mirroring::inherit_config(defaults_.at(context).second, copy->config);
    }
    if (!is_listed && original->config != copy->config)
      compare_value("the " + config_name, original->config.dump(), copy->config.dump(), part_);
    if (!is_context && original->mode != copy->mode && !verified_.is_listed(ItemKind::schema_setting, mode_name))
      compare_value("the " + mode_name, original->mode.empty() ? "READWRITE" : original->mode,
                    copy->mode.empty() ? "READWRITE" : copy->mode, part_);
    return {};
  }

  const VerifiedMirror& verified_;
  const Registry &source_, &target_;
  Part& part_;
  mirroring::NameFilter filter_;
  std::map<std::string, std::pair<Json, Json>> defaults_;  // of the source and the target, by context
};

}  // namespace

Result<void> verify_schemas(const VerifiedMirror& verified, Part& part) {
  HW_ASSIGN(const Registry source, open_source_registry(verified));
  HW_ASSIGN(const Registry target, open_target_registry(verified));
  return SchemaVerification(verified, source, target, part).run();
}

}  // namespace highwater::mirror_cli
