#include "toolkit/framework/shown.h"

#include "common/foundation/base/utf8.h"

namespace highwater::tools {

std::string shown(std::string_view text) { return printable(text); }

}  // namespace highwater::tools
