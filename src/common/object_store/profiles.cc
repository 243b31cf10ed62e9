#include "common/object_store/profiles.h"

#include <absl/strings/ascii.h>
#include <absl/strings/str_split.h>
#include <fmt/core.h>

#include <algorithm>
#include <vector>

#include "common/foundation/base/saved_text.h"
#include "common/foundation/base/try.h"

namespace highwater::object_store {
namespace {

std::string stripped(const std::string& text) { return std::string(absl::StripAsciiWhitespace(text)); }

// After a value, a comment needs a blank before it.
std::string without_comment(const std::string& line) {
  return line.substr(0, std::min({line.find(" #"), line.find(" ;"), line.find("\t#"), line.find("\t;")}));
}

// Empty for a section of another kind, such as [sso-session NAME].
std::string profile_name(const std::string& section, ProfileFile file) {
  if (file == ProfileFile::credentials || section == "default") return section;
  if (section.starts_with("services ")) return "services " + stripped(section.substr(9));
  return section.starts_with("profile ") || section.starts_with("profile\t") ? stripped(section.substr(8)) : "";
}

}  // namespace

Result<void> parse_profiles(std::string_view bytes, ProfileFile file, Profiles& profiles) {
  HW_ASSIGN(const SavedText saved, decode_saved_text(bytes));
  const std::vector<std::string> lines = absl::StrSplit(saved.text, '\n');
  std::string name;
  std::string block;  // after a key without a value, indented lines are its settings
  for (std::size_t index = 0; index < lines.size(); ++index) {
    const std::string line = stripped(without_comment(lines[index]));
    if (line.empty() || line.starts_with('#') || line.starts_with(';')) continue;
    const std::size_t equals = line.find('=');
    const std::string key = absl::AsciiStrToLower(stripped(line.substr(0, equals)));
    const std::string value = equals == std::string::npos ? "" : stripped(line.substr(equals + 1));
    if (!block.empty() && absl::ascii_isblank(static_cast<unsigned char>(lines[index].front()))) {
      if (!name.empty()) profiles[name][block + "." + key] = value;
      continue;
    }
    block.clear();
    if (line.starts_with('[') && line.contains(']')) {
      name = profile_name(stripped(line.substr(1, line.find(']') - 1)), file);
      continue;
    }
    if (equals == std::string::npos) return failure(fmt::format("line {} is neither [NAME] nor KEY=VALUE", index + 1));
    if (value.empty()) block = key;
    if (!name.empty() && !value.empty()) profiles[name][key] = value;
  }
  return {};
}

}  // namespace highwater::object_store
