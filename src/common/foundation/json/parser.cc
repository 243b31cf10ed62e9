#include <fmt/format.h>

#include <algorithm>
#include <cstdint>
#include <map>
#include <nlohmann/json.hpp>
#include <span>
#include <utility>
#include <vector>

#include "common/foundation/json/json.h"
#include "common/foundation/json/line.h"
#include "common/foundation/json/surrogates.h"

namespace highwater {
namespace {

// In a syntax error.
enum class FirstLine : std::uint8_t { named, omitted };

Failure syntax_error(std::string_view text, std::size_t offset, std::string_view reason, FirstLine first_line) {
  const std::string_view before = text.substr(0, offset);
  const std::size_t column = before.size() - (before.rfind('\n') + 1) + 1;
  const auto line = std::ranges::count(before, '\n') + 1;
  const std::string place = line == 1 && first_line == FirstLine::omitted ? "" : fmt::format("line {}, ", line);
  return {fmt::format("invalid JSON at {}column {}: {}", place, column, reason)};
}

// Implements nlohmann-json's SAX interface.
class DocumentBuilder {
 public:
  // `zeros` says what each \u0000 of the text stands for. Without it, each stands for itself.
  DocumentBuilder(std::string_view text, const Json::ParseOptions& options, std::span<const UnicodeEscape> zeros,
                  FirstLine first_line)
      : text_(text), options_(options), zeros_(zeros), first_line_(first_line) {}

  bool null() { return store(Json()) != nullptr; }
  bool boolean(bool value) { return store(value) != nullptr; }
  bool number_integer(std::int64_t value) { return store(value) != nullptr; }
  bool number_unsigned(std::uint64_t value) { return store(value) != nullptr; }
  bool number_float(double, std::string digits) {
    std::ranges::replace(digits, ',', '.');  // the lexer uses the locale's decimal point
    return store(Json::number(digits)) != nullptr;
  }
  bool string(const std::string& value) {
    return store(zeros_.empty() ? Json(value) : Json(restored(value))) != nullptr;
  }
  bool binary(const nlohmann::json::binary_t&) { return false; }
  bool start_object(std::size_t) { return open(Json::object()); }
  bool start_array(std::size_t) { return open(Json::array()); }
  bool end_array() { return end_object(); }

  bool end_object() {
    open_.pop_back();
    return true;
  }

  bool key(const std::string& name) {
    key_ = name;
    if (!zeros_.empty()) key_ = restored(name);
    return true;
  }

  bool parse_error(std::size_t position, const std::string&, const nlohmann::json::exception& error) {
    constexpr int number_overflow = 406;
    std::string_view reason = error.id == number_overflow ? "number out of range" : error.what();
    // Foreign text: nlohmann-json appends the input, which may hold secrets.
    reason = reason.substr(0, reason.find("; last read"));
    if (const std::size_t dash = reason.find(" - "); dash != std::string_view::npos) reason.remove_prefix(dash + 3);
    error_ = syntax_error(text_, position - 1, reason, first_line_);
    return false;
  }

  Result<Json> finish() {
    if (error_) return std::unexpected(std::move(*error_));
    return std::move(root_);
  }

 private:
  struct Container {
    Json* value;
    std::map<std::string, std::size_t> positions;  // of the members of a large object
  };

  std::string restored(const std::string& text) {
    std::string out;
    for (const char c : text) {
      std::uint16_t unit = 0;
      if (c == '\0' && !zeros_.empty()) {
        unit = zeros_.front().unit;
        zeros_ = zeros_.subspan(1);
      }
      if (unit == 0) {
        out += c;
      } else {
        out += {'\xED', static_cast<char>(0x80 | (unit >> 6 & 0x3f)), static_cast<char>(0x80 | (unit & 0x3f))};
      }
    }
    return out;
  }

  bool open(Json empty) {
    if (open_.size() == options_.max_depth) {
      error_ = Failure{fmt::format("JSON is nested more than {} levels deep", options_.max_depth)};
      return false;
    }
    Json* stored = store(std::move(empty));
    if (stored != nullptr) open_.push_back({stored, {}});
    return stored != nullptr;
  }

  Json* store(Json value) {
    if (++values_ > options_.max_values) {
      error_ = Failure{fmt::format("JSON has more than {} values", options_.max_values)};
      return nullptr;
    }
    if (open_.empty()) return &(root_ = std::move(value));
    auto& [parent, positions] = open_.back();
    if (parent->is_array()) return &parent->push(std::move(value));
    if (parent->size() < 64) return &parent->set(key_, std::move(value));
    for (std::size_t at = positions.size(); at < parent->size(); ++at) positions.emplace(parent->members()[at].key, at);
    const auto found = positions.find(key_);
    if (found == positions.end()) return &parent->add(key_, std::move(value));
    return &(parent->members()[found->second].value = std::move(value));
  }

  std::string_view text_;
  Json::ParseOptions options_;
  std::span<const UnicodeEscape> zeros_;
  FirstLine first_line_;
  Json root_;
  std::vector<Container> open_;
  std::string key_;
  std::size_t values_ = 0;
  std::optional<Failure> error_;
};

Result<Json> parse_document(std::string_view text, const Json::ParseOptions& options,
                            std::span<const UnicodeEscape> zeros, FirstLine first_line) {
  DocumentBuilder builder(text, options, zeros, first_line);
  nlohmann::json::sax_parse(text, &builder, nlohmann::json::input_format_t::json, true, options.allow_comments);
  return builder.finish();
}

Result<Json> parse_text(std::string_view text, const Json::ParseOptions& options, FirstLine first_line) {
  // The lexer would take a zero byte for the end and ignore the rest.
  if (const std::size_t zero = text.find('\0'); zero != std::string_view::npos) {
    return std::unexpected(syntax_error(text, zero, "a zero byte; JSON must be UTF-8 text", first_line));
  }
  auto document = parse_document(text, options, {}, first_line);
  if (document) return document;
  // The lexer refuses half of a surrogate pair, so it gets \u0000 in its place.
  std::vector<UnicodeEscape> zeros = unpaired_escapes(text);
  std::erase_if(zeros, [](const UnicodeEscape& escape) { return escape.unit != 0 && !is_surrogate_unit(escape.unit); });
  if (std::ranges::all_of(zeros, [](const UnicodeEscape& escape) { return escape.unit == 0; })) return document;
  std::string masked(text);
  for (const UnicodeEscape& escape : zeros) masked.replace(escape.offset + 2, 4, "0000");
  return parse_document(masked, options, zeros, first_line);
}

}  // namespace

Result<Json> Json::parse(std::string_view text) { return parse(text, {}); }

Result<Json> Json::parse(std::string_view text, const ParseOptions& options) {
  return parse_text(text, options, FirstLine::named);
}

Result<Json> parse_json_line(std::string_view text, const Json::ParseOptions& options) {
  return parse_text(text, options, FirstLine::omitted);
}

}  // namespace highwater
