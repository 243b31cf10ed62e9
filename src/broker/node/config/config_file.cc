#include "broker/node/config/config_file.h"

#include <fmt/format.h>
#include <sys/stat.h>

#include <algorithm>
#include <array>

#include "common/foundation/base/properties.h"
#include "common/foundation/base/saved_text.h"
#include "common/foundation/base/secret_text.h"
#include "common/foundation/base/utf8.h"
#include "common/machines/configs/config_table.h"
#include "common/machines/configs/values.h"
#include "common/machines/sasl/ldap_settings.h"
#include "common/program/text_file.h"

namespace highwater::node {
namespace {

// As it stands behind the `=` of a file that every reader takes for the same.
std::string escaped(std::string_view value) {
  std::string line = property_line("", value).substr(1);
  line.pop_back();
  return line;
}

// What the person typed, but where only the folder is there that Java finds in the same bytes: that one holds the logs
// of an Apache Kafka that ran with this file.
std::string chosen_directories(std::string_view as_java, std::string_view as_typed) {
  const auto java = configs::parse_list(as_java), typed = configs::parse_list(as_typed);
  if (java.size() != typed.size()) return std::string(as_typed);
  std::vector<std::string> chosen;
  for (std::size_t i = 0; i < typed.size(); ++i)
    chosen.push_back(is_directory(java[i]) && !is_directory(typed[i]) ? java[i] : typed[i]);
  return fmt::format("{}", fmt::join(chosen, ","));
}

std::string shown(std::string_view name, std::string_view value) {
  const configs::ConfigKey* key = configs::find_config(configs::Scope::broker, name);
  return (key != nullptr && key->sensitive()) || sasl::is_secret_ldap_key(name) ? std::string(hidden_text)
                                                                                : hide_secrets(name, value);
}

// Java takes each byte above 127 for a character of Latin-1, whatever the editor meant.
void read_as_typed(const Properties& typed, ConfigFile& file) {
  for (auto& [name, value] : file.values) {
    const auto found = typed.find(name);
    if (found == typed.end() || found->second == value) continue;
    if (!names_directories(name)) {
      std::string sentence = fmt::format(
          "Configuration '{}' is read as '{}', because a file without a byte-order mark is decoded as ISO-8859-1, like "
          "in Apache Kafka; for the value '{}', write {}={}",
          name, shown(name, value), shown(name, found->second), name, shown(name, escaped(found->second)));
      file.doubts.push_back({name, std::move(sentence)});
      continue;
    }
    std::string chosen = chosen_directories(value, found->second);
    std::string sentence = fmt::format(
        "Configuration '{}' is read as '{}', but Apache Kafka reads '{}' in this file: write {}={}, so that both read "
        "the same value",
        name, chosen, value, name, escaped(chosen));
    file.otherwise.push_back({name, std::move(sentence)});
    value = std::move(chosen);
  }
}

// Neither UTF-8 nor ASCII: the file does not say in which of a hundred encodings it is.
void tell_code_page(ConfigFile& file) {
  for (const auto& [name, value] : file.values) {
    if (std::ranges::all_of(value, [](char c) { return static_cast<unsigned char>(c) < 0x80; })) continue;
    std::string sentence = fmt::format(
        "Configuration '{}' is read as '{}': the file is not UTF-8, and is read as Latin-1, as in Apache Kafka. If "
        "this value is wrong, save the file as UTF-8",
        name, shown(name, value));
    file.doubts.push_back({name, std::move(sentence)});
  }
}

}  // namespace

bool names_directories(std::string_view key) {
  constexpr std::array<std::string_view, 4> keys = {"cordoned.log.dirs", "log.dir", "log.dirs", "metadata.log.dir"};
  return std::ranges::find(keys, key) != keys.end();
}

bool is_directory(const std::string& path) {
  struct stat found{};
  return stat(path.c_str(), &found) == 0 && S_ISDIR(found.st_mode);
}

Result<ConfigFile> read_properties_file(const std::string& path) {
  const auto bytes = program::read_text_file(path);
  if (!bytes) return std::unexpected(bytes.error());
  const auto wrong = [&path](const Failure& why) { return failure(fmt::format("{}, {}", path, why.text)); };
  auto values = parse_properties(*bytes);
  if (!values) return wrong(values.error());
  ConfigFile file{std::move(*values), {}, {}};
  const auto saved = decode_saved_text(*bytes);
  if (saved && saved->says_utf8) {
    file.otherwise.push_back(
        {"", fmt::format("{} begins with a byte-order mark: Apache Kafka does not read such a file. For "
                         "Apache Kafka, save it as plain text without a mark",
                         path)});
  } else if (!is_utf8(*bytes)) {
    tell_code_page(file);
  } else if (const auto typed = parse_properties(*bytes, TextEncoding::utf_8)) {
    read_as_typed(*typed, file);
  }
  return file;
}

}  // namespace highwater::node
