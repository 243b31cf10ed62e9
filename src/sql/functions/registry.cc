#include "sql/functions/registry.h"

#include "common/foundation/base/nearest_word.h"
#include "sql/functions/interval_functions.h"
#include "sql/functions/system_functions.h"

namespace highwater::sql {
namespace {

std::map<std::string_view, FunctionEntry> collect_functions() {
  std::map<std::string_view, FunctionEntry> entries;
  const auto add = [&](std::string_view category, const Overload& overload) {
    FunctionEntry& entry = entries[function_name(overload.signature)];
    entry.category = category;
    entry.overloads.push_back(overload);
  };
  const auto add_scalars = [&](std::string_view category, ScalarFunctions functions) {
    for (const ScalarFunction& function : functions) add(category, {function.signature, &function});
  };
  add_scalars("MATHEMATICAL", numeric_functions());
  add_scalars("STRING", string_functions());
  add_scalars("REGULAR EXPRESSION", regex_functions());
  add_scalars("CONVERSIONS", bytes_functions());
  add_scalars("JSON", json_functions());
  add_scalars("URL", url_functions());
  add_scalars("DATE / TIME", time_functions());
  add_scalars("ARRAY", array_functions());
  add_scalars("MAP", map_functions());
  add_scalars("CONDITIONAL", conditional_functions());
  add_scalars("TABLE", table_functions());
  add_scalars("DATE / TIME", standard_time_functions());
  add_scalars("JSON", standard_json_functions());
  add_scalars("REGULAR EXPRESSION", standard_regex_functions());
  add_scalars("STRING", standard_string_functions());
  for (const auto definitions : {numeric_aggregates(), collecting_aggregates(), distinct_count_aggregates()}) {
    for (const AggregateDefinition& definition : definitions)
      add("AGGREGATE", {definition.signature, nullptr, &definition});
  }
  for (const std::string_view signature : {
           "FILTER(ARRAY<T>, T => BOOLEAN) ARRAY<T>",
           "FILTER(MAP<K,T>, K,T => BOOLEAN) MAP<K,T>",
           "REDUCE(ARRAY<T>, S, S,T => S) S",
           "REDUCE(MAP<K,T>, S, S,K,T => S) S",
           "TRANSFORM(ARRAY<T>, T => U) ARRAY<U>",
           "TRANSFORM(MAP<K,T>, K,T => L, K,T => U) MAP<L,U>",
       }) {
    add("LAMBDA", {signature});
  }
  for (auto& [name, entry] : entries) entry.is_reserved = true;
  add_scalars("STRING", postgres_string_functions());
  add_scalars("ARRAY", postgres_array_functions());
  add_scalars("MATHEMATICAL", postgres_numeric_functions());
  add_scalars("DATE / TIME", postgres_time_functions());
  add_scalars("CONVERSIONS", to_char_functions());
  for (const auto definitions : {variance_aggregates(), sorting_aggregates()})
    for (const AggregateDefinition& definition : definitions)
      add("AGGREGATE", {definition.signature, nullptr, &definition});
  return entries;
}

const std::map<std::string_view, FunctionEntry>& postgres_overrides() {
  static const auto entries = [] {
    std::map<std::string_view, FunctionEntry> all;
    for (const ScalarFunctions functions :
         {numeric_overrides(), text_overrides(), bytes_overrides(), regex_overrides(), match_overrides(),
          time_overrides(), to_char_overrides(), conditional_overrides(), array_overrides(), from_char_overrides(),
          interval_overrides(), json_overrides(), jsonb_overrides()})
      for (const ScalarFunction& function : functions)
        all[function_name(function.signature)].overloads.push_back({function.signature, &function});
    return all;
  }();
  return entries;
}

SqlResult<ResolvedFunction> refined_call(const Expr& call, const Overload& overload, SignatureMatch match,
                                         std::span<const Argument> arguments) {
  if (overload.scalar != nullptr && overload.scalar->refine != nullptr) {
    if (auto refined = overload.scalar->refine(match, arguments); !refined)
      return invalid(refined.error().text, call.position);
  }
  return ResolvedFunction{overload, std::move(match)};
}

std::unexpected<Error> wrong_arguments(const Expr& call, const FunctionEntry& entry,
                                       std::span<const Argument> arguments) {
  std::string given;
  for (const Argument& argument : arguments)
    given += (given.empty() ? "" : ", ") + (argument.is_unit ? "UNIT" : argument.type.text());
  return invalid(call.text + " does not accept (" + given + "). " + usage_of(entry), call.position);
}

// PostgreSQL takes NULL for a double precision.
bool takes_null_for_decimal(const SignatureMatch& match) {
  for (std::size_t i = 0; i < match.types.size(); ++i)
    if (match.parameters[i] == "DECIMAL" && !match.types[i].is(TypeKind::decimal)) return true;
  return false;
}

}  // namespace

const std::map<std::string_view, FunctionEntry>& all_functions() {
  static const auto entries = collect_functions();
  return entries;
}

SqlResult<const FunctionEntry*> find_function(std::string_view name, Position position) {
  if (const auto found = all_functions().find(name); found != all_functions().end()) return &found->second;
  constexpr std::pair<std::string_view, const char*> alternatives[] = {
      {"ANY", " To search an array, write ARRAY_CONTAINS(array, value)."},
      {"ROW", " There are no composite types. Write (a, b) to compare rows, or use JSON_BUILD_OBJECT."},
      {"AGE", " It needs a materialized view or PostgreSQL's protocol. Elsewhere, subtract the times."},
      {"MAKE_INTERVAL",
       " It needs a materialized view or PostgreSQL's protocol. Elsewhere, write n * INTERVAL '1' DAY."},
      {"TIMEZONE", " AT TIME ZONE needs a materialized view or PostgreSQL's protocol. Elsewhere, use CONVERT_TZ."},
      {"TIMESTAMPTZ", " Write CAST('...' AS TIMESTAMPTZ)."},
      {"SERIES_ARRAY", " GENERATE_SERIES in FROM needs a materialized view or PostgreSQL's protocol."},
      {"NTILE", " Compute it from ROW_NUMBER() and COUNT(*) with OVER."}};
  for (const auto& [missing, advice] : alternatives)
    if (name == missing)
      return invalid(ErrorCause::unknown_function, "Unknown function " + std::string(name) + "." + advice, position);
  if (name.contains("JSON") && has_postgres_override(name))
    return invalid(ErrorCause::unknown_function,
                   "The operators and functions of jsonb need a newly created materialized view or PostgreSQL's "
                   "protocol. Elsewhere, use EXTRACTJSONFIELD.",
                   position);
  NearestWord nearest(name);
  for (const auto& [known, entry] : all_functions()) nearest.offer(known);
  return invalid(ErrorCause::unknown_function,
                 "Unknown function " + std::string(name) + "." + did_you_mean(nearest.found()), position);
}

std::string usage_of(const FunctionEntry& entry) {
  std::string usage;
  for (const Overload& overload : entry.overloads) {
    usage.append(usage.empty() ? "Use " : " or ")
        .append(overload.signature.substr(0, overload.signature.find(')') + 1));
  }
  return usage + ".";
}

SqlResult<ResolvedFunction> resolve_function(const Expr& call, std::span<const Argument> arguments) {
  HW_ASSIGN(const FunctionEntry* entry, find_function(call.text, call.position));
  for (const Overload& overload : entry->overloads)
    if (auto match = match_signature(overload.signature, arguments))
      return refined_call(call, overload, std::move(*match), arguments);
  return wrong_arguments(call, *entry, arguments);
}

SqlResult<ResolvedFunction> resolve_postgres_function(const Expr& call, std::span<const Argument> arguments) {
  const bool is_extract = !call.names.empty() && call.names[0] == "EXTRACT";
  const auto found = postgres_overrides().find(is_extract ? call.names[0] : call.text);
  if (found == postgres_overrides().end()) return resolve_function(call, arguments);
  for (const Overload& overload : found->second.overloads)
    if (auto match = match_signature(overload.signature, arguments); match && !takes_null_for_decimal(*match))
      return refined_call(call, overload, std::move(*match), arguments);
  if (all_functions().contains(call.text)) return resolve_function(call, arguments);
  return wrong_arguments(call, found->second, arguments);
}

SqlResult<ResolvedFunction> resolve_system_function(const Expr& call, std::span<const Argument> arguments,
                                                    const SystemFunctions& system) {
  FunctionEntry entry;
  for (const ScalarFunction& function : system.find(call.text)) {
    const Overload& overload = entry.overloads.emplace_back(function.signature, &function);
    std::optional<SignatureMatch> match = match_signature(overload.signature, arguments);
    if (!match) continue;
    match->system = &system;
    return refined_call(call, overload, std::move(*match), arguments);
  }
  return wrong_arguments(call, entry, arguments);
}

bool has_postgres_override(std::string_view name) { return postgres_overrides().contains(name); }

}  // namespace highwater::sql
