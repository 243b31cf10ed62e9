// The typed expressions of a query of the catalog: casts, operators and functions.
#pragma once

#include <cstddef>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/foundation/regex/regex.h"
#include "sql/pgwire/catalog/query.h"

namespace highwater::sql::pg {

// The state of one query. The first error is kept; afterwards every term is NULL, and loops end.
class Evaluation {
 public:
  explicit Evaluation(const CatalogRequest& request) : request_(request) {}

  const CatalogRequest& request() const { return request_; }
  const std::optional<PgError>& error() const { return error_; }
  Value fail(std::string_view code, std::string text);
  Value checked(PgResult<Value> result);
  // Both count against the query's limits, and return false after an error. Memory is never given back.
  bool step(std::size_t count = 1);
  bool hold(std::size_t bytes);

  Value search(std::string_view text, const std::string& pattern);
  // For regclass, regnamespace and regtype. The first returns NULL if there is no such object.
  Value find_object(Oid type, std::string_view name);
  Value object_name(Oid type, const Value& oid);

 private:
  const std::map<Oid, std::string>& names_of(Oid type);

  const CatalogRequest& request_;
  std::optional<PgError> error_;
  std::size_t steps_ = 0;
  std::size_t bytes_ = 0;
  std::size_t next_check_ = 0;
  std::map<std::string, Regex> patterns_;
  std::map<Oid, std::map<Oid, std::string>> names_;
};

// Cheap to copy. A literal in quotes, NULL and an unspecified parameter have the type `unknown` until they are cast.
class Term {
 public:
  Term(Evaluation& run, Oid type, std::function<Value()> compute);
  static Term constant(Evaluation& run, Oid type, const Value& value);
  static Term parameter(Evaluation& run, std::size_t index);
  // Fails the query.
  static Term invalid(Evaluation& run, std::string_view code, std::string text);

  Oid type() const { return type_; }
  Value operator()() const { return run_->step() ? (*compute_)() : Value(); }

  Term cast(Oid to) const;
  // An implicit cast: from `unknown`, or between integers, strings or arrays of them.
  Term coerce(Oid to) const;
  // With text for `unknown`.
  Term typed() const { return type_ == oids::unknown ? cast(oids::text) : *this; }
  // Also with names for regclass and the like.
  Term for_client() const;

 private:
  Evaluation* run_;
  Oid type_;
  std::shared_ptr<const std::function<Value()>> compute_;
  std::optional<std::size_t> parameter_;
};
using Terms = std::vector<Term>;

// Coerces them to one type, and returns it.
Oid unify(Terms& terms);
// These two fail the query if there is no such type.
Oid array_type(Evaluation& run, Oid element);
Oid element_type(Evaluation& run, Oid array);
// `op` is one of = <> < <= > >=.
Value compare(std::string_view op, const Value& left, const Value& right);
std::string quote_name(std::string_view name);

// functions.cc: a function or an operator, but no aggregate.
Term bind_function(Evaluation& run, const std::string& name, Terms args);

}  // namespace highwater::sql::pg
