#include "sql/pgwire/catalog/functions.h"

#include <fmt/core.h>

#include <algorithm>
#include <array>
#include <utility>

#include "common/foundation/base/text.h"
#include "common/foundation/base/whole_number.h"
#include "sql/pgwire/catalog/system_catalog.h"
#include "sql/pgwire/catalog/tables.h"
#include "sql/pgwire/settings.h"

namespace highwater::sql::pg {
namespace {

using Entry = Snapshot::Entry;

const SystemCatalog& catalog_of(const sql::Call& call) { return static_cast<const SystemCatalog&>(*call.match.system); }
const Snapshot& snapshot_of(const sql::Call& call) { return catalog_of(call).snapshot(); }

// The engine adds a full stop.
Value fail_with(const sql::Call& call, std::string_view sentence) {
  return call.fail(sentence.substr(0, sentence.size() - 1));
}

// An argument that is the OID or the name of an object. NULL after a failure.
Value object_at(const sql::Call& call, std::size_t index, Oid type) {
  if (call[index].type() != serde::Type::string) return call[index];
  const SqlResult<Value> oid = catalog_of(call).find_object(type, call.text(index));
  return oid ? *oid : fail_with(call, oid.error().text);
}

const Entry* entry_at(const sql::Call& call, Oid (*oid_in)(const Entry&)) {
  const std::int64_t oid = object_at(call, 0, oids::regclass).as_int();
  const Entry* entry = snapshot_of(call).find_owner(oid);
  return entry != nullptr && oid_in(*entry) == oid ? entry : nullptr;
}

const Entry* source_at(const sql::Call& call) {
  return entry_at(call, [](const Entry& it) { return it.oid; });
}

// For what no object here has, or what is unknown.
Value no_value(const sql::Call& /*call*/) { return {}; }
Value always_true(const sql::Call& /*call*/) { return Value::boolean(true); }
Value always_false(const sql::Call& /*call*/) { return Value::boolean(false); }

// -- The session --

Value database_name(const sql::Call& call) { return Value::string(snapshot_of(call).setting("database")); }
Value user_name(const sql::Call& call) { return Value::string(snapshot_of(call).setting("session_authorization")); }

Value searched_schemas(const sql::Call& call) {
  if (!call[0].as_bool()) return Value::array({Value::string("public")});
  return Value::array({Value::string("pg_catalog"), Value::string("public")});
}

Value read_setting(const sql::Call& call) {
  const std::string name = lower_case(call.text(0));
  if (const std::optional<std::string> value = catalog_of(call).setting(name))
    return Value::string(shown_setting(name, *value));
  return call.has(1) && call[1].as_bool() ? Value() : call.fail("There is no setting " + name.substr(0, 200));
}

Value change_setting(const sql::Call& call) {
  const std::string name = lower_case(call.text(0));
  const PgResult<std::string> value = check_setting(name, call.text(1));
  if (!value) return fail_with(call, value.error().text);
  catalog_of(call).change({name, *value, call[2].as_bool()});
  return Value::string(shown_setting(name, *value));
}

Value format_type(const sql::Call& call) {
  if (call[0].is_null()) return {};
  return Value::string(type_text(static_cast<Oid>(call.integer(0)), call[1].is_null() ? -1 : call.integer(1)));
}

template <Oid type>
Value object_if_known(const sql::Call& call) {
  const SqlResult<Value> oid = catalog_of(call).find_object(type, call.text(0));
  if (oid || oid.error().kind != ErrorKind::syntax)
    return whole_number<Oid>(call.text(0)) ? call.fail("The object must be given by its name, not by its OID")
                                           : oid.value_or(Value());
  return fail_with(call, oid.error().text);
}

constexpr auto session_table = std::to_array<ScalarFunction>({
    {"CURRENT_CATALOG() STRING", database_name, Evaluation::strict, gives<oids::name>},
    {"CURRENT_DATABASE() STRING", database_name, Evaluation::strict, gives<oids::name>},
    {"CURRENT_ROLE() STRING", user_name, Evaluation::strict, gives<oids::name>},
    {"CURRENT_SCHEMA() STRING", [](const sql::Call&) { return Value::string("public"); }, Evaluation::strict,
     gives<oids::name>},
    {"CURRENT_SCHEMAS(BOOLEAN) ARRAY<STRING>", searched_schemas, Evaluation::strict, gives<oids::name>},
    {"CURRENT_SETTING(STRING, [BOOLEAN]) STRING",
     [](const sql::Call& call) {
       return std::ranges::any_of(call.args, &Value::is_null) ? Value() : read_setting(call);
     },
     Evaluation::varying},
    {"CURRENT_USER() STRING", user_name, Evaluation::strict, gives<oids::name>},
    {"FORMAT_TYPE(BIGINT, BIGINT) STRING", format_type, Evaluation::takes_nulls},
    {"PG_ADVISORY_UNLOCK_ALL() STRING", [](const sql::Call&) { return Value::string(""); }, Evaluation::strict,
     gives<oids::no_result>},
    {"PG_BACKEND_PID() INTEGER",
     [](const sql::Call& call) {
       return Value::int32(whole_number<std::int32_t>(snapshot_of(call).setting("backend_pid")).value_or(0));
     }},
    {"PG_ENCODING_TO_CHAR(INTEGER) STRING",
     [](const sql::Call& call) {
       return call.integer(0) == 6 ? Value::string("UTF8") : call.fail("Only UTF8 is supported");
     },
     Evaluation::strict, gives<oids::name>},
    {"PG_IS_IN_RECOVERY() BOOLEAN", always_false},
    {"PG_IS_OTHER_TEMP_SCHEMA(BIGINT) BOOLEAN", always_false},
    {"PG_MY_TEMP_SCHEMA() BIGINT", [](const sql::Call&) { return Value::int64(0); }, Evaluation::strict,
     gives<oids::oid>},
    {"SESSION_USER() STRING", user_name, Evaluation::strict, gives<oids::name>},
    {"SET_CONFIG(STRING, STRING, BOOLEAN) STRING",
     [](const sql::Call& call) {
       return call[0].is_null() || call[1].is_null() ? call.fail("The name and the value must not be NULL")
                                                     : change_setting(call);
     },
     Evaluation::varying},
    {"TO_REGNAMESPACE(STRING) BIGINT", object_if_known<oids::regnamespace>, Evaluation::strict,
     gives<oids::regnamespace>},
    {"TO_REGTYPE(STRING) BIGINT", object_if_known<oids::regtype>, Evaluation::strict, gives<oids::regtype>},
    {"USER() STRING", user_name, Evaluation::strict, gives<oids::name>},
    {"VERSION() STRING",
     [](const sql::Call& call) {
       return Value::string(fmt::format("PostgreSQL {} (Highwater)", snapshot_of(call).setting("server_version")));
     }},
});

// -- Sources, their keys, and defined functions --

Value describe_object(const sql::Call& call) {
  const Entry* entry = !call.has(1) || call.text(1) == "pg_class" ? source_at(call) : nullptr;
  return entry != nullptr && !entry->view ? Value::string(entry->description()) : Value();
}

Value define_view(const sql::Call& call) {
  const Entry* entry = source_at(call);
  return entry != nullptr ? snapshot_of(call).view_definition(*entry) : Value();
}

// Both are null unless the first argument is an index.
std::pair<const Entry*, const Snapshot::IndexEntry*> index_at(const sql::Call& call) {
  const std::int64_t oid = object_at(call, 0, oids::regclass).as_int();
  const Entry* entry = snapshot_of(call).find_owner(oid);
  const Snapshot::IndexEntry* index = entry != nullptr ? entry->find_index(oid) : nullptr;
  return {index != nullptr ? entry : nullptr, index};
}

Value define_index(const sql::Call& call) {
  const auto [entry, index] = index_at(call);
  if (entry == nullptr || index == nullptr) return {};
  const auto column = static_cast<std::size_t>(call.integer_or(1, 0));
  if (column > index->columns.size()) return Value::string("");
  if (column > 0) return Value::string(quote_name(swap_case(entry->columns()[index->columns[column - 1]].name)));
  std::string text = entry->index_definition(*index);
  // The readable form omits the schema.
  if (constexpr std::string_view schema = " ON public.";
      call.has(2) && call[2].as_bool() && entry->schema_oid == public_schema)
    text.replace(text.find(schema, quote_name(index->name).size()), schema.size(), " ON ");
  return Value::string(text);
}

// Every index is an ascending B-tree.
Value index_column_property(const sql::Call& call) {
  constexpr std::string_view present[] = {"asc",        "nulls_last",   "orderable",
                                          "returnable", "search_array", "search_nulls"};
  constexpr std::string_view absent[] = {"desc", "nulls_first", "distance_orderable"};
  const Snapshot::IndexEntry* index = index_at(call).second;
  if (index == nullptr || call.integer(1) < 1 || std::cmp_greater(call.integer(1), index->columns.size())) return {};
  const std::string name = lower_case(call.text(2));
  if (std::ranges::count(present, name) > 0) return Value::boolean(true);
  return std::ranges::count(absent, name) > 0 ? Value::boolean(false) : Value();
}

Value define_constraint(const sql::Call& call) {
  const Entry* entry = entry_at(call, [](const Entry& it) { return it.constraint(); });
  return entry != nullptr ? Value::string(fmt::format("PRIMARY KEY ({})", entry->key_text())) : Value();
}

template <bool is_result>
Value describe_function(const sql::Call& call) {
  const auto found = snapshot_of(call).functions().find(static_cast<Oid>(call.integer(0)));
  if (found == snapshot_of(call).functions().end()) return {};
  if (is_result) return Value::string(type_text(oid_of(found->second->result)));
  std::string text;
  for (const auto& [name, type] : found->second->parameters)
    text += fmt::format("{}{} {}", text.empty() ? "" : ", ", quote_name(swap_case(name)), type_text(oid_of(type)));
  return Value::string(text);
}

Value role_name(const sql::Call& call) {
  const auto found = snapshot_of(call).roles().find(static_cast<Oid>(call.integer(0)));
  return Value::string(found != snapshot_of(call).roles().end() ? found->second
                                                                : fmt::format("unknown (OID={})", call.integer(0)));
}

Value is_visible(const sql::Call& call) {
  if (const Entry* entry = snapshot_of(call).find_owner(call.integer(0)))
    return Value::boolean(entry->schema_oid == public_schema);
  return system_table_names().contains(static_cast<Oid>(call.integer(0))) ? Value::boolean(true) : Value();
}

// The relation must exist.
Value no_value_of_relation(const sql::Call& call) {
  object_at(call, 0, oids::regclass);
  return {};
}

constexpr auto relation_table = std::to_array<ScalarFunction>({
    {"COL_DESCRIPTION(BIGINT, BIGINT) STRING", no_value},
    {"OBJ_DESCRIPTION(BIGINT, [STRING]) STRING", describe_object},
    {"PG_COLLATION_IS_VISIBLE(BIGINT) BOOLEAN", no_value},
    {"PG_DATABASE_SIZE(ANY) BIGINT", no_value},
    {"PG_FUNCTION_IS_VISIBLE(BIGINT) BOOLEAN", always_true},
    {"PG_GET_CONSTRAINTDEF(BIGINT, [BOOLEAN]) STRING", define_constraint},
    {"PG_GET_EXPR(STRING, BIGINT, [BOOLEAN]) STRING", no_value},
    {"PG_GET_FUNCTION_ARGUMENTS(BIGINT) STRING", describe_function<false>},
    {"PG_GET_FUNCTION_RESULT(BIGINT) STRING", describe_function<true>},
    {"PG_GET_FUNCTION_SQLBODY(BIGINT) STRING", no_value},
    {"PG_GET_INDEXDEF(BIGINT, [BIGINT], [BOOLEAN]) STRING", define_index},
    {"PG_GET_PARTKEYDEF(BIGINT) STRING", no_value},
    {"PG_GET_RULEDEF(BIGINT, [BOOLEAN]) STRING", no_value},
    {"PG_GET_SERIAL_SEQUENCE(STRING, STRING) STRING",
     [](const sql::Call& call) {
       return whole_number<Oid>(call.text(0)) ? call.fail("The table must be given by its name, not by its OID")
                                              : no_value_of_relation(call);
     }},
    {"PG_GET_STATISTICSOBJDEF_COLUMNS(BIGINT) STRING", no_value},
    {"PG_GET_TRIGGERDEF(BIGINT, [BOOLEAN]) STRING", no_value},
    {"PG_GET_USERBYID(BIGINT) STRING", role_name, Evaluation::strict, gives<oids::name>},
    {"PG_GET_VIEWDEF(BIGINT, [BOOLEAN]) STRING", define_view},
    {"PG_GET_VIEWDEF(STRING, [BOOLEAN]) STRING",
     [](const sql::Call& call) {
       return whole_number<Oid>(call.text(0)) && source_at(call) == nullptr ? call.fail("There is no such view")
                                                                            : define_view(call);
     }},
    {"PG_INDEXES_SIZE(ANY) BIGINT", no_value_of_relation},
    {"PG_INDEX_COLUMN_HAS_PROPERTY(ANY, BIGINT, STRING) BOOLEAN", index_column_property},
    {"PG_RELATION_IS_PUBLISHABLE(ANY) BOOLEAN", always_false},
    {"PG_RELATION_SIZE(ANY) BIGINT", no_value_of_relation},
    {"PG_STAT_GET_NUMSCANS(BIGINT) BIGINT", no_value},
    {"PG_TABLESPACE_LOCATION(BIGINT) STRING", [](const sql::Call&) { return Value::string(""); }},
    {"PG_TABLE_IS_VISIBLE(BIGINT) BOOLEAN", is_visible},
    {"PG_TABLE_SIZE(ANY) BIGINT", no_value_of_relation},
    {"PG_TOTAL_RELATION_SIZE(ANY) BIGINT", no_value_of_relation},
    {"PG_TYPE_IS_VISIBLE(BIGINT) BOOLEAN", always_true},
    {"SHOBJ_DESCRIPTION(BIGINT, STRING) STRING", no_value},
    {"TO_REGCLASS(STRING) BIGINT", object_if_known<oids::regclass>, Evaluation::strict, gives<oids::regclass>},
});

// -- Privileges. The arguments are perhaps a user, an object, and a list of which any must be granted --

using Grants = std::initializer_list<std::pair<std::string_view, bool>>;

Value is_granted(const sql::Call& call, Grants grants) {
  const std::string user = snapshot_of(call).setting("session_authorization");
  if (call.has(2) && (call[0].type() == serde::Type::string ? std::string(call.text(0))
                                                            : std::string(role_name(call).as_string())) != user)
    return call.fail("Only the privileges of the session's user can be checked");
  const std::vector<std::string> wanted = list_items(lower_case(call.text(call.args.size() - 1)));
  bool has_any = false;
  for (const std::string& privilege : wanted) {
    const auto* found = std::ranges::find(grants, privilege.substr(0, privilege.find(" with grant option")),
                                          [](const auto& it) { return it.first; });
    if (found == grants.end()) return call.fail("There is no such privilege");
    has_any = has_any || (found->second && found->first == privilege);
  }
  return wanted.empty() ? call.fail("There is no such privilege") : Value::boolean(has_any);
}

Value table_privilege(const sql::Call& call) {
  const std::int64_t oid = object_at(call, call.args.size() - 2, oids::regclass).as_int();
  const Entry* entry = snapshot_of(call).find_owner(oid);
  const bool reads = entry == nullptr || entry->may_read;
  const bool writes = entry != nullptr && entry->may_write && !entry->source->read_only && !entry->source->is_view;
  const Value result = is_granted(call, {{"select", reads},
                                         {"insert", writes},
                                         {"delete", writes && entry->key_width() > 0},
                                         {"update", false},
                                         {"truncate", false},
                                         {"references", false},
                                         {"trigger", false},
                                         {"rule", false}});
  return entry != nullptr || system_table_names().contains(static_cast<Oid>(oid)) ? result : Value();
}

Value schema_privilege(const sql::Call& call) {
  const Value schema = object_at(call, call.args.size() - 2, oids::regnamespace);
  const auto oid = static_cast<Oid>(schema.as_int());
  const bool is_system = oid == catalog_schema || oid == information_schema;
  const Value result = is_granted(call, {{"usage", true}, {"create", !is_system && snapshot_of(call).may_create}});
  return snapshot_of(call).schemas().contains(oid) ? result : Value();
}

Value database_privilege(const sql::Call& call) {
  const Value& database = call[call.args.size() - 2];
  if (database != database_name(call) && database != Value::int64(database_oid))
    return call.fail("There is no such database");
  return is_granted(
      call, {{"connect", true}, {"create", snapshot_of(call).may_create}, {"temp", false}, {"temporary", false}});
}

constexpr auto privilege_table = std::to_array<ScalarFunction>({
    {"HAS_ANY_COLUMN_PRIVILEGE(ANY, STRING) BOOLEAN", table_privilege},
    {"HAS_ANY_COLUMN_PRIVILEGE(ANY, ANY, STRING) BOOLEAN", table_privilege},
    {"HAS_DATABASE_PRIVILEGE(ANY, STRING) BOOLEAN", database_privilege},
    {"HAS_DATABASE_PRIVILEGE(ANY, ANY, STRING) BOOLEAN", database_privilege},
    {"HAS_SCHEMA_PRIVILEGE(ANY, STRING) BOOLEAN", schema_privilege},
    {"HAS_SCHEMA_PRIVILEGE(ANY, ANY, STRING) BOOLEAN", schema_privilege},
    {"HAS_TABLE_PRIVILEGE(ANY, STRING) BOOLEAN", table_privilege},
    {"HAS_TABLE_PRIVILEGE(ANY, ANY, STRING) BOOLEAN", table_privilege},
});

}  // namespace

ScalarFunctions session_functions() { return session_table; }
ScalarFunctions relation_functions() { return relation_table; }
ScalarFunctions privilege_functions() { return privilege_table; }

}  // namespace highwater::sql::pg
