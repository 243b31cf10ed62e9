#include "serde/avro/defaults.h"

#include <utility>

#include "serde/avro/binary.h"
#include "serde/plain/conversion.h"

namespace highwater::serde::avro {
namespace {

// The default of a record includes those of its fields, so a short schema can describe a huge value.
constexpr std::size_t max_work = 8 * max_schema_bytes;
constexpr std::size_t work_per_value = 16;

class DefaultWriter {
 public:
  bool is_exhausted() const { return work_ > max_work; }

  // Java accepts any string for an enum, and fails only when the default is used.
  enum class Symbols : std::uint8_t { known, any };

  std::optional<std::string> encode(const RecordField& field, Symbols symbols) {
    out_.clear();
    symbols_ = symbols;
    return write(*field.type, *field.default_json, 0) ? std::optional(out_) : std::nullopt;
  }

 private:
  bool write(const Node& type, const Json& json, std::size_t depth) {
    work_ += work_per_value + json.text().size() + json.size() + type.fields.size();
    if (is_exhausted() || depth > max_depth) return false;
    switch (type.kind) {
      case Kind::null:
        return json.is_null();
      case Kind::boolean:
        out_ += json.as_bool().value_or(false) ? '\1' : '\0';
        return json.is_bool();
      case Kind::int32:
      case Kind::int64:
        write_long(out_, json.as_int().value_or(0));
        return json.as_int() && (type.kind == Kind::int64 || fits(Type::int32, *json.as_int()));
      case Kind::float32:
      case Kind::float64:
        return write_floating(type, json);
      case Kind::string:
        write_bytes(out_, json.text());
        return json.is_string();
      case Kind::bytes:
      case Kind::fixed:
        return json.is_string() && write_binary(type, json.text());
      case Kind::enumeration:
        write_count(out_, type.position(json.text()).value_or(0));
        return json.is_string() && (symbols_ == Symbols::any || type.position(json.text()));
      case Kind::record:
        return json.is_object() && write_record(type, json, depth + 1);
      case Kind::array:
      case Kind::map:
        return (type.kind == Kind::map ? json.is_object() : json.is_array()) && write_items(type, json, depth + 1);
      case Kind::union_of:
        return write_union(type, json, depth);
    }
    return false;
  }

  bool write_floating(const Node& type, const Json& json) {
    const std::string& text = json.text();
    if (!json.is_number() && text != "NaN" && text != "Infinity" && text != "-Infinity") return false;
    const double number = parse_double(text).value_or(0);
    type.kind == Kind::float32 ? write_float(out_, static_cast<float>(number)) : write_float(out_, number);
    return true;
  }

  bool write_binary(const Node& type, std::string_view text) {
    std::string bytes = text_to_bytes(text).value_or(std::string(text));
    if (type.kind == Kind::bytes) {
      write_bytes(out_, bytes);
      return true;
    }
    work_ += type.size;
    if (is_exhausted()) return false;
    bytes.resize(type.size);  // as Java does
    out_ += bytes;
    return true;
  }

  bool write_record(const Node& type, const Json& json, std::size_t depth) {
    std::vector<const Json*> values;
    for (const RecordField& field : type.fields) values.push_back(field.default_json ? &*field.default_json : nullptr);
    for (const auto& member : json.members()) {
      if (const auto index = type.position(member.key)) values[*index] = &member.value;
    }
    for (std::size_t i = 0; i < values.size(); ++i) {
      if (values[i] == nullptr || !write(*type.fields[i].type, *values[i], depth)) return false;
    }
    return true;
  }

  bool write_items(const Node& type, const Json& json, std::size_t depth) {
    if (json.size() > 0) write_count(out_, json.size());
    for (const Json& item : json.items()) {
      if (!write(*type.item, item, depth)) return false;
    }
    for (const auto& member : json.members()) {
      work_ += member.key.size();
      write_bytes(out_, member.key);
      if (!write(*type.item, member.value, depth)) return false;
    }
    out_ += '\0';
    return true;
  }

  bool write_union(const Node& type, const Json& json, std::size_t depth) {
    const std::size_t start = out_.size();
    for (std::size_t i = 0; i < type.branches.size() && !is_exhausted(); ++i) {
      out_.resize(start);
      write_count(out_, i);
      if (write(*type.branches[i], json, depth)) return true;
    }
    return false;
  }

  std::string out_;
  std::size_t work_ = 0;
  Symbols symbols_ = Symbols::known;
};

}  // namespace

Result<Result<void>> encode_defaults(std::deque<Node>& nodes) {
  DefaultWriter writer;
  Result<void> check;
  for (Node& node : nodes) {
    for (RecordField& field : node.fields) {
      if (!field.default_json) continue;
      field.default_bytes = writer.encode(field, DefaultWriter::Symbols::known);
      if (!field.default_bytes && check && !node.is_imported && !writer.encode(field, DefaultWriter::Symbols::any)) {
        check = in_field(node.full_name + "." + field.name,
                         schema_error("the default is not a valid value of the type " + field.type->full_name).error());
      }
      if (writer.is_exhausted()) return in_field(field.name, schema_error("the default is too large").error());
    }
  }
  return Result<Result<void>>(std::in_place, std::move(check));
}

}  // namespace highwater::serde::avro
