// Prints a record in Avro's binary encoding as JSON, in either style.
#include <utility>

#include "common/foundation/base/try.h"
#include "serde/avro/binary.h"
#include "serde/avro/readable_json.h"
#include "serde/plain/conversion.h"

namespace highwater::serde::avro {
namespace {

class JsonPrinter {
 public:
  JsonPrinter(std::string_view payload, std::string& out, JsonStyle style)
      : in_(payload), out_(out), limit_(out.size() + max_output_bytes), style_(style) {}

  Result<bool> print_readable(const Node& type, BranchNames names) {
    is_readable_ = true;
    names_ = names;
    HW_TRY(print(type, 0));
    return has_named_branch_;
  }

  Result<void> print(const Node& type, std::size_t depth) {
    if (out_.size() > limit_) return output_too_large();
    if (type.kind == Kind::union_of) return print_union(type, depth);
    if (type.kind == Kind::record) return print_record(type, depth);
    if (type.item != nullptr) return print_items(type, depth);
    if (type.kind == Kind::string) {
      append_json_string(out_, in_.read_bytes());
    } else if (style_ != JsonStyle::plain && (type.kind == Kind::bytes || type.kind == Kind::fixed)) {
      append_json_string(out_, bytes_to_text(type.kind == Kind::fixed ? in_.read_fixed(type.size) : in_.read_bytes()));
    } else if (is_readable_) {
      append_readable_scalar(out_, in_.read_scalar(type), type);
    } else {
      append_json(out_, in_.read_scalar(type));
    }
    return status();
  }

 private:
  Result<void> status() const { return in_.failed() ? in_.error() : Result<void>(); }

  void print_key(std::string_view key) {
    append_json_string(out_, key);
    out_ += ':';
  }

  Result<void> print_union(const Node& type, std::size_t depth) {
    const std::size_t index = in_.read_index(type.branches.size());
    if (in_.failed()) return in_.error();
    const Node& branch = *type.branches[index];
    const bool is_named = style_ != JsonStyle::plain || (names_ == BranchNames::where_alike && alike_.are_in(type));
    if (!is_named || branch.kind == Kind::null) return print(branch, depth);
    has_named_branch_ = true;
    out_ += '{';
    print_key(branch.full_name);
    auto done = print(branch, depth);
    out_ += '}';
    return done;
  }

  Result<void> print_record(const Node& type, std::size_t depth) {
    if (!in_.enter(depth, type.fields.size())) return in_.error();
    out_ += '{';
    for (const RecordField& field : type.fields) {
      if (&field != type.fields.data()) out_ += ',';
      print_key(field.name);
      if (auto done = print(*field.type, depth + 1); !done) return in_field(field.name, std::move(done.error()));
    }
    out_ += '}';
    return {};
  }

  Result<void> print_items(const Node& type, std::size_t depth) {
    const bool is_map = type.kind == Kind::map;
    out_ += is_map ? '{' : '[';
    std::size_t left = in_.enter(depth) ? in_.read_block() : 0;
    for (std::size_t index = 0; left > 0; ++index) {
      if (index > 0) out_ += ',';
      if (is_map) print_key(in_.read_bytes());
      if (auto done = print(*type.item, depth + 1); !done) return in_element(index, std::move(done.error()));
      if (--left == 0) left = in_.read_block();
    }
    out_ += is_map ? '}' : ']';
    return status();
  }

  Reader in_;
  std::string& out_;
  std::size_t limit_;
  JsonStyle style_;
  bool is_readable_ = false;
  BranchNames names_ = BranchNames::none;
  AlikeBranches alike_;
  bool has_named_branch_ = false;
};

}  // namespace

Result<void> AvroSchema::to_json(std::string_view payload, std::string& out, JsonStyle style, std::string_view) const {
  return JsonPrinter(payload, out, style).print(*root_, 0);
}

Result<bool> to_readable_json(const Node& type, std::string_view payload, std::string& out, BranchNames names) {
  return JsonPrinter(payload, out, JsonStyle::plain).print_readable(type, names);
}

}  // namespace highwater::serde::avro
