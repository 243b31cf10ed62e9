#include "connect/runtime/converters/protobuf_events.h"

#include <algorithm>
#include <cctype>
#include <string>
#include <vector>

#include "connect/api/change_headers.h"
#include "connect/api/config.h"
#include "serde/protobuf/model.h"

namespace highwater::connect {
namespace {

using serde::protobuf::name_parameter;

Schema stated(const Schema& column) {
  if (!column.name().starts_with("io.debezium.")) return column;
  return column.with_parameter(std::string(name_parameter), column.name());
}

Schema restored(const Schema& column) {
  const auto name = column.parameter(name_parameter);
  return name ? column.with_name(std::string(*name)) : column;
}

// Of an array, it changes the elements.
Schema map_columns(const Schema& row, Schema (*change)(const Schema&)) {
  std::vector<serde::Field> fields(row.fields().begin(), row.fields().end());
  for (serde::Field& field : fields) {
    const Schema old = field.schema;
    if (old.type() != Type::array) {
      field.schema = change(old);
    } else if (const Schema element = change(old.element()); element != old.element()) {
      field.schema = Schema::array(element).with_optional(old.is_optional()).with_parameters(old.parameters());
    }
  }
  return row.with_fields(std::move(fields));
}

template <class Change>
Schema map_rows(const Schema& envelope, const Change& change) {
  std::vector<serde::Field> fields(envelope.fields().begin(), envelope.fields().end());
  for (serde::Field& field : fields)
    if (field.schema.type() == Type::structure && (field.name == "before" || field.name == "after"))
      field.schema = change(field.schema);
  return envelope.with_fields(std::move(fields));
}

// Valid in Avro, in which a sink may write the schema.
std::string namespace_of(std::string_view topic) {
  std::string name;
  for (const std::string_view part : split_at(topic, ".")) {
    if (part.empty() || std::isdigit(static_cast<unsigned char>(part.front())) != 0) name += '_';
    name.append(part).push_back('.');
  }
  std::ranges::replace(name, '-', '_');
  return name;
}

}  // namespace

Schema with_stated_names(const Schema& captured, NamedRows rows) {
  if (captured.type() != Type::structure) return captured;
  if (!cdc::is_envelope_name(captured.name())) return rows == NamedRows::all ? map_columns(captured, stated) : captured;
  return map_rows(captured, [](const Schema& row) { return map_columns(row, stated); });
}

Schema with_restored_names(const Schema& read, std::string_view topic) {
  if (read.type() != Type::structure) return read;
  const auto restore = [&](const Schema& row) {
    return map_columns(row, restored).with_name(namespace_of(topic) + "Value");
  };
  if (read.name() != "Envelope" || !read.field_index("op") || !read.field_index("source") || !read.field_index("after"))
    return map_columns(read, restored);
  return map_rows(read, restore).with_name(namespace_of(topic) + "Envelope");
}

}  // namespace highwater::connect
