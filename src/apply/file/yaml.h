// YAML documents as a tree with line numbers. Scalars stay text, so that 010, no and 1e3 reach the cluster as written.
// Aliases and merge keys are expanded. The parser is yaml-cpp's.
#pragma once

#include <cstdint>
#include <initializer_list>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "apply/file/findings.h"
#include "apply/file/state.h"
#include "common/foundation/base/result.h"

namespace highwater::declared {

inline constexpr std::size_t max_file_bytes = 64 << 20;

struct Node {
  enum class Kind : std::uint8_t { null, scalar, list, map };
  Kind kind = Kind::null;
  bool is_quoted = false;
  bool is_repeated = false;  // an earlier member of its map has the same key
  std::string key = {};      // in the enclosing map
  std::string text = {};
  Place place = {};
  std::vector<Node> children = {};
  std::string flaw = {};  // an error, unless the node is in a document that is skipped

  // A null node if the key is missing.
  const Node& operator[](std::string_view name) const;
  bool has(std::string_view name) const { return !(*this)[name].place.empty(); }
  bool is_null() const { return kind == Kind::null; }
};

// Ignores case.
bool is_same_word(std::string_view left, std::string_view right);

// Reads UTF-8, with any line ending. "-" is standard input.
Result<std::string> read_text_file(const std::string& path);
// `name` begins each Place.
Result<std::vector<Node>> parse_yaml(const std::string& source, std::string_view name);

// Reads nodes of an expected form. After a mismatch it records an error, and returns an empty value.
class NodeReader {
 public:
  using Words = std::initializer_list<std::string_view>;

  explicit NodeReader(Findings& findings) : findings_(findings) {}

  void error(const Node& node, std::string_view text) { findings_.error(node.place, text); }
  void note(const Node& node, std::string_view text) { findings_.note(node.place, text); }

  // Reports the flaws and repeated keys of the node and of all below it. Returns whether there are none.
  bool check_flaws(const Node& node);
  // Null counts as empty.
  const std::vector<Node>& members(const Node& node);
  const std::vector<Node>& items(const Node& node);
  // A map with no other keys than these.
  void expect_keys(const Node& node, Words keys);
  // The member, which must have a value.
  const Node& required(const Node& map, std::string_view key);

  std::string text(const Node& node);
  // A scalar counts as a list of one.
  std::vector<const Node*> scalars(const Node& node);
  // The choice as it is spelled in `choices`, ignoring case.
  std::string choice(const Node& node, Words choices);
  std::optional<std::int32_t> integer(const Node& node, std::int32_t min, std::int32_t max);
  // `key` is Kafka's name of the quota.
  std::optional<double> quota_limit(const Node& node, std::string_view key);
  // Lists are joined with commas.
  Values values(const Node& node);
  Json json(const Node& node);

 private:
  Findings& findings_;
};

}  // namespace highwater::declared
