// Reads columns of the table from one Parquet file, whichever schema it was written with (table specification, "Column
// Projection").
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <span>
#include <string>

#include "connect/connectors/iceberg/scan/columns.h"
#include "connect/connectors/iceberg/scan/content_files.h"

namespace highwater::connect::iceberg_scan {

// The names of each column in files without field ids.
using NameMapping = std::multimap<std::int64_t, std::string>;
// From the property schema.name-mapping.default.
Result<NameMapping> parse_name_mapping(const Json& metadata);

// Visits each row of the file with its position. `columns` are top-level columns, and may repeat. An error of the
// visitor is returned unchanged.
Result<void> read_file_rows(
    TableFiles& files, const ContentFile& file, const NameMapping& names, std::span<const Column* const> columns,
    const std::function<Result<void>(std::int64_t position, std::span<const Value> row)>& visit);

}  // namespace highwater::connect::iceberg_scan
