#include "serde/protobuf/option_text.h"

#include <fmt/core.h>
#include <google/protobuf/dynamic_message.h>
#include <google/protobuf/io/tokenizer.h>
#include <google/protobuf/io/zero_copy_stream_impl_lite.h>
#include <google/protobuf/stubs/logging.h>
#include <google/protobuf/text_format.h>

#include <algorithm>
#include <cmath>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>

#include "common/foundation/base/utf8.h"
#include "serde/protobuf/stable_order.h"

namespace highwater::serde::protobuf {
namespace {

struct OptionValue;
struct OptionField {
  std::string name;
  std::vector<OptionValue> values;
  bool is_list;
};
// A literal, or a message whose fields have one or more values each.
struct OptionValue {
  std::string literal = {};
  std::vector<OptionField> members = {};
};

// Reads the text format of a message without its definition.
class AggregateParser final : private pb::io::ErrorCollector {
 public:
  explicit AggregateParser(const std::string& text)
      : input_(text.data(), static_cast<int>(text.size())), tokens_(&input_, this) {
    tokens_.Next();
  }

  std::optional<OptionValue> parse() {
    OptionValue value = message("", 0);
    return has_failed_ ? std::nullopt : std::optional(std::move(value));
  }

 private:
  using Tokenizer = pb::io::Tokenizer;

  void AddError(int, int, const std::string&) override { has_failed_ = true; }
  bool is_at(Tokenizer::TokenType type) { return tokens_.current().type == type; }

  bool skip(std::string_view symbol) {
    if (symbol.empty()) return is_at(Tokenizer::TYPE_END);
    if (tokens_.current().text != symbol) return false;
    tokens_.Next();
    return true;
  }

  std::string take() {
    has_failed_ = has_failed_ || is_at(Tokenizer::TYPE_END);
    std::string text = tokens_.current().text;
    tokens_.Next();
    return text;
  }

  OptionValue message(std::string_view closing, std::size_t depth) {
    OptionValue result;
    has_failed_ = has_failed_ || depth > max_depth;
    while (!has_failed_ && !skip(closing)) {
      has_failed_ = !is_at(Tokenizer::TYPE_IDENTIFIER) && tokens_.current().text != "[";
      OptionField member{take(), {}};
      while (!has_failed_ && member.name.starts_with('[') && !member.name.ends_with(']')) member.name += take();
      skip(":");
      member.is_list = skip("[");
      if (!member.is_list) member.values.push_back(value(depth));
      for (; member.is_list && !has_failed_ && !skip("]"); skip(",")) member.values.push_back(value(depth));
      result.members.push_back(std::move(member));
      if (!skip(",")) skip(";");
    }
    return result;
  }

  OptionValue value(std::size_t depth) {
    if (skip("{")) return message("}", depth + 1);
    if (skip("<")) return message(">", depth + 1);
    if (!is_at(Tokenizer::TYPE_STRING)) {
      const std::string sign = skip("-") ? "-" : "";
      has_failed_ = has_failed_ || is_at(Tokenizer::TYPE_SYMBOL);
      return {sign + take()};
    }
    std::string text;
    while (is_at(Tokenizer::TYPE_STRING)) Tokenizer::ParseStringAppend(take(), &text);
    return {quote(text)};
  }

  bool has_failed_ = false;
  pb::io::ArrayInputStream input_;
  Tokenizer tokens_;
};

std::string float_literal(double number) {
  return std::isinf(number) ? (number < 0 ? "-inf" : "inf") : double_text(number);
}

// One spelling for each number: 0x10, 16.0 and 1.6e1 are 16.
std::string normalized_literal(const std::string& literal) {
  const std::string sign = literal.starts_with('-') ? "-" : "";
  std::string digits = literal.substr(sign.size());
  if (digits.find_first_of(".0123456789") != 0) return literal;
  if (std::uint64_t whole = 0; pb::io::Tokenizer::ParseInteger(digits, UINT64_MAX, &whole))
    return sign + std::to_string(whole);
  if (digits.ends_with('f') || digits.ends_with('F')) digits.pop_back();
  const auto number = parse_double(digits);
  if (!number) return literal;
  const bool is_whole = *number < 1e15 && *number == std::floor(*number) && (*number > 0 || sign.empty());
  return sign + (is_whole ? std::to_string(static_cast<std::int64_t>(*number)) : float_literal(*number));
}

OptionValue value_of_option(const pb::UninterpretedOption& option) {
  if (option.has_identifier_value()) return {option.identifier_value()};
  if (option.has_positive_int_value()) return {std::to_string(option.positive_int_value())};
  if (option.has_negative_int_value()) return {std::to_string(option.negative_int_value())};
  if (option.has_double_value()) return {float_literal(option.double_value())};
  if (option.has_string_value()) return {quote(option.string_value())};
  return AggregateParser(option.aggregate_value())
      .parse()
      .value_or(OptionValue{"{ " + option.aggregate_value() + " }"});
}

std::string bracketed(char opening, const std::vector<std::string>& parts, char closing) {
  std::string lines;
  for (const std::string& part : parts) lines.append(lines.empty() ? "" : ",\n").append(part);
  return fmt::format("{}\n{}{}{}", opening, indent(lines), lines.empty() ? "" : "\n", closing);
}

// Fields that occur several times become one list.
std::string option_value_text(OptionValue value, Layout layout) {
  if (!value.literal.empty()) return layout == Layout::normalized ? normalized_literal(value.literal) : value.literal;
  if (layout == Layout::normalized) sort_stably(value.members, &OptionField::name);
  std::vector<const OptionField*> firsts;
  std::map<std::string_view, std::vector<std::string>> texts;
  for (auto& member : value.members) {
    const auto [entry, is_new] = texts.try_emplace(member.name);
    if (is_new) firsts.push_back(&member);
    for (auto& item : member.values) entry->second.push_back(option_value_text(std::move(item), layout));
  }
  std::vector<std::string> parts;
  for (const auto* member : firsts) {
    const auto& items = texts[member->name];
    if (items.empty() && layout == Layout::normalized) continue;
    const bool is_list = items.size() != 1 || (member->is_list && layout == Layout::as_written);
    parts.push_back(member->name + ": " + (is_list ? bracketed('[', items, ']') : items[0]));
  }
  return bracketed('{', parts, '}');
}

std::string option_name(const pb::UninterpretedOption& option, int parts) {
  std::string name;
  for (int i = 0; i < parts; ++i) {
    const auto& part = option.name(i);
    name += (i > 0 ? "." : "") + (part.is_extension() ? "(" + part.name_part() + ")" : part.name_part());
  }
  return name;
}

// Sets the field that the option's name has after its first part.
void merge_option(OptionValue& message, const pb::UninterpretedOption& option) {
  OptionValue* parent = &message;
  for (int i = 1; i < option.name_size(); ++i) {
    const auto& part = option.name(i);
    const std::string name = part.is_extension() ? "[" + part.name_part() + "]" : part.name_part();
    auto member = std::ranges::find(parent->members, name, &OptionField::name);
    if (member == parent->members.end() || member->values.empty() || i + 1 == option.name_size())
      member = parent->members.insert(parent->members.end(), {name, {OptionValue{}}});
    parent = &member->values.back();
  }
  *parent = value_of_option(option);
}

void add_uninterpreted(const pb::Message& options, const pb::FieldDescriptor& field, int index, Options& out) {
  pb::TextFormat::Printer printer;
  printer.SetSingleLineMode(true);
  printer.SetHideUnknownFields(true);
  pb::UninterpretedOption& option = *out.Add();
  auto& name = *option.add_name();
  name.set_name_part(field.is_extension() ? field.full_name() : field.name());
  name.set_is_extension(field.is_extension());
  printer.PrintFieldValueToString(
      options, &field, index,
      field.message_type() != nullptr ? option.mutable_aggregate_value() : option.mutable_identifier_value());
}

std::optional<Options> uninterpreted(const pb::Message& options, const pb::DescriptorPool& pool,
                                     pb::MessageFactory& factory) {
  const pb::Descriptor* type = pool.FindMessageTypeByName(options.GetDescriptor()->full_name());
  Options result;
  const std::unique_ptr<pb::Message> extended(
      factory.GetPrototype(type != nullptr ? type : options.GetDescriptor())->New());
  const std::string bytes = options.SerializePartialAsString();
  pb::io::CodedInputStream input(reinterpret_cast<const std::uint8_t*>(bytes.data()), static_cast<int>(bytes.size()));
  input.SetExtensionRegistry(&pool, &factory);
  if (!extended->ParsePartialFromCodedStream(&input)) return std::nullopt;
  std::vector<const pb::FieldDescriptor*> fields;
  extended->GetReflection()->ListFields(*extended, &fields);
  for (const pb::FieldDescriptor* field : fields) {
    if (field->name() == "uninterpreted_option") continue;
    if (!field->is_repeated()) add_uninterpreted(*extended, *field, -1, result);
    for (int i = 0; field->is_repeated() && i < extended->GetReflection()->FieldSize(*extended, field); ++i)
      add_uninterpreted(*extended, *field, i, result);
  }
  return result;
}

}  // namespace

std::string quote(std::string_view text) {
  constexpr std::string_view special = "\"'\\\a\b\f\n\r\t\v", names = "\"'\\abfnrtv";
  const bool is_text = is_utf8(text);
  std::string out = "\"";
  for (const char c : text) {
    const auto byte = static_cast<unsigned char>(c);
    if (const std::size_t index = special.find(c); index != std::string_view::npos) {
      out.append(1, '\\').append(1, names[index]);
    } else if (byte < 0x20 || (byte >= 0x7f && !is_text)) {
      out += fmt::format("\\{:03o}", byte);
    } else {
      out += c;
    }
  }
  return out + '"';
}

std::string indent(std::string_view lines) {
  std::string out;
  while (!lines.empty()) {
    const std::size_t length = std::min(lines.find('\n'), lines.size() - 1) + 1;
    out.append("  ").append(lines.substr(0, length));
    lines.remove_prefix(length);
  }
  return out;
}

std::vector<std::string> option_texts(const Options& options, Layout layout) {
  std::vector<std::pair<std::string, OptionValue>> named;
  for (const auto& option : options) {
    // features.(pb.java).x must stay apart, because it may be dropped alone for want of a definition.
    if (layout == Layout::as_written || option.name_size() < 2 ||
        (!option.name(0).is_extension() && is_custom_option(option))) {
      named.emplace_back(option_name(option, option.name_size()), value_of_option(option));
      continue;
    }
    const std::string name = option_name(option, 1);
    auto found = std::ranges::find(named, name, &decltype(named)::value_type::first);
    if (found == named.end()) found = named.emplace(named.end(), name, OptionValue{});
    merge_option(found->second, option);
  }
  if (layout == Layout::normalized) {
    sort_stably(named, [](const auto& entry) { return entry.first.substr(entry.first.starts_with('(') ? 1 : 0); });
  }
  std::vector<std::string> texts;
  for (auto& [name, value] : named) texts.push_back(name + " = " + option_value_text(std::move(value), layout));
  return texts;
}

bool uninterpret_options(pb::FileDescriptorProto& file, const pb::DescriptorPool& pool) {
  pb::DynamicMessageFactory factory;
  const pb::LogSilencer silencer;
  bool is_readable = true;
  for_each_element(file, [&](auto& element) {
    if (!element.has_options()) return;
    auto values = uninterpreted(element.options(), pool, factory);
    is_readable = is_readable && values.has_value();
    Options options = std::move(values).value_or(Options());
    options.MergeFrom(element.options().uninterpreted_option());
    element.clear_options();
    *element.mutable_options()->mutable_uninterpreted_option() = std::move(options);
  });
  return is_readable;
}

}  // namespace highwater::serde::protobuf
