#include "registry/compatibility/json_comparison.h"

#include <fmt/format.h>

#include <algorithm>

namespace highwater::registry {
namespace {

// Nodes of one family are compared by their keywords.
JsonNode::Kind family_of(const JsonNode& node) {
  if (node.kind == JsonNode::Kind::integer) return JsonNode::Kind::number;
  return node.kind == JsonNode::Kind::constant ? JsonNode::Kind::enumeration : node.kind;
}

std::string both_kinds(const JsonNode& writer, const JsonNode& reader) {
  const auto describe = [](const JsonNode& node) {
    if (!node.is_combined() || node.parts.empty() || node.parts.size() > 6) return std::string(node.name());
    std::string names;
    for (const JsonNode* part : node.parts) names.append(names.empty() ? "" : ", ").append(part->name());
    return fmt::format("{}({})", node.name(), names);
  };
  return fmt::format("the writer has {}, the reader {}", describe(writer), describe(reader));
}

}  // namespace

// Gives each part of the shorter list its own partner in the longer one, by augmenting paths.
struct JsonComparison::Matching {
  const Node& writer;
  const Node& reader;
  std::vector<std::optional<std::size_t>> partners;  // by index in the longer list
  std::set<std::size_t> visited = {};
  std::size_t next = 0;  // parts mostly keep their order, so the search starts behind the last partner

  Pair pair(std::size_t part, std::size_t partner) const {
    if (writer.parts.size() > reader.parts.size()) std::swap(part, partner);
    return {writer.parts[part], reader.parts[partner]};
  }
};

Incompatibilities JsonComparison::run(const JsonSchema& writer, const JsonSchema& reader) {
  compare(nodes_.of(writer, writer.root()), nodes_.of(reader, reader.root()), "");
  if (steps_left_ == 0 || nodes_.is_too_deep())
    return {{"TOO_COMPLEX", "#", "the schemas are nested too deeply or have too many alternatives to be compared"}};
  return std::move(found_);
}

void JsonComparison::report(std::string type, std::string_view step, std::string reason) {
  ++failures_;
  if (is_reporting_ && found_.size() < max_incompatibilities)
    found_.push_back({std::move(type), step.empty() ? path_ : fmt::format("{}/{}", path_, step), std::move(reason)});
}

bool JsonComparison::take_step() {
  steps_left_ = depth_ > max_comparison_depth ? 0 : std::max(steps_left_ - 1, 0);
  return steps_left_ > 0;
}

void JsonComparison::compare(const Node& writer, const Node& reader, std::string_view step) {
  if (!take_step() || writer.kind == Node::Kind::nothing || reader.kind == Node::Kind::anything) return;
  const Pair pair(&writer, &reader);
  if ((is_reporting_ ? reported_ : failed_).contains(pair)) {
    ++failures_;
    return;
  }
  if (!fitting_.insert(pair).second) return;
  const std::size_t assumptions = assumed_.size(), failures = failures_, path_size = path_.size();
  assumed_.push_back(pair);
  if (!step.empty()) path_.append("/").append(step);
  ++depth_;
  compare_kinds(writer, reader);
  --depth_;
  path_.resize(path_size);
  if (failures_ == failures) return;
  for (; assumed_.size() > assumptions; assumed_.pop_back()) fitting_.erase(assumed_.back());
  failed_.insert(pair);
  if (is_reporting_) reported_.insert(pair);
}

void JsonComparison::compare_keyword(const Node& writer, const Node& reader, std::string_view keyword) {
  compare(node(writer, writer[keyword]), node(reader, reader[keyword]), keyword);
}

bool JsonComparison::fits(const Node& writer, const Node& reader) {
  const std::size_t failures = failures_;
  const bool was_reporting = std::exchange(is_reporting_, false);
  compare(writer, reader, "");
  is_reporting_ = was_reporting;
  return std::exchange(failures_, failures) == failures;
}

void JsonComparison::compare_kinds(const Node& writer, const Node& reader) {
  using Kind = Node::Kind;
  if (writer.is_combined() && reader.is_combined()) return compare_combined(writer, reader);
  if (writer.is_combined() || reader.is_combined()) return compare_with_combined(writer, reader);
  const Kind family = family_of(writer);
  // Confluent's converter once changed the JSON type of its decimals.
  if (family != family_of(reader) && writer["connect.type"] == "bytes" && reader["connect.type"] == "bytes") return;
  if (family != family_of(reader)) return report("TYPE_CHANGED", "", both_kinds(writer, reader));
  if (family == Kind::number) return compare_numbers(writer, reader);
  if (family == Kind::string) return compare_strings(writer, reader);
  if (family == Kind::array) return compare_arrays(writer, reader);
  if (family == Kind::object) return compare_objects(writer, reader);
  if (family == Kind::enumeration) return compare_values(writer, reader);
  if (family != Kind::negation && family != Kind::conditional) return;
  const Node& before = node(writer, writer[writer.name()]);
  const Node& after = node(reader, reader[reader.name()]);
  if (family == Kind::negation) {
    if (!fits(after, before))
      report("NOT_TYPE_EXTENDED", "not", "the reader's 'not' schema excludes more values than the writer's");
    return;
  }
  if (!fits(before, after) || !fits(after, before)) report("CONDITION_CHANGED", "if", "the conditions differ");
  compare_keyword(writer, reader, "then");
  compare_keyword(writer, reader, "else");
}

void JsonComparison::compare_with_combined(const Node& writer, const Node& reader) {
  const Node& combined = writer.is_combined() ? writer : reader;
  std::optional<Pair> nearest;
  if (combined.parts.size() == 1 || reader.is_union() || writer.kind == Node::Kind::all_of) {
    for (const Node* part : combined.parts) {
      const Pair pair = writer.is_combined() ? Pair(part, &reader) : Pair(&writer, part);
      if (fits(*pair.first, *pair.second)) return;
      if (family_of(*pair.first) == family_of(*pair.second)) nearest = pair;
    }
  }
  report("TYPE_CHANGED", "", both_kinds(writer, reader));
  if (nearest) compare(*nearest->first, *nearest->second, "");
}

void JsonComparison::compare_combined(const Node& writer, const Node& reader) {
  const std::size_t written = writer.parts.size(), read = reader.parts.size();
  if (writer.is_implicit && reader.is_union() &&
      std::ranges::any_of(reader.parts, [&](const Node* part) { return fits(writer, *part); }))
    return;
  if (writer.is_implicit && std::ranges::any_of(writer.parts, [&](const Node* part) { return fits(*part, reader); }))
    return;
  const bool is_wider = writer.kind == reader.kind || reader.kind == Node::Kind::any_of ||
                        (written == 1 && (read == 1 || reader.is_union())) || (read == 1 && !writer.is_union());
  if (!is_wider) return report("COMBINED_TYPE_CHANGED", "", both_kinds(writer, reader));
  if (read > written && !reader.is_union())
    return report("PRODUCT_TYPE_EXTENDED", "", "the reader has more constraints: " + both_kinds(writer, reader));
  if (read < written && writer.is_union())
    return report("SUM_TYPE_NARROWED", "", "the reader has fewer alternatives: " + both_kinds(writer, reader));
  Matching matching{writer, reader, std::vector<std::optional<std::size_t>>(std::max(written, read))};
  for (std::size_t part = 0; part < std::min(written, read); ++part) {
    matching.visited.clear();
    if (find_partner(matching, part)) continue;
    report("COMBINED_TYPE_SUBSCHEMAS_CHANGED", "",
           "a subschema has no compatible counterpart: " + both_kinds(writer, reader));
    // The likely counterpart names the field at fault.
    for (std::size_t other = 0; other < matching.partners.size(); ++other) {
      const auto [first, second] = matching.pair(part, other);
      if (!matching.partners[other] && family_of(*first) == family_of(*second))
        return compare(*first, *second, first->json == writer.json ? "" : fmt::format("{}/{}", writer.name(), part));
    }
    return;
  }
}

bool JsonComparison::find_partner(Matching& matching, std::size_t part) {
  const std::size_t count = matching.partners.size();
  for (const bool displaces : {false, true}) {
    for (std::size_t i = 0; i < count && take_step(); ++i) {
      const std::size_t candidate = (matching.next + i) % count;
      const std::optional<std::size_t> holder = matching.partners[candidate];
      const auto [writer, reader] = matching.pair(part, candidate);
      if (holder.has_value() != displaces || !fits(*writer, *reader) || !matching.visited.insert(candidate).second)
        continue;
      ++depth_;
      const bool is_free = !holder || find_partner(matching, *holder);
      --depth_;
      if (!is_free) continue;
      matching.partners[candidate] = part;
      matching.next = candidate + 1;
      return true;
    }
  }
  return false;
}

}  // namespace highwater::registry
