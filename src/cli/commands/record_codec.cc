#include "cli/commands/record_codec.h"

#include <fmt/format.h>

namespace highwater::tools {

Outcome<std::unique_ptr<RecordCodec>> codec_for(const Arguments& arguments, OpenCodec open_codec) {
  if (arguments.has("--schema")) return open_codec(arguments);
  for (const std::string_view option : {"--registry", "--schema-version", "--message"})
    if (arguments.has(option)) return terse(fmt::format("{} needs --schema", option));
  return nullptr;
}

}  // namespace highwater::tools
