#include "apply/file/yaml.h"

#include <fmt/format.h>
#include <yaml-cpp/eventhandler.h>
#include <yaml-cpp/yaml.h>

#include <algorithm>
#include <cctype>
#include <cerrno>
#include <charconv>
#include <cmath>
#include <cstdio>
#include <cstring>
#include <set>
#include <sstream>

#include "common/foundation/base/nearest_word.h"
#include "common/foundation/base/try.h"
#include "common/foundation/base/utf8.h"
#include "common/foundation/base/utf8_text.h"
#include "common/foundation/base/whole_number.h"

namespace highwater::declared {
namespace {

constexpr int max_depth = 100;
// With all aliases expanded.
constexpr std::size_t max_nodes = 2'000'000;
constexpr std::size_t max_text_bytes = 4 * max_file_bytes;

// A copy from a document or a web page brings characters that would become part of a name or a value.
std::string character_flaw(const YAML::Node& scalar) {
  constexpr std::string_view quotes[] = {"\u201C", "\u201D", "\u2018", "\u2019", "\u201E"};
  constexpr std::string_view blanks[] = {"\u00A0", "\u200B", "\u202F", "\u3000", "\uFEFF"};
  const std::string& text = scalar.Scalar();
  if (scalar.Tag() != "?") return {};
  const bool has_quote = std::ranges::any_of(quotes, [&](auto quote) { return text.starts_with(quote); });
  if (!has_quote && std::ranges::none_of(blanks, [&](auto blank) { return text.contains(blank); })) return {};
  return fmt::format("this text contains {}; retype it, or put the text in plain quotes",
                     has_quote ? "a typographic quote" : "a no-break or zero-width space");
}

// JSON writes a character beyond U+FFFF as two escapes, which yaml-cpp refuses.
std::string with_joined_surrogates(std::string_view json) {
  const auto unit_at = [&](std::size_t at) {
    unsigned unit = 0;
    if (at + 6 <= json.size() && json.substr(at, 2) == "\\u")
      std::from_chars(&json[at + 2], &json[at + 5] + 1, unit, 16);
    return unit;
  };
  std::string text;
  while (!json.empty()) {
    const bool is_pair = unit_at(0) >> 10 == 0x36 && unit_at(6) >> 10 == 0x37;
    const std::size_t length = is_pair ? 12 : std::min<std::size_t>(json[0] == '\\' ? 2 : 1, json.size());
    if (is_pair) append_utf8(text, 0x10000 + ((unit_at(0) & 0x3FF) << 10) + (unit_at(6) & 0x3FF));
    if (!is_pair) text += json.substr(0, length);
    json.remove_prefix(length);
  }
  return text;
}

class Converter {
 public:
  explicit Converter(std::string_view name) : name_(name) {}

  Place place_of(const YAML::Mark& mark) const { return fmt::format("{}, line {}", name_, std::max(mark.line, 0) + 1); }

  Result<Node> convert(const YAML::Node& source, int depth) {
    Node node{.place = place_of(source.Mark())};
    if (depth > max_depth) return failure(node.place + ": more than 100 levels of nesting");
    if (++nodes_ > max_nodes || text_bytes_ > max_text_bytes)
      return failure(node.place + ": more than 2,000,000 values or 256 MiB, with aliases expanded");
    const std::string& tag = source.Tag();
    if (tag.size() > 1 && !tag.ends_with(":str") && !tag.ends_with(":int"))
      node.flaw = "tags are not supported; put a value that begins with ! in quotes";
    if (source.IsScalar()) {
      if (node.flaw.empty()) node.flaw = character_flaw(source);
      node.kind = Node::Kind::scalar;
      node.is_quoted = tag == "!" || tag.ends_with(":str");
      node.text = source.Scalar();
      text_bytes_ += node.text.size();
    } else if (source.IsSequence()) {
      node.kind = Node::Kind::list;
      for (const YAML::Node& item : source) {
        HW_ASSIGN(Node child, convert(item, depth + 1));
        node.children.push_back(std::move(child));
      }
    } else if (source.IsMap()) {
      HW_TRY(add_members(source, depth, node));
    }
    return node;
  }

 private:
  Result<void> add_members(const YAML::Node& source, int depth, Node& map) {
    map.kind = Node::Kind::map;
    std::set<std::string> keys;
    std::vector<Node> merged;
    for (const auto& member : source) {
      const Place place = place_of(member.first.Mark());
      HW_ASSIGN(Node child, convert(member.second, depth + 1));
      child.key = member.first.Scalar();
      child.place = place;
      text_bytes_ += child.key.size();
      if (child.flaw.empty())
        child.flaw = member.first.IsScalar() ? character_flaw(member.first) : "a key must be text; put it in quotes";
      child.is_repeated = !keys.insert(child.key).second;
      if (child.key != "<<") {
        map.children.push_back(std::move(child));
      } else if (child.kind == Node::Kind::list) {
        std::ranges::move(child.children, std::back_inserter(merged));
      } else {
        merged.push_back(std::move(child));
      }
    }
    for (Node& other : merged) {
      if (other.kind != Node::Kind::map) return failure(other.place + ": << needs a map");
      for (Node& child : other.children)
        if (keys.insert(child.key).second || child.is_repeated) map.children.push_back(std::move(child));
    }
    return {};
  }

  std::string_view name_;
  std::size_t nodes_ = 0;
  std::size_t text_bytes_ = 0;
};

// Finds two errors that yaml-cpp 0.7 misses. At a comma outside brackets, it returns empty documents without end. An
// unclosed quote takes the rest of the file as its value, if that ends with a line break.
class SyntaxCheck final : private YAML::EventHandler {
 public:
  struct Fault {
    YAML::Mark mark;
    std::string_view text;
  };

  // Other errors are left to YAML::LoadAll().
  static std::optional<Fault> run(std::string text) {
    if (const std::size_t end = text.find_last_not_of(" \t"); end != std::string::npos && text[end] == '\n')
      text.replace(end + 1, std::string::npos, "#");
    SyntaxCheck check;
    if (check.parse(text) == YAML::ErrorMsg::EOF_IN_SCALAR) {
      SyntaxCheck tolerant;
      tolerant.parse(text + "\n");  // so that it reports where the value begins
      return Fault{tolerant.last_scalar_, "a quote is not closed"};
    }
    if (check.is_stuck_) return Fault{check.document_start_, "a comma or another character is outside any value"};
    return std::nullopt;
  }

 private:
  // Returns the parser's error.
  std::string parse(const std::string& text) {
    std::istringstream stream(text);
    try {
      YAML::Parser parser(stream);
      while (!is_stuck_ && parser.HandleNextDocument(*this)) {
      }
    } catch (const YAML::Exception& error) {
      return error.msg;
    }
    return {};
  }

  void OnDocumentStart(const YAML::Mark& mark) override {
    is_stuck_ = std::exchange(document_start_, mark).pos == mark.pos;
  }
  void OnScalar(const YAML::Mark& mark, const std::string&, YAML::anchor_t, const std::string&) override {
    last_scalar_ = mark;
  }
  void OnDocumentEnd() override {}
  void OnNull(const YAML::Mark&, YAML::anchor_t) override {}
  void OnAlias(const YAML::Mark&, YAML::anchor_t) override {}
  void OnSequenceStart(const YAML::Mark&, const std::string&, YAML::anchor_t, YAML::EmitterStyle::value) override {}
  void OnSequenceEnd() override {}
  void OnMapStart(const YAML::Mark&, const std::string&, YAML::anchor_t, YAML::EmitterStyle::value) override {}
  void OnMapEnd() override {}

  YAML::Mark document_start_ = YAML::Mark::null_mark();
  bool is_stuck_ = false;
  YAML::Mark last_scalar_;
};

// The parser's own messages do not name these causes, and may name another line.
std::string likely_cause(const std::string& text) {
  constexpr std::pair<std::string_view, std::string_view> causes[] = {
      {"\n```", "has the code fence of a Markdown page: remove it"},
      {"\n<<<<<<<", "begins a merge conflict: resolve it"},
      {"\n\t", "is indented with a tab: use spaces"},
      {"\u00A0", "has a no-break space: retype it"}};
  const std::string lines = "\n" + text;
  for (const auto& [sign, cause] : causes)
    if (const std::size_t at = lines.find(sign); at != std::string::npos)
      return fmt::format(" (line {} {})", std::ranges::count(std::string_view(lines).substr(0, at + 1), '\n'), cause);
  return {};
}

std::string subject_of(const Node& node) { return node.key.empty() ? "this" : "'" + node.key + "'"; }

}  // namespace

bool is_same_word(std::string_view left, std::string_view right) {
  return std::ranges::equal(left, right,
                            [](unsigned char a, unsigned char b) { return std::tolower(a) == std::tolower(b); });
}

const Node& Node::operator[](std::string_view name) const {
  static const Node missing;
  const auto found = std::ranges::find(children, name, &Node::key);
  return kind != Kind::map || found == children.end() ? missing : *found;
}

Result<std::string> read_text_file(const std::string& path) {
  std::FILE* const file = path == "-" ? stdin : std::fopen(path.c_str(), "rb");
  if (file == nullptr) return failure(fmt::format("Cannot read {}: {}", path, std::strerror(errno)));
  std::string bytes;
  std::string block(65536, '\0');
  while (bytes.size() <= max_file_bytes && std::feof(file) == 0 && std::ferror(file) == 0)
    bytes.append(block.data(), std::fread(block.data(), 1, block.size(), file));
  const int error = std::ferror(file) != 0 ? errno : 0;
  if (file != stdin) static_cast<void>(std::fclose(file));
  if (error != 0) return failure(fmt::format("Cannot read {}: {}", path, std::strerror(error)));
  if (bytes.size() > max_file_bytes) return failure(path + " is larger than 64 MiB: split it");
  const auto saved = decode_utf8_file(bytes);
  if (!saved) return failure(fmt::format("{}: {}", path, saved.error().text));
  std::string text;
  for (std::string_view rest = *saved; !rest.empty();) {
    const std::optional<CodePoint> point = first_code_point(rest);
    if (!point || point->value == 0 || point->value == 0x1A)
      return failure(fmt::format("{}, line {}: this is not text, but has a zero or end-of-file byte", path,
                                 std::ranges::count(text, '\n') + 1));
    if (!rest.starts_with("\r\n")) text += rest[0] == '\r' ? "\n" : rest.substr(0, point->bytes);
    rest.remove_prefix(point->bytes);
  }
  return text;
}

Result<std::vector<Node>> parse_yaml(const std::string& source, std::string_view name) {
  const std::size_t first = source.find_first_not_of(" \t\n");
  const std::string text = first != std::string::npos && source[first] == '{' ? with_joined_surrogates(source) : source;
  Converter converter(name);
  std::vector<Node> documents;
  if (const auto fault = SyntaxCheck::run(text))
    return failure(fmt::format("{}: this is not valid YAML: {}", converter.place_of(fault->mark), fault->text));
  try {
    for (const YAML::Node& document : YAML::LoadAll(text)) {
      HW_ASSIGN(Node node, converter.convert(document, 0));
      if (!node.is_null()) documents.push_back(std::move(node));
    }
  } catch (const YAML::Exception& error) {
    // Foreign text: yaml-cpp has this message for its limit of depth.
    if (error.msg == YAML::ErrorMsg::BAD_FILE)
      return failure(converter.place_of(error.mark) + ": more than 100 levels of nesting");
    return failure(
        fmt::format("{}: this is not valid YAML: {}{}", converter.place_of(error.mark), error.msg, likely_cause(text)));
  }
  return documents;
}

bool NodeReader::check_flaws(const Node& node) {
  bool is_sound = node.flaw.empty() && !node.is_repeated;
  if (!is_sound) error(node, node.flaw.empty() ? fmt::format("the key '{}' appears twice", node.key) : node.flaw);
  for (const Node& child : node.children) is_sound = check_flaws(child) && is_sound;
  return is_sound;
}

const std::vector<Node>& NodeReader::members(const Node& node) {
  if (node.kind == Node::Kind::map) return node.children;
  if (!node.is_null())
    error(node, subject_of(node) + " must be a map of keys and values" +
                    (node.text.contains(':') ? "; a colon needs a space after it" : ""));
  return Node()[""].children;
}

const std::vector<Node>& NodeReader::items(const Node& node) {
  if (node.kind == Node::Kind::list) return node.children;
  if (!node.is_null()) error(node, subject_of(node) + " must be a list");
  return Node()[""].children;
}

void NodeReader::expect_keys(const Node& node, Words keys) {
  for (const Node& member : members(node)) {
    if (std::ranges::find(keys, member.key) != keys.end()) continue;
    NearestWord nearest(member.key);
    for (const std::string_view key : keys) nearest.offer(key);
    error(member, nearest.found().empty()
                      ? fmt::format("unknown key '{}'; the keys here are {}", member.key, fmt::join(keys, ", "))
                      : fmt::format("unknown key '{}'; did you mean '{}'?", member.key, nearest.found()));
  }
}

const Node& NodeReader::required(const Node& map, std::string_view key) {
  if (!map.has(key)) error(map, fmt::format("{} needs the key '{}'", subject_of(map), key));
  if (map.has(key) && map[key].is_null()) error(map[key], fmt::format("'{}' needs a value", key));
  return map[key];
}

std::string NodeReader::text(const Node& node) {
  if (node.kind != Node::Kind::scalar && !node.place.empty())
    error(node,
          subject_of(node) + (node.is_null() ? " needs a value; write '' for empty text"
                                             : " must be a single value; put text with brackets or ': ' in quotes"));
  return node.text;
}

std::vector<const Node*> NodeReader::scalars(const Node& node) {
  if (node.kind != Node::Kind::list) return node.place.empty() ? std::vector<const Node*>() : std::vector{&node};
  std::vector<const Node*> found;
  for (const Node& item : node.children) found.push_back(&item);
  return found;
}

std::string NodeReader::choice(const Node& node, Words choices) {
  const std::string word = text(node);
  for (const std::string_view choice : choices)
    if (is_same_word(word, choice)) return std::string(choice);
  if (node.kind == Node::Kind::scalar)
    error(node, fmt::format("'{}' is not one of {}", word, fmt::join(choices, ", ")));
  return {};
}

std::optional<std::int32_t> NodeReader::integer(const Node& node, std::int32_t min, std::int32_t max) {
  const auto number = whole_number<std::int32_t>(text(node));
  if (number && *number >= min && *number <= max) return number;
  if (node.kind == Node::Kind::scalar)
    error(node,
          fmt::format("{} must be a whole number from {} to {}, not '{}'", subject_of(node), min, max, node.text));
  return std::nullopt;
}

std::optional<double> NodeReader::quota_limit(const Node& node, std::string_view key) {
  const auto number = whole_number<double>(text(node));
  const bool is_count = key.ends_with("_byte_rate") || key == "connection_creation_rate";
  const int bits = key.ends_with("_byte_rate") ? 63 : 31;
  if (number && is_count && (*number != std::floor(*number) || *number > std::ldexp(1, bits) - 1))
    error(node, fmt::format("this limit must be a whole number below 2^{}", bits));
  if (number && std::isfinite(*number) && *number > 0) return number;
  if (node.kind == Node::Kind::scalar)
    error(node, fmt::format("{} must be a number above 0, not '{}'", subject_of(node), node.text));
  return std::nullopt;
}

Values NodeReader::values(const Node& node) {
  Values values;
  for (const Node& member : members(node)) {
    std::vector<std::string> parts;
    for (const Node* part : scalars(member)) parts.push_back(text(*part));
    values[member.key] = {fmt::format("{}", fmt::join(parts, ",")), member.place};
  }
  return values;
}

Json NodeReader::json(const Node& node) {
  if (node.is_null()) return {};
  if (node.kind == Node::Kind::scalar) {
    const Result<Json> typed = node.is_quoted ? Json() : Json::parse(node.text);
    return typed && (typed->is_bool() || typed->is_number()) ? *typed : Json(node.text);
  }
  Json result = node.kind == Node::Kind::list ? Json::array() : Json::object();
  for (const Node& child : node.children) {
    if (node.kind == Node::Kind::list) {
      result.push(json(child));
    } else {
      result.add(child.key, json(child));
    }
  }
  return result;
}

}  // namespace highwater::declared
