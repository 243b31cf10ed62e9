#include "common/foundation/base/saved_text.h"

#include <fmt/format.h>

#include "common/foundation/base/utf8.h"

namespace highwater {

Result<SavedText> decode_saved_text(std::string_view bytes) {
  using namespace std::string_view_literals;
  const auto refuse = [](std::string_view encoding) {
    return failure(fmt::format("it is {0}, not UTF-8: convert it with `iconv -f {0} -t UTF-8`", encoding));
  };
  if (bytes.starts_with("\xFF\xFE\0\0"sv) || bytes.starts_with("\0\0\xFE\xFF"sv)) return refuse("UTF-32");
  if (bytes.starts_with("\xFF\xFE") || bytes.starts_with("\xFE\xFF")) return refuse("UTF-16");
  if (bytes.size() >= 2 && (bytes[0] == '\0') != (bytes[1] == '\0'))
    return refuse(bytes[0] == '\0' ? "UTF-16BE" : "UTF-16LE");
  constexpr std::string_view mark = "\xEF\xBB\xBF";
  if (!bytes.starts_with(mark)) return SavedText{std::string(bytes), false};
  if (!is_utf8(bytes)) return failure("it has a UTF-8 byte-order mark, but is not valid UTF-8: save the file as UTF-8");
  return SavedText{std::string(bytes.substr(mark.size())), true};
}

}  // namespace highwater
