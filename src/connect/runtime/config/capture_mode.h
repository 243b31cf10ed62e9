// Whether a source of change events keeps its topics a copy of the tables, or only passes on the log's events. Pure.
#pragma once

#include <optional>
#include <string>

#include "connect/api/connector.h"

namespace highwater::connect {

inline constexpr char copy_key[] = "highwater.copy";

struct CaptureMode {
  std::string obstacle;  // why it is an event stream; it names keys, but none of the user's values

  bool is_copy() const { return obstacle.empty(); }
  // For the connector's status.
  Json to_json() const;
};

// A source is a copy unless highwater.copy is false or, without that key, another setting asks for something else than
// every change of every row. Nothing for other connectors. `given` is the connector's whole configuration.
std::optional<CaptureMode> capture_mode(const Properties& given);
// Sets highwater.copy accordingly, unless it is given. So a source's parsed configuration always has it.
void add_capture_mode(Properties& given);

}  // namespace highwater::connect
