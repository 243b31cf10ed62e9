#include "registry/state/subject_name.h"

#include <fmt/core.h>

#include <algorithm>

namespace highwater::registry {
namespace {

bool names_context(std::string_view text) { return text.starts_with(":.") || text.starts_with(":*:"); }

}  // namespace

SubjectName SubjectName::parse(std::string_view text) {
  if (!names_context(text)) return {default_context, text};
  const std::size_t end = std::min(text.find(':', 1), text.size());
  return {text.substr(1, end - 1), text.substr(std::min(end + 1, text.size()))};
}

std::string SubjectName::qualified() const {
  return context == default_context && !names_context(name) ? std::string(name) : fmt::format(":{}:{}", context, name);
}

std::string qualify(std::string_view text, std::string_view context) {
  return (names_context(text) ? SubjectName::parse(text) : SubjectName{context, text}).qualified();
}

std::string_view context_of(std::string_view subject) { return SubjectName::parse(subject).context; }

std::string context_named(std::string_view text) {
  if (text.starts_with(':')) text.remove_prefix(1);
  if (text.ends_with(':')) text.remove_suffix(1);
  return fmt::format("{}{}", text.starts_with('.') ? "" : ".", text);
}

Outcome<void> check_scope_name(std::string_view scope) {
  if (scope.size() > max_subject_bytes)
    return refuse(Code::invalid_subject, fmt::format("A subject name may have at most {} bytes", max_subject_bytes));
  if (std::ranges::any_of(scope, [](unsigned char byte) { return byte < 0x20 || byte == 0x7f; }))
    return refuse(Code::invalid_subject, "A subject name may not contain control characters");
  const SubjectName parts = SubjectName::parse(scope);
  if (parts.context == any_context || parts.name == "*" || parts.name == "__GLOBAL" || parts.name == "__EMPTY" ||
      (scope.starts_with(global_scope) && !parts.name.empty()))
    return refuse(Code::invalid_subject, fmt::format("The subject name '{}' is reserved", scope));
  return {};
}

Outcome<void> check_subject_name(std::string_view subject) {
  if (SubjectName::parse(subject).name.empty()) return refuse(Code::invalid_subject, "The subject name is empty");
  return check_scope_name(subject);
}

}  // namespace highwater::registry
