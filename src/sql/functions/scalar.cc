#include "sql/functions/scalar.h"

#include <algorithm>

#include "sql/functions/posix_regex.h"
#include "sql/types/scales.h"

namespace highwater::sql {
namespace {

// ksqlDB's PARSE_DATE alone follows SimpleDateFormat. A pattern that is clearly written for DateTimeFormatter keeps
// that meaning: the older class reads `uuuu` as a weekday and has no optional sections.
Result<datetime::DatePattern> compile_pattern(std::string_view text, const Type& result) {
  if (result.is(TypeKind::date) && !text.contains("uu") && !text.contains('[')) {
    if (auto pattern = datetime::DatePattern::compile(text, datetime::Dialect::simple_date)) return pattern;
  }
  return datetime::DatePattern::compile(text);
}

Result<CompiledArgument> compile_argument(const SignatureMatch& match, std::size_t index, std::string_view text,
                                          bool is_constant) {
  const auto compile = is_constant ? Regex::compile_with_jit : Regex::compile;
  if (match.parameters[index] == "REGEX") return compile(text);
  if (match.parameters[index] == "POSIX_REGEX") return compile(posix_to_java_regex(text));
  if (match.parameters[index] == "PATTERN") return compile_pattern(text, match.result);
  return datetime::TimeZone::find(text);
}

// A number with too many digits could not be written, which would stop the query at that record for good.
Value fit_decimal(const Call& call, const Value& result) {
  const Type& type = call.match.result;
  if (std::optional<Value> number = decimal_value(result.as_decimal(), type, serde::Rounding::half_up))
    return std::move(*number);
  return call.fail("The result does not fit " + type.text() + ". CAST the argument to a wider type");
}

}  // namespace

SqlResult<void> keep_argument_types(SignatureMatch& match, std::span<const Argument> arguments) {
  for (std::size_t i = 0; i < arguments.size(); ++i)
    if (arguments[i].type.kind() == match.types[i].kind()) match.types[i] = arguments[i].type;
  return {};
}

Value Call::fail(std::string_view cause) const {
  error = cause;
  return {};
}

Value Call::too_large() const { return fail("The result exceeds " + std::to_string(max_result_bytes >> 20) + " MiB"); }

PreparedScalar::PreparedScalar(const ScalarFunction& function, SignatureMatch match,
                               std::span<const Argument> arguments)
    : function_(&function), match_(std::move(match)) {
  for (std::size_t i = 0; i < arguments.size(); ++i) {
    const std::string_view parameter = match_.parameters[i];
    if (!parameter.ends_with("REGEX") && parameter != "PATTERN" && parameter != "ZONE") continue;
    compiled_.resize(arguments.size());
    if (const Value* constant = arguments[i].constant)
      compiled_[i] = compile_argument(match_, i, constant->as_string(), true).value_or(CompiledArgument());
    if (compiled_[i].index() == 0) compiled_per_row_.push_back(i);
  }
}

Value PreparedScalar::invoke(std::span<const Value> args, std::string& error) const {
  if (function_->evaluation == Evaluation::strict && std::ranges::any_of(args, &Value::is_null)) return {};
  std::string cause;
  const Call call{args, match_, compiled_, cause};
  Value result = compiled_per_row_.empty() ? function_->body(call) : compile_and_invoke(call);
  if (match_.result.is(TypeKind::decimal) && !result.is_null()) result = fit_decimal(call, result);
  if (match_.result.kind() >= TypeKind::string && result.memory_bytes() > max_result_bytes) result = call.too_large();
  if (!cause.empty()) error = std::string(function_name(function_->signature)) + ": " + cause;
  return result;
}

Value PreparedScalar::compile_and_invoke(Call call) const {
  std::vector<CompiledArgument> compiled = compiled_;
  for (const std::size_t i : compiled_per_row_) {
    auto argument = compile_argument(match_, i, call.text(i), false);
    if (!argument) return call.fail(argument.error().text);
    compiled[i] = std::move(*argument);
  }
  call.compiled = compiled;
  return function_->body(call);
}

}  // namespace highwater::sql
