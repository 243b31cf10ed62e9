#include <highwater/serde/codec.h>

#include <algorithm>
#include <utility>
#include <vector>

#include "common/foundation/base/saved_text.h"
#include "common/foundation/crypto/base64.h"
#include "serde/plain/conversion.h"
#include "serde/plain/exact_nulls.h"

namespace highwater::serde {
namespace {

class DelimitedCodec final : public Encoder, public Decoder {
 public:
  DelimitedCodec(const Schema& schema, std::string_view delimiter)
      : is_struct_(schema.type() == Type::structure), delimiter_(delimiter) {
    columns_.assign(schema.fields().begin(), schema.fields().end());
    if (!is_struct_) columns_.push_back({"", schema});
  }

  const std::vector<Field>& columns() const { return columns_; }

  Result<void> encode(const Value& value, std::string& out) const override {
    if (is_struct_ && (value.type() != Type::structure || value.size() != columns_.size())) {
      return type_mismatch("a struct of " + std::to_string(columns_.size()) + " fields", type_name(value.type()));
    }
    for (std::size_t i = 0; i < columns_.size(); ++i) {
      if (i > 0) out += delimiter_;
      const Value& column = is_struct_ ? value[i] : value;
      if (column.is_null()) continue;
      auto converted = convert_scalar(column, columns_[i].schema, strict_);
      if (!converted) return in_column(i, std::move(converted.error()));
      const Value text = converted->type() == Type::bytes ? Value::string(crypto::encode_base64(converted->as_string()))
                                                          : *convert_scalar(*converted, Type::string, lenient_);
      append_column(out, text.as_string(), i);
    }
    return {};
  }

  Result<Value> decode(std::string_view line) const override {
    if (line.starts_with("\xFF\xFE") || line.starts_with("\xFE\xFF"))
      return record_error(decode_saved_text(line).error().text);
    if (line.starts_with("\xEF\xBB\xBF")) line.remove_prefix(3);
    // A tool that splits a Windows file at LF leaves the CR.
    while (line.ends_with('\n') || line.ends_with('\r')) line.remove_suffix(1);
    Value result = Value::container(Type::structure, columns_.size());
    const auto items = result.mutable_items();
    std::string unquoted;
    std::size_t count = 0;
    for (;; line.remove_prefix(delimiter_.size())) {
      const bool is_quoted = line.starts_with('"');
      const auto text = take_column(line, unquoted);
      if (!text) return std::unexpected(text.error());
      if (count < items.size() && columns_[count].schema) {
        const bool is_null = text->empty() && !(is_quoted && quotes_empty_value(count));
        auto item =
            is_null ? convert_null(columns_[count].schema, strict_) : column_value(*text, columns_[count].schema);
        if (!item) return in_column(count, std::move(item.error()));
        items[count] = std::move(*item);
      }
      ++count;
      if (line.empty()) break;
    }
    if (count != items.size()) return type_mismatch(std::to_string(items.size()) + " columns", std::to_string(count));
    if (!is_struct_) return std::move(items[0]);
    return result;
  }

 private:
  std::unexpected<Error> in_column(std::size_t index, Error error) const {
    return is_struct_ ? in_field(columns_[index].name, std::move(error)) : std::unexpected(std::move(error));
  }

  bool quotes_empty_value(std::size_t index) const {
    return columns_[index].schema.parameter(exact_nulls_parameter).has_value();
  }

  // Quotes what Apache Commons CSV quotes, so that the lines equal ksqlDB's.
  void append_column(std::string& out, std::string_view text, std::size_t index) const {
    const bool needs_quotes = text.empty() ? index == 0 || quotes_empty_value(index)
                                           : static_cast<unsigned char>(text.front()) <= '#' ||
                                                 static_cast<unsigned char>(text.back()) <= ' ' ||
                                                 text.find_first_of("\"\r\n") != std::string_view::npos ||
                                                 text.find_first_of(delimiter_) != std::string_view::npos;
    if (!needs_quotes) {
      out += text;
      return;
    }
    out += '"';
    for (const char letter : text) out.append(letter == '"' ? 2 : 1, letter);
    out += '"';
  }

  // Leaves `line` empty or at the next delimiter.
  Result<std::string_view> take_column(std::string_view& line, std::string& unquoted) const {
    if (!line.starts_with('"')) {
      const std::string_view text = line.substr(0, line.find(delimiter_));
      line.remove_prefix(text.size());
      return text;
    }
    unquoted.clear();
    while (true) {
      const std::size_t quote = line.find('"', 1);
      if (quote == std::string_view::npos) return record_error("a quoted column has no closing quote");
      unquoted += line.substr(1, quote - 1);
      line.remove_prefix(quote + 1);
      if (!line.starts_with('"')) break;
      unquoted += '"';
    }
    while (line.starts_with(' ') && !line.starts_with(delimiter_)) line.remove_prefix(1);
    if (!line.empty() && !line.starts_with(delimiter_)) return record_error("text follows a column's closing quote");
    return unquoted;
  }

  Result<Value> column_value(std::string_view text, const Schema& schema) const {
    if (schema.type() == Type::string) return text_value(text);
    if (schema.type() == Type::bytes) {
      const auto bytes = crypto::decode_base64(text);
      if (!bytes) return type_mismatch("base64", "text in another format");
      return Value::bytes(*bytes);
    }
    if (is_integer(schema.type()) && text.contains('.')) {
      if (const auto number = Decimal::parse(text)) return convert_scalar(Value::decimal(*number), schema, strict_);
    }
    return convert_scalar(Value::string(text), schema, lenient_);
  }

  bool is_struct_;
  std::string delimiter_;
  std::vector<Field> columns_;
  CodecOptions strict_;
  CodecOptions lenient_{.lenient = true};
};

Result<std::shared_ptr<const DelimitedCodec>> delimited_codec(const Schema& schema, std::string_view delimiter) {
  if (delimiter.empty() || delimiter.find_first_of("\"\r\n") != std::string_view::npos) {
    return std::unexpected(Error{Error::Kind::config, "the delimiter must not be empty, a quote or a line break"});
  }
  auto codec = std::make_shared<const DelimitedCodec>(schema, delimiter);
  for (const Field& column : codec->columns()) {
    if (!is_container(column.schema.type())) continue;
    auto error = schema_error("delimited text cannot hold the type " + std::string(type_name(column.schema.type())));
    return column.name.empty() ? error : in_field(column.name, error.error());
  }
  return codec;
}

}  // namespace

Result<EncoderPtr> delimited_encoder(const Schema& source, std::string_view delimiter) {
  return delimited_codec(source, delimiter);
}

Result<DecoderPtr> delimited_decoder(const Schema& target, std::string_view delimiter) {
  return delimited_codec(target, delimiter);
}

}  // namespace highwater::serde
