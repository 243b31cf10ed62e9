#include "serde/avro/decoder.h"

#include <utility>

#include "serde/avro/binary.h"
#include "serde/avro/conventions.h"
#include "serde/plain/conversion.h"
#include "serde/plain/field_index.h"

namespace highwater::serde::avro {
namespace {

constexpr std::size_t max_plan_size = 10 * max_schema_types;

enum class Action : std::uint8_t {
  scalar,        // already of the target's type
  null,          // becomes the target's null or default
  milliseconds,  // from a finer unit
  branch,        // of a union
  member,        // becomes one field of a struct that stands for a union
  record,
  array,
  map,
  entries,  // an array that stands for a map
  convert,  // read without a schema, then converted
};

struct Step {
  struct Part {
    const Step* step = nullptr;  // null: skip the field
    std::size_t slot = 0;        // in the target's fields
  };

  Action action = Action::convert;
  const Node* type = nullptr;
  const Schema* target = nullptr;
  std::vector<Part> parts;           // for each field or branch, or the item, or the key and the value
  std::vector<std::size_t> missing;  // the target's fields that the record lacks, unless they stay null
};

class Planner {
 public:
  Planner(std::deque<Step>& steps, const CodecOptions& options) : steps_(steps), options_(options) {}

  bool is_too_large() const { return size_ > max_plan_size; }

  // The recursion ends with the target, which is finite.
  const Step* plan(const Node& type, const Schema& target) {
    const Step*& known = known_[{&type, &target}];
    if (known != nullptr) return known;
    Step& step = steps_.emplace_back(Step{.type = &type, .target = &target});
    known = &step;
    size_ += 1 + type.fields.size() + type.branches.size() + target.fields().size();
    if (!is_too_large() && !is_anything(type)) choose_action(step, type, target);
    return &step;
  }

 private:
  void choose_action(Step& step, const Node& type, const Schema& target) {
    const Type to = target.type();
    if (type.kind == Kind::null) {
      step.action = Action::null;
    } else if (type.kind == Kind::union_of) {
      plan_union(step, type, target);
    } else if (to == Type::structure && target.name() == union_name) {
      plan_member(step, FieldIndex(target, options_));
    } else if (type.kind == Kind::record && to == Type::structure) {
      plan_record(step, type, target);
    } else if (to == Type::map && is_entry_array(type)) {
      step.action = Action::entries;
      step.parts = {{plan(*type.item->fields[0].type, target.key())},
                    {plan(*type.item->fields[1].type, target.value())}};
    } else if (type.item != nullptr && to == type.value_type) {
      step.action = to == Type::map ? Action::map : Action::array;
      step.parts = {{plan(*type.item, target.value())}};
    } else if (type.units_per_millisecond > 1 && to == type.temporal_type) {
      step.action = Action::milliseconds;
    } else if (!is_container(type.value_type) && (!target || holds(target, type.scalar))) {
      step.action = Action::scalar;
    }
  }

  static bool holds(const Schema& target, const Schema& scalar) {
    return target.type() == scalar.type() && target.scale() == scalar.scale() &&
           (target.precision() == 0 || target.precision() == scalar.precision());
  }

  static std::optional<FieldIndex::Match> member_for(const Node& branch, const FieldIndex& names) {
    const auto match = names.find(branch.full_name);
    return match ? match : names.find(branch.short_name());
  }

  // A struct that has lost its name, as in SQL, is recognized by fields that are named after branches.
  static bool stands_for_union(const Node& type, const Schema& target, const FieldIndex& names) {
    return std::ranges::any_of(type.branches, [&](const Node* branch) {
      const auto member = member_for(*branch, names);
      return member && !branch->position(target.fields()[member->index].name);
    });
  }

  void plan_union(Step& step, const Node& type, const Schema& target) {
    step.action = Action::branch;
    const FieldIndex names = type.value_branches() < 2 ? FieldIndex() : FieldIndex(target, options_);
    const bool has_members = stands_for_union(type, target, names);
    for (const Node* branch : type.branches) {
      if (!has_members || branch->kind == Kind::null) {
        step.parts.push_back({plan(*branch, target)});
        continue;
      }
      Step& member = steps_.emplace_back(Step{.type = branch, .target = &target});
      plan_member(member, names);
      step.parts.push_back({&member});
    }
  }

  void plan_member(Step& step, const FieldIndex& names) {
    step.action = Action::member;
    const auto match = member_for(*step.type, names);
    step.parts.resize(1);
    if (match) step.parts[0] = {plan(*step.type, step.target->fields()[match->index].schema), match->index};
  }

  void plan_record(Step& step, const Node& type, const Schema& target) {
    step.action = Action::record;
    step.parts.resize(type.fields.size());
    std::vector<std::string> written;
    for (const RecordField& field : type.fields) written.push_back(field.name);
    const FieldIndex names(std::move(written), options_);
    for (std::size_t slot = 0; slot < target.fields().size(); ++slot) {
      const Field& field = target.fields()[slot];
      auto match = names.find(field.name);
      if (!match && !is_valid_name(field.name)) match = names.find(scrubbed(field.name));
      // A written field fills one slot, and an exact name has priority.
      if (match && (match->is_exact || !target.field_index(type.fields[match->index].name)) &&
          step.parts[match->index].step == nullptr) {
        step.parts[match->index] = {plan(*type.fields[match->index].type, field.schema), slot};
      } else if (!field.schema.is_optional() || !field.schema.default_value().is_null()) {
        step.missing.push_back(slot);
      }
    }
  }

  std::deque<Step>& steps_;
  const CodecOptions& options_;
  std::map<std::pair<const Node*, const Schema*>, const Step*> known_;
  std::size_t size_ = 0;
};

// Reads one record. Each function returns false after a failure; the error gets its place on the way out.
class RecordReader {
 public:
  RecordReader(std::string_view bytes, const CodecOptions& options) : in_(bytes), options_(options) {}

  Error& error() {
    if (!error_) error_ = in_.error().error();
    return *error_;
  }

  bool read(const Step& step, Value& out, std::size_t depth) {
    switch (step.action) {
      case Action::scalar:
        out = in_.read_scalar(*step.type);
        return !in_.failed();
      case Action::null:
        return (step.target->is_optional() && !options_.null_as_default) ||
               store(convert_null(*step.target, options_), out);
      case Action::milliseconds: {
        const std::int64_t time = in_.read_long();
        const std::int64_t units = step.type->units_per_millisecond;
        out = Value::integer(step.target->type(), time / units - (time % units < 0 ? 1 : 0));
        return !in_.failed();
      }
      case Action::branch: {
        const std::size_t index = in_.read_index(step.parts.size());
        return !in_.failed() && read(*step.parts[index].step, out, depth);
      }
      case Action::member:
        if (!in_.enter(depth, step.target->fields().size())) return false;
        out = Value::container(Type::structure, step.target->fields().size());
        return read_part(step.parts[0], *step.type, out.mutable_items().data(), depth);
      case Action::record:
        return read_record(step, out, depth);
      case Action::array:
      case Action::map:
      case Action::entries:
        return read_items(step.target->type(), out, depth,
                          [&](std::vector<Value>& items) { return read_item(step, items, depth + 1); });
      case Action::convert:
        return read_any(*step.type, out, depth) && store(convert(out, {}, *step.target, options_), out);
    }
    return false;
  }

 private:
  bool store(Result<Value> value, Value& out) {
    if (!value) return fail(std::unexpected(std::move(value.error())));
    out = std::move(*value);
    return true;
  }

  bool fail(std::unexpected<Error> failure) {
    error_ = std::move(failure.error());
    return false;
  }

  bool read_part(const Step::Part& part, const Node& type, Value* fields, std::size_t depth) {
    if (part.step != nullptr) return read(*part.step, fields[part.slot], depth);
    in_.skip(type, depth);
    return !in_.failed();
  }

  bool read_record(const Step& step, Value& out, std::size_t depth) {
    const auto targets = step.target->fields();
    if (!in_.enter(depth, std::max(step.parts.size(), targets.size()))) return false;
    out = Value::container(Type::structure, targets.size());
    Value* fields = out.mutable_items().data();
    for (std::size_t i = 0; i < step.parts.size(); ++i) {
      const RecordField& field = step.type->fields[i];
      if (!read_part(step.parts[i], *field.type, fields, depth + 1)) return fail(in_field(field.name, error()));
    }
    for (const std::size_t slot : step.missing) {
      if (!store(missing_value(targets[slot].schema), fields[slot])) return fail(in_field(targets[slot].name, error()));
    }
    return true;
  }

  bool read_item(const Step& step, std::vector<Value>& items, std::size_t depth) {
    if (step.action == Action::entries && !read(*step.parts[0].step, items.emplace_back(), depth)) return false;
    if (step.action == Action::map) {
      Value& key = items.emplace_back(text_value(in_.read_bytes()));
      const Schema& wanted = step.target->key();
      if (in_.failed()) return false;
      if (wanted.type() != Type::string && !store(convert_scalar(key, wanted, {.lenient = true}), key)) return false;
    }
    return read(*step.parts.back().step, items.emplace_back(), depth);
  }

  template <class ReadItem>
  bool read_items(Type type, Value& out, std::size_t depth, ReadItem read_item) {
    constexpr std::size_t max_reserved = 256;  // the count is not yet known to be true
    std::vector<Value> items;
    std::size_t left = in_.enter(depth) ? in_.read_block() : 0;
    items.reserve(std::min(left, max_reserved) * (type == Type::map ? 2 : 1));
    for (std::size_t index = 0; left > 0; ++index) {
      if (!read_item(items)) return fail(in_element(index, error()));
      if (--left == 0) left = in_.read_block();
    }
    out = type == Type::map ? Value::map(std::move(items)) : Value::array(std::move(items));
    return !in_.failed();
  }

  // Without a schema: records are maps, and a union is the value of its branch.
  bool read_any(const Node& type, Value& out, std::size_t depth) {
    if (type.kind == Kind::union_of) {
      const std::size_t index = in_.read_index(type.branches.size());
      return !in_.failed() && read_any(*type.branches[index], out, depth);
    }
    if (type.kind == Kind::record) return read_any_record(type, out, depth);
    if (type.item == nullptr) {
      out = in_.read_scalar(type);
      return !in_.failed();
    }
    const bool has_entries = is_entry_array(type);
    return read_items(has_entries ? Type::map : type.value_type, out, depth, [&](std::vector<Value>& items) {
      if (type.kind == Kind::map) items.push_back(text_value(in_.read_bytes()));
      if (has_entries && !read_any(*type.item->fields[0].type, items.emplace_back(), depth + 1)) return false;
      return read_any(has_entries ? *type.item->fields[1].type : *type.item, items.emplace_back(), depth + 1);
    });
  }

  bool read_any_record(const Node& type, Value& out, std::size_t depth) {
    if (!in_.enter(depth, 2 * type.fields.size())) return false;
    out = Value::container(Type::map, 2 * type.fields.size());
    Value* item = out.mutable_items().data();
    for (const RecordField& field : type.fields) {
      if (!in_.enter(depth, field.name.size() / sizeof(Value))) return false;
      *item++ = Value::string(field.name);
      if (!read_any(*field.type, *item++, depth + 1)) return fail(in_field(field.name, error()));
    }
    if (!is_anything(type)) return true;
    Value content;
    for (std::size_t i = 0; i < out.size() && content.is_null(); ++i) content = out.value(i);
    out = std::move(content);
    return true;
  }

  Reader in_;
  const CodecOptions& options_;
  std::optional<Error> error_;
};

struct AvroDecoder final : Decoder {
  Result<Value> decode(std::string_view bytes) const override {
    RecordReader reader(bytes, options);
    Value value;
    if (!reader.read(steps.front(), value, 0)) return std::unexpected(std::move(reader.error()));
    return value;
  }

  ParsedSchemaPtr owner;
  Schema target;
  CodecOptions options;
  std::deque<Step> steps;
};

}  // namespace

Result<DecoderPtr> make_decoder(const Node& type, const Schema& target, const CodecOptions& options,
                                ParsedSchemaPtr owner) {
  if (target.depth() > 2 * max_depth + 1) return schema_error("the target schema is nested too deeply");
  auto decoder = std::make_shared<AvroDecoder>();
  decoder->owner = std::move(owner);
  decoder->target = target;
  decoder->options = options;
  Planner planner(decoder->steps, options);
  planner.plan(type, decoder->target);
  if (planner.is_too_large())
    return schema_error(
        "the schema is too complex to convert to the target schema: there are too many combinations of types");
  return decoder;
}

Result<DecoderPtr> AvroSchema::decoder(const Schema& target, const CodecOptions& options) const {
  return make_decoder(*root_, target, options, shared_from_this());
}

}  // namespace highwater::serde::avro
