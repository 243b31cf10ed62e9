// What a CREATE needs to know about the schema of a key or value, and what it changes in the Schema Registry.
#pragma once

#include <highwater/serde/registry.h>

#include <memory>

#include "sql/catalog/source.h"
#include "sql/formats/model.h"

namespace highwater::sql {

using RegistryPtr = std::shared_ptr<serde::Registry>;  // null if none is configured

// Whether the format can hold the columns.
SqlResult<void> check_format(const Source& source, RecordPart part);

// Reads the schema with the format's id, or else the subject's latest one, whose id it then sets. `pending` may be a
// source on the same topic whose schema is not registered yet.
SqlResult<Columns> infer_columns(Source& source, RecordPart part, const RegistryPtr& registry, const Source* pending,
                                 NameCase usual = NameCase::upper);

// The columns of a captured table with the database types that its latest schema shows, if it has one.
std::optional<Columns> columns_as_registered(const Source& source, const RegistryPtr& registry);

// Whether register_schema() will succeed.
SqlResult<void> check_registry(const Source& source, RecordPart part, const RegistryPtr& registry);

// Sets the id that records are written with. Declaring columns over an existing subject adds no version to it: unless
// its schema has those columns, the id stays unset and the first write registers one.
SqlResult<void> register_schema(Source& source, RecordPart part, const RegistryPtr& registry);

}  // namespace highwater::sql
