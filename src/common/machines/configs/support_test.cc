#include <doctest/doctest.h>

#include <string>

#include "common/machines/configs/config_table.h"

namespace highwater::configs {
namespace {

bool names_java_class(const ConfigKey& key) {
  return key.type == ValueType::class_name || key.name.ends_with(".class.name");
}

}  // namespace

TEST_CASE("only keys of Java plug-ins are not acted on yet") {
  for (const Scope scope : {Scope::broker, Scope::topic, Scope::group, Scope::client_metrics})
    for (const ConfigKey& key : config_keys(scope)) {
      if (key.support != Support::not_yet) continue;
      CHECK_MESSAGE(names_java_class(key), std::string(key.name));
    }
}

}  // namespace highwater::configs
