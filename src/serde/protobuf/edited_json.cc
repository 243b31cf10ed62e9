#include "serde/protobuf/edited_json.h"

#include <google/protobuf/descriptor.h>

#include <map>
#include <set>
#include <vector>

#include "common/foundation/base/try.h"
#include "serde/plain/conversion.h"
#include "serde/plain/edited_items.h"
#include "serde/protobuf/wire.h"

namespace highwater::serde::protobuf {
namespace {

// The fields of one message on the wire.
struct WireMessage {
  struct Field {
    WireField parsed;
    std::string_view bytes;  // with the tag
  };

  explicit WireMessage(std::string_view bytes) {
    for (WireField field; !bytes.empty();) {
      const char* const start = bytes.data();
      if (!read_field(bytes, field)) break;
      in_order.push_back({field, {start, bytes.data()}});
      by_number[field.number].push_back(in_order.back());
    }
  }

  std::vector<std::string> bytes_of(std::uint32_t number) {
    std::vector<std::string> all;
    for (const Field& field : by_number[number]) all.emplace_back(field.bytes);
    return all;
  }

  std::vector<Field> in_order;
  std::map<std::uint32_t, std::vector<Field>> by_number;
};

// One message as it is stored, and as its JSON encodes before and after the edit. The last two differ only by the edit.
class MessageEdit {
 public:
  MessageEdit(std::string_view stored, std::string_view before, std::string_view after)
      : stored_(stored), before_(before), after_(after) {}

  // The depth is that of the JSON, which is limited.
  void write(const pb::Descriptor& type, std::string& out) {
    std::set<std::uint32_t> edited;
    for (const WireMessage* message : {&before_, &after_})
      for (const auto& [number, fields] : message->by_number) edited.insert(number);
    std::erase_if(edited, [&](std::uint32_t number) { return before_.bytes_of(number) == after_.bytes_of(number); });
    std::set<std::uint32_t> unwritten = edited;
    for (const WireMessage::Field& field : stored_.in_order) {
      if (!edited.contains(field.parsed.number)) out += field.bytes;
      if (unwritten.erase(field.parsed.number) > 0) write_field(type, field.parsed.number, out);
    }
    for (const std::uint32_t number : unwritten) write_field(type, number, out);
  }

 private:
  void write_field(const pb::Descriptor& type, std::uint32_t number, std::string& out) {
    const pb::FieldDescriptor* declared = type.FindFieldByNumber(static_cast<int>(number));
    const pb::Descriptor* inner = declared == nullptr ? nullptr : declared->message_type();
    const auto &stored = stored_.by_number[number], &before = before_.by_number[number];
    const auto& after = after_.by_number[number];
    const auto origins = origins_of_items(before_.bytes_of(number), after_.bytes_of(number));
    for (std::size_t i = 0; i < after.size(); ++i) {
      const auto origin = stored.size() == before.size() ? origins[i] : std::nullopt;
      const WireField& field = after[i].parsed;
      if (origin && before[*origin].bytes == after[i].bytes) {
        out += stored[*origin].bytes;
      } else if (origin && inner != nullptr) {
        const bool is_group = field.type == WireType::group;
        write_tag(out, number, field.type);
        const std::size_t start = is_group ? 0 : begin_delimited(out);
        MessageEdit(stored[*origin].parsed.bytes, before[*origin].parsed.bytes, field.bytes).write(*inner, out);
        is_group ? write_tag(out, number, WireType::group_end) : end_delimited(out, start);
      } else {
        out += after[i].bytes;
      }
    }
  }

  WireMessage stored_;
  WireMessage before_;
  WireMessage after_;
};

}  // namespace

Result<void> from_edited_json(const ProtobufSchema& schema, std::string_view message, std::string_view payload,
                              std::string_view json, std::string& out) {
  HW_ASSIGN(const pb::Descriptor* const type, schema.find_message(message));
  const auto json_of = [&](std::string_view bytes) {
    std::string text;
    return schema.to_json(bytes, text, JsonStyle::plain, message) ? text : "";
  };
  std::string before, after, merged;
  HW_TRY(schema.from_json(json, after, JsonStyle::plain, message));
  // What could not be shown was not edited, but replaced.
  const std::string shown = json_of(payload);
  if (shown.empty()) {
    out += after;
    return {};
  }
  if (const auto done = schema.from_json(shown, before, JsonStyle::plain, message); !done)
    return record_error("the original record cannot be edited as JSON: " + done.error().text);
  MessageEdit(payload, before, after).write(*type, merged);
  // An edit can uncover what a later field had replaced, such as another case of a oneof.
  if (json_of(merged) != json_of(after))
    return record_error("the record has fields that its JSON does not show and that would undo the edit");
  out += merged;
  return {};
}

}  // namespace highwater::serde::protobuf
