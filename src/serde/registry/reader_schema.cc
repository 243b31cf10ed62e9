#include "serde/registry/reader_schema.h"

#include <algorithm>

#include "serde/plain/field_index.h"
#include "serde/protobuf/model.h"

namespace highwater::serde {
namespace {

bool is_unreachable(const Result<RegisteredSchema>& found) {
  return !found && found.error().kind == Error::Kind::unreachable;
}

std::size_t count_known_fields(const ParsedSchema& schema, const ReaderSearch& search) {
  const FieldIndex names(schema.to_model(search.translation).value_or(Schema()), {.ignore_case = true});
  return static_cast<std::size_t>(std::ranges::count_if(
      search.fields.fields(), [&](const Field& field) { return names.find(field.name).has_value(); }));
}

}  // namespace

Result<ParsedSchemaPtr> find_reader_schema(Registry& registry, const ReaderSearch& search) {
  if (search.id) {
    const auto found = registry.by_id(*search.id, search.subject);
    if (is_unreachable(found)) return std::unexpected(found.error());
    if (found && found->schema->format() == search.format) return found->schema;
  }
  ParsedSchemaPtr best;
  std::size_t most = 0;
  auto found = registry.by_version(search.subject);
  const int latest = found ? found->version : 0;
  for (int searched = 1;; ++searched) {
    if (is_unreachable(found)) return std::unexpected(found.error());
    if (found && found->schema->format() == search.format) {
      const std::size_t count = count_known_fields(*found->schema, search);
      if (count == search.fields.fields().size()) return found->schema;
      if (count > most) best = found->schema;
      most = std::max(most, count);
    }
    if (searched >= std::min(latest, max_searched_versions)) return best;
    found = registry.by_version(search.subject, latest - searched);
  }
}

bool is_unsigned_64_bits(const Schema& model) {
  const auto type = model.parameter(protobuf::type_parameter);
  return model.type() == Type::int64 && (type == "uint64" || type == "fixed64");
}

}  // namespace highwater::serde
