// The mapping that a schema needs, and what of it an index lacks. Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "common/foundation/json/json.h"
#include "connect/connectors/web/elasticsearch/documents.h"

namespace highwater::connect::elasticsearch {

// A field's mapping cannot change, so only `long` and `double` still take its values after its type was widened.
enum class NumberWidth : std::uint8_t { exact, widest };
Json mapping_of(const Schema& schema, const DocumentOptions& options, NumberWidth width);

// Null if the mapping has none.
const Json& property_in(const Json& mapping, std::string_view name);
bool is_object_mapping(const Json& mapping);
// Nothing unless a field of this type has numbers.
std::optional<cdc::NumberColumn> number_column(std::string_view type);

// The part of `wanted` that `stored` lacks and has no rule for, such as a dynamic template. Null if there is none.
Json missing_mapping(const Json& stored, const Json& wanted);

// Whether searches in a field with the `stored` mapping treat a column's values as another kind, such as numbers as
// text. False for mappings that the sink never makes, such as `ip`.
bool is_other_kind(const Json& stored, const Schema& column);
// Whether a field whose mapping is of another kind than `column` compares its values with those of `earlier` wrongly.
bool has_changed_kind(const Json& stored, const Schema& earlier, const Schema& column);
// Of a field that rebuilt_index() has marked: records up to this timestamp may have the column's old type.
std::optional<std::int64_t> changed_at(const Json& stored);

// The body of a request that creates the index again, so that the `changed` fields take the values of both mappings.
// It marks them, and repeats those that `stored` has marked.
Json rebuilt_index(const Json& stored, const Json& wanted, std::span<const std::string> changed, std::int64_t time_ms);

}  // namespace highwater::connect::elasticsearch
