// How a scalar or table function is defined and called. A table function returns its rows as an array.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "common/foundation/regex/regex.h"
#include "serde/datetime/date_pattern.h"
#include "sql/functions/signature.h"
#include "sql/types/conversion.h"

namespace highwater::sql {

// Of one function's result. An element of an array takes 16 bytes or more.
inline constexpr std::size_t max_result_bytes = std::size_t{32} << 20;
inline constexpr std::size_t max_result_elements = max_result_bytes / sizeof(Value);

using CompiledArgument = std::variant<std::monostate, Regex, datetime::DatePattern, datetime::TimeZone>;

// The arguments have the types of `match`.
struct Call {
  std::span<const Value> args;
  const SignatureMatch& match;
  std::span<const CompiledArgument> compiled;
  std::string& error;

  const Value& operator[](std::size_t i) const { return args[i]; }
  bool has(std::size_t i) const { return i < args.size(); }
  std::string_view text(std::size_t i) const { return args[i].as_string(); }
  std::int64_t integer(std::size_t i) const { return args[i].as_int(); }
  std::int64_t integer_or(std::size_t i, std::int64_t fallback) const { return has(i) ? integer(i) : fallback; }
  double number(std::size_t i) const { return args[i].as_double(); }

  // These return NULL.
  Value fail(std::string_view cause) const;
  Value too_large() const;
};

enum class Evaluation : std::uint8_t {
  strict,       // not called if an argument is NULL: the result is NULL
  takes_nulls,  //
  varying,      // the result differs from call to call
};

struct ScalarFunction {
  std::string_view signature;
  Value (*body)(const Call&) = nullptr;
  Evaluation evaluation = Evaluation::strict;
  // For rules that the signature cannot express.
  SqlResult<void> (*refine)(SignatureMatch&, std::span<const Argument>) = nullptr;
};

// A function, prepared for the arguments of one call site. Thread-safe.
class PreparedScalar {
 public:
  PreparedScalar(const ScalarFunction& function, SignatureMatch match, std::span<const Argument> arguments);

  const SignatureMatch& match() const { return match_; }
  bool is_deterministic() const { return function_->evaluation != Evaluation::varying; }
  // A failure returns NULL and sets `error`.
  Value invoke(std::span<const Value> args, std::string& error) const;

 private:
  Value compile_and_invoke(Call call) const;

  const ScalarFunction* function_;
  SignatureMatch match_;
  std::vector<CompiledArgument> compiled_;
  std::vector<std::size_t> compiled_per_row_;
};

// Of several signatures with one name, the first that matches is used.
using ScalarFunctions = std::span<const ScalarFunction>;
ScalarFunctions numeric_functions();
ScalarFunctions string_functions();
ScalarFunctions regex_functions();
ScalarFunctions bytes_functions();
ScalarFunctions json_functions();
ScalarFunctions url_functions();
ScalarFunctions time_functions();
ScalarFunctions array_functions();
ScalarFunctions map_functions();
ScalarFunctions conditional_functions();
ScalarFunctions table_functions();
ScalarFunctions standard_time_functions();
ScalarFunctions standard_json_functions();
ScalarFunctions standard_regex_functions();
ScalarFunctions standard_string_functions();
ScalarFunctions postgres_string_functions();
ScalarFunctions postgres_array_functions();
ScalarFunctions postgres_numeric_functions();
ScalarFunctions postgres_time_functions();
ScalarFunctions to_char_functions();

// Under PostgreSQL's rules, these come before the others of their name.
ScalarFunctions numeric_overrides();
ScalarFunctions text_overrides();
ScalarFunctions bytes_overrides();
ScalarFunctions regex_overrides();
ScalarFunctions match_overrides();
ScalarFunctions time_overrides();
ScalarFunctions to_char_overrides();
ScalarFunctions conditional_overrides();
ScalarFunctions array_overrides();
ScalarFunctions from_char_overrides();
ScalarFunctions json_overrides();
ScalarFunctions jsonb_overrides();

// A `refine` for a body that needs the database types of its arguments.
SqlResult<void> keep_argument_types(SignatureMatch& match, std::span<const Argument> arguments);

}  // namespace highwater::sql
