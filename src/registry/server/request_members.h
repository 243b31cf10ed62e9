// The members of the registry's request bodies, in the notation of http::Accepts.
#pragma once

#include <string>

namespace highwater::registry {

std::string schema_members();
std::string tagging_members();
std::string config_members();
// Of one resource. `of_item` adds members to each of its associations.
std::string resource_members(const std::string& of_item = {});

}  // namespace highwater::registry
