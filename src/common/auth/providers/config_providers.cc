#include "common/auth/providers/config_providers.h"

#include <fmt/core.h>
#include <sys/stat.h>

#include <algorithm>
#include <array>

#include "common/auth/providers/real_path.h"
#include "common/foundation/base/utf8.h"
#include "common/foundation/base/utf8_text.h"
#include "common/io/linux/identity/local_sources.h"
#include "common/machines/sasl/jaas.h"
#include "common/machines/sasl/text.h"

namespace highwater::auth {
namespace {

constexpr std::size_t npos = std::string_view::npos;
constexpr std::size_t request_references_max = 100;
constexpr std::string_view provider_package = "org.apache.kafka.common.config.provider.";

struct BuiltIn {
  std::string_view name;
  std::string_view class_name;
  std::string_view parameter;
};

// In the order of Kind, after `undeclared`.
constexpr std::array<BuiltIn, 3> built_in = {{{"file", "FileConfigProvider", "allowed.paths"},
                                              {"directory", "DirectoryConfigProvider", "allowed.paths"},
                                              {"env", "EnvVarConfigProvider", "allowlist.pattern"}}};

std::optional<std::string_view> declared(const Properties& declarations, std::string_view key) {
  const auto found = declarations.find(key);
  if (found == declarations.end()) return std::nullopt;
  return trimmed(found->second);
}

std::vector<std::string> items_of(std::string_view list) {
  std::vector<std::string> items;
  for (const std::string_view part : sasl::split(list, ','))
    if (const std::string_view item = trimmed(part); !item.empty()) items.emplace_back(item);
  return items;
}

std::string class_key_of(std::string_view name) { return fmt::format("{}.{}.class", providers_key, name); }

// Kafka's remedy for programs that take client settings from others (CVE-2024-31141).
Result<void> check_automatic(const BuiltIn& provider) {
  constexpr std::string_view property = "org.apache.kafka.automatic.config.providers";
  const Properties properties = sasl::parse_system_properties(io::java_options());
  const auto allowed = declared(properties, property);
  const std::string class_name = fmt::format("{}{}", provider_package, provider.class_name);
  if (!allowed || std::ranges::count(items_of(*allowed), class_name) > 0) return {};
  return failure(fmt::format("{}: {} is not listed in -D{}", providers_key, class_name, property));
}

bool is_regular_file(const std::string& path) {
  struct stat file{};
  return stat(path.c_str(), &file) == 0 && S_ISREG(file.st_mode);
}

Result<std::string> property_in(std::string_view text, const std::string& path, const std::string& key) {
  const auto properties = parse_properties(text, TextEncoding::utf_8);
  if (!properties) return failure(fmt::format("{}, {}", path, properties.error().text));
  const auto found = properties->find(key);
  if (found == properties->end()) return failure(fmt::format("{} does not have the key {}", path, key));
  return found->second;
}

}  // namespace

bool is_provider_key(std::string_view key) {
  return sasl::consume(key, providers_key) && (key.empty() || key.starts_with('.'));
}

Result<ConfigProviders> ConfigProviders::read(const Properties& declarations, ReferenceSource source) {
  ConfigProviders providers;
  providers.source_ = source;
  std::vector<std::string> names = items_of(declared(declarations, providers_key).value_or(""));
  for (const BuiltIn& provider : built_in) {
    if (source == ReferenceSource::server_file) names.emplace_back(provider.name);
    if (providers.is_for_requests()) providers.providers_.emplace(provider.name, Provider{});
  }
  for (const std::string& name : names)
    if (const auto added = providers.declare(name, declarations); !added) return std::unexpected(added.error());
  providers.refuse_names_of(declarations);
  return providers;
}

void ConfigProviders::refuse_names_of(const Properties& declarations) {
  constexpr std::string_view suffix = ".class";
  for (const std::string& name : items_of(declared(declarations, providers_key).value_or("")))
    providers_.try_emplace(name);
  for (const auto& [key, value] : declarations) {
    std::string_view name = key;
    if (sasl::consume(name, providers_key) && sasl::consume(name, ".") && name.ends_with(suffix))
      providers_.try_emplace(std::string(name.substr(0, name.size() - suffix.size())));
  }
}

Result<void> ConfigProviders::declare(const std::string& name, const Properties& declarations) {
  const auto class_name = declared(declarations, class_key_of(name));
  std::string_view simple_name = class_name.value_or("");
  sasl::consume(simple_name, provider_package);
  const auto found = class_name ? std::ranges::find(built_in, simple_name, &BuiltIn::class_name)
                                : std::ranges::find(built_in, name, &BuiltIn::name);
  if (found == built_in.end()) {
    if (!class_name) return {};  // Kafka starts too, so only a reference to it fails
    return failure(
        fmt::format("{}: Highwater cannot run the Java class {}; the built-in classes are Kafka's FileConfigProvider, "
                    "DirectoryConfigProvider and EnvVarConfigProvider",
                    class_key_of(name), sasl::excerpt(*class_name)));
  }
  if (source_ == ReferenceSource::client)
    if (auto allowed = check_automatic(*found); !allowed) return allowed;
  Provider provider{.kind = static_cast<Kind>(found - built_in.begin() + 1),
                    .limit_key = fmt::format("{}.{}.param.{}", providers_key, name, found->parameter)};
  const auto limit = declared(declarations, provider.limit_key);
  const bool needs_limit = source_ == ReferenceSource::connector;
  if (provider.kind != Kind::env) {
    if (needs_limit || !limit.value_or("").empty()) provider.paths = items_of(limit.value_or(""));
  } else if (needs_limit || limit) {
    auto pattern = Regex::compile(limit.value_or(""));
    if (!pattern) return failure(fmt::format("{}: {}", provider.limit_key, pattern.error().text));
    provider.variables = std::move(*pattern);
  }
  providers_.insert_or_assign(name, std::move(provider));
  return {};
}

bool ConfigProviders::is_for_requests() const {
  return source_ == ReferenceSource::broker_request || source_ == ReferenceSource::connector;
}

bool ConfigProviders::uses(std::string_view key) const {
  if (!is_provider_key(key)) return false;
  return key == providers_key || std::ranges::any_of(providers_, [&](const auto& entry) {
           const auto& [name, provider] = entry;
           return provider.kind != Kind::undeclared && (key == provider.limit_key || key == class_key_of(name));
         });
}

Result<std::string> ConfigProviders::read_file(const Provider& provider, const std::string& path) const {
  if (path.contains('\0')) return failure("the path has a zero byte");
  const std::optional<std::string> allowed = provider.paths ? real_path_within(*provider.paths, path) : path;
  if (!allowed) return failure(fmt::format("{} does not allow {}", provider.limit_key, path));
  // A pipe would block the server for as long as it likes.
  if ((is_for_requests() || provider.kind == Kind::directory) && !is_regular_file(*allowed))
    return failure(fmt::format("{} does not exist or is not a regular file", path));
  return io::read_credential_file(*allowed);
}

// `address` is KEY or PATH:KEY.
Result<std::string> ConfigProviders::look_up(std::string_view name, const Provider& provider,
                                             std::string_view address) const {
  if (provider.kind == Kind::undeclared)
    return failure(fmt::format("the provider {} must be declared by {} and {}{}", name, providers_key,
                               class_key_of(name), is_for_requests() ? " in the server's properties file" : ""));
  const std::size_t colon = address.find(':');
  const std::string path(colon == npos ? "" : address.substr(0, colon));
  const std::string key(colon == npos ? address : address.substr(colon + 1));
  if (provider.kind == Kind::env) {
    if (!path.empty()) return failure(fmt::format("expected ${{{}:VARIABLE}}", name));
    if (provider.variables && !provider.variables->matches(key).value_or(false))
      return failure(fmt::format("{} does not allow the variable {}", provider.limit_key, key));
    if (auto value = io::environment_variable(key)) return std::move(*value);
    return failure(fmt::format("the environment variable {} is not set", key));
  }
  if (provider.kind == Kind::file) {
    if (path.empty()) return failure(fmt::format("expected ${{{}:PATH:KEY}}", name));
    const auto text = read_file(provider, path);
    return text ? property_in(*text, path, key) : text;
  }
  if (path.empty() || key.contains('/')) return failure(fmt::format("expected ${{{}:DIRECTORY:FILE}}", name));
  // The whole path is checked, because a file in the directory may be a link.
  auto text = read_file(provider, path + "/" + key);
  if (!text) return text;
  auto saved = decode_utf8_file(*text);
  return saved ? std::move(saved) : failure(fmt::format("{}/{}: {}", path, key, saved.error().text));
}

Result<ResolvedValue> ConfigProviders::resolve(std::string_view key, std::string_view value) const {
  const auto refuse = [&](std::string_view why) {
    return failure(fmt::format("cannot resolve a reference in {}: {}", key, why));
  };
  ResolvedValue resolved;
  while (true) {
    const std::size_t open = value.find("${");
    const std::size_t close = value.find('}', open);
    if (close == npos) break;
    const std::string_view reference = value.substr(open, close + 1 - open);
    resolved.text += value.substr(0, open);
    value.remove_prefix(close + 1);
    const std::size_t colon = reference.find(':');
    const auto provider = colon == npos ? providers_.end() : providers_.find(reference.substr(2, colon - 2));
    if (provider == providers_.end()) {
      resolved.text += reference;
      continue;
    }
    if (is_for_requests() && resolved.substitutions.size() == request_references_max)
      return refuse(fmt::format("the value has more than {} references", request_references_max));
    const auto found =
        look_up(provider->first, provider->second, reference.substr(colon + 1, reference.size() - colon - 2));
    if (!found) return refuse(found.error().text);
    if (resolved.text.size() + found->size() > value_bytes_max) return refuse("the value is larger than 16 MiB");
    resolved.substitutions.push_back({resolved.text.size(), found->size(), std::string(reference)});
    resolved.text += *found;
  }
  resolved.text += value;
  return resolved;
}

}  // namespace highwater::auth
