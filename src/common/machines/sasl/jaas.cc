#include "common/machines/sasl/jaas.h"

#include <fmt/core.h>

#include <algorithm>
#include <optional>
#include <utility>

#include "common/foundation/base/utf8.h"
#include "common/foundation/base/utf8_text.h"
#include "common/machines/sasl/text.h"

namespace highwater::sasl {
namespace {

bool starts_word(char c) {
  return is_letter(c) || c == '_' || c == '$' || c == '*' || static_cast<unsigned char>(c) >= 0x80;
}

// Tokens are those of java.io.StreamTokenizer.
class JaasParser {
 public:
  explicit JaasParser(std::string_view text) : text_(text), rest_(text) { skip_blanks(); }

  bool at_end() const { return rest_.empty(); }

  bool symbol(std::string_view wanted) {
    if (!consume(rest_, wanted)) return false;
    skip_blanks();
    return true;
  }

  // A bare word or a quoted string.
  std::optional<std::string> word() {
    if (at_end()) return std::nullopt;
    std::optional<std::string> found = rest_[0] == '"' || rest_[0] == '\'' ? quoted_word() : bare_word();
    skip_blanks();
    return found;
  }

  Result<LoginModule> login_module() {
    auto class_name = word();
    if (!class_name) return missing("the class of a login module");
    const std::string flag = lower_case(word().value_or(""));
    if (flag != "required" && flag != "requisite" && flag != "sufficient" && flag != "optional")
      return missing("a control flag (required, requisite, sufficient or optional) after the class");
    LoginModule entry{std::move(*class_name), {}};
    while (!symbol(";")) {
      auto name = word();
      if (!name) return missing("another option or the ';' that ends the login module");
      if (!symbol("=")) return missing("'=' after the name of an option");
      auto value = word();
      if (!value) return missing("a value (numbers, paths and special characters need quotes)");
      entry.options.insert_or_assign(std::move(*name), std::move(*value));
    }
    return entry;
  }

  std::unexpected<Failure> missing(std::string_view what) const {
    const std::string_view before = text_.substr(0, text_.size() - rest_.size());
    const std::size_t line_start = before.rfind('\n') + 1;
    const bool has_curly_quote = before.substr(line_start).contains("\u201c");
    return failure(fmt::format("line {}, column {}: expected {}{}", std::ranges::count(before, '\n') + 1,
                               before.size() - line_start + 1, what,
                               has_curly_quote ? "; replace typographic quotes with straight ones" : ""));
  }

 private:
  char take() {
    const char c = rest_[0];
    rest_.remove_prefix(1);
    return c;
  }

  void skip_to(std::size_t position) { rest_.remove_prefix(std::min(position, rest_.size())); }

  void skip_blanks() {
    while (!at_end()) {
      if (consume(rest_, "/*")) {
        skip_to(rest_.find("*/"));
        consume(rest_, "*/");
      } else if (rest_[0] == '/') {  // one slash is enough for the tokenizer
        skip_to(rest_.find_first_of("\r\n"));
      } else if (static_cast<unsigned char>(rest_[0]) <= ' ') {
        take();
      } else {
        return;
      }
    }
  }

  std::optional<std::string> bare_word() {
    if (!starts_word(rest_[0])) return std::nullopt;
    std::string found;
    while (!at_end() && (starts_word(rest_[0]) || is_digit(rest_[0]) || rest_[0] == '.' || rest_[0] == '-'))
      found += take();
    return found;
  }

  // The end of the line closes a quote too.
  std::string quoted_word() {
    const char quote = take();
    std::string found;
    while (!at_end()) {
      const char c = take();
      if (c == quote || c == '\n' || c == '\r') break;
      if (c == '\\' && !at_end()) {
        append_escape(found);
      } else {
        found += c;
      }
    }
    return found;
  }

  void append_escape(std::string& out) {
    const auto at_octal = [this] { return !at_end() && rest_[0] >= '0' && rest_[0] <= '7'; };
    if (at_octal()) {
      std::uint32_t point = 0;
      for (int digits = rest_[0] <= '3' ? 3 : 2; digits > 0 && at_octal(); --digits)
        point = point * 8 + static_cast<std::uint32_t>(take() - '0');
      return append_utf8(out, point);
    }
    const char c = take();
    const std::size_t index = std::string_view("abfnrtv").find(c);
    out += index == std::string_view::npos ? c : "\a\b\f\n\r\t\v"[index];
  }

  std::string_view text_;
  std::string_view rest_;
};

// Returns false if the value names a property that is not set.
bool expand_properties(std::string& value, const Properties& properties) {
  std::string expanded;
  std::string_view rest = value;
  for (;;) {
    const std::size_t begin = rest.find("${");
    const std::size_t end = rest.find('}', begin);
    if (end == std::string_view::npos) break;
    const std::string_view name = rest.substr(begin + 2, end - begin - 2);
    const auto found = properties.find(name);
    if (name != "/" && found == properties.end()) return false;
    expanded += rest.substr(0, begin);
    expanded += name == "/" ? "/" : found->second;
    rest.remove_prefix(end + 1);
  }
  value = expanded.append(rest);
  return true;
}

}  // namespace

std::string LoginModule::option(std::string_view name) const {
  const auto found = options.find(name);
  return found == options.end() ? "" : found->second;
}

bool LoginModule::is_enabled(std::string_view name) const { return lower_case(option(name)) == "true"; }

Result<LoginModule> parse_jaas_config(std::string_view text) {
  JaasParser parser(text);
  Result<LoginModule> entry = parser.login_module();
  if (entry && !parser.at_end())
    return parser.missing("nothing after the ';': the value must contain only one login module");
  return entry;
}

Result<JaasSections> parse_jaas_file(std::string_view text, const Properties& system_properties) {
  HW_ASSIGN(const SavedText saved, decode_saved_text(text));
  JaasParser parser(saved.text);
  JaasSections sections;
  while (!parser.at_end()) {
    const auto name = parser.word();
    if (!name) return parser.missing("the name of a section, such as KafkaServer");
    if (sections.contains(*name)) return parser.missing("each section only once");
    if (!parser.symbol("{")) return parser.missing("'{' after the name of the section");
    std::vector<LoginModule>& modules = sections[*name];
    while (!parser.symbol("}")) {
      Result<LoginModule> entry = parser.login_module();
      if (!entry) return std::unexpected(entry.error());
      for (auto& [option, value] : entry->options) {
        // A comment may be in any encoding.
        if (!is_utf8(value)) return failure(fmt::format("the option {} {}", printable(option), not_utf8_predicate));
        if (!expand_properties(value, system_properties))
          return parser.missing("-Dname=value in KAFKA_OPTS for each ${name} of the preceding login module");
      }
      modules.push_back(std::move(*entry));
    }
    if (!parser.symbol(";")) return parser.missing("';' after '}'");
  }
  return sections;
}

Properties parse_system_properties(std::string_view java_options) {
  std::string line(java_options);
  std::ranges::replace_if(line, [](char c) { return c == '\t' || c == '\n' || c == '\r'; }, ' ');
  Properties properties;
  for (std::string_view word : split(line, ' ')) {
    if (!consume(word, "-D")) continue;
    const auto parts = split(word, '=', 2);
    properties[std::string(parts[0])] = parts.size() == 2 ? parts[1] : "";
  }
  return properties;
}

}  // namespace highwater::sasl
