// The built-in schemas. Their names, fields and types are those that tutorials expect of Confluent's Datagen connector;
// the values are our own. Ids overlap where tutorials join two of them.
#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace highwater::connect::datagen {

struct Quickstart {
  std::string_view name;
  std::string_view key_field;
  std::string schema;  // Avro, with annotations
};

std::vector<Quickstart> quickstarts();

}  // namespace highwater::connect::datagen
