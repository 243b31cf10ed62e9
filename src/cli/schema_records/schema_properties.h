// The --property values of kafka-avro-console-producer and its relatives. Each is taken by the code that gives it an
// effect, so that the rest can be reported.
#pragma once

#include <highwater/serde/registry.h>

#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "common/foundation/base/setting_reader.h"
#include "toolkit/framework/refusal.h"

namespace highwater::services {

class SchemaProperties {
 public:
  explicit SchemaProperties(Properties properties) : reader_(std::move(properties), SettingReader::Quotes::kept) {}

  std::optional<std::string> take(std::string_view key) { return reader_.untrimmed(key); }
  tools::Outcome<std::optional<bool>> take_flag(std::string_view key);
  // Sends nothing yet.
  tools::Outcome<std::shared_ptr<serde::Registry>> take_registry();
  void warn_of_unread() const;

 private:
  SettingReader reader_;
};

// Without schema.registry.url in `properties`, adds the registry of the client's file, of HIGHWATER_REGISTRY_URL or of
// this machine. Fails if the last one is known to serve another cluster.
tools::Outcome<void> find_console_registry(const std::string& servers, const Properties& client,
                                           Properties& properties);

// Under the names of Java's exceptions, which scripts search for.
std::unexpected<tools::Refusal> config_exception(std::string text);
std::unexpected<tools::Refusal> serialization_exception(std::string text);
std::unexpected<tools::Refusal> serialization_exception(std::string_view context, const serde::Error& error);

}  // namespace highwater::services
