#include "sql/pgwire/catalog/tables.h"

#include <fmt/core.h>

#include <algorithm>
#include <type_traits>

#include "common/foundation/base/text.h"
#include "sql/pgwire/settings.h"
#include "sql/pgwire/values.h"

namespace highwater::sql::pg {
namespace {

using Entry = Snapshot::Entry;

// Passes on one row after the other. Each gives the columns that are marked with `?`. Those with `@` have the schema
// of the source, and the others their defaults.
struct Filler {
  const Snapshot& snapshot;
  const std::function<bool(std::span<const Value>)>& visit;
  std::vector<Value> row = {};
  std::vector<std::pair<std::size_t, TypeKind>> marked = {};
  std::vector<std::pair<std::size_t, Oid>> of_schema = {};
  bool continues = true;
  Value database = Value::string(snapshot.setting("database"));

  template <class T>
  static Value cell(const T& value, TypeKind kind) {
    if constexpr (std::is_same_v<T, Value>) {
      return value;
    } else if constexpr (std::is_same_v<T, bool>) {
      return Value::boolean(value);
    } else if constexpr (std::is_integral_v<T>) {
      return Value::integer(kind == TypeKind::integer ? serde::Type::int32 : serde::Type::int64,
                            static_cast<std::int64_t>(value));
    } else {
      return Value::string(value);
    }
  }

  void add(const auto&... values) {
    auto next = marked.begin();
    ((row[next->first] = cell(values, next->second), ++next), ...);
    continues = continues && visit(row);
  }

  void enter(const Entry& entry) {
    for (const auto& [column, type] : of_schema)
      row[column] = type == oids::oid ? Value::int64(entry.schema_oid) : Value::string(entry.schema);
  }

  // The sources that information_schema has.
  bool is_listed(const Entry& entry) const {
    return !entry.source->is_view || entry.view || snapshot.has_views_in_information_schema;
  }
  const std::string& owner_of(const Entry& entry) const { return snapshot.roles().at(entry.owner); }
};

template <void (*fill)(Filler&, const Entry&)>
void for_each_source(Filler& out) {
  for (const auto& [oid, entry] : out.snapshot.relations()) {
    out.enter(entry);
    if (out.continues) fill(out, entry);
  }
}

template <void (*fill)(Filler&, const Entry&)>
void for_each_key(Filler& out) {
  for (const auto& [oid, entry] : out.snapshot.relations()) {
    out.enter(entry);
    if (out.continues && entry.key_width() > 0) fill(out, entry);
  }
}

std::int64_t length_of(Oid type) { return find_scalar(type) != nullptr ? find_scalar(type)->size : -1; }

std::string name_of_type(Oid type) {
  if (const PgType* element = find_element(type)) return fmt::format("_{}", element->name);
  return std::string(find_scalar(type)->name);
}

std::string_view storage_of(Oid type) { return length_of(type) > 0 ? "p" : type == oids::numeric ? "m" : "x"; }

bool is_passed_by_value(Oid type) { return length_of(type) > 0 && length_of(type) <= 8; }

Oid scalar_of(Oid type) { return find_element(type) != nullptr ? find_element(type)->oid : type; }

std::string_view alignment_of(Oid type) {
  if (length_of(scalar_of(type)) == 8 || scalar_of(type) == oids::interval) return "d";
  if (length_of(type) == 1 || type == oids::name || type == oids::uuid) return "c";
  return length_of(type) == 2 ? "s" : "i";
}

constexpr Oid default_collation = 100, c_collation = 950;
Oid collation_of(Oid type) {
  if (scalar_of(type) == oids::name) return c_collation;
  return find_scalar(scalar_of(type))->category == 'S' ? default_collation : 0;
}

struct OperatorClass {
  Oid oid;
  std::string_view name;
  Oid type;
};
// Of B-trees. The last is for any other type.
constexpr OperatorClass operator_classes[] = {{1978, "int4_ops", oids::int4},
                                              {3122, "date_ops", oids::date},
                                              {3123, "float8_ops", oids::float8},
                                              {3124, "int8_ops", oids::int8},
                                              {3125, "numeric_ops", oids::numeric},
                                              {3126, "text_ops", oids::text},
                                              {3127, "timestamptz_ops", oids::timestamptz},
                                              {3128, "timestamp_ops", oids::timestamp},
                                              {10'003, "bool_ops", oids::boolean},
                                              {10'006, "bytea_ops", oids::bytea},
                                              {10'012, "float4_ops", oids::float4},
                                              {10'022, "interval_ops", oids::interval},
                                              {10'038, "time_ops", oids::time},
                                              {10'000, "array_ops", oids::unspecified}};

Oid operator_class_of(Oid type) {
  return std::ranges::find(operator_classes, std::prev(std::end(operator_classes)), type, &OperatorClass::type)->oid;
}

// The key of a view may be NULL, because that is a group.
bool is_required(const Entry& entry, std::size_t number) {
  return number <= entry.key_width() && !entry.source->is_view;
}

Value numbers(std::size_t count, serde::Type type, std::int64_t first, std::int64_t step) {
  std::vector<Value> items;
  for (; items.size() < count; first += step) items.push_back(Value::integer(type, first));
  return Value::array(std::move(items));
}

void fill_class(Filler& out, const Entry& entry) {
  const char* kind = entry.view ? "v" : entry.source->is_view ? "m" : "r";
  out.add(entry.oid, entry.name, entry.owner, entry.view ? 0 : 2, !entry.indexes.empty(), kind,
          entry.source->columns.size() + (entry.source->window ? 2 : 0), entry.source->is_view, entry.view ? "n" : "d");
  for (const Snapshot::IndexEntry& index : entry.indexes)
    out.add(index.oid, index.name, entry.owner, index.is_hash ? 405 : 403, false, "i", index.columns.size(), false,
            "n");
}

// As in PostgreSQL, the rule of a view is a part of it, and depends on what it reads.
void fill_dependencies(Filler& out, const Entry& entry) {
  if (!entry.source->is_view) return;
  out.add(entry.rule(), entry.oid, "i");
  for (const std::string& name : entry.inputs)
    if (const std::optional<Oid> input = out.snapshot.find_relation(name)) out.add(entry.rule(), *input, "n");
}

void fill_attributes(Filler& out, const Entry& entry) {
  const auto add = [&](Oid relation, const Column& column, std::size_t number) {
    const Oid type = oid_of(column.type);
    out.add(relation, swap_case(column.name), type, length_of(type), number, find_element(type) != nullptr ? 1 : 0,
            modifier_of(column.type), is_passed_by_value(type), alignment_of(type), storage_of(type),
            relation == entry.oid && is_required(entry, number), collation_of(type));
  };
  const Columns columns = entry.columns();
  for (std::size_t i = 0; i < columns.size(); ++i) add(entry.oid, columns[i], i + 1);
  for (const Snapshot::IndexEntry& index : entry.indexes)
    for (std::size_t i = 0; i < index.columns.size(); ++i) add(index.oid, columns[index.columns[i]], i + 1);
}

void fill_indexes(Filler& out, const Entry& entry) {
  const Columns columns = entry.indexes.empty() ? Columns() : entry.columns();
  for (const Snapshot::IndexEntry& index : entry.indexes) {
    std::vector<Value> keys, collations, classes;
    for (const std::size_t column : index.columns) {
      keys.push_back(Value::int32(static_cast<std::int32_t>(column) + 1));
      collations.push_back(Value::int64(collation_of(oid_of(columns[column].type))));
      classes.push_back(Value::int64(operator_class_of(oid_of(columns[column].type))));
    }
    out.add(index.oid, entry.oid, keys.size(), keys.size(), index.is_unique, index.is_primary, Value::array(keys),
            Value::array(collations), Value::array(classes), numbers(keys.size(), serde::Type::int32, 0, 0));
  }
}

void fill_constraint(Filler& out, const Entry& entry) {
  out.add(entry.constraint(), entry.key_name(), entry.oid, entry.index(),
          numbers(entry.key_width(), serde::Type::int32, 1, 1));
}

// Drivers tell arrays and some other types by the names of their functions. The last two need a type modifier.
constexpr std::string_view type_function_roles[] = {"in", "out", "recv", "send", "typmodin", "typmodout"};
constexpr Oid array_functions_oid = 8000, array_subscripts_oid = 6179, array_statistics_oid = 3816;
Oid first_function_of(const PgType& type) {
  return array_functions_oid + static_cast<Oid>(std::ssize(type_function_roles) * (&type - scalar_types().data() + 1));
}

bool has_modifier(const PgType& type) {
  return type.name.starts_with("time") || type.oid == oids::interval || type.oid == oids::numeric ||
         type.oid == oids::varchar || type.oid == oids::bpchar;
}

void fill_types(Filler& out) {
  constexpr Oid preferred[] = {oids::boolean,     oids::text,     oids::oid, oids::float8,
                               oids::timestamptz, oids::interval, oids::inet};
  const auto add = [&](Oid oid, const PgType& scalar) {
    const bool is_array = oid != scalar.oid;
    const Oid first = is_array ? array_functions_oid : first_function_of(scalar);
    const auto of_modifier = [&](Oid role) { return has_modifier(scalar) ? first_function_of(scalar) + role : 0; };
    out.add(oid, name_of_type(oid), length_of(oid), is_passed_by_value(oid), scalar.category == 'P' ? "p" : "b",
            std::string(1, is_array ? 'A' : scalar.category), std::ranges::count(preferred, oid) > 0,
            is_array ? array_subscripts_oid : 0, is_array ? scalar.oid : 0, is_array ? 0 : scalar.array, first,
            first + 1, first + 2, first + 3, of_modifier(4), of_modifier(5), is_array ? array_statistics_oid : 0,
            alignment_of(oid), storage_of(oid), collation_of(oid));
  };
  for (const PgType& type : scalar_types()) {
    add(type.oid, type);
    if (type.array != 0) add(type.array, type);
  }
}

void fill_functions(Filler& out) {
  for (const auto& [oid, name] : type_function_names())
    out.add(oid, name, catalog_schema, 0, 0, Value::array({}), Value(), Value());
  for (const auto& [oid, function] : out.snapshot.functions()) {
    std::vector<Value> types, names;
    for (const auto& [name, type] : function->parameters) {
      types.push_back(Value::int64(oid_of(type)));
      names.push_back(Value::string(swap_case(name)));
    }
    out.add(oid, swap_case(function->name), public_schema, types.size(), oid_of(function->result), Value::array(types),
            Value::array(names), function->statement);
  }
}

void fill_settings(Filler& out) {
  for (const auto& [name, value] : out.snapshot.settings())
    if (is_setting(name))
      out.add(setting_spelling(name), value, is_duration_setting(name) ? Value::string("ms") : Value());
}

void fill_columns(Filler& out, const Entry& entry) {
  for (std::size_t number = 0; const Column& column : out.is_listed(entry) ? entry.columns() : Columns()) {
    const Type& type = column.type;
    const Oid id = oid_of(type);
    Value precision, radix, scale, fraction;
    if (type.is_numeric() && id != oids::interval) {
      const bool is_float = type.is(TypeKind::float64);
      const std::int64_t bits = id == oids::float8 ? 53 : id == oids::float4 ? 24 : 8 * length_of(id);
      const bool is_limited = id != oids::numeric || modifier_of(type) >= 0;
      if (is_limited) precision = Value::int32(id == oids::numeric ? type.precision() : static_cast<int>(bits));
      radix = Value::int32(id == oids::numeric ? 10 : 2);
      if (is_limited && !is_float) scale = Value::int32(type.scale());
    }
    if (type.is_temporal() || id == oids::interval) fraction = Value::int32(id == oids::date ? 0 : 3);
    ++number;
    out.add(out.database, entry.name, swap_case(column.name), number, is_required(entry, number) ? "NO" : "YES",
            kind_of(id) == TypeKind::array ? "ARRAY"
            : id == oids::bpchar           ? "character"
                                           : type_text(id),
            id == oids::text ? Value::int32(1 << 30) : Value(), precision, radix, scale, fraction, out.database,
            name_of_type(id), std::to_string(number));
  }
}

template <bool has_position>
void fill_key_columns(Filler& out, const Entry& entry) {
  const Columns columns = entry.columns();
  for (std::size_t i = 0; i < entry.key_width() && out.is_listed(entry); ++i) {
    const std::string name = swap_case(columns[i].name);
    if constexpr (has_position) {
      out.add(out.database, entry.key_name(), out.database, entry.name, name, i + 1);
    } else {
      out.add(out.database, entry.name, name, out.database, entry.key_name());
    }
  }
}

}  // namespace

struct SystemTable {
  std::string_view name;
  Oid oid;  // 0 for a view
  // "name type [default or ?], ...". Without either, a boolean is false, a number 0, a "char" empty, and the rest NULL.
  std::string_view columns;
  void (*fill)(Filler&) = nullptr;
};

namespace {

constexpr std::string_view table_statistics =
    "relid oid ?, schemaname name @, relname name ?, n_live_tup int8 null, n_dead_tup int8 null";
void fill_statistics(Filler& out, const Entry& entry) {
  if (!entry.view) out.add(entry.oid, entry.name);
}

constexpr SystemTable system_tables[] = {
    {"pg_class", 1259,
     "oid oid ?, relname name ?, relnamespace oid @, reltype oid, reloftype oid, relowner oid ?, relam oid ?, "
     "relfilenode oid, reltablespace oid, relpages int4, reltuples float4 '-1', relallvisible int4, reltoastrelid "
     "oid, relhasindex bool ?, relisshared bool, relpersistence char p, relkind char ?, relnatts int2 ?, relchecks "
     "int2, relhasrules bool ?, relhastriggers bool, relhassubclass bool, relrowsecurity bool, relforcerowsecurity "
     "bool, relispopulated bool t, relreplident char ?, relispartition bool, relrewrite oid, relfrozenxid xid, "
     "relminmxid xid, relacl aclitem[], reloptions text[], relpartbound pg_node_tree, tableoid oid 1259",
     for_each_source<fill_class>},
    {"pg_attribute", 1249,
     "attrelid oid ?, attname name ?, atttypid oid ?, attstattarget int4 '-1', attlen int2 ?, attnum int2 ?, "
     "attndims int4 ?, attcacheoff int4 '-1', atttypmod int4 ?, attbyval bool ?, attalign char ?, attstorage char "
     "?, attcompression char, attnotnull bool ?, atthasdef bool, atthasmissing bool, attidentity char, "
     "attgenerated char, attisdropped bool, attislocal bool t, attinhcount int4, attcollation oid ?, attacl "
     "aclitem[], attoptions text[], attfdwoptions text[], attmissingval anyarray",
     for_each_source<fill_attributes>},
    {"pg_index", 2610,
     "indexrelid oid ?, indrelid oid ?, indnatts int2 ?, indnkeyatts int2 ?, indisunique bool ?, indnullsnotdistinct "
     "bool, indisprimary bool ?, indisexclusion bool, indimmediate bool t, indisclustered bool, indisvalid bool t, "
     "indcheckxmin bool, indisready bool t, indislive bool t, indisreplident bool, indkey int2vector ?, indcollation "
     "oidvector ?, indclass oidvector ?, indoption int2vector ?, indexprs pg_node_tree, indpred pg_node_tree",
     for_each_source<fill_indexes>},
    {"pg_constraint", 2606,
     "oid oid ?, conname name ?, connamespace oid @, contype char p, condeferrable bool, condeferred bool, "
     "convalidated bool t, conrelid oid ?, contypid oid, conindid oid ?, conparentid oid, confrelid oid, "
     "confupdtype char ' ', confdeltype char ' ', confmatchtype char ' ', conislocal bool t, coninhcount int4, "
     "connoinherit bool t, conkey int2[] ?, confkey int2[], conpfeqop oid[], conppeqop oid[], conffeqop oid[], "
     "confdelsetcols int2[], conexclop oid[], conbin pg_node_tree",
     for_each_key<fill_constraint>},
    {"pg_type", 1247,
     "oid oid ?, typname name ?, typnamespace oid 11, typowner oid 10, typlen int2 ?, typbyval bool ?, typtype "
     "char ?, typcategory char ?, typispreferred bool ?, typisdefined bool t, typdelim char ',', typrelid oid, "
     "typsubscript regproc ?, typelem oid ?, typarray oid ?, typinput regproc ?, typoutput regproc ?, typreceive "
     "regproc ?, typsend regproc ?, typmodin regproc ?, typmodout regproc ?, typanalyze regproc ?, typalign char "
     "?, typstorage char ?, typnotnull bool, typbasetype oid, typtypmod int4 '-1', typndims int4, typcollation oid "
     "?, typdefaultbin pg_node_tree, typdefault text, typacl aclitem[]",
     fill_types},
    {"pg_proc", 1255,
     "oid oid ?, proname name ?, pronamespace oid ?, proowner oid 10, prolang oid, provariadic oid, prokind char f, "
     "prosecdef bool, proisstrict bool, proretset bool, provolatile char v, proparallel char u, pronargs int2 ?, "
     "pronargdefaults int2, prorettype oid ?, proargtypes oidvector ?, proallargtypes oid[], proargmodes char[], "
     "proargnames text[] ?, proargdefaults text, prosrc text ?, probin text, proconfig text[], proacl aclitem[]",
     fill_functions},
    {"pg_namespace", 2615, "oid oid ?, nspname name ?, nspowner oid ?, nspacl aclitem[]",
     [](Filler& out) {
       for (const auto& [oid, name] : out.snapshot.schemas()) out.add(oid, name, out.snapshot.schema_owner(oid));
     }},
    {"pg_database", 1262,
     "oid oid ?, datname name ?, datdba oid 10, encoding int4 6, datlocprovider char c, datistemplate bool, "
     "datallowconn bool t, datconnlimit int4 '-1', datfrozenxid xid, datminmxid xid, dattablespace oid 1663, "
     "datcollate text 'C', datctype text 'C', daticulocale text, datcollversion text, datacl aclitem[]",
     [](Filler& out) { out.add(database_oid, out.database); }},
    {"pg_tablespace", 1213,
     "oid oid 1663, spcname name pg_default, spcowner oid 10, spcacl aclitem[], spcoptions text[]",
     [](Filler& out) { out.add(); }},
    {"pg_description", 2609, "objoid oid ?, classoid oid 1259, objsubid int4, description text ?",
     for_each_source<[](Filler& out, const Entry& entry) {
       if (!entry.view) out.add(entry.oid, entry.description());
     }>},
    {"pg_am", 2601, "oid oid ?, amname name ?, amtype char ?",
     [](Filler& out) {
       out.add(2, "heap", "t");
       out.add(403, "btree", "i");
       out.add(405, "hash", "i");
     }},
    {"pg_collation", 3456,
     "oid oid ?, collname name ?, collnamespace oid 11, collowner oid 10, collprovider char ?, collisdeterministic "
     "bool t, collencoding int4 '-1', collcollate text ?, collctype text ?, colliculocale text, collversion text",
     [](Filler& out) {
       out.add(default_collation, "default", "d", Value(), Value());
       out.add(c_collation, "C", "c", "C", "C");
     }},
    {"pg_opclass", 2616,
     "oid oid ?, opcmethod oid 403, opcname name ?, opcnamespace oid 11, opcintype oid ?, opcdefault bool t",
     [](Filler& out) {
       for (const OperatorClass& it : operator_classes) out.add(it.oid, it.name, it.type);
     }},
    {"pg_roles", 0,
     "rolname name ?, rolsuper bool, rolinherit bool t, rolcreaterole bool, rolcreatedb bool, rolcanlogin bool t, "
     "rolreplication bool, rolconnlimit int4 '-1', rolpassword text '********', rolvaliduntil timestamptz, "
     "rolbypassrls bool, rolconfig text[], oid oid ?",
     [](Filler& out) {
       for (const auto& [oid, name] : out.snapshot.roles()) out.add(name, oid);
     }},
    {"pg_user", 0, "usename name ?, usesysid oid ?, usecreatedb bool, usesuper bool, userepl bool, usebypassrls bool",
     [](Filler& out) {
       for (const auto& [oid, name] : out.snapshot.roles()) out.add(name, oid);
     }},
    {"pg_settings", 0,
     "name text ?, setting text ?, unit text ?, context text user, source text session, boot_val text", fill_settings},
    {"pg_get_keywords", 0, "word text ?, catcode char ?",
     [](Filler& out) {
       for (const auto& [word, category] : postgres_keywords()) out.add(word, std::string(1, category));
     }},
    {"pg_tables", 0,
     "schemaname name @, tablename name ?, tableowner name ?, tablespace name, hasindexes bool ?, hasrules bool, "
     "hastriggers bool, rowsecurity bool",
     for_each_source<[](Filler& out, const Entry& entry) {
       if (!entry.source->is_view) out.add(entry.name, out.owner_of(entry), entry.key_width() > 0);
     }>},
    {"pg_matviews", 0,
     "schemaname name @, matviewname name ?, matviewowner name ?, tablespace name, hasindexes bool ?, ispopulated "
     "bool t, definition text ?",
     for_each_source<[](Filler& out, const Entry& entry) {
       if (entry.source->is_view && !entry.view)
         out.add(entry.name, out.owner_of(entry), !entry.indexes.empty(), out.snapshot.view_definition(entry));
     }>},
    {"pg_views", 0, "schemaname name @, viewname name ?, viewowner name ?, definition text ?",
     for_each_source<[](Filler& out, const Entry& entry) {
       if (entry.view) out.add(entry.name, out.owner_of(entry), entry.view->query);
     }>},
    {"pg_rewrite", 2618,
     "oid oid ?, rulename name '_RETURN', ev_class oid ?, ev_type char '1', ev_enabled char 'O', is_instead bool t",
     for_each_source<[](Filler& out, const Entry& entry) {
       if (entry.source->is_view) out.add(entry.rule(), entry.oid);
     }>},
    {"pg_depend", 2608,
     "classid oid 2618, objid oid ?, objsubid int4, refclassid oid 1259, refobjid oid ?, refobjsubid int4, deptype "
     "char ?",
     for_each_source<fill_dependencies>},
    {"pg_highwater_answers", 0, "relname name ?, age_ms int8 ?, condition text ?",
     for_each_source<[](Filler& out, const Entry& entry) {
       const auto answer = out.snapshot.answer_of ? out.snapshot.answer_of(*entry.source) : std::nullopt;
       if (!answer) return;
       out.add(entry.schema_oid == public_schema ? entry.name : entry.schema + '.' + entry.name,
               answer->age_ms ? Value::integer(serde::Type::int64, *answer->age_ms) : Value(),
               answer->condition.empty() ? Value() : Value::string(answer->condition));
     }>},
    {"pg_indexes", 0, "schemaname name @, tablename name ?, indexname name ?, tablespace name, indexdef text ?",
     for_each_source<[](Filler& out, const Entry& entry) {
       for (const Snapshot::IndexEntry& index : entry.indexes)
         out.add(entry.name, index.name, entry.index_definition(index));
     }>},
    {"pg_stat_all_tables", 0, table_statistics, for_each_source<fill_statistics>},
    {"pg_stat_user_tables", 0, table_statistics, for_each_source<fill_statistics>},
    {"pg_statio_all_tables", 0, table_statistics, for_each_source<fill_statistics>},
    {"pg_statio_user_tables", 0, table_statistics, for_each_source<fill_statistics>},

    {"information_schema.schemata", 0, "catalog_name name ?, schema_name name ?, schema_owner name ?",
     [](Filler& out) {
       for (const auto& [oid, name] : out.snapshot.schemas())
         out.add(out.database, name, out.snapshot.roles().at(out.snapshot.schema_owner(oid)));
     }},
    {"information_schema.tables", 0,
     "table_catalog name ?, table_schema name @, table_name name ?, table_type varchar ?, "
     "self_referencing_column_name name, reference_generation varchar, user_defined_type_catalog name, "
     "user_defined_type_schema name, user_defined_type_name name, is_insertable_into varchar ?, is_typed varchar "
     "'NO', commit_action varchar",
     for_each_source<[](Filler& out, const Entry& entry) {
       if (out.is_listed(entry))
         out.add(out.database, entry.name, entry.source->is_view ? "VIEW" : "BASE TABLE",
                 entry.source->is_view || entry.source->read_only ? "NO" : "YES");
     }>},
    {"information_schema.views", 0,
     "table_catalog name ?, table_schema name @, table_name name ?, view_definition varchar ?, check_option "
     "varchar 'NONE', is_updatable varchar 'NO'",
     for_each_source<[](Filler& out, const Entry& entry) {
       if (entry.source->is_view && out.is_listed(entry))
         out.add(out.database, entry.name, out.snapshot.view_definition(entry));
     }>},
    {"information_schema.columns", 0,
     "table_catalog name ?, table_schema name @, table_name name ?, column_name name ?, ordinal_position int4 "
     "?, column_default varchar, is_nullable varchar ?, data_type varchar ?, character_maximum_length int4 null, "
     "character_octet_length int4 ?, numeric_precision int4 ?, numeric_precision_radix int4 ?, numeric_scale int4 "
     "?, datetime_precision int4 ?, interval_type varchar, interval_precision int4 null, character_set_catalog "
     "name, character_set_schema name, character_set_name name, collation_catalog name, collation_schema name, "
     "collation_name name, domain_catalog name, domain_schema name, domain_name name, udt_catalog name ?, "
     "udt_schema name pg_catalog, udt_name name ?, scope_catalog name, scope_schema name, scope_name name, "
     "maximum_cardinality int4 null, dtd_identifier name ?, is_self_referencing varchar 'NO', is_identity varchar "
     "'NO', identity_generation varchar, identity_start varchar, identity_increment varchar, identity_maximum "
     "varchar, identity_minimum varchar, identity_cycle varchar 'NO', is_generated varchar 'NEVER', "
     "generation_expression varchar, is_updatable varchar 'NO'",
     for_each_source<fill_columns>},
    {"information_schema.table_constraints", 0,
     "constraint_catalog name ?, constraint_schema name @, constraint_name name ?, table_catalog name ?, "
     "table_schema name @, table_name name ?, constraint_type varchar 'PRIMARY KEY', is_deferrable varchar 'NO', "
     "initially_deferred varchar 'NO', enforced varchar 'YES'",
     for_each_key<[](Filler& out, const Entry& entry) {
       if (out.is_listed(entry)) out.add(out.database, entry.key_name(), out.database, entry.name);
     }>},
    {"information_schema.key_column_usage", 0,
     "constraint_catalog name ?, constraint_schema name @, constraint_name name ?, table_catalog name ?, "
     "table_schema name @, table_name name ?, column_name name ?, ordinal_position int4 ?, "
     "position_in_unique_constraint int4 null",
     for_each_key<fill_key_columns<true>>},
    {"information_schema.constraint_column_usage", 0,
     "table_catalog name ?, table_schema name @, table_name name ?, column_name name ?, constraint_catalog name "
     "?, "
     "constraint_schema name @, constraint_name name ?",
     for_each_key<fill_key_columns<false>>},

    {"information_schema.referential_constraints", 0,
     "constraint_catalog name, constraint_schema name, constraint_name name, unique_constraint_catalog name, "
     "unique_constraint_schema name, unique_constraint_name name, match_option varchar, update_rule varchar, "
     "delete_rule varchar"},
    {"information_schema.sequences", 0,
     "sequence_catalog name, sequence_schema name, sequence_name name, data_type varchar, start_value varchar, "
     "minimum_value varchar, maximum_value varchar, increment varchar, cycle_option varchar"},
    {"pg_aggregate", 2600, "aggfnoid regproc, aggkind char, aggtransfn regproc, aggtranstype oid"},
    {"pg_attrdef", 2604, "oid oid, adrelid oid, adnum int2, adbin text"},
    {"pg_auth_members", 1261, "roleid oid, member oid, grantor oid, admin_option bool"},
    {"pg_available_extensions", 0, "name name, default_version text, installed_version text, comment text"},
    {"pg_conversion", 2607, "oid oid, conname name, conforencoding int4, contoencoding int4"},
    {"pg_cursors", 0, "name text, statement text, is_holdable bool"},
    {"pg_default_acl", 826, "oid oid, defaclrole oid, defaclnamespace oid, defaclobjtype char, defaclacl aclitem[]"},
    {"pg_enum", 3501, "oid oid, enumtypid oid, enumsortorder float4, enumlabel name"},
    {"pg_event_trigger", 3466, "oid oid, evtname name, evtevent name, evtfoid oid, evtenabled char"},
    {"pg_extension", 3079, "oid oid, extname name, extowner oid, extnamespace oid, extversion text, extconfig oid[]"},
    {"pg_foreign_data_wrapper", 2328, "oid oid, fdwname name, fdwhandler oid"},
    {"pg_foreign_server", 1417, "oid oid, srvname name, srvowner oid, srvfdw oid, srvoptions text[]"},
    {"pg_foreign_table", 3118, "ftrelid oid, ftserver oid, ftoptions text[]"},
    {"pg_inherits", 2611, "inhrelid oid, inhparent oid, inhseqno int4, inhdetachpending bool"},
    {"pg_language", 2612, "oid oid, lanname name"},
    {"pg_partitioned_table", 3350, "partrelid oid, partstrat char, partnatts int2, partattrs int2vector"},
    {"pg_policies", 0,
     "schemaname name, tablename name, policyname name, permissive text, roles name[], cmd text, qual text, with_check "
     "text"},
    {"pg_policy", 3256,
     "oid oid, polname name, polrelid oid, polcmd char, polpermissive bool, polroles oid[], polqual text, polwithcheck "
     "text"},
    {"pg_publication", 6104, "oid oid, pubname name, puballtables bool"},
    {"pg_publication_namespace", 6237, "oid oid, pnpubid oid, pnnspid oid"},
    {"pg_publication_rel", 6106, "oid oid, prpubid oid, prrelid oid, prqual text, prattrs int2[]"},
    {"pg_range", 3541, "rngtypid oid, rngsubtype oid, rngmultitypid oid, rngcollation oid"},
    {"pg_sequence", 2224,
     "seqrelid oid, seqtypid oid, seqstart int8, seqincrement int8, seqmax int8, seqmin int8, seqcache int8, seqcycle "
     "bool"},
    {"pg_shdescription", 2396, "objoid oid, classoid oid, description text"},
    {"pg_statistic_ext", 3381,
     "oid oid, stxrelid oid, stxname name, stxnamespace oid, stxstattarget int4, stxkind char[]"},
    {"pg_trigger", 2620,
     "oid oid, tgrelid oid, tgname name, tgfoid oid, tgtype int2, tgenabled char, tgisinternal bool, tgconstraint "
     "oid"}};

Type column_type(Oid oid) {
  if (const PgType* element = find_element(oid)) return Type::array(column_type(element->oid));
  if (oid == oids::int2vector || oid == oids::oidvector) return vector_type(oid);
  const Type plain = scalar_type_of(oid);
  return oid_of(plain) == oid ? plain : system_type(plain, oid);
}

// Calls `visit` with the name, the type and the token of the default, which may be the end.
void for_each_column(const SystemTable& table, const auto& visit) {
  TokenList in = read_tokens(table.columns, SIZE_MAX).value();
  do {
    const std::string name = in.take().value();
    const Oid type = take_type_name(in).value();
    visit(name, type, in.peek().is(",") ? Token() : in.take());
  } while (in.accept(","));
}

Value default_value(Oid type, const Token& written) {
  if (written.is("?") || written.is("@") || written.is("null")) return {};
  if (written.kind != TokenKind::end) return decode_value(written.value(), type, Format::text).value();
  if (type == oids::character) return Value::string("");
  const bool has_zero = type == oids::boolean || Type(kind_of(type)).is_numeric();
  return has_zero ? decode_value("0", type, Format::text).value() : Value();
}

}  // namespace

const SystemTable* find_system_table(std::string_view name) {
  constexpr std::string_view schema = "PG_CATALOG.";
  if (name.starts_with(schema)) name.remove_prefix(schema.size());
  if (!name.starts_with("PG_") && !name.starts_with("INFORMATION_SCHEMA.")) return nullptr;
  const SystemTable* found = std::ranges::find(system_tables, std::string_view(swap_case(name)), &SystemTable::name);
  return found == std::end(system_tables) ? nullptr : found;
}

SourcePtr source_of(const SystemTable& table, const std::string& name) {
  Source source{.name = name, .kind = SourceKind::table, .read_only = true, .is_system = true};
  for_each_column(table, [&](const std::string& column, Oid type, const Token& /*written*/) {
    source.columns.push_back({swap_case(column), column_type(type)});
  });
  return std::make_shared<Source>(std::move(source));
}

void read_system_table(const SystemTable& table, const Snapshot& snapshot,
                       const std::function<bool(std::span<const Value>)>& visit) {
  if (table.fill == nullptr) return;
  Filler out{snapshot, visit};
  out.row.resize(Source().readable_columns().size());
  for_each_column(table, [&](const std::string& /*column*/, Oid type, const Token& written) {
    if (written.is("?")) out.marked.emplace_back(out.row.size(), kind_of(type));
    if (written.is("@")) out.of_schema.emplace_back(out.row.size(), type);
    out.row.push_back(default_value(type, written));
  });
  table.fill(out);
}

const std::map<Oid, std::string>& system_table_names() {
  static const auto names = [] {
    std::map<Oid, std::string> all;
    for (const SystemTable& table : system_tables)
      if (table.oid != 0) all[table.oid] = table.name;
    return all;
  }();
  return names;
}

const std::map<Oid, std::string>& type_function_names() {
  static const auto names = [] {
    std::map<Oid, std::string> all{{array_subscripts_oid, "array_subscript_handler"},
                                   {array_statistics_oid, "array_typanalyze"}};
    const auto add = [&](Oid oid, std::string_view name, bool is_separated, std::size_t count) {
      for (const std::string_view role : std::span(type_function_roles).first(count))
        all[oid++] = fmt::format("{}{}{}", name, is_separated && !role.starts_with("typmod") ? "_" : "", role);
    };
    add(array_functions_oid, "array", true, 4);
    for (const PgType& type : scalar_types())
      add(first_function_of(type), type.name,
          std::string_view("DTPI").contains(type.category) || type.oid == oids::numeric || type.oid == oids::uuid ||
              type.name.starts_with("json") || type.name.contains('_'),
          has_modifier(type) ? 6 : 4);
    return all;
  }();
  return names;
}

}  // namespace highwater::sql::pg
