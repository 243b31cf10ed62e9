// The verdicts of Java's SchemaCompatibility, with the field that each is about.
#include <utility>

#include "serde/avro/matching.h"
#include "serde/avro/resolution.h"

namespace highwater::serde::avro {
namespace {

constexpr std::size_t max_findings = 100;
constexpr std::size_t max_listed_symbols = 10;
// Each level of a record may add a union on both sides.
constexpr std::size_t max_recursion = 4 * max_depth;

// With places relative to the compared pair of types.
using Findings = std::vector<Incompatibility>;

std::string described(const Node& type) {
  return type.is_named() ? std::string(kind_name(type.kind)) + " " + type.full_name : type.full_name;
}

class Comparison {
 public:
  bool gave_up() const { return work_ > max_matching_work; }

  const Findings& compare(const Node& reader, const Node& writer, std::size_t depth) {
    // A pair that is still being compared has no findings yet, which ends recursion.
    const auto [entry, is_new] = known_.try_emplace({&reader, &writer});
    if (!is_new || gave_up()) return entry->second;
    work_ += depth > max_recursion ? max_matching_work + 1 : matching_work(reader, writer);
    Findings findings;
    compare_new(reader, writer, depth + 1, findings);
    return entry->second = std::move(findings);
  }

 private:
  void compare_new(const Node& reader, const Node& writer, std::size_t depth, Findings& out) {
    if (writer.kind == Kind::union_of) {
      for (std::size_t i = 0; i < writer.branches.size(); ++i) {
        merge(out, compare(reader, *writer.branches[i], depth), "/" + std::to_string(i));
      }
      return;
    }
    if (reader.kind == Kind::union_of) return compare_branches(reader, writer, depth, out);
    if (reader.kind != writer.kind) {
      if (is_promotion(reader.kind, writer.kind)) return;
      return add(out, {"TYPE_MISMATCH", "", "",
                       "the reader's " + described(reader) + " cannot read the writer's " + described(writer)});
    }
    if (reader.is_named() && !names_match(reader, writer)) {
      add(out, {"NAME_MISMATCH", "/name", "",
                "the reader's " + described(reader) + " has no name or alias that matches the writer's " +
                    writer.full_name});
    }
    if (reader.size != writer.size) {
      add(out, {"FIXED_SIZE_MISMATCH", "/size", "",
                "the reader expects " + std::to_string(reader.size) + " bytes, but the writer has " +
                    std::to_string(writer.size)});
    }
    if (reader.item != nullptr) {
      merge(out, compare(*reader.item, *writer.item, depth), reader.kind == Kind::array ? "/items" : "/values");
    }
    if (!reader.default_symbol) compare_symbols(reader, writer, out);
    compare_fields(reader, writer, depth, out);
  }

  void compare_branches(const Node& reader, const Node& writer, std::size_t depth, Findings& out) {
    const auto candidates = branches_.candidates(reader, writer);
    work_ += candidates.size();
    for (const std::size_t index : candidates) {
      if (compare(*reader.branches[index], writer, depth).empty()) return;
    }
    Incompatibility finding{"MISSING_UNION_BRANCH", "", "",
                            "the reader's union has no branch for the writer's " + described(writer)};
    if (!candidates.empty()) {
      // The cause inside the likeliest branch is what the user has to fix.
      const Incompatibility& cause = compare(*reader.branches[candidates[0]], writer, depth).front();
      finding.field = cause.field;
      finding.reason = cause.reason;
    }
    add(out, std::move(finding));
  }

  void compare_symbols(const Node& reader, const Node& writer, Findings& out) {
    std::string missing;
    std::size_t count = 0;
    for (const std::string& symbol : writer.symbols) {
      if (!reader.position(symbol) && ++count <= max_listed_symbols) missing += (count > 1 ? ", " : "") + symbol;
    }
    if (count > max_listed_symbols) missing += " and " + std::to_string(count - max_listed_symbols) + " more";
    if (count == 0) return;
    add(out, {"MISSING_ENUM_SYMBOLS", "/symbols", "",
              "the reader's " + described(reader) + " has no default and lacks the writer's " + missing});
  }

  void compare_fields(const Node& reader, const Node& writer, std::size_t depth, Findings& out) {
    for (std::size_t i = 0; i < reader.fields.size(); ++i) {
      const RecordField& field = reader.fields[i];
      const std::string location = "/fields/" + std::to_string(i);
      if (const auto written = writer_field(field, writer)) {
        merge(out, compare(*field.type, *writer.fields[*written].type, depth), location + "/type", field.name);
      } else if (!field.default_json) {
        // Java has another type of error if the field's enum has a default.
        add(out, {field.type->default_symbol ? "TYPE_MISMATCH" : "READER_FIELD_MISSING_DEFAULT_VALUE", location,
                  field.name, "the reader's field has no default, and the writer's schema lacks it"});
      }
    }
  }

  void add(Findings& out, Incompatibility finding) {
    if (out.size() == max_findings) return;
    work_ += 4 + (finding.location.size() + finding.field.size() + finding.reason.size()) / 32;
    out.push_back(std::move(finding));
  }

  void merge(Findings& out, const Findings& inner, const std::string& location, const std::string& field = "") {
    for (std::size_t i = 0; i < inner.size() && out.size() < max_findings; ++i) {
      const char* dot = field.empty() || inner[i].field.empty() ? "" : ".";
      add(out, {inner[i].type, location + inner[i].location, field + dot + inner[i].field, inner[i].reason});
    }
  }

  std::map<std::pair<const Node*, const Node*>, Findings> known_;
  BranchFinder branches_;
  std::size_t work_ = 0;
};

}  // namespace

std::vector<Incompatibility> incompatibilities(const AvroSchema& reader, const AvroSchema& writer) {
  Comparison comparison;
  Findings findings = comparison.compare(reader.root(), writer.root(), 0);
  if (findings.empty() && comparison.gave_up()) {
    findings.push_back({"TYPE_MISMATCH", "", "", "the schemas have too many combinations of types to be compared"});
  }
  for (Incompatibility& finding : findings) {
    if (finding.location.empty()) finding.location = "/";
  }
  return findings;
}

}  // namespace highwater::serde::avro
