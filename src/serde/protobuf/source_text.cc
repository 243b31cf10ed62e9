#include "serde/protobuf/source_text.h"

#include <fmt/core.h>
#include <google/protobuf/compiler/parser.h>
#include <google/protobuf/io/tokenizer.h>
#include <google/protobuf/io/zero_copy_stream_impl_lite.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <type_traits>
#include <utility>
#include <vector>

#include "serde/protobuf/stable_order.h"

namespace highwater::serde::protobuf {
namespace {

using Tokenizer = pb::io::Tokenizer;

constexpr std::size_t max_bracket_depth = 64;
constexpr std::size_t max_tokens = 1'500'000;
constexpr int max_kept_column = 1000;

class FirstSyntaxError final : public pb::io::ErrorCollector {
 public:
  void AddError(int line, int column, const std::string& message) override {
    if (text.empty()) text = fmt::format("line {}, column {}: {}", std::max(line, 0) + 1, column + 1, message);
  }
  std::string text;
};

// What the parser loses of the file, a message or an enum.
struct Declaration {
  Visibility visibility = Visibility::unset;
  std::string reserved_layout;
  std::map<std::string, Declaration> nested;
};

struct Rewritten {
  std::string text;
  std::optional<Edition> edition;
  std::vector<std::string> option_imports;
  Declaration file;
};

// Also limits the nesting, since libprotobuf's parser recurses without a limit.
class Rewriter {
 public:
  Rewriter(std::string_view text, FirstSyntaxError& error)
      : input_(text.data(), static_cast<int>(text.size())), tokens_(&input_, &error), error_(error) {}

  Rewritten run() {
    tokens_.Next();
    if (next() == "edition") read_edition();
    while (has_more()) read_statement();
    return std::move(out_);
  }

 private:
  bool has_more() { return error_.text.empty() && !is_next(Tokenizer::TYPE_END); }
  bool is_next(Tokenizer::TokenType type) { return tokens_.current().type == type; }
  const std::string& next() { return tokens_.current().text; }
  void refuse(const std::string& message) {
    error_.AddError(tokens_.current().line, tokens_.current().column, message);
  }

  void drop() {
    if (++count_ > max_tokens) refuse(fmt::format("More than {} tokens.", max_tokens));
    tokens_.Next();
  }

  void emit(const Tokenizer::Token& place, std::string_view text) {
    for (; line_ < place.line; ++line_, column_ = 0) out_.text += '\n';
    const int gap = std::max(std::min(place.column, max_kept_column) - column_, place.column != end_column_ ? 1 : 0);
    if (column_ > 0 || place.column > 0) {
      out_.text.append(static_cast<std::size_t>(gap), ' ');
      column_ += gap;
    }
    out_.text += text;
    column_ += static_cast<int>(text.size());
    end_column_ = place.end_column;
  }

  void replace(std::string_view text) {
    emit(tokens_.current(), text);
    drop();
  }

  void copy() {
    if (next() == "[" || next() == "<" || next() == "{") ++depth_;
    if ((next() == "]" || next() == ">" || next() == "}") && depth_ > 0) --depth_;
    if (next() == "{") ++braces_;
    if (next() == "}" && braces_ > 0) --braces_;
    if (std::max(depth_, braces_) > max_bracket_depth)
      refuse(fmt::format("Nested more than {} levels deep.", max_bracket_depth));
    replace(next());
  }

  std::string take_string() {
    std::string text;
    if (!is_next(Tokenizer::TYPE_STRING)) refuse("Expected a string.");
    for (; is_next(Tokenizer::TYPE_STRING) && has_more(); drop()) Tokenizer::ParseStringAppend(next(), &text);
    return text;
  }

  void read_edition() {
    replace("syntax");
    if (next() != "=") refuse("Expected \"=\".");
    copy();
    emit(tokens_.current(), "'proto3'");
    const std::string name = take_string();
    if (name != "2023" && name != "2024") refuse("Only the editions 2023 and 2024 are supported.");
    out_.edition = name == "2023" ? Edition::of_2023 : Edition::of_2024;
  }

  void read_statement() {
    const Visibility visibility = read_visibility();
    Declaration* declared = nullptr;
    if (next() == "message" || next() == "enum") {
      copy();
      if (open_.back() != nullptr) (declared = &open_.back()->nested[next()])->visibility = visibility;
    } else if (next() == "reserved") {
      read_reserved();
    } else if (next() == "import" && out_.edition == Edition::of_2024 && open_.size() == 1 && read_option_import()) {
      return;
    }
    read_rest(declared);
  }

  Visibility read_visibility() {
    if (out_.edition != Edition::of_2024 || (next() != "export" && next() != "local")) return Visibility::unset;
    const Tokenizer::Token word = tokens_.current();
    drop();
    if (next() == "message" || next() == "enum") return word.text == "local" ? Visibility::local : Visibility::exported;
    emit(word, word.text);
    return Visibility::unset;
  }

  bool read_option_import() {
    const Tokenizer::Token word = tokens_.current();
    drop();
    if (next() != "option") {
      emit(word, word.text);
      return false;
    }
    drop();
    out_.option_imports.push_back(take_string());
    if (next() != ";") refuse("Expected \";\".");
    drop();
    return true;
  }

  // Editions write reserved names without quotes.
  void read_reserved() {
    copy();
    const bool has_names = is_next(Tokenizer::TYPE_STRING) || is_next(Tokenizer::TYPE_IDENTIFIER);
    std::string layout(1, has_names ? 'N' : 'R');
    while (has_more() && next() != ";" && next() != "}") {
      if (next() == ",") layout += has_names ? 'n' : 'r';
      if (has_names && out_.edition && is_next(Tokenizer::TYPE_IDENTIFIER)) {
        replace("'" + next() + "'");
      } else {
        copy();
      }
    }
    if (open_.back() != nullptr) open_.back()->reserved_layout += layout;
  }

  // Up to the end of the statement, or the start of its block. Braces after "=" hold an option's value.
  void read_rest(Declaration* declared) {
    for (std::size_t value_depth = 0; has_more();) {
      const char symbol = is_next(Tokenizer::TYPE_SYMBOL) ? next()[0] : '\0';
      const bool is_value = value_depth > 0 || tokens_.previous().text == "=";
      if (symbol == '-' && value_depth == 0 && is_value) {
        read_negative();
        continue;
      }
      copy();
      if (symbol == '{' && !is_value) return open_.push_back(declared);
      if (symbol == '}' && value_depth == 0 && open_.size() > 1) open_.pop_back();
      if ((symbol == '}' || symbol == ';') && value_depth == 0) return;
      if (symbol == '{') ++value_depth;
      if (symbol == '}') --value_depth;
    }
  }

  // The parser refuses -inf and -nan as the value of an option.
  void read_negative() {
    const Tokenizer::Token sign = tokens_.current();
    drop();
    if (next() != "nan") emit(sign, sign.text);
    if (next() == "inf") replace("1e999");
  }

  pb::io::ArrayInputStream input_;
  Tokenizer tokens_;
  FirstSyntaxError& error_;
  Rewritten out_;
  std::vector<Declaration*> open_ = {&out_.file};  // null for a block that is no message or enum
  std::size_t count_ = 0;
  std::size_t depth_ = 0;   // of all brackets
  std::size_t braces_ = 0;  // which a stray "]" cannot lower
  int line_ = 0;            // line and column of the output's end
  int column_ = 0;
  int end_column_ = 0;  // of the last emitted token in the source
};

template <class Element>
void restore(pb::RepeatedPtrField<Element>& elements, const Declaration& parent) {
  for (Element& element : elements) {
    const auto found = parent.nested.find(element.name());
    if (found == parent.nested.end()) continue;
    set_visibility(element, found->second.visibility);
    set_reserved_layout(element, found->second.reserved_layout);
    if constexpr (std::is_same_v<Element, pb::DescriptorProto>) {
      restore(*element.mutable_nested_type(), found->second);
      restore(*element.mutable_enum_type(), found->second);
    }
  }
}

Result<void> check_edition_labels(pb::FileDescriptorProto& file) {
  std::string name;
  for_each_element(file, [&]<class Element>(Element& element) {
    if constexpr (std::is_same_v<Element, pb::FieldDescriptorProto>) {
      if (element.proto3_optional() || element.label() == Element::LABEL_REQUIRED ||
          element.type() == Element::TYPE_GROUP)
        name = element.name();
    }
  });
  if (name.empty()) return {};
  return invalid_schema(
      name +
      ": a file that uses Protobuf editions must use features instead of \"optional\", \"required\" and \"group\".");
}

// Normalization sorts negative constants before the zero, which an open enum must have first.
void put_zero_first(pb::EnumDescriptorProto& enumeration) {
  const auto first = enumeration.mutable_value()->pointer_begin(), last = enumeration.mutable_value()->pointer_end();
  const auto zero = std::find_if(first, last, [](const auto* value) { return value->number() >= 0; });
  if (zero != last && (*zero)->number() == 0) std::rotate(first, zero, zero + 1);
}

}  // namespace

Result<void> parse_source_text(std::string_view text, pb::FileDescriptorProto& out) {
  FirstSyntaxError error;
  const Rewritten source = Rewriter(text, error).run();
  if (!error.text.empty()) return invalid_schema(error.text);
  pb::io::ArrayInputStream input(source.text.data(), static_cast<int>(source.text.size()));
  Tokenizer tokens(&input, &error);
  pb::compiler::Parser parser;
  parser.RecordErrorsTo(&error);
  if (!parser.Parse(&tokens, &out) || !error.text.empty()) return invalid_schema(error.text);
  if (source.edition) set_edition(out, *source.edition, source.option_imports);
  restore(*out.mutable_message_type(), source.file);
  restore(*out.mutable_enum_type(), source.file);
  for_each_element(out, [&]<class Element>(Element& element) {
    if constexpr (std::is_same_v<Element, pb::DescriptorProto>) {
      // Confluent's message indexes do not count the entries of map fields.
      auto& nested = *element.mutable_nested_type();
      sort_stably(nested.pointer_begin(), nested.pointer_end(),
                  [](const pb::DescriptorProto* message) { return message->options().map_entry(); });
    } else if constexpr (std::is_same_v<Element, pb::EnumDescriptorProto>) {
      if (out.syntax() == "proto3") put_zero_first(element);
    }
  });
  return source.edition ? check_edition_labels(out) : Result<void>();
}

}  // namespace highwater::serde::protobuf
