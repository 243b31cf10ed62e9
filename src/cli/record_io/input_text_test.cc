#include "cli/record_io/input_text.h"

#include <doctest/doctest.h>

#include <utility>

namespace highwater::tools {
namespace {

using namespace std::string_literals;

std::string converted(std::string_view bytes, std::size_t piece_bytes) {
  InputText input;
  std::string text;
  for (std::string_view piece = " "; !piece.empty(); bytes.remove_prefix(piece.size())) {
    piece = bytes.substr(0, piece_bytes);
    const auto more = input.convert(piece);
    if (!more) return more.error().text;
    text += *more;
  }
  return text;
}

}  // namespace

TEST_CASE("saved text becomes UTF-8, wherever its pieces end") {
  const std::pair<std::string, std::string> cases[] = {
      {"\xEF\xBB\xBFKöln\n", "Köln\n"},
      {"\xFF\xFEK\0\xF6\0\x3D\xD8\0\xDE\r\0\n\0"s, "Kö😀\r\n"},
      {"\xFE\xFF\0K\0\xF6\xD8\x3D\xDE\0\0\n"s, "Kö😀\n"},
      {"K\0\xF6\0l\0n\0\xAC\x20"s, "Köln€"},
      {"\0x\0\n"s, "x\n"},
      {"\xFF\xFE", ""},
      {"\xFF\xFEx\0y"s, "its text is invalid UTF-16: save the file as UTF-8"},
      {"\xFF\xFEx\0\x3D\xD8"s, "its text is invalid UTF-16: save the file as UTF-8"},
      {"\xFF\xFE\0\0x\0\0\0"s, "it is UTF-32: save the file as UTF-8"}};
  for (const auto& [bytes, text] : cases)
    for (std::size_t piece = 1; piece <= bytes.size(); ++piece) CHECK(converted(bytes, piece) == text);
}

TEST_CASE("binary input passes unchanged") {
  for (const std::string& bytes : {""s, "x"s, "x\0"s, "x\0y\n"s, "\0\0\0\0\1x\n"s, "\0\x07\0\x08"s, "\xEF\xBB"s,
                                   "\xFF"s, "Stra\xDF\n\xFF\xFEx\0"s})
    for (std::size_t piece = 1; piece <= 8; ++piece) CHECK(converted(bytes, piece) == bytes);
}

TEST_CASE("a short line does not wait for more input") {
  for (const char* line : {"\n", "x\n", "\r\n"}) CHECK(InputText().convert(line).value() == line);
}

}  // namespace highwater::tools
