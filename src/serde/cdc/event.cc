#include "serde/cdc/event.h"

#include <string>

namespace highwater::cdc {

bool is_envelope(const TypedValue& value) {
  if (is_envelope_name(value.schema.name())) return true;
  if (member_named(value, "op").value.type() != Type::string) return false;
  const TypedValue source = member_named(value, "source");
  return has_members(source.value, source.schema) &&
         (find_member(value.value, value.schema, "after") || find_member(value.value, value.schema, "before") ||
          find_member(source.value, source.schema, "connector"));
}

char operation_code(const TypedValue& envelope) {
  const Value code = member_named(envelope, "op").value;
  return code.type() == Type::string && code.as_string().size() == 1 ? code.as_string().front() : '\0';
}

Result<Event> read_envelope(const TypedValue& envelope, Key key) {
  if (envelope.value.is_null()) return Event{.operation = Operation::remove};
  const char code = operation_code(envelope);
  if (code == 't') return Event{.operation = Operation::truncate};
  if (code == 'd') return Event{.operation = Operation::remove, .row = member_named(envelope, "before")};
  Event event{.row = member_named(envelope, "after"),
              .before = member_named(envelope, "before"),
              .may_have_placeholders = code == 'u' || key == Key::changed};
  if (event.row.value.is_null()) return failure("the change event has no new row");
  return event;
}

Event read_row(const TypedValue& row, std::string_view code, Key key) {
  std::string word(code);
  for (char& letter : word)
    if (letter >= 'A' && letter <= 'Z') letter = static_cast<char>(letter - 'A' + 'a');
  Event event{.row = row, .may_have_placeholders = (word != "i" && word != "c" && word != "r") || key == Key::changed};
  // "true" is the __deleted of ExtractNewRecordState.
  if (row.value.is_null() || word.starts_with('d') || word == "true") event.operation = Operation::remove;
  if (word == "t" || word == "truncate") event.operation = Operation::truncate;
  return event;
}

}  // namespace highwater::cdc
