// simdjson's On Demand parser visits only the values that are asked for, and gives numbers as they were written.
#include <highwater/serde/codec.h>
#include <simdjson.h>

#include <array>
#include <atomic>
#include <utility>
#include <vector>

#include "common/foundation/json/surrogates.h"
#include "serde/plain/conversion.h"
#include "serde/plain/field_index.h"
#include "serde/plain/json_scalars.h"

namespace highwater::serde {
namespace {

namespace ondemand = simdjson::ondemand;

// The target schema with an index of each struct's names.
struct Target {
  Schema schema;
  FieldIndex names;
  std::vector<Target> children;  // the fields, or the key and the value or element
};

Target target_of(const Schema& schema, const CodecOptions& options) {
  Target target{schema, FieldIndex(schema, options)};
  for (const Field& field : schema.fields()) target.children.push_back(target_of(field.schema, options));
  if (schema.type() == Type::array || schema.type() == Type::map) {
    target.children.push_back(target_of(schema.key(), options));
    target.children.push_back(target_of(schema.value(), options));
  }
  return target;
}

std::unexpected<Error> malformed(simdjson::error_code code = simdjson::TAPE_ERROR) {
  if (code == simdjson::UTF8_ERROR) return record_error("the JSON text is not valid UTF-8");
  if (code == simdjson::UNCLOSED_STRING) return record_error("the JSON text has a string without a closing quote");
  if (code == simdjson::UNESCAPED_CHARS) return record_error("a JSON string has an unescaped control character");
  if (code == simdjson::STRING_ERROR) return record_error("a JSON string has an invalid escape sequence");
  return invalid_json();
}

std::string_view token_of(ondemand::value& json) {
  std::string_view token = json.raw_json_token();
  while (!token.empty() &&
         (token.back() == ' ' || token.back() == '\n' || token.back() == '\r' || token.back() == '\t')) {
    token.remove_suffix(1);
  }
  return token;
}

class JsonReader {
 public:
  explicit JsonReader(const CodecOptions& options) : options_(options) {}

  Result<Value> read(ondemand::value& json, const Target& target, std::size_t depth) {
    if (++values_ > max_record_values) return too_many_values();
    ondemand::json_type kind{};
    if (const auto error = json.type().get(kind)) return malformed(error);
    if (kind == ondemand::json_type::string) return read_string(json, target.schema);
    if (kind == ondemand::json_type::number) return from_json_number(token_of(json), target.schema, options_);
    if (kind == ondemand::json_type::object || kind == ondemand::json_type::array) {
      if (depth >= max_depth) return too_deep();
      return read_container(json, kind, target, depth + 1);
    }
    const std::string_view token = token_of(json);
    if (token == "null") return convert_null(target.schema, options_);
    if (token != "true" && token != "false") return malformed();
    return convert_scalar(Value::boolean(token == "true"), target.schema, options_);
  }

 private:
  Result<Value> read_container(ondemand::value& json, ondemand::json_type kind, const Target& target,
                               std::size_t depth) {
    const Type type = target.schema.type();
    if (type == Type::string && options_.lenient) {
      const auto value = read_container(json, kind, any_, depth);
      return value ? convert_scalar(*value, target.schema, options_) : value;
    }
    if (kind == ondemand::json_type::object) {
      if (type == Type::structure) return read_struct(json, target, depth);
      if (type == Type::map || type == Type::null) return read_object(json, target, depth);
      return type_mismatch(type_name(type), "object");
    }
    if (type == Type::map) return read_pairs(json, target, depth);
    if (type != Type::array && type != Type::null) return type_mismatch(type_name(type), "array");
    std::vector<Value> items;
    const auto done = each_element(json, [&](ondemand::value& element, std::size_t) {
      return push(items, read(element, child(target, 1), depth));
    });
    if (!done) return std::unexpected(done.error());
    return Value::array(std::move(items));
  }

  Result<Value> read_string(ondemand::value& json, const Schema& target) const {
    std::string_view text;
    if (const auto error = json.get_string().get(text)) return malformed(error);
    return from_json_string(text, target, options_);
  }

  Result<Value> read_struct(ondemand::value& json, const Target& target, std::size_t depth) {
    enum Seen : char { missing, loosely, exactly };
    const auto fields = target.schema.fields();
    if ((values_ += fields.size()) > max_record_values) return too_many_values();
    Value result = Value::container(Type::structure, fields.size());
    const auto items = result.mutable_items();
    std::string seen(fields.size(), missing);
    std::size_t next = 0;  // members mostly come in the order of the fields, and then need no lookup
    const auto done = each_member(json, [&](std::string_view name, ondemand::value& member) -> Result<void> {
      const bool is_next = next < fields.size() && fields[next].name == name;
      const auto match = is_next ? FieldIndex::Match{next, true} : target.names.find(name);
      if (!match || (!match->is_exact && seen[match->index] == exactly)) return {};
      next = match->index + 1;
      auto item = read(member, target.children[match->index], depth);
      if (!item) return in_field(fields[match->index].name, std::move(item.error()));
      items[match->index] = std::move(*item);
      seen[match->index] = match->is_exact ? exactly : loosely;
      return {};
    });
    if (!done) return std::unexpected(done.error());
    for (std::size_t i = 0; i < fields.size(); ++i) {
      if (seen[i] != missing) continue;
      auto item = missing_value(fields[i].schema);
      if (!item) return in_field(fields[i].name, std::move(item.error()));
      items[i] = std::move(*item);
    }
    return result;
  }

  Result<Value> read_object(ondemand::value& json, const Target& target, std::size_t depth) {
    const Schema& key = child(target, 0).schema;
    const bool has_string_keys = !key || key.type() == Type::string;
    std::vector<Value> items;
    const auto done = each_member(json, [&](std::string_view name, ondemand::value& member) -> Result<void> {
      const std::size_t index = items.size() / 2;
      auto pushed = has_string_keys ? push(items, Value::string(name))
                                    : push(items, convert_scalar(Value::string(name), key, {.lenient = true}));
      if (pushed) pushed = push(items, read(member, child(target, 1), depth));
      if (pushed) return {};
      // Without a schema, the keys are the field names.
      return target.schema ? in_element(index, std::move(pushed.error())) : in_field(name, std::move(pushed.error()));
    });
    if (!done) return std::unexpected(done.error());
    return Value::map(std::move(items));
  }

  Result<Value> read_pairs(ondemand::value& json, const Target& target, std::size_t depth) {
    std::vector<Value> items;
    const auto done = each_element(json, [&](ondemand::value& pair, std::size_t entry) -> Result<void> {
      const auto not_a_pair = [] { return type_mismatch("a map entry as [key, value]", "something else"); };
      ondemand::json_type kind{};
      if (pair.type().get(kind) != simdjson::SUCCESS || kind != ondemand::json_type::array) return not_a_pair();
      auto read_both = each_element(pair, [&](ondemand::value& part, std::size_t index) -> Result<void> {
        if (index > 1) return not_a_pair();
        return push(items, read(part, child(target, index), depth));
      });
      if (read_both && items.size() != 2 * (entry + 1)) return not_a_pair();
      return read_both;
    });
    if (!done) return std::unexpected(done.error());
    return Value::map(std::move(items));
  }

  template <class Visit>
  static Result<void> each_element(ondemand::value& json, Visit visit) {
    ondemand::array array;
    if (const auto error = json.get_array().get(array)) return malformed(error);
    std::size_t index = 0;
    for (auto next : array) {
      ondemand::value element;
      if (const auto error = std::move(next).get(element)) return malformed(error);
      if (auto done = visit(element, index); !done) return in_element(index, std::move(done.error()));
      ++index;
    }
    return {};
  }

  template <class Visit>
  static Result<void> each_member(ondemand::value& json, Visit visit) {
    ondemand::object object;
    if (const auto error = json.get_object().get(object)) return malformed(error);
    for (auto next : object) {
      ondemand::field member;
      std::string_view name;
      if (const auto error = std::move(next).get(member)) return malformed(error);
      if (const auto error = member.unescaped_key().get(name)) return malformed(error);
      if (auto done = visit(name, member.value()); !done) return done;
    }
    return {};
  }

  static Result<void> push(std::vector<Value>& items, Result<Value> item) {
    if (!item) return std::unexpected(std::move(item.error()));
    items.push_back(std::move(*item));
    return {};
  }

  const Target& child(const Target& target, std::size_t index) const {
    return target.children.empty() ? any_ : target.children[index];
  }

  const CodecOptions& options_;
  const Target any_;
  std::size_t values_ = 0;
};

// A Value's string is UTF-8, so half of a pair becomes U+FFFD.
std::string without_lone_surrogates(std::string_view json) {
  std::string text(json);
  for (const UnicodeEscape& escape : unpaired_escapes(json))
    if (is_surrogate_unit(escape.unit)) text.replace(escape.offset + 2, 4, "fffd");
  return text;
}

struct Scratch {
  ondemand::parser parser;
  std::string text;
};

class JsonDecoder final : public Decoder {
 public:
  JsonDecoder(const Schema& target, const CodecOptions& options)
      : target_(target_of(target, options)), options_(options) {}
  ~JsonDecoder() override {
    for (const auto& slot : idle_) delete slot.load();
  }

  Result<Value> decode(std::string_view bytes) const override {
    std::unique_ptr<Scratch> scratch = take_scratch();
    auto result = parse(bytes, *scratch);
    if (!result && bytes.contains("\\u")) {
      if (const std::string text = without_lone_surrogates(bytes); text != bytes) result = parse(text, *scratch);
    }
    if (bytes.size() <= max_kept_bytes) keep(std::move(scratch));
    return result;
  }

 private:
  static constexpr std::size_t max_kept_bytes = 256 << 10;

  std::unique_ptr<Scratch> take_scratch() const {
    for (auto& slot : idle_) {
      if (Scratch* scratch = slot.exchange(nullptr)) return std::unique_ptr<Scratch>(scratch);
    }
    return std::make_unique<Scratch>();
  }

  void keep(std::unique_ptr<Scratch> scratch) const {
    for (std::size_t i = 0; scratch && i < idle_.size(); ++i) scratch.reset(idle_[i].exchange(scratch.release()));
  }

  Result<Value> parse(std::string_view bytes, Scratch& scratch) const {
    if (bytes.starts_with("\xEF\xBB\xBF")) bytes.remove_prefix(3);
    // Inside an array, a scalar at the top is read like any other value.
    scratch.text.assign(1, '[').append(bytes).append(1, ']').append(simdjson::SIMDJSON_PADDING, ' ');
    ondemand::document document;
    ondemand::array wrapper;
    auto error = scratch.parser.iterate(scratch.text.data(), bytes.size() + 2, scratch.text.size()).get(document);
    if (error == simdjson::SUCCESS) error = document.get_array().get(wrapper);
    if (error != simdjson::SUCCESS) return malformed(error);
    Result<Value> result;
    std::size_t count = 0;
    for (auto next : wrapper) {
      ondemand::value json;
      if (++count > 1 || std::move(next).get(json) != simdjson::SUCCESS) return malformed();
      result = JsonReader(options_).read(json, target_, 0);
      if (!result) return result;
    }
    if (count == 0 || document.current_location().error() != simdjson::OUT_OF_BOUNDS) return malformed();
    return result;
  }

  Target target_;
  CodecOptions options_;
  // Buffers between calls. A thread takes one out while it parses.
  mutable std::array<std::atomic<Scratch*>, 8> idle_ = {};
};

}  // namespace

DecoderPtr json_decoder(const Schema& target, const CodecOptions& options) {
  return std::make_shared<const JsonDecoder>(target, options);
}

}  // namespace highwater::serde
