#include "toolkit/framework/json_file.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <cerrno>
#include <nlohmann/json.hpp>
#include <set>
#include <sstream>

#include "common/foundation/base/saved_text.h"
#include "common/foundation/base/utf8.h"
#include "common/foundation/base/whole_number.h"
#include "toolkit/framework/console.h"

namespace highwater::tools {

namespace {

bool is_called_by_kafka_name() { return std::string_view(program_invocation_short_name).starts_with("kafka-"); }

constexpr std::string_view json_error_type = "org.apache.kafka.tools.AdminOperationException";

// nlohmann's own tree does not keep the positions of values.
class TreeBuilder final : public nlohmann::json::json_sax_t {
 public:
  TreeBuilder(const std::string& source, JsonValue& root) : source_(source), input_(source), root_(&root) {}

  bool build() { return nlohmann::json::sax_parse(input_, this, nlohmann::json::input_format_t::json, false); }
  std::size_t token_begin() const { return begin_; }
  std::size_t token_end() const { return end_; }
  const std::string& error() const { return error_; }

  bool null() override { return add(JsonValue::Type::other); }
  bool boolean(bool /*value*/) override { return add(JsonValue::Type::other); }
  bool binary(binary_t& /*value*/) override { return add(JsonValue::Type::other); }
  bool number_float(double /*value*/, const std::string& /*text*/) override { return add(JsonValue::Type::other); }
  bool number_integer(std::int64_t value) override { return add(JsonValue::Type::integer, std::to_string(value)); }
  bool number_unsigned(std::uint64_t value) override { return add(JsonValue::Type::integer, std::to_string(value)); }
  bool string(std::string& value) override { return add(JsonValue::Type::string, value); }
  bool start_object(std::size_t /*size*/) override { return add(JsonValue::Type::object); }
  bool start_array(std::size_t /*size*/) override { return add(JsonValue::Type::array); }
  bool end_object() override { return end_array(); }

  bool end_array() override {
    advance();
    open_.pop_back();
    return true;
  }

  bool key(std::string& name) override {
    advance();
    key_ = name;
    return open_.back().keys.insert(name).second || stop(fmt::format("the field \"{}\" appears twice", name));
  }

  bool parse_error(std::size_t position, const std::string& /*token*/,
                   const nlohmann::json::exception& problem) override {
    begin_ = std::min(position - 1, source_.size());
    // Foreign text: nlohmann-json has one id for all syntax errors.
    std::string_view cause = problem.what();
    if (cause.contains(" - ")) cause.remove_prefix(cause.find(" - ") + 3);
    cause = cause.substr(0, cause.find("; last read"));
    const bool closes = source_.find_first_of("]}", begin_) == begin_;
    const std::size_t before = source_.substr(0, begin_).find_last_not_of(" \t\r\n");
    const bool after_comma = closes && before != std::string_view::npos && source_[before] == ',';
    const auto character = first_code_point(source_.substr(begin_));
    const std::string at = character && !cause.contains("unexpected")
                               ? fmt::format(" at '{}'", source_.substr(begin_, character->bytes))
                               : "";
    return stop(fmt::format("not valid JSON: {}{}{}", cause, at, after_comma ? "; remove the comma before it" : ""));
  }

 private:
  struct Container {
    JsonValue* value;
    std::set<std::string> keys;
  };

  // Each event follows one token, and only separators lie between tokens.
  void advance() {
    begin_ = source_.find_first_not_of(" \t\r\n,:", end_);
    end_ = static_cast<std::size_t>(input_.rdbuf()->pubseekoff(0, std::ios::cur, std::ios::in));
  }

  bool stop(std::string cause) {
    error_ = std::move(cause);
    return false;
  }

  bool add(JsonValue::Type type, std::string text = {}) {
    advance();
    if (++count_ > JsonFile::values_max) return stop(fmt::format("more than {} values", JsonFile::values_max));
    JsonValue& value = open_.empty() ? *root_ : open_.back().value->children.emplace_back();
    value = {type, begin_, std::exchange(key_, {}), std::move(text), {}};
    if (type == JsonValue::Type::array || type == JsonValue::Type::object) open_.push_back({&value, {}});
    return open_.size() <= JsonFile::depth_max ||
           stop(fmt::format("nested deeper than {} levels", JsonFile::depth_max));
  }

  std::string_view source_;
  std::istringstream input_;
  JsonValue* root_;
  std::vector<Container> open_;
  std::string key_;
  std::string error_;
  std::size_t begin_ = 0;
  std::size_t end_ = 0;
  std::size_t count_ = 0;
};

}  // namespace

const JsonValue* JsonValue::find(std::string_view name) const {
  const auto found = std::ranges::find(children, name, &JsonValue::key);
  return found == children.end() ? nullptr : &*found;
}

Outcome<JsonFile> JsonFile::parse(std::string_view bytes, std::string_view path) {
  Result<SavedText> saved = decode_saved_text(bytes);
  if (!saved) return thrown(std::string(json_error_type), fmt::format("{}: {}", path, saved.error().text));
  JsonFile file;
  file.path_ = path;
  file.source_ = std::move(saved->text);
  TreeBuilder builder(file.source_, file.root_);
  if (!builder.build()) file.refuse(builder.token_begin(), builder.error());
  file.expect(file.root_, JsonValue::Type::object, "an object");
  // A second plan, or a brace that closed too early: reading only the start would apply half of the file.
  if (const std::size_t more = file.source_.find_first_of("{}[]", builder.token_end()); more != std::string::npos)
    file.refuse(more, "more JSON follows the end of the document; the file must hold exactly one");
  if (!file.status_) return std::unexpected(file.status_.error());
  if (const std::size_t rest = file.source_.find_first_not_of(" \t\r\n", builder.token_end());
      rest != std::string::npos)
    write_log(Weight::warning, file.place(rest) + ": ignoring the text after the JSON document", "highwater");
  return file;
}

std::string JsonFile::place(std::size_t position) const {
  std::size_t line = 1, column = 1;
  for (std::size_t at = 0; at < std::min(position, source_.size()); ++at) {
    if (source_[at] == '\n' || (source_[at] == '\r' && source_[at + 1] != '\n')) {
      ++line;
      column = 1;
    } else if ((source_[at] & 0xC0) != 0x80) {  // not a continuation byte of UTF-8
      ++column;
    }
  }
  return fmt::format("{}, line {}, column {}", path_, line, column);
}

void JsonFile::refuse(std::size_t position, std::string_view cause) {
  if (status_) status_ = thrown(std::string(json_error_type), place(position) + ": " + printable(cause));
}

bool JsonFile::expect(const JsonValue& value, JsonValue::Type type, std::string_view description) {
  if (value.type == type) return true;
  refuse(value.position,
         fmt::format("{} must be {}", value.key.empty() ? "this value" : '"' + value.key + '"', description));
  return false;
}

const JsonValue& JsonFile::field(const JsonValue& object, std::string_view name) {
  if (!expect(object, JsonValue::Type::object, "an object")) return missing_;
  if (const JsonValue* found = object.find(name)) return *found;
  refuse(object.position, fmt::format("this object lacks the field \"{}\"", name));
  return missing_;
}

std::span<const JsonValue> JsonFile::list(const JsonValue& value) {
  if (!expect(value, JsonValue::Type::array, "a list")) return {};
  return value.children;
}

std::string JsonFile::text(const JsonValue& value) {
  if (value.text.size() > text_bytes_max)
    refuse(value.position, fmt::format("this string is longer than {} bytes", text_bytes_max));
  return expect(value, JsonValue::Type::string, "a string") ? value.text : "";
}

template <class Number>
Number JsonFile::number(const JsonValue& value) {
  if (!expect(value, JsonValue::Type::integer, "an integer, without quotes or a decimal point")) return 0;
  const auto parsed = whole_number<Number>(value.text);
  if (!parsed) refuse(value.position, value.text + " is out of range");
  return parsed.value_or(0);
}

std::int32_t JsonFile::int32(const JsonValue& value) { return number<std::int32_t>(value); }

std::int64_t JsonFile::int64(const JsonValue& value) { return number<std::int64_t>(value); }

void JsonFile::check_members(const JsonValue& object, std::initializer_list<std::string_view> known) {
  if (object.type != JsonValue::Type::object || has_warned_of_member_) return;
  const auto unknown = std::ranges::find_if(
      object.children, [&](const JsonValue& member) { return std::ranges::count(known, member.key) == 0; });
  if (unknown == object.children.end()) return;
  const std::string cause = fmt::format(R"(the field "{}" is none of {})", unknown->key, fmt::join(known, ", "));
  has_warned_of_member_ = is_called_by_kafka_name();
  if (has_warned_of_member_) {
    write_log(Weight::warning, place(unknown->position) + ": " + printable(cause), "highwater");
  } else {
    refuse(unknown->position, cause);
  }
}

void JsonFile::check_version() {
  const JsonValue* given = root_.find("version");
  if (given != nullptr && int32(*given) != 1)
    refuse(given->position, "Not supported version field value " + given->text);
}

}  // namespace highwater::tools
