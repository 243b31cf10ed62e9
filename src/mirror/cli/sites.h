// How a command reaches the two clusters of a mirror by itself.
#pragma once

#include <highwater/admin.h>

#include <string_view>

#include "mirror/cli/mirror.h"
#include "toolkit/framework/session.h"

namespace highwater::mirror_cli {

// From --source, or else with the mirror's login.
Result<tools::Connection> source_connection(const tools::Arguments& arguments, const Json& config);
Result<tools::Connection> target_connection(const tools::Arguments& arguments, const Json& report);
// False if one of the values is hidden, or names something of the worker's machine. Whoever wrote the mirror's
// configuration must not make this machine send its files or tickets anywhere.
bool is_self_contained(const Properties& login);

// Failure::code if the command lacks a right, a login or an address that the worker has.
inline constexpr int no_access_code = 403;

struct Site {
  std::string_view name;  // "source" or "target"
  kafka::Config settings;
  kafka::Admin admin;

  static Result<Site> open(std::string_view name, const tools::Connection& connection);
  // "On the source: ...".
  std::unexpected<Failure> failed(const kafka::Error& error) const;
  template <class T>
  Result<T> checked(kafka::Result<T> result) const {
    if (!result) return failed(result.error());
    return std::move(*result);
  }
  // At kafka::earliest or kafka::latest.
  Result<kafka::Offsets> offsets(const kafka::Partitions& partitions, std::int64_t end);
};

// All keys of the mirror, with the worker's defaults.
Result<connect::Config> mirror_settings(const Endpoint& worker, const Mirror& mirror);

}  // namespace highwater::mirror_cli
