// Debezium's envelope of a change, and the fields with which the source block of every database begins.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "connect/api/record.h"

namespace highwater::connect::capture {

// The places of the fields.
namespace envelope_field {
enum : std::uint8_t { before, after, source, transaction, op, ts_ms, ts_us, ts_ns, count };
}
namespace source_field {
enum : std::uint8_t { release, connector, server, ts_ms, snapshot, db, sequence, ts_us, ts_ns, first_own };
}

// `connector` is as in "postgresql". The database's `own` fields follow the common ones.
Schema source_schema(std::string_view connector, const std::vector<serde::Field>& own);
// With the fields that never change, up to `db`. Keep it for a table, and fill a copy for each event.
Value source_block(const Schema& schema, std::string_view connector, std::string_view prefix,
                   std::string_view database);
// `source` are the block's mutable_items().
void set_source_time(std::span<Value> source, std::int64_t time_us);

Schema envelope_schema(const std::string& name, const Schema& row, const Schema& source);
Value envelope(char operation, Value before, Value after, Value source, std::int64_t now_us);

}  // namespace highwater::connect::capture
