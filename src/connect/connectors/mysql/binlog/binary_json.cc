// The containers of MySQL's binary JSON, and partial updates. Sources: json_binary.h and json_diff.h of the server.
#include <algorithm>
#include <optional>
#include <utility>
#include <vector>

#include "common/foundation/base/whole_number.h"
#include "common/foundation/json/json.h"
#include "connect/connectors/mysql/binlog/cell.h"
#include "connect/connectors/mysql/binlog/cursor.h"
#include "connect/connectors/mysql/binlog/json_scalar.h"

namespace highwater::connect::mysql_binlog {
namespace {

constexpr int max_json_depth = 150;

// A value in the document. Only a container on the path of a change is opened; the rest stays binary.
struct JsonNode {
  JsonType type = JsonType::literal;
  std::string_view bytes;  // from its start to the end of its container
  std::string key;         // within an opened object
  bool is_open = false;
  std::vector<JsonNode> children;

  bool is_container() const { return type <= JsonType::large_array; }
  bool is_object() const { return type <= JsonType::large_object; }
};

JsonNode root_of(std::string_view binary) {
  if (binary.empty()) return {.bytes = {"\0", 1}};  // what INSERT IGNORE leaves in a NOT NULL column
  return {static_cast<JsonType>(binary[0]), binary.substr(1)};
}

// One step of a path.
struct JsonLeg {
  std::optional<std::string> key;
  std::size_t index = 0;
  bool is_from_end = false;
};

std::optional<JsonLeg> read_index_leg(std::string_view& path) {
  const std::size_t end = path.find(']');
  if (end == std::string_view::npos) return std::nullopt;
  std::string_view text = path.substr(1, end - 1);
  path.remove_prefix(end + 1);
  if (text == "last") return JsonLeg{.is_from_end = true};
  const bool is_from_end = text.starts_with("last-");
  const auto index = whole_number<std::size_t>(text.substr(is_from_end ? 5 : 0));
  if (!index) return std::nullopt;
  return JsonLeg{.index = *index, .is_from_end = is_from_end};
}

std::optional<JsonLeg> read_leg(std::string_view& path) {
  if (path.starts_with('[')) return read_index_leg(path);
  if (!path.starts_with('.')) return std::nullopt;
  path.remove_prefix(1);
  if (!path.starts_with('"')) {
    const std::string_view key = path.substr(0, path.find_first_of(".["));
    path.remove_prefix(key.size());
    return JsonLeg{std::string(key)};
  }
  std::size_t end = 1;
  while (end < path.size() && path[end] != '"') end += path[end] == '\\' ? 2 : 1;
  const auto key = Json::parse(path.substr(0, end + 1));
  if (!key) return std::nullopt;
  path.remove_prefix(end + 1);
  return JsonLeg{key->text()};
}

class JsonDocument {
 public:
  explicit JsonDocument(const BinaryJson& json)
      : root_(root_of(json.binary)), unread_bytes_(json.binary.size() + json.changes.size() + 1) {}

  bool apply(std::string_view changes);
  bool print(std::string& out) { return print(out, root_, 0); }

 private:
  enum class Operation : std::uint8_t { replace, insert, remove };

  bool apply(Operation operation, std::string_view path, JsonNode value);
  bool apply_below(JsonNode& parent, const JsonLeg& leg, Operation operation, JsonNode value);
  // Where the leg's child is or would be, and whether it exists.
  std::optional<std::pair<std::size_t, bool>> locate(JsonNode& parent, const JsonLeg& leg);
  template <class Visit>
  bool for_each_child(const JsonNode& container, Visit visit);
  bool print(std::string& out, const JsonNode& node, int depth);
  bool consume(std::size_t bytes) {
    if (bytes > unread_bytes_) return false;
    unread_bytes_ -= bytes;
    return true;
  }

  JsonNode root_;
  // No byte is read twice in a valid document. Offsets that share a value could make the text exponentially long.
  std::size_t unread_bytes_;
};

// Calls visit(key, child) until it returns false.
template <class Visit>
bool JsonDocument::for_each_child(const JsonNode& container, Visit visit) {
  const bool is_large = container.type == JsonType::large_object || container.type == JsonType::large_array;
  const std::size_t width = is_large ? 4 : 2;
  Cursor in(container.bytes);
  const std::uint64_t count = in.little(width);
  const std::uint64_t size = in.little(width);
  Cursor keys(in.take(container.is_object() ? count * (width + 2) : 0));
  Cursor values(in.take(count * (width + 1)));
  if (in.failed() || size > container.bytes.size() || !consume(container.bytes.size() - in.rest().size())) return false;
  const std::string_view bytes = container.bytes.substr(0, size);
  for (std::uint64_t index = 0; index < count; ++index) {
    Cursor at(bytes);
    at.take(keys.little(width));
    const std::string_view key = at.take(keys.u16());
    const auto type = static_cast<JsonType>(values.u8());
    const std::string_view field = values.take(width);
    const bool is_inline = type >= JsonType::literal && type <= (is_large ? JsonType::uint32 : JsonType::uint16);
    const std::uint64_t offset = is_inline ? 0 : Cursor(field).little(width);
    if (at.failed() || offset > bytes.size() || !consume(key.size())) return false;
    if (is_inline) unread_bytes_ += type == JsonType::literal ? 1 : type <= JsonType::uint16 ? 2 : 4;  // read again
    if (!visit(key, JsonNode{type, is_inline ? field : bytes.substr(offset)})) return false;
  }
  return true;
}

bool JsonDocument::print(std::string& out, const JsonNode& node, int depth) {
  if (!node.is_container()) {
    Cursor in(node.bytes);
    append_json_scalar(out, node.type, in);
    return !in.failed() && consume(node.bytes.size() - in.rest().size());
  }
  if (depth >= max_json_depth) return false;
  out += node.is_object() ? '{' : '[';
  bool is_first = true;
  const auto print_child = [&](std::string_view key, const JsonNode& child) {
    if (!std::exchange(is_first, false)) out += ',';
    if (node.is_object()) {
      append_json_string(out, key);
      out += ':';
    }
    return print(out, child, depth + 1);
  };
  const bool is_valid =
      node.is_open
          ? std::ranges::all_of(node.children, [&](const auto& child) { return print_child(child.key, child); })
          : for_each_child(node, print_child);
  out += node.is_object() ? '}' : ']';
  return is_valid;
}

std::optional<std::pair<std::size_t, bool>> JsonDocument::locate(JsonNode& parent, const JsonLeg& leg) {
  if (!parent.is_container() || parent.is_object() != leg.key.has_value()) return std::nullopt;
  auto& children = parent.children;
  const auto keep = [&](std::string_view key, JsonNode child) {
    children.emplace_back(std::move(child)).key = key;
    return true;
  };
  if (!std::exchange(parent.is_open, true) && !for_each_child(parent, keep)) return std::nullopt;
  if (!leg.key) {
    if (leg.index >= children.size()) return std::pair{leg.is_from_end ? 0 : children.size(), false};
    return std::pair{leg.is_from_end ? children.size() - 1 - leg.index : leg.index, true};
  }
  // Keys are sorted by length, then by their bytes.
  const auto found = std::ranges::partition_point(children, [&](const JsonNode& child) {
    return child.key.size() != leg.key->size() ? child.key.size() < leg.key->size() : child.key < *leg.key;
  });
  return std::pair{static_cast<std::size_t>(found - children.begin()),
                   found != children.end() && found->key == *leg.key};
}

bool JsonDocument::apply_below(JsonNode& parent, const JsonLeg& leg, Operation operation, JsonNode value) {
  const auto place = locate(parent, leg);
  if (!place) return false;
  const auto [index, exists] = *place;
  const auto at = parent.children.begin() + static_cast<std::ptrdiff_t>(index);
  value.key = leg.key.value_or("");
  if (operation == Operation::insert && !(exists && leg.key)) {
    parent.children.insert(at, std::move(value));
  } else if (!exists) {
    return false;
  } else if (operation == Operation::remove) {
    parent.children.erase(at);
  } else {
    *at = std::move(value);
  }
  return true;
}

bool JsonDocument::apply(Operation operation, std::string_view path, JsonNode value) {
  if (!path.starts_with('$')) return false;
  path.remove_prefix(1);
  JsonNode* node = &root_;
  for (int depth = 0; !path.empty(); ++depth) {
    const auto leg = read_leg(path);
    if (!leg || depth >= max_json_depth) return false;
    // [0] of anything but an array is the value itself.
    if (!leg->key && leg->index == 0 && (!node->is_container() || node->is_object())) continue;
    if (path.empty()) return apply_below(*node, *leg, operation, std::move(value));
    const auto place = locate(*node, *leg);
    if (!place || !place->second) return false;
    node = &node->children[place->first];
  }
  value.key = std::move(node->key);
  *node = std::move(value);
  return operation == Operation::replace;
}

bool JsonDocument::apply(std::string_view changes) {
  for (Cursor in(changes); !in.empty();) {
    const auto operation = static_cast<Operation>(in.u8());
    const std::string_view path = in.packed_text();
    const std::string_view value = operation == Operation::remove ? "" : in.packed_text();
    if (in.failed() || operation > Operation::remove || !apply(operation, path, root_of(value))) return false;
  }
  return true;
}

}  // namespace

Result<void> append_text(std::string& out, const BinaryJson& json) {
  JsonDocument document(json);
  if (!document.apply(json.changes)) return failure("a partial JSON update does not fit the old document");
  if (!document.print(out)) return failure("a JSON document is damaged, or nested deeper than 150 levels");
  return {};
}

}  // namespace highwater::connect::mysql_binlog
