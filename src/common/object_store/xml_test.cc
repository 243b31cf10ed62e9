#include "common/object_store/xml.h"

#include <doctest/doctest.h>

namespace highwater::object_store {
namespace {

TEST_CASE("XML text is decoded once, and keeps its white space") {
  CHECK(xml_text("<R><KeyCount>2</KeyCount><Key>a&amp;lt;&#xE4;</Key></R>", "Key") == "a&lt;ä");
  CHECK(xml_text("<R><!-- <Key>x</Key> --><Key a='1'><![CDATA[<b>]]></Key></R>", "Key") == "<b>");
  CHECK(xml_text("<Key> </Key>", "Key") == " ");
  CHECK(xml_text("<Key>a\r\nb </Key>", "Key") == "a\r\nb ");
}

TEST_CASE("XML that breaks off is not well-formed, but keeps its first elements") {
  constexpr std::string_view xml = "\xEF\xBB\xBF<?xml version='1.0'?><Error><Code>SlowDown</Code><Mess";
  pugi::xml_document document;
  CHECK_FALSE(parse_xml(xml, document));
  CHECK(xml_text(document, "Code") == "SlowDown");
  CHECK(xml_text("Bad gateway", "Code").empty());
}

}  // namespace
}  // namespace highwater::object_store
