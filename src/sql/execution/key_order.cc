#include "sql/execution/key_order.h"

#include <fmt/core.h>

#include "sql/execution/keyed_state.h"
#include "sql/plan/rules.h"
#include "sql/types/collation.h"
#include "sql/types/database_type.h"

namespace highwater::sql {
namespace {

// Raise it whenever the bytes of a value change. Otherwise lookups would miss the saved rows.
constexpr std::string_view key_order_version = "1";
// A host can change the weights of a locale without a new version of its library.
constexpr std::string_view collation_sample = "aAzZ 09_-.'éÅßçñøłşchll ΩωЯяאعकก한あア中文😀";

void append_unsigned_bytes(std::string& out, std::string_view bytes) {
  for (std::size_t zero = 0; (zero = bytes.find('\0')) != std::string_view::npos; bytes.remove_prefix(zero + 1))
    out.append(bytes.substr(0, zero + 1)) += '\1';
  out.append(bytes).append(2, '\0');
}

// Within a container, NULL comes first, and text and BYTES are compared as unsigned bytes.
void append_item(std::string& out, const Value& item) {
  const serde::Type type = item.type();
  if (serde::is_container(type)) {
    out += '\1';
    for (const Value& inner : item.items()) append_item(out += '\1', inner);
    out += '\0';
  } else if (type == serde::Type::string || type == serde::Type::bytes) {
    append_unsigned_bytes(out += '\1', item.as_string());
  } else {
    append_ordered(out, item, {.nulls_first = true});
  }
}

// All that a sort key may depend on.
void append_type_facts(std::string& out, const Type& type, const ExpressionRules& rules) {
  const std::string collation = effective_collation(type, rules);
  out += fmt::format("; {} {} {}", type.text(), database_type_name(type.database_type()), collation);
  if (is_citext(type)) out += rules.collation + collation_library_versions();  // for its lower case
  for (const Type::Field& field : type.fields()) append_type_facts(out, field.type, rules);
  if (collation.empty() || collation == byte_collation) return;
  out += collation_library_versions();
  const Result<Collator> collator = Collator::open(collation);
  if (collator) append_digest(out, collator->keyed(Value::string(collation_sample)).as_string());
}

SqlResult<BoundExpr> bind_sort_key(const Type& type, const ExpressionRules& rules) {
  const auto find = [&](const Expr& expr) {
    return expr.kind == ExprKind::column ? std::optional(Slot{0, type}) : std::nullopt;
  };
  const Scope scope{.find = find, .rules = rules};
  HW_ASSIGN(const ExprPtr key, sort_expression(make_column("", "KEY"), scope));
  return bind_expression(*key, scope);
}

}  // namespace

std::string effective_collation(const Type& type, const ExpressionRules& rules) {
  if (is_json_text(type)) return rules.collation;
  if (!type.contains(TypeKind::string) || (type.is(TypeKind::string) && !is_text(type))) return {};
  const std::string name = prevailing(type.collation(), {rules.collation}).name;
  return name == usual_collation ? byte_collation : name;
}

KeyOrder::KeyOrder(const Source& table) : name_(key_order_version) {
  ExpressionRules rules = postgres_expression_rules();
  if (std::string name = default_collation(table.columns); !name.empty()) rules.collation = std::move(name);
  for (const Column& key : table.columns_of(RecordPart::key)) {
    KeyColumn& column = columns_.emplace_back();
    const SqlResult<BoundExpr> sort_key = bind_sort_key(key.type, rules);
    if (!sort_key || key.type.contains(TypeKind::map)) {
      name_ += "; unordered";
      continue;
    }
    if (!sort_key->column()) column.sort_key = *sort_key;
    column.collation = effective_collation(key.type, rules);
    column.is_byte_text =
        is_text(key.type) && !is_citext(key.type) && !is_mysql_enum(key.type) && column.collation == byte_collation;
    append_type_facts(name_, key.type, rules);
  }
}

bool KeyOrder::append_column(std::size_t column, const Value& value, std::string& out) const {
  if (columns_[column].is_byte_text && !value.is_null()) {
    append_unsigned_bytes(out += '\0', value.as_string());
    return true;
  }
  const BoundExpr& sort_key = columns_[column].sort_key;
  std::string error;
  const Value sorted = sort_key ? sort_key.evaluate({&value, 1}, error) : value;
  if (serde::is_container(sorted.type())) {
    append_item(out += '\0', sorted);
  } else {
    append_ordered(out, sorted, {});
  }
  return error.empty();
}

void KeyOrder::append(const Row* key, std::string& out) const {
  const std::size_t start = out.size();
  bool has_place = key != nullptr && key->size() == columns_.size();
  for (std::size_t i = 0; has_place && i < columns_.size(); ++i) has_place = append_column(i, (*key)[i], out);
  if (!has_place) out.replace(start, std::string::npos, unplaced_keys);
  out += '\0';  // the store appends bytes that may begin with after_all_columns
}

}  // namespace highwater::sql
