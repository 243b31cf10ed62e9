// Which type a field of a change event has, as far as the event shows. This finds the changed types of a table that no
// source describes. Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "serde/cdc/members.h"
#include "sql/types/type.h"

namespace highwater::sql {

// Types that give the same answers, such as int and bigint, are one.
enum class WrittenType : std::uint8_t;

// Nothing for a null without a schema.
std::optional<WrittenType> type_in_event(const cdc::Member& member);
std::string_view written_type_name(WrittenType type);
// Whether a column of that type gives the database's answers.
bool stands_for(const Type& declared, WrittenType written);
// Whether the schema has two labels of the enum in the other order.
bool reorders_labels(const Type& declared, const serde::Schema& written);

}  // namespace highwater::sql
