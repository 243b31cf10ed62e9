// The parts of a JDBC URL that all drivers spell alike. No error quotes a value.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/foundation/base/result.h"
#include "connect/api/config.h"
#include "connect/api/results.h"

namespace highwater::connect::jdbc {

inline constexpr std::string_view url_key = "connection.url";
inline constexpr std::string_view property_prefix = "connection.";

struct Endpoint {
  std::string host;
  std::uint16_t port = 0;

  bool operator==(const Endpoint&) const = default;
};

// HOST:PORT,HOST:PORT. Nothing unless all are network hosts.
std::optional<std::vector<Endpoint>> parse_endpoints(std::string_view list, std::uint16_t default_port);

std::string url_decoded(std::string_view text);
// `list` is separated by commas.
bool is_in(std::string_view list, std::string_view name);

enum class Escapes : std::uint8_t { none, percent };

// Returns whether the parameter has its effect.
using ParameterReader = std::function<Result<bool>(std::string_view name, const std::string& value)>;
// Reads the keys connection.NAME, which Confluent's connectors pass to the driver, and then the URL's query. Warns of
// those without effect.
Result<void> read_parameters(Config& config, std::string_view query, Escapes escapes, const ParameterReader& read);
// In seconds or milliseconds. The drivers' 0 means no limit, but every wait has one here.
Result<bool> read_timeout(std::string_view name, const std::string& value, Milliseconds unit, Milliseconds& limit);

}  // namespace highwater::connect::jdbc
