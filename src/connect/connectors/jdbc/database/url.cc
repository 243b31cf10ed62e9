#include "connect/connectors/jdbc/database/url.h"

#include <fmt/core.h>

#include <algorithm>

#include "common/foundation/base/try.h"
#include "common/foundation/base/utf8.h"
#include "common/foundation/base/whole_number.h"
#include "common/http/message.h"
#include "common/http/url.h"
#include "connect/connectors/postgres/client/connection.h"

namespace highwater::connect::jdbc {
namespace {

// Files for Confluent Cloud name the server with such keys.
bool repeats_url(std::string_view url, std::string_view name, std::string_view value) {
  if (!is_in("host,port", name) || !url.contains("://")) return false;
  const std::string_view rest = url.substr(url.find("://") + 3);
  const auto servers =
      parse_endpoints(rest.substr(0, rest.find_first_of("/?")), url.starts_with("jdbc:postgresql:") ? 5432 : 3306);
  if (!servers || servers->size() != 1) return false;
  return http::equals_ignoring_case(value,
                                    name == "host" ? servers->front().host : std::to_string(servers->front().port));
}

void read_properties(Config& config, const ParameterReader& read) {
  for (const auto& [key, value] : config.values()) {
    if (!key.starts_with(property_prefix)) continue;
    const std::string_view name = std::string_view(key).substr(property_prefix.size());
    if (is_in("url,user,username,password,attempts,backoff.ms,provider,restart.on.errors", name) ||
        name.starts_with("pool."))
      continue;
    const auto acts = repeats_url(config.text(url_key), name, value) ? false : read(name, value);
    if (!acts) config.reject(key, acts.error().text);
    if (acts && !*acts) config.warn(key, "has no effect");
  }
}

}  // namespace

std::optional<std::vector<Endpoint>> parse_endpoints(std::string_view list, std::uint16_t default_port) {
  std::vector<Endpoint> endpoints;
  for (const std::string_view server : http::split_list(list)) {
    const auto parsed = http::Url::parse(fmt::format("http://{}", server));
    if (!parsed || !postgres::is_network_host(parsed->host)) return std::nullopt;
    const bool has_port = server.contains(':') && !server.ends_with(']');
    endpoints.push_back({parsed->host, has_port ? parsed->port : default_port});
  }
  if (endpoints.empty()) return std::nullopt;
  return endpoints;
}

std::string url_decoded(std::string_view text) {
  return http::unescape(replace_all(text, "+", " ")).value_or(std::string(text));
}

bool is_in(std::string_view list, std::string_view name) {
  return std::ranges::count(http::split_list(list), name) > 0;
}

Result<void> read_parameters(Config& config, std::string_view query, Escapes escapes, const ParameterReader& read) {
  read_properties(config, read);
  std::string idle;
  for (const std::string_view parameter : http::split_list(query, '&')) {
    const std::string_view name = parameter.substr(0, parameter.find('='));
    // It may be the rest of a password.
    if (name == parameter && name != "ssl") {
      return failure(escapes == Escapes::percent ? "a parameter has no value; write & in a value as %26"
                                                 : "a parameter has no value; a value cannot contain &");
    }
    const std::string_view value = parameter.substr(std::min(parameter.size(), name.size() + 1));
    HW_ASSIGN(const bool acts, read(name, escapes == Escapes::percent ? url_decoded(value) : std::string(value)));
    if (!acts) idle += (idle.empty() ? "" : ", ") + printable(name);
  }
  if (!idle.empty()) config.warn(url_key, "has parameters without effect: " + idle);
  return {};
}

Result<bool> read_timeout(std::string_view name, const std::string& value, Milliseconds unit, Milliseconds& limit) {
  const auto count = whole_number<std::int32_t>(value);
  if (!count || *count < 0)
    return failure(fmt::format("{} must be a number of {}", name, unit.count() == 1 ? "milliseconds" : "seconds"));
  if (*count > 0) limit = *count * unit;
  return *count > 0;
}

}  // namespace highwater::connect::jdbc
