// How the console consumer reads records with registered schemas. The formats need large libraries, so the decoder
// lives in highwater-services.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "common/foundation/base/properties.h"
#include "toolkit/framework/refusal.h"

namespace highwater::tools {

class SchemaDecoder {
 public:
  enum class Part : std::uint8_t { key, value };
  struct Decoded {
    std::string json;
    std::string schema_id;  // or the GUID, if the record has that
  };

  virtual ~SchemaDecoder() = default;
  // `header` is the value of the record's header header_name(), or empty.
  virtual Outcome<Decoded> decode(Part part, std::string_view topic, std::string_view bytes,
                                  std::string_view header) = 0;
  virtual std::string_view header_name(Part part) const = 0;
};

// What distinguishes kafka-avro-console-consumer and its relatives.
struct SchemaConsumer {
  std::string_view purpose;
  std::string_view formatter_class;
  // `properties` are those of --property that Formatter does not read.
  Outcome<std::shared_ptr<SchemaDecoder>> (*open)(const Properties& properties);
  // Adds the registry to those properties if they name none. `client` are the settings for `servers`.
  Outcome<void> (*find_registry)(const std::string& servers, const Properties& client, Properties& properties);
};

}  // namespace highwater::tools
