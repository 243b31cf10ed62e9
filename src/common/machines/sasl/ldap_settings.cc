#include "common/machines/sasl/ldap_settings.h"

#include <fmt/core.h>

#include <algorithm>
#include <charconv>

#include "common/foundation/base/nearest_word.h"
#include "common/foundation/base/try.h"
#include "common/foundation/base/whole_number.h"
#include "common/machines/sasl/mechanism.h"
#include "common/machines/sasl/text.h"

namespace highwater::sasl {
namespace {

constexpr std::size_t servers_max = 16;
constexpr std::string_view url_key = "ldap.java.naming.provider.url";
constexpr std::string_view protocol_key = "ldap.java.naming.security.protocol";
constexpr std::string_view authentication_key = "ldap.java.naming.security.authentication";
constexpr std::string_view principal_key = "ldap.java.naming.security.principal";
constexpr std::string_view credentials_key = "ldap.java.naming.security.credentials";
constexpr std::string_view connect_timeout_key = "ldap.com.sun.jndi.ldap.connect.timeout";
constexpr std::string_view read_timeout_key = "ldap.com.sun.jndi.ldap.read.timeout";
constexpr std::string_view base_key = "ldap.user.search.base";
constexpr std::string_view scope_key = "ldap.user.search.scope";
constexpr std::string_view filter_key = "ldap.user.search.filter";
constexpr std::string_view object_class_key = "ldap.user.object.class";
constexpr std::string_view name_attribute_key = "ldap.user.name.attribute";
constexpr std::string_view password_attribute_key = "ldap.user.password.attribute";
constexpr std::string_view mapping_key = "ldap.principal.mapping";
constexpr std::string_view template_key = "highwater.ldap.user.dn.template";
constexpr std::string_view start_tls_key = "highwater.ldap.starttls";
constexpr std::string_view cache_key = "highwater.ldap.cache.ms";
constexpr std::string_view refusal_key = "highwater.ldap.refusal.cache.ms";
constexpr std::string_view refresh_key = "ldap.refresh.interval.ms";
constexpr std::string_view retry_timeout_key = "ldap.retry.timeout.ms";
constexpr std::string_view groups_enable_key = "ldap.group.authorization.enable";
constexpr std::string_view mode_key = "ldap.search.mode";
constexpr std::string_view group_base_key = "ldap.group.search.base";
constexpr std::string_view group_scope_key = "ldap.group.search.scope";
constexpr std::string_view group_filter_key = "ldap.group.search.filter";
constexpr std::string_view group_class_key = "ldap.group.object.class";
constexpr std::string_view group_name_key = "ldap.group.name.attribute";
constexpr std::string_view group_name_pattern_key = "ldap.group.name.attribute.pattern";
constexpr std::string_view member_key = "ldap.group.member.attribute";
constexpr std::string_view member_of_key = "ldap.user.memberof.attribute";
constexpr std::string_view member_of_pattern_key = "ldap.user.memberof.attribute.pattern";

constexpr std::string_view group_keys[] = {
    groups_enable_key, mode_key,       ldap_group_logins_key,  group_base_key, group_scope_key, group_filter_key,
    group_class_key,   group_name_key, group_name_pattern_key, member_key,     member_of_key,   member_of_pattern_key};

constexpr std::string_view known_keys[] = {url_key,
                                           protocol_key,
                                           authentication_key,
                                           principal_key,
                                           credentials_key,
                                           connect_timeout_key,
                                           read_timeout_key,
                                           base_key,
                                           scope_key,
                                           filter_key,
                                           object_class_key,
                                           name_attribute_key,
                                           password_attribute_key,
                                           mapping_key,
                                           template_key,
                                           start_tls_key,
                                           cache_key,
                                           refusal_key,
                                           refresh_key,
                                           retry_timeout_key,
                                           "ldap.ssl.cipher.suites",
                                           "ldap.ssl.enabled.protocols",
                                           "ldap.ssl.endpoint.identification.algorithm",
                                           "ldap.ssl.key.password",
                                           "ldap.ssl.keystore.certificate.chain",
                                           "ldap.ssl.keystore.key",
                                           "ldap.ssl.keystore.location",
                                           "ldap.ssl.keystore.password",
                                           "ldap.ssl.keystore.type",
                                           "ldap.ssl.protocol",
                                           "ldap.ssl.truststore.certificates",
                                           "ldap.ssl.truststore.location",
                                           "ldap.ssl.truststore.password",
                                           "ldap.ssl.truststore.type"};

// Unknown keys with these beginnings stop the start.
constexpr std::string_view protective_keys[] = {"highwater.ldap.",
                                                "ldap.java.naming.ldap.factory.socket",
                                                "ldap.java.naming.security.",
                                                "ldap.sasl.",
                                                "ldap.ssl.",
                                                "ldap.user.name.",
                                                "ldap.user.object.",
                                                "ldap.user.password.",
                                                "ldap.user.search."};

template <std::size_t size>
bool starts_with_any(std::string_view key, const std::string_view (&beginnings)[size]) {
  return std::ranges::any_of(beginnings, [key](std::string_view each) { return key.starts_with(each); });
}

bool is_group_key(std::string_view key) { return std::ranges::count(group_keys, key) > 0; }
bool is_known(std::string_view key) { return std::ranges::count(known_keys, key) > 0 || is_group_key(key); }

std::string suggestion(std::string_view key) {
  NearestWord nearest(key);
  for (const std::string_view known : known_keys) nearest.offer(known);
  for (const std::string_view known : group_keys) nearest.offer(known);
  return nearest.found().empty() ? "" : fmt::format("; did you mean {}?", nearest.found());
}

// An empty value counts as none.
std::string value_of(const Properties& values, std::string_view key, std::string_view fallback = {}) {
  const auto found = values.find(key);
  const std::string_view value = found == values.end() ? "" : trimmed(found->second);
  return std::string(value.empty() ? fallback : value);
}

Result<int> number_of(const Properties& values, std::string_view key, int fallback, int lowest, int highest) {
  const std::string text = value_of(values, key, std::to_string(fallback));
  const auto number = whole_number<int>(text);
  if (number && *number >= lowest && *number <= highest) return *number;
  return failure(fmt::format("{}: {} is not a number from {} to {}", key, excerpt(text), lowest, highest));
}

// Whether the value is `other` instead of the default.
Result<bool> is_other(const Properties& values, std::string_view key, std::string_view fallback,
                      std::string_view other) {
  const std::string value = lower_case(value_of(values, key, fallback));
  if (value == fallback || value == other) return value == other;
  return failure(fmt::format("{}: {} is not supported; use {} or {}", key, excerpt(value), fallback, other));
}

Result<std::string> attribute_of(const Properties& values, std::string_view key, std::string_view fallback) {
  std::string name = value_of(values, key, fallback);
  if (std::ranges::all_of(name, [](char c) { return is_letter(c) || is_digit(c) || c == '-' || c == '.'; }))
    return name;
  return failure(fmt::format("{}: {} is not a valid LDAP attribute or object class name", key, excerpt(name)));
}

std::optional<std::string> percent_decoded(std::string_view text) {
  std::string decoded;
  for (std::size_t i = 0; i < text.size(); ++i) {
    auto byte = static_cast<unsigned char>(text[i]);
    if (byte == '%') {
      const std::string_view digits = text.substr(i + 1, 2);
      const char* end = digits.data() + digits.size();
      if (digits.size() != 2 || std::from_chars(digits.data(), end, byte, 16).ptr != end) return std::nullopt;
      i += 2;
    }
    decoded += static_cast<char>(byte);
  }
  return decoded;
}

// RFC 4516, without attributes, scope and filter.
std::optional<LdapServer> parse_url(std::string_view url) {
  const auto parts = split(url, '/', 4);
  const std::string scheme = lower_case(parts[0]);
  if (parts.size() < 3 || !parts[1].empty() || (scheme != "ldap:" && scheme != "ldaps:") || url.contains('?'))
    return std::nullopt;
  std::string_view host = parts[2];
  std::optional<std::uint16_t> port = scheme == "ldaps:" ? 636 : 389;
  if (const std::size_t colon = host.rfind(':'); colon != std::string_view::npos && !host.ends_with(']')) {
    port = whole_number<std::uint16_t>(host.substr(colon + 1));
    host = host.substr(0, colon);
  }
  const bool is_ipv6 = host.starts_with('[') && host.ends_with(']');
  if (is_ipv6) host = host.substr(1, host.size() - 2);
  const auto suffix = percent_decoded(parts.size() == 4 ? parts[3] : "");
  if (host.empty() || host.find_first_of(is_ipv6 ? "@,[]" : "@,[]:") != std::string_view::npos ||
      port.value_or(0) == 0 || !suffix)
    return std::nullopt;
  return LdapServer{fmt::format("{}//{}", scheme, parts[2]), std::string(host), *port,
                    scheme == "ldaps:" ? LdapServer::Security::tls : LdapServer::Security::none, *suffix};
}

Result<std::vector<LdapServer>> parse_servers(const Properties& values) {
  using enum LdapServer::Security;
  HW_ASSIGN(const bool always_tls, is_other(values, protocol_key, "plaintext", "ssl"));
  HW_ASSIGN(const bool starts_tls, is_other(values, start_tls_key, "false", "true"));
  if (always_tls && starts_tls)
    return failure(fmt::format("{}=SSL and {} are mutually exclusive", protocol_key, start_tls_key));
  const auto expected = failure(
      fmt::format("{} must have 1 to {} URLs such as ldaps://host:636, separated by spaces", url_key, servers_max));
  std::vector<LdapServer> servers;
  const std::string urls = value_of(values, url_key);
  for (const std::string_view url : split(urls, ' ')) {
    if (url.empty()) continue;
    auto server = parse_url(url);
    if (!server) return expected;
    if (server->security == none) server->security = always_tls ? tls : starts_tls ? start_tls : none;
    servers.push_back(std::move(*server));
  }
  if (servers.empty() || servers.size() > servers_max) return expected;
  return servers;
}

// It must be one term, so that it cannot end the conjunction in which it is placed.
Result<std::string> parse_filter(const Properties& values, std::string_view key) {
  std::string filter = value_of(values, key);
  if (!filter.empty() && !filter.starts_with('(')) filter = '(' + filter + ')';
  int depth = 0;
  for (std::size_t i = 0; i < filter.size(); ++i) {
    depth += filter[i] == '(' ? 1 : filter[i] == ')' ? -1 : 0;
    if ((depth == 0) != (i + 1 == filter.size()))
      return failure(fmt::format("{} must be one filter with balanced parentheses", key));
  }
  return filter;
}

Result<void> parse_search_account(const Properties& values, LdapSettings& settings) {
  HW_ASSIGN(const bool is_anonymous, is_other(values, authentication_key, "simple", "none"));
  if (is_anonymous) return {};
  settings.search_dn = value_of(values, principal_key);
  if (!value_of(values, credentials_key).empty()) settings.search_password = values.find(credentials_key)->second;
  // A bind with a name and no password is anonymous (RFC 4513, 5.1.2).
  if (settings.search_dn.empty() != settings.search_password.empty())
    return failure(fmt::format("set both {} and {}, or neither", principal_key, credentials_key));
  return {};
}

Result<void> parse_template(const Properties& values, LdapSettings& settings) {
  const std::string text = value_of(values, template_key);
  if (text.empty()) return {};
  const auto is_domain_character = [](char c) { return is_letter(c) || is_digit(c) || c == '-' || c == '.'; };
  if (std::string_view domain = text;
      consume(domain, "{0}@") && !domain.empty() && std::ranges::all_of(domain, is_domain_character)) {
    settings.upn_domain = domain;
  } else if (text.contains("={0},") && text.find("{0}") == text.rfind("{0}")) {
    settings.dn_template = text;
  } else {
    return failure(fmt::format(
        "{} must be a DN such as uid={{0}},ou=users,dc=example,dc=com, or {{0}}@example.com for Active Directory",
        template_key));
  }
  for (const std::string_view key : {base_key, scope_key, password_attribute_key})
    if (!value_of(values, key).empty() && (settings.upn_domain.empty() || key == password_attribute_key))
      return failure(fmt::format("{} has no effect with {}; remove one of them", key, template_key));
  return {};
}

// The template {0}@domain implies Active Directory, and with it other defaults: its schema, and the whole domain.
std::string base_of(const Properties& values, std::string_view key, const LdapSettings& settings,
                    std::string_view fallback) {
  if (values.contains(key)) return value_of(values, key);
  if (settings.upn_domain.empty()) return std::string(fallback);
  return settings.servers.front().suffix.empty() ? ldap_domain_dn(settings.upn_domain) : "";
}

Result<void> parse_user_search(const Properties& values, LdapSettings& settings) {
  const bool is_ad = !settings.upn_domain.empty();
  settings.search_base = base_of(values, base_key, settings, "ou=users");
  HW_ASSIGN(settings.search_scope, number_of(values, scope_key, is_ad ? 2 : 1, 0, 2));
  if (const std::size_t name = settings.dn_template.find("{0},"); name != std::string::npos) {
    settings.search_base = settings.dn_template.substr(name + 4);
    settings.search_scope = settings.dn_template.find(',') < name ? 2 : 1;
  }
  HW_ASSIGN(settings.filter, parse_filter(values, filter_key));
  HW_ASSIGN(settings.object_class, attribute_of(values, object_class_key, is_ad ? "user" : "person"));
  HW_ASSIGN(settings.name_attribute, attribute_of(values, name_attribute_key, is_ad ? "sAMAccountName" : "uid"));
  HW_ASSIGN(settings.password_attribute, attribute_of(values, password_attribute_key, ""));
  HW_ASSIGN(settings.maps_names, is_other(values, mapping_key, "default", "ldap"));
  if (is_ad && value_of(values, mapping_key).empty()) settings.maps_names = true;
  return {};
}

Result<std::optional<Regex>> pattern_of(const Properties& values, std::string_view key) {
  const std::string text = value_of(values, key);
  if (text.empty()) return std::nullopt;
  auto pattern = Regex::compile(text);
  if (!pattern) return failure(fmt::format("{}: {}", key, pattern.error().text));
  if (pattern->group_count() == 0)
    return failure(
        fmt::format("{} needs parentheses (a capturing group) around the part that matches the group's name", key));
  return std::move(*pattern);
}

Result<std::vector<std::string>> parse_group_logins(const Properties& values) {
  std::vector<std::string> logins;
  const std::string list = upper_case(value_of(values, ldap_group_logins_key));
  for (const std::string_view part : split(list, ',')) {
    const std::string_view login = trimmed(part);
    if (login.empty()) continue;
    if (login != certificate_login && login != delegation_token_login && !parse_mechanism(login))
      return failure(fmt::format("{}: {} is not a SASL mechanism, {} or {}", ldap_group_logins_key, excerpt(login),
                                 certificate_login, delegation_token_login));
    logins.emplace_back(login);
  }
  return logins;
}

// Whether the value of one key makes the node read groups, unless they are disabled by name.
bool asks_for_groups(std::string_view key, std::string_view value) {
  if (key == groups_enable_key) return lower_case(trimmed(value)) == "true";
  return key == group_base_key || ((key == mode_key || key == ldap_group_logins_key) && !trimmed(value).empty());
}

Result<std::optional<LdapGroupSettings>> parse_groups(const Properties& values, const LdapSettings& settings) {
  HW_ASSIGN(const bool is_disabled, is_other(values, groups_enable_key, "true", "false"));
  const auto asks = [](const auto& entry) { return asks_for_groups(entry.first, entry.second); };
  if (is_disabled || std::ranges::none_of(values, asks)) return std::nullopt;
  const bool is_ad = !settings.upn_domain.empty();
  LdapGroupSettings groups;
  HW_ASSIGN(groups.from_user_entries, is_other(values, mode_key, "groups", "users"));
  HW_ASSIGN(groups.member_of_attribute, attribute_of(values, member_of_key, "memberOf"));
  groups.search_base = base_of(values, group_base_key, settings, "ou=groups");
  HW_ASSIGN(groups.search_scope, number_of(values, group_scope_key, is_ad ? 2 : 1, 0, 2));
  HW_ASSIGN(groups.object_class, attribute_of(values, group_class_key, is_ad ? "group" : "groupOfNames"));
  HW_ASSIGN(groups.filter, parse_filter(values, group_filter_key));
  HW_ASSIGN(groups.name_attribute, attribute_of(values, group_name_key, is_ad ? "sAMAccountName" : "cn"));
  HW_ASSIGN(groups.member_attribute, attribute_of(values, member_key, "member"));
  HW_ASSIGN(groups.name_pattern,
            pattern_of(values, groups.from_user_entries ? member_of_pattern_key : group_name_pattern_key));
  HW_ASSIGN(groups.logins, parse_group_logins(values));
  return groups;
}

Result<void> parse_times(const Properties& values, LdapSettings& settings) {
  const auto time_of = [&values](std::string_view key, int fallback, int lowest, int highest) -> Result<Duration> {
    HW_ASSIGN(const int ms, number_of(values, key, fallback, lowest, highest));
    return Duration::from_ms(ms);
  };
  HW_ASSIGN(settings.connect_timeout, time_of(connect_timeout_key, 3000, 1, INT32_MAX));
  HW_ASSIGN(settings.read_timeout, time_of(read_timeout_key, 3000, 1, INT32_MAX));
  HW_ASSIGN(settings.cache_time, time_of(cache_key, 5000, 0, 3'600'000));
  HW_ASSIGN(settings.refusal_time, time_of(refusal_key, 30'000, 0, 3'600'000));
  HW_ASSIGN(settings.refresh_interval, time_of(refresh_key, 60'000, 0, INT32_MAX));
  HW_ASSIGN(settings.retry_timeout, time_of(retry_timeout_key, 86'400'000, 0, INT32_MAX));
  // For Confluent, 0 means a persistent search, which reports changes at once.
  if (settings.refresh_interval == Duration{}) settings.refresh_interval = Duration::from_seconds(5);
  return {};
}

// `prefix` is empty or "listener.name.NAME.".
bool has_ldap_handler(const Properties& config, std::string_view prefix) {
  constexpr std::string_view key = "sasl.server.callback.handler.class";
  return std::ranges::any_of(config, [&](const auto& entry) {
    const auto& [name, value] = entry;
    return name.ends_with(key) && (name == key || name.starts_with(prefix)) && trimmed(value) == ldap_handler_class;
  });
}

// Whether the value of `key` matches for any listener. `matches` gets it in lower case.
bool any_value(const Properties& config, std::string_view key, bool (*matches)(std::string_view)) {
  return std::ranges::any_of(config, [&](const auto& entry) {
    return ldap_key_of(entry.first) == key && matches(lower_case(trimmed(entry.second)));
  });
}

bool uses_tls(const Properties& config) {
  return any_value(config, url_key, [](std::string_view urls) { return urls.contains("ldaps:"); }) ||
         any_value(config, protocol_key, [](std::string_view value) { return value == "ssl"; }) ||
         any_value(config, start_tls_key, [](std::string_view value) { return value == "true"; });
}

std::optional<std::string> why_groups_are_not_read(const Properties& config) {
  if (value_of(config, "authorizer.class.name").empty())
    return "LDAP groups are looked up only if authorizer.class.name is set";
  const auto asks = [](const auto& entry) { return asks_for_groups(ldap_key_of(entry.first), entry.second); };
  if (std::ranges::none_of(config, asks))
    return fmt::format("LDAP groups are looked up only with {} or {}", group_base_key, mode_key);
  if (lower_case(value_of(config, groups_enable_key)) == "false" &&
      !any_value(config, groups_enable_key, [](std::string_view value) { return value == "true"; }))
    return fmt::format("{} is false", groups_enable_key);
  return std::nullopt;
}

std::optional<std::string> why_group_key_is_unused(std::string_view key, const Properties& config) {
  if (key == groups_enable_key && lower_case(value_of(config, key)) == "false") return std::nullopt;
  if (auto why = why_groups_are_not_read(config)) return why;
  const bool by_users = any_value(config, mode_key, [](std::string_view value) { return value == "users"; });
  if (key.starts_with("ldap.user.") && !by_users) return fmt::format("{} is not USERS", mode_key);
  if (key.starts_with("ldap.group.") && key != groups_enable_key && by_users)
    return fmt::format("{} is USERS", mode_key);
  return std::nullopt;
}

}  // namespace

Result<LdapSettings> LdapSettings::parse(const Properties& values) {
  for (const auto& [key, value] : values)
    if (!is_known(key) && starts_with_any(key, protective_keys) && !trimmed(value).empty())
      return failure(
          fmt::format("{} is not supported, and ignoring it could allow logins that it is meant to prevent{}", key,
                      suggestion(key)));
  LdapSettings settings;
  HW_ASSIGN(settings.servers, parse_servers(values));
  HW_TRY(parse_times(values, settings));
  HW_TRY(parse_template(values, settings));
  HW_TRY(parse_search_account(values, settings));
  HW_TRY(parse_user_search(values, settings));
  HW_ASSIGN(settings.groups, parse_groups(values, settings));
  return settings;
}

std::string ldap_domain_dn(std::string_view domain) {
  std::string dn;
  for (const std::string_view label : split(domain, '.')) dn.append(dn.empty() ? "DC=" : ",DC=").append(label);
  return dn;
}

Properties ldap_keys_of_listener(const Properties& config, std::string_view listener) {
  const std::string own = "listener.name." + lower_case(listener) + '.';
  Properties values;
  for (const std::string& prefix : {own + "plain.", own, std::string()})
    for (const auto& [name, value] : config)
      if (std::string_view key = name; consume(key, prefix) && !key.empty() && ldap_key_of(key) == key)
        values.emplace(key, value);
  return values;
}

std::string_view ldap_key_of(std::string_view name) {
  if (consume(name, "listener.name.")) {
    name = split(name, '.', 2).back();
    consume(name, "plain.");
  }
  return name.starts_with("ldap.") || name.starts_with("highwater.ldap.") ? name : "";
}

bool is_secret_ldap_key(std::string_view name) {
  const std::string_view key = ldap_key_of(name);
  return !key.empty() &&
         (!is_known(key) || key == credentials_key || key.ends_with(".password") || key.ends_with(".key"));
}

std::optional<std::string> why_ldap_key_is_unused(std::string_view name, const Properties& config) {
  const std::string_view key = ldap_key_of(name);
  std::string_view prefix = name.substr(0, name.size() - key.size());
  if (prefix.ends_with(".plain.") && prefix != "listener.name.plain.") prefix.remove_suffix(6);
  const bool serves_groups = !why_groups_are_not_read(config) && std::ranges::any_of(config, [&](const auto& entry) {
    return ldap_key_of(entry.first) == ldap_group_logins_key &&
           (entry.first == ldap_group_logins_key || entry.first.starts_with(prefix));
  });
  if (!has_ldap_handler(config, prefix) && !serves_groups && key != ldap_group_logins_key)
    return fmt::format(
        "no listener that it applies to uses LDAP; such a listener must set {}, or set "
        "sasl.server.callback.handler.class to {}",
        ldap_group_logins_key, ldap_handler_class);
  if (is_group_key(key)) return why_group_key_is_unused(key, config);
  if (key.starts_with("ldap.ssl.") && !uses_tls(config)) return "no LDAP connection uses TLS";
  if ((key == principal_key || key == credentials_key) &&
      any_value(config, authentication_key, [](std::string_view value) { return value == "none"; }))
    return fmt::format("{} is none", authentication_key);
  const auto is_set = [](std::string_view value) { return !value.empty(); };
  if ((key == refresh_key || key == retry_timeout_key) && any_value(config, template_key, is_set) &&
      !any_value(config, principal_key, is_set))
    return fmt::format("with {}, users are looked up only if {} is set", template_key, principal_key);
  if (is_known(key)) return std::nullopt;
  if (key == "ldap.group.member.attribute.pattern")
    return "a group's members are matched by the DN of the user's entry";
  if (key == "ldap.java.naming.referral") return "referrals are never followed";
  return "it is not one of the supported LDAP keys" + suggestion(key);
}

}  // namespace highwater::sasl
