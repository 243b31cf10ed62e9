#include "sql/types/type.h"

#include <fmt/core.h>

#include <algorithm>
#include <array>
#include <map>

#include "common/foundation/base/nearest_word.h"
#include "sql/types/collation.h"
#include "sql/types/database_type.h"
#include "sql/types/interval_value.h"

namespace highwater::sql {
namespace {

constexpr auto kind_names =
    std::to_array<std::string_view>({"NULL", "BOOLEAN", "INTEGER", "BIGINT", "DECIMAL", "DOUBLE", "STRING", "BYTES",
                                     "TIME", "DATE", "TIMESTAMP", "ARRAY", "MAP", "STRUCT"});

SqlResult<Type> resolve_simple_type(const TypeName& name, const CustomTypes& custom) {
  if (name.name == "INT") return Type(TypeKind::integer);
  if (name.name == "VARCHAR") return Type(TypeKind::string);
  if (name.parameters.size() == 1 && name.parameters[0] > 3 && (name.name == "TIME" || name.name == "TIMESTAMP"))
    return Type::in_microseconds(name.name == "TIME" ? TypeKind::time : TypeKind::timestamp);
  NearestWord nearest(name.name);
  nearest.offer("VARCHAR");
  for (std::size_t i = 1; i < static_cast<std::size_t>(TypeKind::array); ++i) {
    if (name.name == kind_names[i]) return Type(static_cast<TypeKind>(i));
    nearest.offer(kind_names[i]);
  }
  if (auto type = custom ? custom(name.name) : std::nullopt) return std::move(*type);
  std::string hint = did_you_mean(nearest.found());
  // The names of other databases and of Avro.
  if (name.name == "TEXT" || name.name == "CHAR") hint = did_you_mean("STRING");
  if (name.name.starts_with("FLOAT") || name.name == "REAL") hint = did_you_mean("DOUBLE");
  if (name.name == "LONG" || name.name == "INT8") hint = did_you_mean("BIGINT");
  if (name.name == "SMALLINT" || name.name == "INT2" || name.name == "INT4") hint = did_you_mean("INTEGER");
  if (name.name == "BOOL") hint = did_you_mean("BOOLEAN");
  if (name.name == "NUMERIC")
    return invalid("Give NUMERIC or DECIMAL a precision and a scale, as in DECIMAL(9, 2).", name.position);
  return invalid("Unknown type " + name.name + "." + hint, name.position);
}

std::optional<Type> common_struct(const Type& left, const Type& right) {
  std::vector<Type::Field> fields(left.fields().begin(), left.fields().end());
  for (const Type::Field& field : right.fields()) {
    if (const auto index = left.field_index(field.name)) {
      const auto type = common_type(fields[*index].type, field.type);
      if (!type) return std::nullopt;
      fields[*index].type = *type;
    } else {
      fields.push_back(field);
    }
  }
  return Type::structure(std::move(fields));
}

// For scalars with one form.
std::optional<DatabaseType> common_database_type(const Type& left, const Type& right) {
  const DatabaseType &first = left.database_type(), &second = right.database_type();
  if (first == second) return first;
  // Labels are only ever added.
  if (is_enum(left) && is_enum(right) && (first.name == second.name || first.name.empty() || second.name.empty()))
    return first.labels.size() < second.labels.size() ? second : first;
  if (is_address(left) && is_address(right)) return DatabaseType{DatabaseType::Kind::inet};
  const auto is_typed = [](const Type& it) { return it.is_own_type() && !is_citext(it) && !is_opaque(it); };
  const bool are_related = left == right || (is_json_text(left) && is_json_text(right));
  return is_typed(left) && is_typed(right) && !are_related ? std::nullopt : std::optional(DatabaseType());
}

// Beside an interval, an exact number counts milliseconds.
std::optional<Type> common_interval(const Type& interval, const Type& other) {
  const bool is_length = other.is_numeric() && !other.is(TypeKind::float64) && other.scale() <= 3;
  return is_length || other.has_form_of(interval) ? std::optional(interval) : std::nullopt;
}

}  // namespace

struct Type::Children {
  std::vector<Field> fields;
  std::map<std::string_view, std::size_t> index;
  std::size_t nodes = 1;
  std::size_t depth = 1;
};

Type::Type(TypeKind kind, std::vector<Field> fields) : kind_(kind) {
  auto children = std::make_shared<Children>();
  children->fields = std::move(fields);
  std::size_t position = 0;
  for (const Field& field : children->fields) {
    children->index.emplace(field.name, position++);
    const Children* below = field.type.children_.get();
    children->nodes += below != nullptr ? below->nodes : 1;
    if (below != nullptr) children->depth = std::max(children->depth, below->depth + 1);
  }
  children_ = std::move(children);
}

Type Type::decimal(int precision, int scale) {
  Type type(TypeKind::decimal);
  type.precision_ = precision;
  type.scale_ = scale;
  return type;
}

Type Type::in_microseconds(TypeKind kind) {
  Type type(kind);
  type.precision_ = 6;
  return type;
}

Type Type::array(const Type& element) { return {TypeKind::array, {{"", element}}}; }
Type Type::map(const Type& key, const Type& value) { return {TypeKind::map, {{"", key}, {"", value}}}; }
Type Type::structure(std::vector<Field> fields) { return {TypeKind::structure, std::move(fields)}; }

Type Type::with_database_type(const DatabaseType& type) const {
  const bool is_of_elements = is(TypeKind::array) && type.is_computable() && type.kind != DatabaseType::Kind::vector;
  Type copy = is_of_elements ? array(element().with_database_type(type)) : *this;
  copy.database_type_ = type;
  copy.collation_ = collation_;
  return copy;
}

Type Type::with_collation(const Collation& collation) const {
  Type copy = is(TypeKind::array) ? array(element().with_collation(collation)) : *this;
  copy.database_type_ = database_type_;
  copy.collation_ = collation;
  return copy;
}

bool Type::contains(TypeKind kind) const {
  return is(kind) || std::ranges::any_of(fields(), [&](const Field& field) { return field.type.contains(kind); });
}

SqlResult<void> Type::check_limits(Position position) const {
  if (precision_ > max_decimal_precision) {
    return invalid(fmt::format("A DECIMAL may have at most {} digits.", max_decimal_precision), position);
  }
  if (!children_) return {};
  if (children_->nodes > max_type_nodes || children_->depth > max_type_depth) {
    return invalid(fmt::format("A type may have at most {} fields and {} levels.", max_type_nodes, max_type_depth),
                   position);
  }
  if (is(TypeKind::structure) && children_->index.size() != fields().size()) {
    return invalid("The fields of " + text() + " need distinct names.", position);
  }
  return {};
}

int Type::precision() const {
  if (is(TypeKind::integer)) return 10;
  return is(TypeKind::bigint) ? 19 : precision_;
}

const Type& Type::element() const { return children_->fields.back().type; }
const Type& Type::key() const { return children_->fields.front().type; }
std::span<const Type::Field> Type::fields() const { return children_ ? children_->fields : std::span<const Field>(); }

std::optional<std::size_t> Type::field_index(std::string_view name) const {
  if (!is(TypeKind::structure)) return std::nullopt;
  const auto found = children_->index.find(name);
  return found == children_->index.end() ? std::nullopt : std::optional(found->second);
}

std::string Type::text() const {
  if (is(TypeKind::decimal)) return fmt::format("DECIMAL({}, {})", precision_, scale_);
  std::string out(kind_name(kind_));
  if (!is_nested()) return has_microseconds() ? out + "(6)" : out;
  out += '<';
  for (const Field& field : fields()) {
    if (&field != fields().data()) out += ", ";
    if (is(TypeKind::structure)) {
      out += '`';
      for (const char c : field.name) out.append(c == '`' ? 2 : 1, c);
      out += "` ";
    }
    out += field.type.text();
  }
  return out + '>';
}

bool Type::is_own_type() const {
  return is_calendar_interval(*this) || (is(TypeKind::string) && database_type_.kind >= DatabaseType::Kind::json);
}

bool Type::operator==(const Type& other) const {
  return kind_ == other.kind_ && precision_ == other.precision_ && scale_ == other.scale_ &&
         (database_type_.kind == other.database_type_.kind || (!is_own_type() && !other.is_own_type())) &&
         (children_ == other.children_ || std::ranges::equal(fields(), other.fields()));
}

bool Type::has_form_of(const Type& other) const {
  const auto is_alike = [](const Field& a, const Field& b) { return a.name == b.name && a.type.has_form_of(b.type); };
  return kind_ == other.kind_ && precision_ == other.precision_ && scale_ == other.scale_ &&
         (children_ == other.children_ || std::ranges::equal(fields(), other.fields(), is_alike));
}

std::string_view kind_name(TypeKind kind) { return kind_names[static_cast<std::size_t>(kind)]; }

SqlResult<Type> resolve_type(const TypeName& name, const CustomTypes& custom) {
  if (name.name == "DECIMAL") {
    const std::int64_t precision = name.parameters[0];
    const std::int64_t scale = name.parameters[1];
    if (precision < 1 || precision > max_decimal_precision || scale < 0 || scale > precision) {
      return invalid(fmt::format("A DECIMAL needs a precision from 1 to {} and a scale from 0 to its precision.",
                                 max_decimal_precision),
                     name.position);
    }
    return Type::decimal(static_cast<int>(precision), static_cast<int>(scale));
  }
  if (name.arguments.empty() && name.name != "STRUCT") return resolve_simple_type(name, custom);
  std::vector<Type::Field> fields(name.arguments.size());
  for (std::size_t i = 0; i < fields.size(); ++i) {
    HW_ASSIGN(fields[i].type, resolve_type(name.arguments[i], custom));
    if (name.name == "STRUCT") fields[i].name = name.field_names[i];
  }
  Type type;
  if (name.name == "STRUCT") {
    type = Type::structure(std::move(fields));
  } else {
    type = name.name == "MAP" ? Type::map(fields[0].type, fields[1].type) : Type::array(fields[0].type);
  }
  HW_TRY(type.check_limits(name.position));
  return type;
}

std::optional<Type> common_type(const Type& left, const Type& right) {
  if (left.is(TypeKind::null)) return right;
  if (right.is(TypeKind::null)) return left;
  if (is_calendar_interval(left)) return common_interval(left, right);
  if (is_calendar_interval(right)) return common_interval(right, left);
  if (left.is_nested() ? left == right && !is_captured_type(left) && !is_captured_type(right)
                       : left.has_form_of(right)) {
    const std::optional<DatabaseType> common = common_database_type(left, right);
    if (!common) return std::nullopt;
    const Type type = *common == left.database_type() ? left : left.with_database_type(*common);
    return left.collation() == right.collation() ? type
                                                 : type.with_collation(prevailing(left.collation(), right.collation()));
  }
  if (left.is_numeric() && right.is_numeric()) {
    const TypeKind wider = std::max(left.kind(), right.kind());
    if (wider != TypeKind::decimal) return Type(wider);
    const int scale = std::max(left.scale(), right.scale());
    return Type::decimal(std::max(left.precision() - left.scale(), right.precision() - right.scale()) + scale, scale);
  }
  if (left.kind() != right.kind()) return std::nullopt;
  if (left.is_temporal())
    return Type::in_microseconds(left.kind())
        .with_database_type(left.database_type() == right.database_type() ? left.database_type() : DatabaseType());
  if (left.is(TypeKind::structure)) return common_struct(left, right);
  const auto element = common_type(left.element(), right.element());
  if (!element) return std::nullopt;
  if (left.is(TypeKind::array)) return Type::array(*element);
  const auto key = common_type(left.key(), right.key());
  return key ? std::optional(Type::map(*key, *element)) : std::nullopt;
}

}  // namespace highwater::sql
