// Subject names and contexts. A qualified name is ":.context:name", or just "name" in the default context ".". With an
// empty name it stands for the context itself, which also has a config and a mode.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

#include "registry/state/error.h"

namespace highwater::registry {

inline constexpr std::string_view default_context = ".";
inline constexpr std::string_view any_context = "*";
inline constexpr std::string_view global_scope = ":.__GLOBAL:";  // its config and mode apply to all contexts
inline constexpr std::size_t max_subject_bytes = 4096;

struct SubjectName {
  std::string_view context = default_context;
  std::string_view name;

  // The views point into `text`.
  static SubjectName parse(std::string_view text);
  std::string qualified() const;
};

// The qualified form of `text`, which belongs to `context` unless it names its own.
std::string qualify(std::string_view text, std::string_view context = default_context);
std::string_view context_of(std::string_view subject);
// "orders", ".orders" and ":.orders:" all mean the context ".orders".
std::string context_named(std::string_view text);

// For a subject or a context that is to be stored.
Outcome<void> check_scope_name(std::string_view scope);
Outcome<void> check_subject_name(std::string_view subject);

}  // namespace highwater::registry
