#include <highwater/serde/codec.h>

#include <charconv>
#include <cmath>
#include <cstdlib>
#include <iterator>
#include <span>
#include <unordered_map>
#include <utility>
#include <vector>

#include "common/foundation/crypto/base64.h"
#include "common/foundation/json/json.h"
#include "serde/plain/conversion.h"

namespace highwater::serde {
namespace {

// Beyond this scale, a decimal is written with an exponent instead of its zeros.
constexpr int max_plain_scale = 100;

void append_base64(std::string& out, std::string_view bytes) {
  out.append(1, '"').append(crypto::encode_base64(bytes)).append(1, '"');
}

void append_floating(std::string& out, const Value& value) {
  const double number = value.as_double();
  if (!std::isfinite(number)) out += '"';
  value.type() == Type::float32 ? append_float(out, static_cast<float>(number)) : append_double(out, number);
  if (!std::isfinite(number)) out += '"';
}

// What precedes each field's value, such as `,"name":`. For each struct, by the address of its first field.
using MemberPrefixes = std::unordered_map<const Field*, std::vector<std::string>>;

void append_member_prefix(std::string& out, std::span<const Field> fields, std::size_t index) {
  if (index > 0) out += ',';
  append_json_string(out, fields[index].name);
  out += ':';
}

void add_member_prefixes(MemberPrefixes& all, const Schema& schema, std::size_t depth) {
  const auto fields = schema.fields();
  if (depth > max_depth) return;
  if (schema.type() == Type::array) add_member_prefixes(all, schema.element(), depth + 1);
  if (fields.empty() || all.contains(fields.data())) return;
  std::vector<std::string>& prefixes = all[fields.data()];
  for (std::size_t i = 0; i < fields.size(); ++i) {
    append_member_prefix(prefixes.emplace_back(), fields, i);
    add_member_prefixes(all, fields[i].schema, depth + 1);
  }
}

class JsonWriter {
 public:
  // Without options, nothing is checked.
  JsonWriter(std::string& out, const CodecOptions* options, const MemberPrefixes* prefixes = nullptr)
      : out_(out), options_(options), prefixes_(prefixes) {}

  Result<void> write(const Value& value, const Schema& schema, std::size_t depth) {
    if (options_ == nullptr) return write_as_it_is(value, schema, depth);
    if (depth > max_depth) return too_deep();
    if (matches(value, schema)) return write_as_it_is(value, schema, depth);
    const auto converted = convert(value, {}, schema, *options_);
    if (!converted) return std::unexpected(converted.error());
    return write_as_it_is(*converted, schema, depth);
  }

 private:
  bool matches(const Value& value, const Schema& schema) const {
    if (!schema) return true;
    if (value.is_null()) return schema.is_optional() && !options_->null_as_default;
    return value.type() == schema.type() && value.type() != Type::decimal &&
           (value.type() != Type::structure || value.size() == schema.fields().size());
  }

  Result<void> write_as_it_is(const Value& value, const Schema& schema, std::size_t depth) {
    if (!is_container(value.type())) {
      write_scalar(value);
      return {};
    }
    if (value.type() == Type::map) return write_map(value, schema, depth + 1);
    const bool has_names =
        value.type() == Type::structure && schema.type() == Type::structure && value.size() == schema.fields().size();
    return has_names ? write_struct(value, schema, depth + 1) : write_array(value, schema, depth + 1);
  }

  void write_scalar(const Value& value) {
    const Type type = value.type();
    if (type == Type::string) return append_json_string(out_, value.as_string());
    if (type == Type::bytes) return append_base64(out_, value.as_string());
    if (is_float(type)) return append_floating(out_, value);
    if (type == Type::decimal) {
      const Decimal number = value.as_decimal();
      if (options_ != nullptr && options_->decimals_as_base64) return append_base64(out_, number.to_bytes());
      out_ += std::abs(number.scale()) <= max_plain_scale ? number.to_string() : number.to_java_string();
    } else if (type == Type::null || type == Type::boolean) {
      out_ += type == Type::null ? "null" : value.as_bool() ? "true" : "false";
    } else {
      char digits[20];
      out_.append(digits, std::to_chars(digits, std::end(digits), value.as_int()).ptr);
    }
  }

  Result<void> write_array(const Value& value, const Schema& schema, std::size_t depth) {
    out_ += '[';
    for (std::size_t i = 0; i < value.size(); ++i) {
      if (i > 0) out_ += ',';
      if (auto done = write(value[i], schema.element(), depth); !done) return in_element(i, std::move(done.error()));
    }
    out_ += ']';
    return {};
  }

  const std::string* prefixes_of(std::span<const Field> fields) const {
    if (prefixes_ == nullptr) return nullptr;
    const auto found = prefixes_->find(fields.data());
    return found == prefixes_->end() ? nullptr : found->second.data();
  }

  Result<void> write_struct(const Value& value, const Schema& schema, std::size_t depth) {
    out_ += '{';
    const auto fields = schema.fields();
    const std::string* prefixes = prefixes_of(fields);
    for (std::size_t i = 0; i < fields.size(); ++i) {
      if (prefixes != nullptr) {
        out_ += prefixes[i];
      } else {
        append_member_prefix(out_, fields, i);
      }
      auto done = write(value[i], fields[i].schema, depth);
      if (!done) return in_field(fields[i].name, std::move(done.error()));
    }
    out_ += '}';
    return {};
  }

  static bool has_string_keys(const Value& map, const Schema& schema) {
    if (schema.key()) return schema.key().type() == Type::string;
    for (std::size_t i = 0; i < map.size(); ++i) {
      if (map.key(i).type() != Type::string) return false;
    }
    return true;
  }

  Result<void> write_map(const Value& value, const Schema& schema, std::size_t depth) {
    const bool is_object = has_string_keys(value, schema);
    out_ += is_object ? '{' : '[';
    for (std::size_t i = 0; i < value.size(); ++i) {
      if (i > 0) out_ += ',';
      const Value& key = value.key(i);
      Result<void> done;
      if (is_object) {
        append_json_string(out_, key.type() == Type::string ? key.as_string() : to_json(key));
      } else {
        out_ += '[';
        done = write(key, schema.key(), depth);
      }
      out_ += is_object ? ':' : ',';
      if (done) done = write(value.value(i), schema.value(), depth);
      if (!done) return in_element(i, std::move(done.error()));
      if (!is_object) out_ += ']';
    }
    out_ += is_object ? '}' : ']';
    return {};
  }

  std::string& out_;
  const CodecOptions* options_;
  const MemberPrefixes* prefixes_;
};

class JsonEncoder final : public Encoder {
 public:
  JsonEncoder(Schema source, CodecOptions options) : source_(std::move(source)), options_(std::move(options)) {
    add_member_prefixes(prefixes_, source_, 0);
  }

  Result<void> encode(const Value& value, std::string& out) const override {
    return JsonWriter(out, &options_, &prefixes_).write(value, source_, 0);
  }

 private:
  Schema source_;
  CodecOptions options_;
  MemberPrefixes prefixes_;
};

}  // namespace

EncoderPtr json_encoder(const Schema& source, const CodecOptions& options) {
  return std::make_shared<const JsonEncoder>(source, options);
}

void append_json(std::string& out, const Value& value, const Schema& schema) {
  (void)JsonWriter(out, nullptr).write(value, schema, 0);
}

std::string to_json(const Value& value, const Schema& schema) {
  std::string text;
  append_json(text, value, schema);
  return text;
}

}  // namespace highwater::serde
