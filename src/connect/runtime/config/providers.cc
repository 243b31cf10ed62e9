#include "connect/runtime/config/providers.h"

#include <cctype>
#include <utility>

#include "common/foundation/base/try.h"
#include "common/http/message.h"

namespace highwater::connect {
namespace {

// The part of `text` with the letters and digits that touch it.
std::string_view whole_word(std::string_view text, std::string_view part) {
  const auto is_word = [&](std::size_t at) { return std::isalnum(static_cast<unsigned char>(text[at])) != 0; };
  auto start = static_cast<std::size_t>(part.data() - text.data());
  std::size_t end = start + part.size();
  while (start > 0 && is_word(start - 1)) --start;
  while (end < text.size() && is_word(end)) ++end;
  return text.substr(start, end - start);
}

// A message may quote one element of a list, and a short secret is only found as a whole word.
void add_secrets(std::string_view resolved, const auth::ResolvedValue::Substitution& substitution, Secrets& secrets) {
  const std::string_view value = resolved.substr(substitution.start, substitution.size);
  secrets.add(value, substitution.reference);
  for (const std::string_view element : http::split_list(value))
    if (const std::string_view word = whole_word(resolved, element); word != value) secrets.add(word);
}

}  // namespace

Result<std::string> resolve_references(const auth::ConfigProviders& providers, std::string_view key,
                                       std::string_view value, Secrets& secrets) {
  HW_ASSIGN(auto resolved, providers.resolve(key, value));
  for (const auto& substitution : resolved.substitutions) add_secrets(resolved.text, substitution, secrets);
  return std::move(resolved.text);
}

}  // namespace highwater::connect
