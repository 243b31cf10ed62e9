#include "apply/file/secrets.h"

#include <fmt/core.h>

#include <algorithm>
#include <cctype>
#include <cstdlib>
#include <filesystem>
#include <system_error>

#include "apply/file/yaml.h"
#include "common/foundation/base/try.h"

namespace highwater::declared {
namespace {

constexpr std::string_view opening = "${secret:";

bool is_name_character(unsigned char letter) {
  return std::isalnum(letter) != 0 || std::string_view("._-/").contains(static_cast<char>(letter));
}

std::string variable_of(std::string_view name) {
  std::string variable = "HIGHWATER_SECRET_";
  std::ranges::transform(name, std::back_inserter(variable), [](unsigned char letter) {
    return std::isalnum(letter) != 0 ? static_cast<char>(std::toupper(letter)) : '_';
  });
  return variable;
}

// The start and the name of the first reference. One with a further colon is a config provider's.
std::optional<std::pair<std::size_t, std::string_view>> find_reference(std::string_view text) {
  for (std::size_t start = 0; (start = text.find(opening, start)) != std::string_view::npos; ++start) {
    const std::size_t end = text.find_first_of(":}", start + opening.size());
    if (end == std::string_view::npos) break;
    if (text[end] == '}') return std::pair(start, text.substr(start + opening.size(), end - start - opening.size()));
  }
  return std::nullopt;
}

}  // namespace

std::string secret_reference(std::string_view name) {
  std::string reference(opening);
  for (const char character : name) {
    const auto letter = static_cast<unsigned char>(character);
    const bool leaves_folder = (letter == '.' && reference.ends_with('.')) || (letter == '/' && reference == opening);
    reference += is_name_character(letter) && !leaves_folder ? std::string(1, static_cast<char>(letter))
                                                             : fmt::format("_{:02X}", letter);
  }
  return reference + "}";
}

bool has_secret_reference(std::string_view text) { return find_reference(text).has_value(); }

Result<std::optional<std::string>> Secrets::look_up(const std::string& name) {
  if (name.empty() || name.starts_with('/') || name.contains("..") || !std::ranges::all_of(name, is_name_character))
    return failure(
        "the name of a secret must consist of letters, digits and '._-/', and be a relative path without '..'");
  if (const auto found = declared_.find(name); found != declared_.end()) return found->second;
  if (std::error_code error; folder_ && std::filesystem::exists(*folder_ + "/" + name, error)) {
    HW_ASSIGN(std::string text, read_text_file(*folder_ + "/" + name));
    if (text.ends_with('\n')) text.pop_back();
    return text;
  }
  const std::string variable = variable_of(name);
  const char* const value = std::getenv(variable.c_str());
  if (value == nullptr) return std::nullopt;
  if (const std::string& other = names_by_variable_.try_emplace(variable, name).first->second; other != name)
    return failure(fmt::format(
        "the secrets {} and {} would both come from the environment variable {}: use --secrets to supply them as files",
        other, name, variable));
  return value;
}

Result<Secrets::Resolved> Secrets::resolve(std::string_view text) {
  std::string result;
  while (const auto reference = find_reference(text)) {
    const std::string name(reference->second);
    HW_ASSIGN(const std::optional<std::string> value, look_up(name));
    if (!value)
      return Resolved{std::nullopt,
                      fmt::format("set {}, or give --secrets a directory with the file {}", variable_of(name), name)};
    // Usually a variable that a script never set.
    if (value->empty()) return failure(fmt::format("the secret {} is empty", name));
    result.append(text.substr(0, reference->first)).append(*value);
    text.remove_prefix(reference->first + opening.size() + name.size() + 1);
  }
  return Resolved{result.append(text)};
}

}  // namespace highwater::declared
