// Applies an edit of a record's JSON to its bytes. JSON cannot hold all of them, such as a string that is not UTF-8, a
// decimal with leading zeros or the payload of a NaN, so only what was edited is encoded again.
#include <algorithm>
#include <set>
#include <utility>
#include <vector>

#include "common/foundation/base/try.h"
#include "serde/avro/binary.h"
#include "serde/avro/readable_json.h"
#include "serde/plain/conversion.h"
#include "serde/plain/edited_items.h"

namespace highwater::serde::avro {
namespace {

std::string_view take_value(Reader& in, const Node& type) {
  const char* const start = in.position();
  in.skip(type, 0);
  return {start, in.position()};
}

// Spelled as Json::dump() spells the edit.
std::string shown_json(const Node& type, std::string_view bytes) {
  std::string text;
  if (!to_readable_json(type, bytes, text)) return {};
  const auto json = Json::parse(text);
  return json ? json->dump() : text;
}

bool has_only_fields_of(const Node& record, const Json& edited) {
  const auto is_field = [&](const Json::Member& member) { return record.position(member.key).has_value(); };
  return record.kind == Kind::record && edited.is_object() && std::ranges::all_of(edited.members(), is_field);
}

bool has_items_of(const Node& type, const Json& edited) {
  return (type.kind == Kind::array && edited.is_array()) || (type.kind == Kind::map && edited.is_object());
}

// The `bytes` of each function are one whole value that has been printed, so they are valid.
class RecordEditor {
 public:
  explicit RecordEditor(std::string& out) : out_(out) {}

  Result<void> edit(const Node& type, std::string_view bytes, const Json& edited) {
    const std::string json = edited.dump();
    if (json == shown_json(type, bytes)) {
      out_ += bytes;
      return {};
    }
    if (type.kind == Kind::union_of) return edit_union(type, bytes, edited);
    if (has_only_fields_of(type, edited)) return edit_record(type, bytes, edited);
    return has_items_of(type, edited) ? edit_items(type, bytes, edited) : from_readable_json(type, json, out_);
  }

 private:
  Result<void> edit_union(const Node& type, std::string_view bytes, const Json& edited) {
    Reader in(bytes);
    const std::size_t index = in.read_index(type.branches.size());
    const Node& branch = *type.branches[index];
    const bool is_named = alike_.are_in(type);
    // Without some of its fields, a record may have become another branch.
    const bool is_same_record =
        has_only_fields_of(branch, edited) && (type.value_branches() == 1 || edited.size() == branch.fields.size());
    const bool keeps_branch = is_named ? edited.size() == 1 && edited.contains(branch.full_name)
                                       : is_same_record || has_items_of(branch, edited);
    if (!keeps_branch) return from_readable_json(type, edited.dump(), out_);
    write_count(out_, index);
    return edit(branch, take_value(in, branch), is_named ? edited[branch.full_name] : edited);
  }

  Result<void> edit_record(const Node& type, std::string_view bytes, const Json& edited) {
    std::vector<const Json*> values(type.fields.size());
    for (const Json::Member& member : edited.members()) values[type.position(member.key).value_or(0)] = &member.value;
    Reader in(bytes);
    for (std::size_t i = 0; i < values.size(); ++i) {
      const RecordField& field = type.fields[i];
      const std::string_view original = take_value(in, *field.type);
      auto done = values[i] != nullptr ? edit(*field.type, original, *values[i]) : write_removed(field);
      if (!done) return in_field(field.name, std::move(done.error()));
    }
    return {};
  }

  Result<void> write_removed(const RecordField& field) {
    if (field.default_bytes) {
      out_ += *field.default_bytes;
      return {};
    }
    return from_readable_json(*field.type, "null", out_) ? Result<void>() : record_error("it is required but missing");
  }

  Result<void> edit_items(const Node& type, std::string_view bytes, const Json& edited) {
    const bool is_map = type.kind == Kind::map;
    std::vector<std::string_view> keys, items;
    std::vector<std::string> before, after;  // a map's keys, or an array's items
    Reader in(bytes);
    for (std::size_t left = in.read_block(); left > 0 && !in.failed();) {
      keys.push_back(is_map ? in.read_bytes() : "");
      items.push_back(take_value(in, *type.item));
      before.push_back(is_map ? std::string(text_value(keys.back()).as_string())
                              : shown_json(*type.item, items.back()));
      if (--left == 0) left = in.read_block();
    }
    if (is_map && std::set(before.begin(), before.end()).size() < before.size())
      return record_error("the map cannot be edited as JSON, because two of its keys look the same");
    for (const Json::Member& member : edited.members()) after.push_back(member.key);
    for (const Json& item : edited.items()) after.push_back(item.dump());
    const auto origins = origins_of_items(before, after);
    if (!after.empty()) write_count(out_, after.size());
    for (std::size_t i = 0; i < after.size(); ++i) {
      const Json& item = is_map ? edited.members()[i].value : edited.at(i);
      const std::optional<std::size_t> origin = origins[i];
      if (is_map) write_bytes(out_, origin && before[*origin] == after[i] ? keys[*origin] : after[i]);
      auto done = origin ? edit(*type.item, items[*origin], item) : from_readable_json(*type.item, item.dump(), out_);
      if (!done) return in_element(i, std::move(done.error()));
    }
    out_ += '\0';
    return {};
  }

  std::string& out_;
  AlikeBranches alike_;
};

}  // namespace

Result<void> from_edited_json(const Node& type, std::string_view payload, std::string_view json, std::string& out) {
  const auto edited = Json::parse(json);
  if (!edited) return record_error(edited.error().text);
  // What could not be shown was not edited, but replaced.
  if (std::string shown; !to_readable_json(type, payload, shown)) return from_readable_json(type, json, out);
  Reader in(payload);
  const std::string_view bytes = take_value(in, type);
  HW_TRY(RecordEditor(out).edit(type, bytes, *edited));
  out += payload.substr(bytes.size());
  return {};
}

}  // namespace highwater::serde::avro
