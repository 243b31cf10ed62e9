// Builds rows from the parts of a source's records: key, value, headers, timestamp, position and window.
#pragma once

#include "sql/catalog/source.h"
#include "sql/formats/row.h"

namespace highwater::sql {

// The value columns that must be decoded to read `wanted` and the timestamp, in the source's order.
Columns decoded_columns(const Source& source, const Columns& wanted);

// Returns the Row of `wanted`, which are readable_columns() of the source, for an event whose value has `decoded`.
streams::Mapper row_reader(const Source& source, const Columns& decoded, const Columns& wanted);

// Reads the source's TIMESTAMP column. Empty if it has none.
SqlResult<streams::TimestampExtractor> timestamp_extractor(const Source& source, const Columns& decoded);

}  // namespace highwater::sql
