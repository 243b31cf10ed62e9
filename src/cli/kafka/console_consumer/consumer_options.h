// The options that kafka-console-consumer and kafka-console-share-consumer have in common. `former_config` is the
// deprecated name of --command-config, which differs between them.
#pragma once

#include "cli/kafka/console_consumer/formatter.h"
#include "toolkit/framework/options.h"

namespace highwater::tools {

// The value of an option that was checked to stand once.
std::optional<std::string> text_of(const Options& options, std::string_view name);
// Refuses a deprecated option beside its successor, and warns about it alone.
Outcome<void> check_former_names(const Options& options, std::string_view former_config);
// From the file, the single properties and --group.
Outcome<Properties> read_consumer_properties(const Options& options, std::string_view former_config);
// Empty if records are only counted.
Outcome<std::optional<Formatter>> read_formatter(const Options& options, const SchemaConsumer* schemas = nullptr,
                                                 const Properties& client = {});

}  // namespace highwater::tools
