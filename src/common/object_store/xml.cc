#include "common/object_store/xml.h"

namespace highwater::object_store {

bool parse_xml(std::string_view xml, pugi::xml_document& document) {
  constexpr unsigned options = pugi::parse_cdata | pugi::parse_escapes | pugi::parse_ws_pcdata_single;
  return document.load_buffer(xml.data(), xml.size(), options, pugi::encoding_utf8);
}

std::string xml_text(pugi::xml_node parent, std::string_view name) {
  return parent.find_node([name](pugi::xml_node node) { return node.name() == name; }).child_value();
}

std::string xml_text(std::string_view xml, std::string_view name) {
  pugi::xml_document document;
  parse_xml(xml, document);
  return xml_text(document, name);
}

}  // namespace highwater::object_store
