// The command line of a service.
#pragma once

#include <span>
#include <string>
#include <vector>

#include "common/foundation/base/properties.h"
#include "common/program/daemon/log_writer.h"

namespace highwater::services {

struct ServiceSpec;

struct CommandLine {
  std::vector<std::string> files;
  Properties overrides;
  program::LogOptions log;
  bool wants_help = false;
  bool is_daemon = false;
  bool has_queries_file = false;  // only the SQL server takes that option

  static Result<CommandLine> parse(std::span<const std::string> words);
  // The first file, if any, with the overrides applied and references to secrets resolved.
  Result<Properties> load_properties() const;
  // The same with the references as they are written.
  Result<Properties> load_unresolved() const;
};

std::string service_help(const ServiceSpec& spec);

}  // namespace highwater::services
