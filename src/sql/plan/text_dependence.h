// Finds the captured columns whose order or equality decides a query's result, where the database may compare them
// differently, and those whose values reach the result. It follows names through the syntax tree, so it works for
// queries of both dialects.
#pragma once

#include <compare>
#include <cstdint>
#include <functional>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "sql/catalog/source.h"

namespace highwater::sql {

struct TextColumn {
  // How the database compares it. This server compares a `document` alike, but the text in it has the collation.
  enum class Rule : std::uint8_t {
    collation,
    own_order,
    own_equality,
    document,
    enum_label,  // counts where it is compared with a literal
    any_use      // every column has it, and it counts wherever the value can change the result
  };

  std::string table;
  std::string topic;
  std::string name;
  Rule rule = Rule::collation;
  std::string collation = {};  // if this server applies one to it
  std::string literal = {};    // with which an enum is compared

  auto operator<=>(const TextColumn&) const = default;
};
using TextColumns = std::set<TextColumn>;

struct TextDependence {
  struct OfValue {
    TextColumns copied;    // the value is, or is made of, theirs
    TextColumns compared;  // their comparison has decided it

    void operator+=(const OfValue& other);
  };
  struct Output {
    std::string name;  // in upper case
    OfValue value;
  };

  std::vector<Output> columns;
  TextColumns of_rows;  // their comparison has decided which rows there are, or their order

  // Also those of the last rule whose values are in the result.
  TextColumns all_compared() const;
};
using TextDependencePtr = std::shared_ptr<const TextDependence>;

// For a table with ENVELOPE.
TextDependence text_dependence(const Source& table);
// For a reader without the types json and jsonb, and without collations that ignore differences.
TextDependence with_documents_as_text(TextDependence source);
// `of_source` returns null for a source without captured columns.
TextDependence text_dependence(const Query& query,
                               const std::function<TextDependencePtr(const std::string& source)>& of_source);

}  // namespace highwater::sql
