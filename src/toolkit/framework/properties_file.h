// Properties files that command lines name, and the file and line that a setting came from.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "common/foundation/base/properties.h"
#include "toolkit/framework/refusal.h"

namespace highwater::tools {

// Besides the file's entries, the result records its source under reserved keys. The source so survives the copying and
// merging that tools do before the settings are validated.
Outcome<Properties> read_properties_file(const std::string& path);

// Removes the reserved keys, for callers that iterate over all entries.
Properties without_source(Properties properties);

// The settings as a client gets them: without the source, and with references to config providers resolved. Call it
// after the command line's properties are merged in, because they may declare providers or refer to them.
Outcome<Properties> resolve_settings(const Properties& properties);

// "FILE, line N", or nothing if the key's current value is not from the file.
std::optional<std::string> source_of(const Properties& properties, std::string_view key);

}  // namespace highwater::tools
