#include "serde/avro/decoder.h"

#include <tuple>
#include <utility>

#include "serde/avro/binary.h"
#include "serde/avro/conventions.h"
#include "serde/avro/matching.h"
#include "serde/plain/conversion.h"
#include "serde/plain/field_index.h"

namespace highwater::serde::avro {
namespace {

constexpr std::size_t max_plan_size = 10 * max_schema_types;

enum class Action : std::uint8_t {
  scalar,        // already of the target's type
  null,          // becomes the target's null or default
  milliseconds,  // from a finer unit
  reader_unit,   // a time that stays a number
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

  struct Default {
    const RecordField* field = nullptr;  // the reader's
    Part part;
  };

  Action action = Action::convert;
  const Node* type = nullptr;
  const Schema* target = nullptr;
  const Node* reader = nullptr;      // the same place in the reader's schema, if there is one
  std::vector<Part> parts;           // for each field or branch, or the item, or the key and the value
  std::vector<std::size_t> missing;  // the target's fields that the record lacks, unless they stay null
  std::vector<Default> defaults;     // those of them for which the reader's schema has a value
};

class Planner {
 public:
  Planner(std::deque<Step>& steps, const CodecOptions& options) : steps_(steps), options_(options) {}

  bool is_too_large() const { return size_ > max_plan_size; }

  // The recursion ends with the target, which is finite.
  const Step* plan(const Node& type, const Schema& target, const Node* reader) {
    const Step*& known = known_[{&type, &target, reader}];
    if (known != nullptr) return known;
    Step& step = steps_.emplace_back(Step{.type = &type, .target = &target, .reader = reader});
    known = &step;
    size_ += 1 + type.fields.size() + type.branches.size() + target.fields().size();
    if (reader != nullptr) size_ += matching_work(*reader, type) + reader->branches.size();
    if (!is_too_large() && !is_anything(type)) choose_action(step, type, target);
    return &step;
  }

 private:
  // The reader's type for the step's, which is no union. A topic may also have records of unrelated types.
  const Node* counterpart(const Step& step) {
    const Node* reader = step.reader;
    if (reader == nullptr) return nullptr;
    if (reader->kind == Kind::union_of) {
      const auto found = branches_.candidates(*reader, *step.type);
      if (!found.empty()) return reader->branches[found[0]];
      if (reader->value_branches() != 1) return nullptr;
      reader = reader->branches[reader->null_branch == 0U ? 1 : 0];
    }
    const bool is_related =
        !step.type->is_named() || names_match(*reader, *step.type) || names_match(*step.type, *reader);
    return is_related ? reader : nullptr;
  }

  bool has_become_union(const Step& step) const {
    return step.reader != nullptr && step.reader->value_branches() > 1 &&
           stands_for_union(*step.reader, *step.target, FieldIndex(*step.target, options_));
  }

  static bool has_other_unit(const Node& type, const Node* reader) {
    return reader != nullptr && reader->temporal_type == type.temporal_type &&
           reader->units_per_millisecond != type.units_per_millisecond;
  }

  void choose_action(Step& step, const Node& type, const Schema& target) {
    const Type to = target.type();
    const Node* reader = type.kind == Kind::union_of ? nullptr : counterpart(step);
    if (type.kind == Kind::null) {
      step.action = Action::null;
    } else if (type.kind == Kind::union_of) {
      plan_union(step, type, target);
    } else if (to == Type::structure &&
               (target.name() == union_name || (reader != nullptr && has_become_union(step)))) {
      plan_member(step, FieldIndex(target, options_));
    } else if (type.kind == Kind::record && to == Type::structure) {
      step.reader = reader;
      plan_record(step, type, target);
    } else if (to == Type::map && is_entry_array(type)) {
      step.action = Action::entries;
      const Node* value = reader != nullptr && is_entry_array(*reader) ? reader->item->fields[1].type : nullptr;
      step.parts = {{plan(*type.item->fields[0].type, target.key(), nullptr)},
                    {plan(*type.item->fields[1].type, target.value(), value)}};
    } else if (type.item != nullptr && to == type.value_type) {
      step.action = to == Type::map ? Action::map : Action::array;
      step.parts = {{plan(*type.item, target.value(), reader != nullptr ? reader->item : nullptr)}};
    } else if (to == Type::int64 && has_other_unit(type, reader)) {
      step.action = Action::reader_unit;
      step.reader = reader;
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
        step.parts.push_back({plan(*branch, target, step.reader)});
        continue;
      }
      Step& member = steps_.emplace_back(Step{.type = branch, .target = &target, .reader = step.reader});
      plan_member(member, names);
      step.parts.push_back({&member});
    }
  }

  void plan_member(Step& step, const FieldIndex& names) {
    step.action = Action::member;
    const Node* reader = counterpart(step);
    auto match = member_for(reader != nullptr ? *reader : *step.type, names);
    if (!match) match = member_for(*step.type, names);
    step.parts.resize(1);
    if (match) step.parts[0] = {plan(*step.type, step.target->fields()[match->index].schema, reader), match->index};
  }

  FieldIndex names_of(const Node* record) const {
    std::vector<std::string> names;
    for (std::size_t i = 0; record != nullptr && i < record->fields.size(); ++i)
      names.push_back(record->fields[i].name);
    return {std::move(names), options_};
  }

  static std::optional<FieldIndex::Match> find_field(const FieldIndex& names, const std::string& name) {
    const auto match = names.find(name);
    return match || is_valid_name(name) ? match : names.find(scrubbed(name));
  }

  // The specification has only the reader's aliases. But a reader keeps running when the writer renames a field.
  std::optional<std::size_t> renamed_field(const Node& type, const Node& reader, const RecordField& field) {
    if (const auto earlier = writer_field(field, type)) return earlier;
    for (std::size_t i = 0; i < type.fields.size() && !is_too_large(); ++i) {
      const RecordField& later = type.fields[i];
      size_ += later.aliases.size();
      if (std::ranges::find(later.aliases, field.name) != later.aliases.end() && !reader.position(later.name)) return i;
    }
    return std::nullopt;
  }

  void plan_record(Step& step, const Node& type, const Schema& target) {
    step.action = Action::record;
    step.parts.resize(type.fields.size());
    const FieldIndex names = names_of(&type);
    std::vector<std::size_t> unmatched;
    const FieldIndex reader_names = names_of(step.reader);
    const auto reader_field = [&](std::size_t slot) {
      const auto match = find_field(reader_names, target.fields()[slot].name);
      return match ? &step.reader->fields[match->index] : nullptr;
    };
    // A written field fills one slot. An exact name has priority over a similar one, and that over an alias.
    const auto assign = [&](std::size_t written, std::size_t slot) {
      if (step.parts[written].step != nullptr) return false;
      const RecordField* known = reader_field(slot);
      step.parts[written] = {
          plan(*type.fields[written].type, target.fields()[slot].schema, known != nullptr ? known->type : nullptr),
          slot};
      return true;
    };
    for (std::size_t slot = 0; slot < target.fields().size(); ++slot) {
      const auto match = find_field(names, target.fields()[slot].name);
      if (!match || (!match->is_exact && target.field_index(type.fields[match->index].name)) ||
          !assign(match->index, slot))
        unmatched.push_back(slot);
    }
    for (const std::size_t slot : unmatched) {
      const Schema& wanted = target.fields()[slot].schema;
      const RecordField* known = reader_field(slot);
      const auto renamed = known != nullptr ? renamed_field(type, *step.reader, *known) : std::nullopt;
      if (renamed && assign(*renamed, slot)) continue;
      if (known != nullptr && known->default_bytes && !known->default_json->is_null()) {
        step.defaults.push_back({known, {plan(*known->type, wanted, nullptr), slot}});
      } else if (!wanted.is_optional() || !wanted.default_value().is_null()) {
        step.missing.push_back(slot);
      }
    }
  }

  std::deque<Step>& steps_;
  const CodecOptions& options_;
  std::map<std::tuple<const Node*, const Schema*, const Node*>, const Step*> known_;
  BranchFinder branches_;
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
        out = Value::integer(step.target->type(), in_coarser_unit(in_.read_long(), step.type->units_per_millisecond));
        return !in_.failed();
      }
      case Action::reader_unit:
        return read_in_reader_unit(step, out);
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

  static std::int64_t in_coarser_unit(std::int64_t time, std::int64_t factor) {
    return time / factor - (time % factor < 0 ? 1 : 0);
  }

  bool read_in_reader_unit(const Step& step, Value& out) {
    const std::int64_t written = step.type->units_per_millisecond;
    const std::int64_t wanted = step.reader->units_per_millisecond;
    std::int64_t time = in_.read_long();
    if (written > wanted) {
      time = in_coarser_unit(time, written / wanted);
    } else if (__builtin_mul_overflow(time, wanted / written, &time)) {
      return fail(record_error("the time is out of range for the unit of the reader's schema"));
    }
    out = Value::int64(time);
    return !in_.failed();
  }

  bool read_default(const Step::Default& missing, Value& out, std::size_t depth) {
    RecordReader reader(*missing.field->default_bytes, options_);
    if (!reader.read(*missing.part.step, out, depth)) return fail(std::unexpected(std::move(reader.error())));
    return in_.enter(depth, out.memory_bytes() / sizeof(Value));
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
    for (const Step::Default& missing : step.defaults) {
      if (!read_default(missing, fields[missing.part.slot], depth + 1))
        return fail(in_field(missing.field->name, error()));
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

Result<DecoderPtr> plan_decoder(const Node& type, const Node* reader, const Schema& target, const CodecOptions& options,
                                ParsedSchemaPtr owner) {
  if (target.depth() > 2 * max_depth + 1) return schema_error("the target schema is nested too deeply");
  auto decoder = std::make_shared<AvroDecoder>();
  decoder->owner = std::move(owner);
  decoder->target = target;
  decoder->options = options;
  Planner planner(decoder->steps, options);
  planner.plan(type, decoder->target, reader);
  if (planner.is_too_large())
    return schema_error(
        "the schema is too complex to convert to the target schema: there are too many combinations of types");
  return decoder;
}

}  // namespace

Result<DecoderPtr> make_decoder(const Node& type, const Schema& target, const CodecOptions& options,
                                ParsedSchemaPtr owner) {
  return plan_decoder(type, nullptr, target, options, std::move(owner));
}

Result<DecoderPtr> make_resolving_decoder(const Node& writer, const Node& reader, const Schema& target,
                                          const CodecOptions& options) {
  return plan_decoder(writer, &reader, target, options, nullptr);
}

Result<DecoderPtr> AvroSchema::decoder(const Schema& target, const CodecOptions& options) const {
  return make_decoder(*root_, target, options, shared_from_this());
}

}  // namespace highwater::serde::avro
