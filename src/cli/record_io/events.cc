#include "cli/record_io/events.h"

#include <nlohmann/json.hpp>

#include "toolkit/framework/console.h"

namespace highwater::tools {

void print_event(WallTime now, std::string_view name, const nlohmann::ordered_json& fields) {
  nlohmann::ordered_json event = {{"timestamp", now.ms}, {"name", name}};
  for (const auto& [key, value] : fields.items()) event[key] = value;
  // Bytes that are no UTF-8 become a replacement character: each line stays JSON.
  write_out(event.dump(-1, ' ', false, nlohmann::ordered_json::error_handler_t::replace) + "\n");
}

void print_event(WallTime now, std::string_view name) { print_event(now, name, nlohmann::ordered_json::object()); }

void print_record_event(WallTime now, std::string_view topic, std::int32_t partition, const records::Record& record) {
  using Json = nlohmann::ordered_json;
  const auto text_or_null = [](const records::Nullable& value) {
    return value.present ? Json(as_text(value.bytes)) : Json(nullptr);
  };
  print_event(now, "record_data",
              {{"key", text_or_null(record.key)},
               {"value", text_or_null(record.value)},
               {"topic", topic},
               {"partition", partition},
               {"offset", record.offset}});
}

}  // namespace highwater::tools
