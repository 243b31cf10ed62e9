// The connectors that are built in: the modules that declare CONNECTORS in their CMakeLists.txt.
#pragma once

#include <string_view>
#include <vector>

#include "connect/api/connector.h"

namespace highwater::connect {

// Defined in a generated file.
const std::vector<ConnectorClass>& connector_classes();

// By full name, simple name or simple name without `suffix`; null if there is none.
template <class Class>
const Class* find_class(const std::vector<Class>& classes, std::string_view name, std::string_view suffix = {}) {
  for (const Class& known : classes)
    if (names_class(name, known.name, suffix)) return &known;
  return nullptr;
}

inline const ConnectorClass* find_connector_class(std::string_view name) {
  return find_class(connector_classes(), name, "Connector");
}

}  // namespace highwater::connect
