#include "apply/file/kubernetes_yaml.h"

#include <fmt/core.h>

#include <algorithm>
#include <map>

#include "common/foundation/base/whole_number.h"

namespace highwater::declared {
namespace {

// Kubernetes prints larger numbers with an exponent.
constexpr int max_whole_digits = 21;

// Shifts the digits, because a double would round them.
std::optional<std::string> whole_digits(std::string_view text) {
  const bool is_negative = text.starts_with('-');
  if (is_negative || text.starts_with('+')) text.remove_prefix(1);
  const std::size_t mark = std::min(text.find_first_of("eE"), text.size());
  std::string_view exponent_text = mark < text.size() ? text.substr(mark + 1) : "0";
  if (exponent_text.starts_with('+')) exponent_text.remove_prefix(1);
  const auto exponent = whole_number<std::int16_t>(exponent_text);
  std::string digits(text.substr(0, mark));
  const std::size_t point = std::min(digits.find('.'), digits.size());
  if (!exponent || point == text.size()) return std::nullopt;
  digits.erase(point, 1);
  const std::int64_t length = static_cast<std::int64_t>(point) + *exponent;
  if (digits.empty() || digits.find_first_not_of("0123456789") != std::string::npos || length < 1 ||
      length > max_whole_digits || digits.find_first_not_of('0', static_cast<std::size_t>(length)) != std::string::npos)
    return std::nullopt;
  digits.resize(static_cast<std::size_t>(length), '0');
  digits.erase(0, std::min(digits.find_first_not_of('0'), digits.size() - 1));
  return (is_negative ? "-" : "") + digits;
}

}  // namespace

void merge_as_kubernetes(NodeReader& reader, Node& node) {
  if (node.kind == Node::Kind::map) {
    std::map<std::string, std::size_t> positions;
    std::vector<Node> members;
    for (Node& member : node.children) {
      const auto [position, is_new] = positions.try_emplace(member.key, members.size());
      if (!is_new)
        reader.note(member,
                    fmt::format("the key '{}' appears twice; as in Kubernetes, the last value is used", member.key));
      member.is_repeated = false;
      (is_new ? members.emplace_back() : members[position->second]) = std::move(member);
    }
    std::erase_if(members, [](const Node& member) { return member.is_null() && member.flaw.empty(); });
    node.children = std::move(members);
  }
  for (Node& child : node.children) merge_as_kubernetes(reader, child);
}

void convert_as_kubernetes(Node& node) {
  for (Node& child : node.children) convert_as_kubernetes(child);
  if (node.kind != Node::Kind::scalar || node.is_quoted) return;
  const auto is_one_of = [&](NodeReader::Words words) { return std::ranges::find(words, node.text) != words.end(); };
  if (is_one_of({"y", "Y", "yes", "Yes", "YES", "on", "On", "ON", "True", "TRUE"})) node.text = "true";
  if (is_one_of({"n", "N", "no", "No", "NO", "off", "Off", "OFF", "False", "FALSE"})) node.text = "false";
  if (auto digits = whole_digits(node.text)) node.text = std::move(*digits);
}

Node with_helm_numbers(Node node) {
  for (Node& child : node.children) child = with_helm_numbers(std::move(child));
  if (!node.is_quoted && node.text.size() > 4 && node.text.find("e+") == node.text.size() - 4)
    node.text = whole_digits(node.text).value_or(node.text);
  return node;
}

}  // namespace highwater::declared
