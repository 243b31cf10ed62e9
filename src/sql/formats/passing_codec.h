// Lets a query write the bytes of a JSON value as it has read them, if encoding would give the same bytes. Such a
// record is verified instead of decoded, except for the columns that the query reads. It travels as a BYTES value in a
// column that the query does not read. Any other record takes the usual way.
#pragma once

#include <cstddef>
#include <optional>
#include <vector>

#include "sql/catalog/source.h"
#include "sql/formats/row.h"

namespace highwater::sql {

struct PassThrough {
  Columns columns;            // the value columns of both the source and the result
  std::vector<bool> is_read;  // by column
  std::size_t carrier = 0;    // the column with the record's bytes
};

// Whether its values are JSON objects of scalars.
bool supports_pass_through(const Source& source);
// For the topic_format() of both the source and the target.
streams::Format with_pass_through(streams::Format format, const std::optional<PassThrough>& passed);

}  // namespace highwater::sql
