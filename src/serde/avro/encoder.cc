// Writes values in Avro's binary encoding. JSON input is first read without a schema and then written here too.
#include <fmt/core.h>

#include <algorithm>
#include <limits>
#include <utility>

#include "common/foundation/crypto/base64.h"
#include "serde/avro/binary.h"
#include "serde/avro/conventions.h"
#include "serde/avro/readable_json.h"
#include "serde/plain/conversion.h"
#include "serde/plain/field_index.h"
#include "serde/plain/iso_time.h"

namespace highwater::serde::avro {
namespace {

enum class Input : std::uint8_t { model, plain_json, readable_json, standard_json };
enum class UnknownFields : std::uint8_t { refused, dropped };
// The field names of every record, for matching without regard to case.
using LooseNames = std::map<const Node*, FieldIndex>;

constexpr std::size_t absent = std::numeric_limits<std::size_t>::max();
// Trying the branches of nested unions must not take exponential time.
constexpr std::size_t max_failed_work = 2'000'000;
constexpr std::size_t work_per_attempt = 4;

LooseNames loose_names(const std::deque<Node>& nodes, const CodecOptions& options) {
  LooseNames result;
  for (const Node& node : nodes) {
    if (!options.ignore_case || node.kind != Kind::record) continue;
    std::vector<std::string> names;
    for (const RecordField& field : node.fields) names.push_back(field.name);
    result.emplace(&node, FieldIndex(std::move(names), options));
  }
  return result;
}

// How well a branch suits a value; lower is better.
enum class Fit : std::uint8_t { by_name, exact, close, lossy, other };

// A record that lacks a field of the value would drop it.
Fit record_fit(const Node& record, const Value& value, const Schema& source) {
  const bool is_map = value.type() == Type::map;
  const std::size_t count = is_map ? value.size() : source.fields().size();
  for (std::size_t i = 0; i < count; ++i) {
    if (is_map && value.key(i).type() != Type::string) return Fit::other;
    if (!record.position(is_map ? value.key(i).as_string() : source.fields()[i].name)) return Fit::lossy;
  }
  return value.size() == record.fields.size() ? Fit::exact : Fit::close;
}

Fit fit_of(const Node& branch, const Value& value, const Schema& source) {
  const Type from = value.type();
  const Type to = branch.value_type;
  if (branch.is_named() && branch.full_name == source.name()) return Fit::by_name;
  if (to == Type::structure && (from == to || from == Type::map)) return record_fit(branch, value, source);
  if (from == to || from == branch.temporal_type) return Fit::exact;
  if (is_integer(from) && (is_integer(to) || is_temporal(to) || to == Type::decimal)) return Fit::close;
  if (is_number(from) && to == Type::float64) return Fit::lossy;
  return Fit::other;
}

class RecordWriter {
 public:
  RecordWriter(std::string& out, Input input, UnknownFields unknown, const CodecOptions& options,
               const LooseNames& names)
      : out_(out), input_(input), unknown_(unknown), options_(options), loose_names_(names) {}

  Result<void> write(const Node& type, const Value& value, const Schema& source, std::size_t depth) {
    ++work_;
    if (value.is_null() && options_.null_as_default && !source.default_value().is_null()) {
      return write(type, source.default_value(), source, depth);
    }
    if (type.kind == Kind::union_of) return write_union(type, value, source, depth);
    if (type.kind == Kind::null) return value.is_null() ? Result<void>() : mismatch(type, value);
    if (!is_container(type.value_type)) return write_scalar(type, value, source);
    if (depth >= max_depth) return too_deep();
    if (input_ == Input::model && is_anything(type))
      return write_record(type, as_anything(value, source), {}, depth + 1);
    if (type.kind == Kind::record) return write_record(type, value, source, depth + 1);
    if (type.kind == Kind::map) return write_map(type, value, source, depth + 1);
    return write_array(type, value, source, depth + 1);
  }

 private:
  bool is_from_person() const { return input_ == Input::plain_json || input_ == Input::readable_json; }

  std::unexpected<Error> mismatch(const Node& type, const Value& value) const {
    const bool is_object = input_ != Input::model && value.type() == Type::map;
    return type_mismatch(type.full_name, is_object ? "object" : type_name(value.type()));
  }

  static bool has_field_names(const Value& value, const Schema& source) {
    return value.type() == Type::structure && source.type() == Type::structure &&
           source.fields().size() == value.size();
  }

  // Scalars

  Result<void> write_scalar(const Node& type, const Value& value, const Schema& source) {
    if (value.is_null()) return mismatch(type, value);
    if (type.kind == Kind::int32 || type.kind == Kind::int64) return write_integer(type, value);
    if (type.kind == Kind::bytes || type.kind == Kind::fixed) return write_binary(type, value);
    if (value.type() != type.value_type) {
      const auto converted = convert_scalar(value, type.scalar, options_, source);
      return converted ? write_scalar(type, *converted, source) : std::unexpected(converted.error());
    }
    // Readers that convert uuids, such as fastavro, fail on such a record. Java's JSON decoder, which the standard
    // style follows, writes it.
    if (type.kind == Kind::string && is_from_person() && type.attributes["logicalType"].text() == "uuid" &&
        !uuid_bytes(value.as_string()))
      return type_mismatch("uuid (such as 123e4567-e89b-42d3-a456-426614174000)", "a string in another format");
    if (type.kind == Kind::boolean) out_ += value.as_bool() ? '\1' : '\0';
    if (type.kind == Kind::float32) write_float(out_, static_cast<float>(value.as_double()));
    if (type.kind == Kind::float64) write_float(out_, value.as_double());
    if (type.kind == Kind::string) write_text(value.as_string());
    if (type.kind != Kind::enumeration) return {};
    const auto index = type.position(value.as_string());
    if (!index) return record_error("the string is not a symbol of the enum " + type.full_name);
    write_count(out_, *index);
    return {};
  }

  void write_text(std::string_view text) {
    work_ += text.size() / 256;
    write_bytes(out_, text);
  }

  Result<void> write_integer(const Node& type, const Value& value) {
    const Type from = value.type();
    const Type width = is_integer(type.value_type) ? type.value_type
                       : type.kind == Kind::int32  ? Type::int32
                                                   : Type::int64;
    std::optional<std::int64_t> number;
    if (is_integer(from)) {
      number = value.as_int();
    } else if (type.temporal_type != Type::null && is_temporal(from)) {
      if (from != type.temporal_type) return type_mismatch(type_name(type.temporal_type), type_name(from));
      if (__builtin_mul_overflow(value.as_int(), type.units_per_millisecond, &number.emplace())) {
        return record_error("the time is out of range for its unit");
      }
    } else if (type.temporal_type != Type::null && from == Type::string && input_ != Input::standard_json) {
      number = parse_iso_time(type.temporal_type, value.as_string(), type.units_per_millisecond);
    }
    if (!number || !fits(width, *number)) {
      const auto converted = convert_scalar(number ? Value::int64(*number) : value, width, options_);
      if (!converted && !number && type.temporal_type != Type::null && !is_number(from)) return not_a_time(type, value);
      if (!converted) return std::unexpected(converted.error());
      number = converted->as_int();
    }
    write_long(out_, *number);
    return {};
  }

  std::unexpected<Error> not_a_time(const Node& type, const Value& value) const {
    const std::string& declared = type.attributes["logicalType"].text();
    const std::int64_t units = type.units_per_millisecond;
    const char* const unit = type.temporal_type == Type::date ? "days"
                             : units == 1                     ? "milliseconds"
                             : units == 1000                  ? "microseconds"
                                                              : "nanoseconds";
    std::string form =
        fmt::format("a number of {} since {}", unit, type.temporal_type == Type::time ? "midnight" : "1970");
    if (input_ != Input::standard_json) form = fmt::format("{}, or {}", iso_example(type.temporal_type), form);
    const bool is_other_text = value.type() == Type::string && input_ != Input::standard_json;
    return type_mismatch(fmt::format("{} ({})", declared.empty() ? type_name(type.temporal_type) : declared, form),
                         is_other_text ? "a string in another format" : type_name(value.type()));
  }

  Result<std::string> decimal_bytes(const Node& type, const Value& value) const {
    const bool reads_text = options_.lenient || is_from_person();
    const auto number = convert_scalar(value, type.scalar, {.lenient = reads_text});
    if (!number && !is_number(value.type()) && (value.type() != Type::string || !Decimal::parse(value.as_string())))
      return type_mismatch("decimal (a number such as 12.5)", type_name(value.type()));
    if (!number) return std::unexpected(number.error());
    std::string bytes = number->as_decimal().to_bytes();
    if (type.size > max_output_bytes) return output_too_large();
    if (bytes.size() < type.size) bytes.insert(0, type.size - bytes.size(), (bytes[0] & 0x80) != 0 ? '\xff' : '\0');
    return bytes;
  }

  Result<std::string> binary_content(const Node& type, const Value& value) const {
    const bool is_string = value.type() == Type::string;
    if (is_string && input_ == Input::standard_json) {
      if (auto bytes = text_to_bytes(value.as_string())) return std::move(*bytes);
      return record_error("a string that encodes bytes must have no character beyond U+00FF");
    }
    if (value.type() == Type::bytes) return std::string(value.as_string());
    if (type.value_type == Type::decimal) return decimal_bytes(type, value);
    if (auto bytes = is_from_person() ? bytes_of_readable(value, type) : std::nullopt) return std::move(*bytes);
    if (!is_string) return mismatch(type, value);
    if (input_ == Input::model) return std::string(value.as_string());
    if (auto bytes = crypto::decode_base64(value.as_string())) return std::move(*bytes);
    return type_mismatch("base64", "a string in another format");
  }

  Result<void> write_binary(const Node& type, const Value& value) {
    const auto bytes = binary_content(type, value);
    if (!bytes) return std::unexpected(bytes.error());
    work_ += bytes->size() / 16;
    if (type.kind == Kind::bytes) {
      write_count(out_, bytes->size());
    } else if (bytes->size() != type.size) {
      return type_mismatch(std::to_string(type.size) + " bytes", std::to_string(bytes->size()));
    }
    out_ += *bytes;
    return {};
  }

  // Containers

  Result<void> write_array(const Node& type, const Value& value, const Schema& source, std::size_t depth) {
    const bool has_entries = value.type() == Type::map && is_entry_array(type);
    if (value.type() != Type::array && !has_entries) return mismatch(type, value);
    if (value.size() > 0) write_count(out_, value.size());
    for (std::size_t i = 0; i < value.size(); ++i) {
      auto done = has_entries ? write(*type.item->fields[0].type, value.key(i), source.key(), depth)
                              : write(*type.item, value[i], source.element(), depth);
      if (done && has_entries) done = write(*type.item->fields[1].type, value.value(i), source.value(), depth);
      if (!done) return in_element(i, std::move(done.error()));
    }
    out_ += '\0';
    return {};
  }

  Result<void> write_map(const Node& type, const Value& value, const Schema& source, std::size_t depth) {
    const bool is_map = value.type() == Type::map;
    if (!is_map && !has_field_names(value, source)) return mismatch(type, value);
    if (value.size() > 0) write_count(out_, value.size());
    for (std::size_t i = 0; i < value.size(); ++i) {
      if (is_map && value.key(i).is_null()) return record_error("the key of a map must not be null");
      const auto key =
          is_map ? convert_scalar(value.key(i), Type::string, lenient_) : Value::string(source.fields()[i].name);
      write_text(key->as_string());
      auto done = is_map ? write(*type.item, value.value(i), source.value(), depth)
                         : write(*type.item, value[i], source.fields()[i].schema, depth);
      if (!done) return in_element(i, std::move(done.error()));
    }
    out_ += '\0';
    return {};
  }

  static bool is_in_order(const Node& type, const Value& value, const Schema& source) {
    if (value.type() != Type::structure || value.size() != type.fields.size()) return false;
    return !source || std::ranges::equal(type.fields, source.fields(), {}, &RecordField::name, &Field::name);
  }

  std::optional<FieldIndex::Match> find_field(const Node& type, std::string_view name) const {
    if (const auto index = type.position(name)) return FieldIndex::Match{*index, true};
    if (input_ != Input::model) return std::nullopt;
    const std::string valid = is_valid_name(name) ? std::string(name) : scrubbed(name);
    const auto index = type.position(valid);
    if (index || !options_.ignore_case) return index ? std::optional(FieldIndex::Match{*index}) : std::nullopt;
    return loose_names_.at(&type).find(valid);
  }

  // For each field of the record, its position in the map or struct.
  Result<std::vector<std::size_t>> match_fields(const Node& type, const Value& value, const Schema& source) {
    const bool is_map = value.type() == Type::map;
    if (!is_map && !has_field_names(value, source)) return mismatch(type, value);
    work_ += (type.fields.size() + value.size()) / 4;
    std::vector<std::size_t> positions(type.fields.size(), absent);
    for (std::size_t i = 0; i < value.size(); ++i) {
      if (is_map && value.key(i).type() != Type::string) return mismatch(type, value);
      const std::string_view name = is_map ? value.key(i).as_string() : source.fields()[i].name;
      const auto match = find_field(type, name);
      if (match && (match->is_exact || positions[match->index] == absent)) positions[match->index] = i;
      if (!match && unknown_ == UnknownFields::refused) {
        return in_field(name, record_error("the record " + type.full_name + " has no such field").error());
      }
    }
    return positions;
  }

  Result<void> write_record(const Node& type, const Value& value, const Schema& source, std::size_t depth) {
    const bool is_positional = is_in_order(type, value, source);
    const auto positions = is_positional ? std::vector<std::size_t>() : match_fields(type, value, source);
    if (!positions) return std::unexpected(positions.error());
    const auto fields = source.fields();
    for (std::size_t i = 0; i < type.fields.size(); ++i) {
      const std::size_t at = is_positional ? i : (*positions)[i];
      auto done = at == absent ? write_missing(type.fields[i])
                               : write_field(type.fields[i], value.type() == Type::map ? value.value(at) : value[at],
                                             at < fields.size() ? fields[at].schema : source.value(), depth);
      if (!done) return in_field(type.fields[i].name, std::move(done.error()));
    }
    return {};
  }

  Result<void> write_field(const RecordField& field, const Value& value, const Schema& source, std::size_t depth) {
    if (value.is_null() && input_ == Input::model && field.default_bytes && !field.type->null_branch) {
      return write_missing(field);
    }
    return write(*field.type, value, source, depth);
  }

  Result<void> write_missing(const RecordField& field) {
    if (field.default_bytes) {
      work_ += 1 + field.default_bytes->size() / 256;
      if ((default_bytes_ += field.default_bytes->size()) > max_output_bytes) return output_too_large();
      out_ += *field.default_bytes;
    } else if (field.type->null_branch && input_ != Input::standard_json) {
      write_count(out_, *field.type->null_branch);
    } else if (field.type->kind != Kind::null) {
      return record_error("it is required but missing");
    }
    return {};
  }

  // The fields of the record that holds a value without a schema.
  static Value as_anything(const Value& value, const Schema& source) {
    const Type type = value.type();
    const auto with = [](std::string_view field, const Value& content) {
      return Value::map({Value::string(field), content});
    };
    if (type == Type::null) return Value::map({});
    if (type == Type::decimal) {
      const bool is_exact = Decimal::from_double(value.as_double()) == value.as_decimal();
      return is_exact ? with("double", value) : with("string", Value::string(value.as_decimal().to_string()));
    }
    if (type == Type::int64 || type == Type::timestamp) return with("long", value);
    if (is_integer(type) || is_temporal(type)) return with("int", value);
    if (is_float(type)) return with(type == Type::float32 ? "float" : "double", value);
    if (!is_container(type)) return with(type_name(type), value);
    const Value plain = convert(value, source, {}).value_or(value);
    return plain.type() == Type::map ? with("map", plain)
                                     : with("array", Value::array({plain.items().begin(), plain.items().end()}));
  }

  // Unions

  std::optional<std::size_t> branch_named(const Node& type, std::string_view name) {
    if (const auto index = type.position(name)) return index;
    work_ += type.branches.size() / 16;
    for (std::size_t i = 0; i < type.branches.size(); ++i) {
      const std::string_view branch = type.branches[i]->short_name();
      if (options_.ignore_case ? equal_ignoring_case(branch, name) : branch == name) return i;
    }
    return std::nullopt;
  }

  Result<void> write_branch(const Node& type, std::size_t index, const Value& value, const Schema& source,
                            std::size_t depth) {
    write_count(out_, index);
    return write(*type.branches[index], value, source, depth);
  }

  Result<void> write_union(const Node& type, const Value& value, const Schema& source, std::size_t depth) {
    if (value.is_null() && type.null_branch) return write_branch(type, *type.null_branch, value, {}, depth);
    if (input_ != Input::model) return write_json_union(type, value, depth);
    if (stands_for_union(type, value, source)) return write_member(type, value, source, depth);
    return write_best_branch(type, value, source, depth);
  }

  // A struct that has lost its name, as in SQL, is recognized by fields that are all named after branches.
  bool stands_for_union(const Node& type, const Value& value, const Schema& source) {
    if (!has_field_names(value, source) || value.size() == 0) return false;
    if (source.name() == union_name) return true;
    return type.value_branches() > 1 && !type.position(source.name()) &&
           std::ranges::all_of(source.fields(), [&](const Field& field) { return !!branch_named(type, field.name); });
  }

  Result<void> write_member(const Node& type, const Value& value, const Schema& source, std::size_t depth) {
    const auto items = value.items();
    const auto member = std::ranges::find_if_not(items, &Value::is_null);
    if (member == items.end()) return write_union(type, {}, {}, depth);
    if (!std::all_of(member + 1, items.end(), [](const Value& item) { return item.is_null(); })) {
      return record_error("more than one branch of the union has a value");
    }
    const Field& field = source.fields()[static_cast<std::size_t>(member - items.begin())];
    const auto index = branch_named(type, field.name);
    auto done = index ? write_branch(type, *index, *member, field.schema, depth)
                      : write_best_branch(type, *member, field.schema, depth);
    return done ? done : in_field(field.name, std::move(done.error()));
  }

  Result<void> write_json_union(const Node& type, const Value& value, std::size_t depth) {
    const bool has_one_member = value.type() == Type::map && value.size() == 1;
    const auto wrapped = has_one_member ? branch_named(type, value.key(0).as_string()) : std::nullopt;
    if (input_ == Input::readable_json && alike_.are_in(type)) return write_alike_branch(type, value, wrapped, depth);
    if (is_from_person()) {
      if (!wrapped) return write_best_branch(type, value, {}, depth);
      if (attempt([&] { return write_best_branch(type, value, {}, depth); })) return {};
    }
    if (wrapped) return write_branch(type, *wrapped, value.value(0), {}, depth);
    if (value.is_null()) return record_error("the union has no branch for null");
    return record_error("a value of a union must be an object with the branch's type as its only key");
  }

  // These values are shown with their branch's name, so a name has priority.
  Result<void> write_alike_branch(const Node& type, const Value& value, std::optional<std::size_t> named,
                                  std::size_t depth) {
    if (named) {
      auto done = attempt([&] { return write_branch(type, *named, value.value(0), {}, depth); });
      return done || attempt([&] { return write_best_branch(type, value, {}, depth); }) ? Result<void>() : done;
    }
    std::map<std::size_t, const Node*> records;  // that accept the value, by their number of fields
    for (const Node* branch : type.branches) {
      if (branch->kind != Kind::record || fit_of(*branch, value, {}) > Fit::close || !accepts(*branch, value, depth))
        continue;
      if (const auto [other, is_new] = records.emplace(branch->fields.size(), branch); !is_new)
        return record_error(fmt::format(R"(the value fits both {0} and {1}; name its branch, as in {{"{1}": ...}})",
                                        other->second->full_name, branch->full_name));
    }
    return write_best_branch(type, value, {}, depth);
  }

  // Writes nothing, and counts as failed work.
  bool accepts(const Node& type, const Value& value, std::size_t depth) {
    bool is_accepted = false;
    const auto try_once = [&]() -> Result<void> {
      is_accepted = write(type, value, {}, depth).has_value();
      return std::unexpected(Error());
    };
    return !has_failed_too_often() && !attempt(try_once) && is_accepted;
  }

  bool has_failed_too_often() const { return failed_work_ > max_failed_work + (16 * work_); }

  // Undoes what a failed `write_value` has written.
  template <class Write>
  Result<void> attempt(Write write_value) {
    const std::size_t size = out_.size();
    const std::size_t work = work_;
    auto done = write_value();
    if (done) return done;
    out_.resize(size);
    failed_work_ += work_per_attempt + std::exchange(work_, work) - work;
    return done;
  }

  Result<void> write_best_branch(const Node& type, const Value& value, const Schema& source, std::size_t depth) {
    if (type.value_branches() == 1) return write_branch(type, type.null_branch == 0u ? 1 : 0, value, source, depth);
    Result<void> likeliest;
    for (const Fit fit : {Fit::by_name, Fit::exact, Fit::close, Fit::lossy, Fit::other}) {
      for (std::size_t i = 0; i < type.branches.size(); ++i) {
        if (i == type.null_branch || fit_of(*type.branches[i], value, source) != fit) continue;
        if (has_failed_too_often()) {
          return record_error("too many union branches were tried; specify the branch of each union value explicitly");
        }
        auto done = attempt([&] { return write_branch(type, i, value, source, depth); });
        if (done) return done;
        if (likeliest && fit != Fit::other) likeliest = std::move(done);
      }
    }
    if (!likeliest) return likeliest;
    for (const Node* branch : type.branches)
      if (branch->temporal_type != Type::null && value.type() == Type::string) return not_a_time(*branch, value);
    return record_error("no branch of the union accepts this " + std::string(type_name(value.type())));
  }

  std::string& out_;
  Input input_;
  UnknownFields unknown_;
  const CodecOptions& options_;
  const LooseNames& loose_names_;
  const CodecOptions lenient_{.lenient = true};
  std::size_t work_ = 0;  // about one for each value written
  std::size_t failed_work_ = 0;
  std::size_t default_bytes_ = 0;
  AlikeBranches alike_;
};

struct AvroEncoder final : Encoder {
  Result<void> encode(const Value& value, std::string& out) const override {
    return RecordWriter(out, Input::model, UnknownFields::dropped, options, names).write(*type, value, source, 0);
  }

  ParsedSchemaPtr owner;
  const Node* type = nullptr;
  Schema source;
  CodecOptions options;
  LooseNames names;
};

Result<void> write_json(const Node& type, std::string_view json, Input input, UnknownFields unknown, std::string& out) {
  static const DecoderPtr json_reader = json_decoder();
  const auto value = json_reader->decode(json);
  if (!value) return std::unexpected(value.error());
  return RecordWriter(out, input, unknown, {}, {}).write(type, *value, {}, 0);
}

}  // namespace

Result<EncoderPtr> AvroSchema::encoder(const Schema& source, const CodecOptions& options) const {
  auto encoder = std::make_shared<AvroEncoder>();
  encoder->owner = shared_from_this();
  encoder->type = root_;
  encoder->source = source;
  encoder->options = options;
  encoder->names = loose_names(nodes_, options);
  return encoder;
}

Result<void> AvroSchema::from_json(std::string_view json, std::string& out, JsonStyle style, std::string_view) const {
  const Input input = style == JsonStyle::plain ? Input::plain_json : Input::standard_json;
  const auto unknown = style == JsonStyle::standard_lenient ? UnknownFields::dropped : UnknownFields::refused;
  return write_json(*root_, json, input, unknown, out);
}

Result<void> from_readable_json(const Node& type, std::string_view json, std::string& out) {
  return write_json(type, json, Input::readable_json, UnknownFields::refused, out);
}

}  // namespace highwater::serde::avro
