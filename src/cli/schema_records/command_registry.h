// The registry of `highwater produce` and `highwater consume`.
#pragma once

#include <highwater/serde/registry.h>

#include <memory>
#include <optional>
#include <string>

#include "toolkit/framework/arguments.h"
#include "toolkit/framework/refusal.h"

namespace highwater::services {

tools::Outcome<std::shared_ptr<serde::Registry>> open_command_registry(const tools::Arguments& arguments);
// Nothing if the subject or the version does not exist.
tools::Outcome<std::optional<serde::RegisteredSchema>> find_version(serde::Registry& registry,
                                                                    const std::string& subject, int version);
std::unexpected<tools::Refusal> registry_refusal(const serde::Error& error);

}  // namespace highwater::services
