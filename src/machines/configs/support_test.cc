#include <doctest/doctest.h>

#include <algorithm>
#include <initializer_list>
#include <string>

#include "machines/configs/config_table.h"

namespace highwater::configs {
namespace {

bool has_any_prefix(std::string_view name, std::initializer_list<std::string_view> prefixes) {
  return std::ranges::any_of(prefixes, [name](std::string_view prefix) { return name.starts_with(prefix); });
}

bool is_of_tiered_storage(std::string_view name) {
  return has_any_prefix(
      name, {"remote.", "local.retention.", "log.local.retention.", "follower.fetch.last.tiered.offset.enable"});
}

bool names_java_class(const ConfigKey& key) {
  return key.type == ValueType::class_name || key.name.ends_with(".class.name");
}

}  // namespace

TEST_CASE("only keys of tiered storage and Java plug-ins are not acted on yet") {
  for (const Scope scope : {Scope::broker, Scope::topic, Scope::group, Scope::client_metrics})
    for (const ConfigKey& key : config_keys(scope)) {
      if (key.support != Support::not_yet) continue;
      CHECK_MESSAGE((is_of_tiered_storage(key.name) || names_java_class(key)), std::string(key.name));
    }
}

}  // namespace highwater::configs
