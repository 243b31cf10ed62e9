#include "connect/runtime/converters/converter.h"

#include <algorithm>

namespace highwater::connect {

const std::vector<ConverterClass>& converter_classes() {
  static const std::vector<ConverterClass> classes = [] {
    std::vector<ConverterClass> all;
    add_plain_converters(all);
    add_json_converter(all);
    add_binary_data_converters(all);
    // Configurations often set these for every converter.
    for (ConverterClass& type : all)
      for (const char* key : {"schemas.enable", "schema.registry.", "basic.auth."})
        if (std::ranges::count(type.keys, key, &ConfigKey::name) == 0) type.keys.push_back({key, KeyType::unused});
    add_registry_converters(all);
    std::ranges::sort(all, {}, &ConverterClass::name);
    return all;
  }();
  return classes;
}

}  // namespace highwater::connect
