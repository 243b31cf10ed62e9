// Reads and changes the config and the mode of a scope: a subject, a context or the global scope.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "registry/operations/change.h"

namespace highwater::registry {

// The default context always shows what it inherits.
enum class Inherit : std::uint8_t { no, yes };
enum class Force : std::uint8_t { no, yes };
enum class Recursive : std::uint8_t { no, yes };

// Fails in a read-only mode.
Outcome<void> check_writable(const State& state, std::string_view scope);
// Fails if the state cannot grow by that much.
Outcome<void> check_capacity(const State& state, std::size_t bytes);

Outcome<Json> get_config(const State& state, const std::string& scope, Inherit inherit);
// Keys that the body lacks keep their values, and null removes a key.
Outcome<Change> update_config(const State& state, const std::string& scope, const Json& body);
Outcome<Change> delete_config(const State& state, const std::string& scope);

Outcome<Json> get_mode(const State& state, const std::string& scope, Inherit inherit);
// A mode of null removes the mode.
Outcome<Change> update_mode(const State& state, const std::string& scope, const Json& body, Force force);
// Recursive: also the modes of a context's subjects.
Outcome<Change> delete_mode(const State& state, const std::string& scope, Recursive recursive);

}  // namespace highwater::registry
