#include "common/http/server/json_body.h"

#include <algorithm>
#include <bit>

#include "common/foundation/base/try.h"

namespace highwater::http {
namespace {

// The lexer holds a token twice, in buffers that grow by doubling, and the document holds it once more.
constexpr std::size_t text_copies = 4;
// The parser indexes the keys of large objects.
constexpr std::size_t indexed_members_min = 64, index_entry_bytes = 96;

struct OpenContainer {
  bool is_object = false;
  std::size_t elements = 1;

  std::size_t bytes() const {
    const std::size_t index = is_object && elements >= indexed_members_min ? elements * index_entry_bytes : 0;
    const std::size_t buffer = std::bit_ceil(elements) * (is_object ? sizeof(Json::Member) : sizeof(Json));
    return buffer + buffer / 8 + index;  // the allocator rounds sizes up
  }
};

Result<Json, Rejection> parse_reserved(std::string_view text, const Json::ParseOptions& options) {
  auto json = Json::parse(text, options);
  if (!json) return std::unexpected(Rejection{400, std::move(json.error().text)});
  return std::move(*json);
}

}  // namespace

std::size_t json_string_end(std::string_view text, std::size_t opening) {
  for (std::size_t at = text.find('"', opening + 1); at != std::string_view::npos; at = text.find('"', at + 1))
    if ((at - text.find_last_not_of('\\', at - 1)) % 2 == 1) return at;
  return text.size();
}

std::size_t json_memory_bytes(std::string_view text, const Json::ParseOptions& options) {
  std::vector<OpenContainer> open;
  std::size_t values = 0, total = 0, largest = 0;
  const auto close = [&] {
    total += open.back().bytes();
    largest = std::max(largest, open.back().bytes());
    open.pop_back();
  };
  // The parser stops at these limits too. An empty container counts twice here.
  for (std::size_t at = 0; at < text.size() && open.size() <= options.max_depth && values / 2 <= options.max_values;
       ++at) {
    const char c = text[at];
    if (c == '"') {
      at = json_string_end(text, at);
    } else if (c == '[' || c == '{') {
      open.push_back({c == '{'});
      ++values;
    } else if (c == ',' && !open.empty()) {
      ++open.back().elements;
      ++values;
    } else if ((c == ']' || c == '}') && !open.empty()) {
      close();
    }
  }
  while (!open.empty()) close();
  return text_copies * text.size() + total + largest;  // a vector that grows has two buffers
}

Result<Json, Rejection> parse_json_body(const Request& request, const Json::ParseOptions& options) {
  HW_TRY(request.reserve(json_memory_bytes(request.body, options)));
  return parse_reserved(request.body, options);
}

Result<Json, Rejection> parse_json(std::string_view text, Reservation& memory, const Json::ParseOptions& options) {
  HW_TRY(memory.resize(json_memory_bytes(text, options)));
  return parse_reserved(text, options);
}

}  // namespace highwater::http
