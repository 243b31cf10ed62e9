// The XML in the responses of S3, STS and Azure. Each function reads what precedes the first error, since a response
// may break off.
#pragma once

#include <pugixml.hpp>
#include <string>
#include <string_view>

namespace highwater::object_store {

// Returns whether `xml` is well-formed. The white space of a text is kept, because it may be part of a key.
bool parse_xml(std::string_view xml, pugi::xml_document& document);

// Returns the text of the first element with that name at any depth, or an empty one.
std::string xml_text(pugi::xml_node parent, std::string_view name);
std::string xml_text(std::string_view xml, std::string_view name);

}  // namespace highwater::object_store
