// Where a process finds its credentials locally: small files, the environment, and the JVM options that Kafka's scripts
// pass on.
#pragma once

#include <cstddef>
#include <optional>
#include <string>

#include "common/foundation/base/result.h"

namespace highwater::io {

inline constexpr std::size_t credential_bytes_max = 4 << 20;

// Blocks. The failure names the file and the cause.
Result<std::string> read_credential_file(const std::string& path);

std::optional<std::string> environment_variable(const std::string& name);

// JAVA_TOOL_OPTIONS, EXTRA_ARGS and KAFKA_OPTS, joined in rising precedence.
std::string java_options();

}  // namespace highwater::io
