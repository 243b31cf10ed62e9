#include "apply/file/acl_words.h"

#include <fmt/format.h>

#include <algorithm>
#include <cctype>

#include "common/protocol/api/acl_names.h"

namespace highwater::declared {

using kafka::Acl;

std::string_view word_of(Acl::Resource resource) {
  const auto* const found = std::ranges::find(resource_words, resource, [](const auto& entry) { return entry.second; });
  return found == resource_words.end() ? "unknown" : found->first;
}

std::string word_of(Acl::Operation operation) {
  std::string word;
  char previous = '_';
  for (const char letter : api::acl_names::name_of(api::acl_names::operations, std::to_underlying(operation))) {
    if (letter != '_') word += previous == '_' ? letter : static_cast<char>(std::tolower(letter));
    previous = letter;
  }
  return word;
}

std::optional<Acl::Operation> read_operation(NodeReader& reader, const Node& node) {
  Node word = node;
  std::erase(word.text, '_');
  const std::string chosen = reader.choice(
      word, {"All", "Read", "Write", "Create", "Delete", "Alter", "Describe", "ClusterAction", "DescribeConfigs",
             "AlterConfigs", "IdempotentWrite", "CreateTokens", "DescribeTokens", "TwoPhaseCommit"});
  for (std::size_t code = 0; code < api::acl_names::operations.size(); ++code)
    if (word_of(static_cast<Acl::Operation>(code)) == chosen) return static_cast<Acl::Operation>(code);
  return std::nullopt;
}

std::string text_of(const Acl& acl) {
  return fmt::format("{} {} {} on {} {}{}{}", acl.permission == Acl::Permission::allow ? "allow" : "deny",
                     acl.principal, word_of(acl.operation), word_of(acl.resource),
                     acl.pattern == Acl::Pattern::prefixed ? "prefix " : "", acl.name,
                     acl.host == "*" ? "" : " from " + acl.host);
}

}  // namespace highwater::declared
