#include "sql/pgwire/catalog/tables.h"

#include <fmt/core.h>

#include <algorithm>

#include "common/foundation/base/murmur2.h"
#include "common/foundation/base/text.h"

namespace highwater::sql::pg {
namespace {

constexpr Oid first_user_oid = 16'384;
constexpr std::pair<Oid, std::string_view> schemas[] = {
    {11, "pg_catalog"}, {2200, "public"}, {13'000, "information_schema"}};

Value cell(Value value) { return value; }
Value cell(std::string_view text) { return Value::string(text); }
Value cell(std::int64_t number) { return Value::int64(number); }

// A row gives the first columns. The others have their defaults.
struct Filler {
  const Snapshot& snapshot;
  Tuple defaults = {};
  Table table = {};

  void add(const auto&... values) {
    auto next = table.rows.emplace_back(defaults).begin();
    ((*next++ = cell(values)), ...);
  }
  std::string database() const {
    return snapshot.settings.contains("database") ? snapshot.settings.at("database") : "";
  }
};

std::int64_t length_of(Oid type) { return find_scalar(type) != nullptr ? find_scalar(type)->size : -1; }

std::string name_of_type(Oid type) {
  if (const PgType* element = find_element(type)) return fmt::format("_{}", element->name);
  return std::string(find_scalar(type)->name);
}

// As SELECT * gives them.
Columns listed_columns(const Source& source) {
  Columns columns = with_role(source.columns, ColumnRole::key);
  if (source.window)
    for (const char* name : {"WINDOWSTART", "WINDOWEND"}) columns.push_back({name, TypeKind::bigint});
  std::ranges::copy_if(source.columns, std::back_inserter(columns),
                       [](const Column& it) { return it.role != ColumnRole::key; });
  return columns;
}

void fill_classes(Filler& out) {
  for (const auto& [oid, entry] : out.snapshot.relations)
    out.add(oid, entry.name(), entry.owner, entry.source->is_view ? "m" : "r",
            std::ssize(listed_columns(*entry.source)));
}

void fill_attributes(Filler& out) {
  for (const auto& [oid, entry] : out.snapshot.relations)
    for (int number = 0; const Column& column : listed_columns(*entry.source))
      out.add(oid, swap_case(column.name), ++number, oid_of(column.type), modifier_of(column.type),
              length_of(oid_of(column.type)));
}

void fill_types(Filler& out) {
  for (const PgType& type : scalar_types()) {
    out.add(type.oid, type.name, type.size, std::string(1, type.category), 0, type.array);
    out.add(type.array, name_of_type(type.array), -1, "A", type.oid, 0);
  }
}

void fill_columns(Filler& out) {
  for (const auto& [oid, entry] : out.snapshot.relations) {
    for (int number = 0; const Column& column : listed_columns(*entry.source)) {
      const Type& type = column.type;
      const Oid id = oid_of(type);
      Value precision, radix, scale;
      if (type.is_numeric()) {
        const std::int64_t bits = id == oids::float8 ? 53 : 8 * length_of(id);
        precision = cell(id == oids::numeric ? type.precision() : bits);
        radix = cell(id == oids::numeric ? 10 : 2);
        if (id != oids::float8) scale = cell(type.scale());
      }
      out.add(out.database(), "public", entry.name(), swap_case(column.name), ++number,
              kind_of(id) == TypeKind::array ? "ARRAY" : type_text(id), name_of_type(id), precision, radix, scale,
              type.is_temporal() ? cell(id == oids::date ? 0 : 3) : Value());
    }
  }
}

struct TableDefinition {
  std::string_view name;
  Oid oid;                   // 0 for a view
  std::string_view columns;  // "name type [default], ..."
  void (*fill)(Filler&) = nullptr;
};

constexpr TableDefinition table_definitions[] = {
    {"pg_class", 1259,
     "oid oid, relname name, relowner oid, relkind char, relnatts int2, relnamespace oid 2200, reltype oid 0, "
     "reloftype oid 0, relam oid 0, reltablespace oid 0, reltoastrelid oid 0, relchecks int2 0, relhasindex bool f, "
     "relhasrules bool f, relhastriggers bool f, relhassubclass bool f, relrowsecurity bool f, relforcerowsecurity "
     "bool f, relispartition bool f, relispopulated bool t, relpersistence char p, relreplident char d, relacl text[], "
     "reloptions text[], relpartbound text",
     fill_classes},
    {"pg_attribute", 1249,
     "attrelid oid, attname name, attnum int2, atttypid oid, atttypmod int4, attlen int2, attnotnull bool f, atthasdef "
     "bool f, attisdropped bool f, attislocal bool t, attidentity char '', attgenerated char '', attstorage char p, "
     "attcompression char '', attcollation oid 0, attstattarget int4 '-1', attacl text[], attoptions text[]",
     fill_attributes},
    {"pg_type", 1247,
     "oid oid, typname name, typlen int2, typcategory char, typelem oid, typarray oid, typnamespace oid 11, typowner "
     "oid 10, typtype char b, typdelim char ',', typrelid oid 0, typnotnull bool f, typbasetype oid 0, typtypmod int4 "
     "'-1', typcollation oid 0, typdefault text",
     fill_types},
    {"pg_namespace", 2615, "oid oid, nspname name, nspowner oid 10, nspacl text[]",
     [](Filler& out) {
       for (const auto& [oid, name] : schemas) out.add(oid, name);
     }},
    {"pg_database", 1262,
     "oid oid, datname name, datdba oid 10, encoding int4 6, datlocprovider char c, datistemplate bool f, datallowconn "
     "bool t, datcollate text 'C', datctype text 'C', daticulocale text, datacl text[]",
     [](Filler& out) { out.add(5, out.database()); }},
    {"pg_description", 2609, "objoid oid, description text, classoid oid 1259, objsubid int4 0",
     [](Filler& out) {
       for (const auto& [oid, entry] : out.snapshot.relations) out.add(oid, entry.description());
     }},
    {"pg_roles", 0, "oid oid, rolname name",
     [](Filler& out) {
       for (const auto& [oid, name] : out.snapshot.roles) out.add(oid, name);
     }},
    {"pg_settings", 0, "name text, setting text",
     [](Filler& out) {
       for (const auto& [name, value] : out.snapshot.settings) out.add(name, value);
     }},
    {"pg_tables", 0, "schemaname name, tablename name, tableowner name",
     [](Filler& out) {
       for (const auto& [oid, entry] : out.snapshot.relations)
         if (!entry.source->is_view) out.add("public", entry.name(), out.snapshot.roles.at(entry.owner));
     }},
    {"pg_matviews", 0, "schemaname name, matviewname name, matviewowner name, definition text",
     [](Filler& out) {
       for (const auto& [oid, entry] : out.snapshot.relations)
         if (entry.source->is_view)
           out.add("public", entry.name(), out.snapshot.roles.at(entry.owner), entry.source->statement);
     }},
    {"information_schema.schemata", 0, "catalog_name name, schema_name name",
     [](Filler& out) {
       for (const auto& [oid, name] : schemas) out.add(out.database(), name);
     }},
    {"information_schema.tables", 0, "table_catalog name, table_schema name, table_name name, table_type varchar",
     [](Filler& out) {
       for (const auto& [oid, entry] : out.snapshot.relations)
         out.add(out.database(), "public", entry.name(), entry.source->is_view ? "VIEW" : "BASE TABLE");
     }},
    {"information_schema.views", 0, "table_catalog name, table_schema name, table_name name, view_definition varchar",
     [](Filler& out) {
       for (const auto& [oid, entry] : out.snapshot.relations)
         if (entry.source->is_view) out.add(out.database(), "public", entry.name(), entry.source->statement);
     }},
    {"information_schema.columns", 0,
     "table_catalog name, table_schema name, table_name name, column_name name, ordinal_position int4, data_type "
     "varchar, udt_name name, numeric_precision int4, numeric_precision_radix int4, numeric_scale int4, "
     "datetime_precision int4, udt_schema name pg_catalog, is_nullable varchar 'YES', column_default varchar, "
     "character_maximum_length int4",
     fill_columns},
    {"pg_am", 2601, "oid oid, amname name",
     [](Filler& out) {
       out.add(2, "heap");
       out.add(403, "btree");
     }},
    {"pg_attrdef", 2604, "oid oid, adrelid oid, adnum int2, adbin text"},
    {"pg_collation", 3456, "oid oid, collname name, collnamespace oid"},
    {"pg_constraint", 2606,
     "oid oid, conname name, connamespace oid, contype char, condeferrable bool, condeferred bool, conrelid oid, "
     "contypid oid, conindid oid, conparentid oid, confrelid oid, conkey int2[], confkey int2[]"},
    {"pg_enum", 3501, "oid oid, enumtypid oid, enumsortorder float4, enumlabel name"},
    {"pg_extension", 3079, "oid oid, extname name, extnamespace oid, extversion text"},
    {"pg_index", 2610,
     "indexrelid oid, indrelid oid, indnatts int2, indnkeyatts int2, indisunique bool, indnullsnotdistinct bool, "
     "indisprimary bool, indisclustered bool, indisvalid bool, indisreplident bool, indkey int2[], indclass oid[], "
     "indoption int2[], indexprs text, indpred text"},
    {"pg_inherits", 2611, "inhrelid oid, inhparent oid, inhseqno int4, inhdetachpending bool"},
    {"pg_opclass", 2616, "oid oid, opcname name, opcdefault bool"},
    {"pg_policy", 3256,
     "oid oid, polname name, polrelid oid, polcmd char, polpermissive bool, polroles oid[], polqual text, polwithcheck "
     "text"},
    {"pg_publication", 6104, "oid oid, pubname name, puballtables bool"},
    {"pg_publication_namespace", 6237, "oid oid, pnpubid oid, pnnspid oid"},
    {"pg_publication_rel", 6106, "oid oid, prpubid oid, prrelid oid, prqual text, prattrs int2[]"},
    {"pg_rewrite", 2618, "oid oid, rulename name, ev_class oid"},
    {"pg_sequence", 2224,
     "seqrelid oid, seqstart int8, seqincrement int8, seqmax int8, seqmin int8, seqcache int8, seqcycle bool"},
    {"pg_statistic_ext", 3381,
     "oid oid, stxrelid oid, stxname name, stxnamespace oid, stxstattarget int4, stxkind char[]"},
    {"pg_tablespace", 1213, "oid oid, spcname name"},
    {"pg_views", 0, "schemaname name, viewname name, viewowner name, definition text"}};

Oid oid_for(std::string_view name) { return first_user_oid + (static_cast<Oid>(murmur2_hash(as_bytes(name))) >> 2U); }

}  // namespace

std::string Snapshot::Entry::description() const {
  return fmt::format("{} on the topic {}", lower_case(to_sql(source->kind)), source->topic);
}

void Snapshot::add(const SourcePtr& source, std::string_view owner) {
  if (owner.starts_with("User:")) owner.remove_prefix(5);
  Oid role = owner.empty() ? roles.begin()->first : oid_for(owner);
  while (!owner.empty() && roles.emplace(role, owner).first->second != owner) ++role;
  for (Oid oid = oid_for(source->name); !relations.emplace(oid, Entry{source, role}).second;) ++oid;
}

const Snapshot::Entry* Snapshot::find(const Value& oid) const {
  const auto found = relations.find(static_cast<Oid>(oid.as_int()));
  return found == relations.end() || found->first != oid.as_int() ? nullptr : &found->second;
}

std::optional<Table> system_table(std::string_view name, const Snapshot& snapshot) {
  const TableDefinition* definition = std::ranges::find(table_definitions, name, &TableDefinition::name);
  if (definition == std::end(table_definitions)) return std::nullopt;
  Filler out{snapshot};
  PgTokens in = PgTokens::read(definition->columns, SIZE_MAX).value();
  do {
    out.table.columns.push_back({in.take().value, take_type_name(in).value()});
    const bool has_default = !in.at_end() && !in.peek().is(",");
    out.defaults.push_back(
        has_default ? decode_value(in.take().value, out.table.columns.back().type, Format::text).value() : Value());
  } while (in.accept(","));
  if (definition->fill != nullptr) definition->fill(out);
  return std::move(out.table);
}

std::map<Oid, std::string> object_names(Oid type, const Snapshot& snapshot) {
  if (type == oids::regnamespace) return {std::begin(schemas), std::end(schemas)};
  std::map<Oid, std::string> names;
  for (const TableDefinition& table : table_definitions)
    if (table.oid != 0) names[table.oid] = table.name;
  for (const auto& [oid, entry] : snapshot.relations) names[oid] = entry.name();
  return names;
}

}  // namespace highwater::sql::pg
