// The task of DatagenConnector. Its offsets and headers have the names that Confluent's connector uses.
#pragma once

#include <memory>

#include "connect/api/connector.h"

namespace highwater::connect::datagen {

class Generator;

// `key_field` is empty, or a field of the generator's schema.
std::unique_ptr<SourceTask> make_source(Generator generator, std::string_view key_field, const Config& config,
                                        SourceContext& context);

Result<void> validate_offset(const SourceOffset& offset);

}  // namespace highwater::connect::datagen
