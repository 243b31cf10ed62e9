// JAAS login configuration: the value of sasl.jaas.config (Kafka: JaasConfig) and the file that
// java.security.auth.login.config names (JDK: ConfigFile). A failure gives line, column and cause. It never quotes the
// text, because a misplaced quote can turn any part of a password into a name.
#pragma once

#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "common/foundation/base/properties.h"
#include "common/foundation/base/result.h"

namespace highwater::sasl {

struct LoginModule {
  std::string class_name;
  Properties options;

  std::string option(std::string_view name) const;  // empty if absent
  bool is_enabled(std::string_view name) const;     // the option is "true"
};

using JaasSections = std::map<std::string, std::vector<LoginModule>, std::less<>>;

// Exactly one login module.
Result<LoginModule> parse_jaas_config(std::string_view text);

// `${name}` in a value is replaced from `system_properties`.
Result<JaasSections> parse_jaas_file(std::string_view text, const Properties& system_properties);

// The -Dname=value words of a JVM command line. Later ones win.
Properties parse_system_properties(std::string_view java_options);

}  // namespace highwater::sasl
