// Codecs between Rows and the keys and values in a source's topic.
#pragma once

#include <optional>

#include "sql/formats/row.h"
#include "sql/formats/schemas.h"

namespace highwater::sql {

// With `decoded`, some of the value columns in the source's order, the value codec only decodes, and skips the others.
// A failure of the registry is an error of the kind `unreachable`.
streams::Format topic_format(const Source& source, const RegistryPtr& registry, const Columns* decoded = nullptr);

streams::Format with_window(streams::Format format, const std::optional<SourceWindow>& window);

}  // namespace highwater::sql
