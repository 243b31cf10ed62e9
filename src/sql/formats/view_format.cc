#include "sql/formats/view_format.h"

namespace highwater::sql {
namespace {

SqlResult<bool> has_fields_without_presence(const Source& view, RecordPart part, const RegistryPtr& registry) {
  if (!registry || !uses_registry(view.format_of(part).kind)) return false;
  const auto latest = registry->by_version(view.subject(part));
  if (!latest && latest.error().kind == serde::Error::Kind::unreachable) return unavailable(latest.error().text);
  return latest && !latest->schema->canonical().contains("optional");
}

SqlResult<void> choose_presence(Source& view, RecordPart part, const ViewOrigin& origin, const RegistryPtr& registry) {
  DataFormat& format = view.format_of(part);
  if (!is_protobuf(format.kind) || format.schema_id || !format.nullable_representation.empty()) return {};
  if (origin.replaced != nullptr) {
    format.nullable_representation = origin.replaced->format_of(part).nullable_representation;
    return {};
  }
  if (!origin.has_new_topic) {
    HW_ASSIGN(const bool has_earlier_format, has_fields_without_presence(view, part, registry));
    if (has_earlier_format) return {};
  }
  format.nullable_representation = "OPTIONAL";
  return {};
}

}  // namespace

SqlResult<void> keep_nulls(Source& view, const ViewOrigin& origin, const RegistryPtr& registry) {
  if (view.value_format.kind == FormatKind::kafka && origin.has_new_topic && !origin.names_value_format &&
      !view.columns_of(RecordPart::value).empty())
    return invalid(
        "The view would inherit the value format KAFKA, in which a NULL removes the row. Add WITH "
        "(VALUE_FORMAT='JSON'), or name 'KAFKA' there if its only value column is never NULL.");
  for (const RecordPart part : {RecordPart::key, RecordPart::value})
    HW_TRY(choose_presence(view, part, origin, registry));
  return {};
}

}  // namespace highwater::sql
