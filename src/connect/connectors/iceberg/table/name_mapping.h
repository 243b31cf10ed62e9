// The names by which readers find columns in files without field ids (table specification, "Column Projection").
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "connect/connectors/iceberg/table/schema.h"

namespace highwater::connect::iceberg {

inline constexpr std::string_view name_mapping_key = "schema.name-mapping.default";

// The mapping with the columns of `root` whose ids exceed `last_id`. As in Java's MappingUtil, they take their names
// from earlier columns. Nothing if `mapping` is none.
std::optional<std::string> extend_name_mapping(std::string_view mapping, const Field& root, std::int32_t last_id);

}  // namespace highwater::connect::iceberg
