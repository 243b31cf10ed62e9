#include "sql/catalog/source.h"

#include <algorithm>
#include <array>

#include "sql/catalog/catalog.h"
#include "sql/catalog/keyless.h"
#include "sql/syntax/parser.h"
#include "sql/types/database_type.h"

namespace highwater::sql {
namespace {

constexpr std::array<std::string_view, 8> format_names = {"NONE",    "KAFKA", "DELIMITED", "JSON",
                                                          "JSON_SR", "AVRO",  "PROTOBUF",  "PROTOBUF_NOSR"};

Json format_to_json(const DataFormat& format) {
  Json json = Json::object({{"format", format_name(format.kind)},
                            {"unwrapped", format.unwrapped},
                            {"delimiter", std::string(1, format.delimiter)},
                            {"schemaName", format.schema_name},
                            {"nullableRepresentation", format.nullable_representation}});
  if (format.schema_id) json.add("schemaId", *format.schema_id);
  return json;
}

SqlResult<DataFormat> format_from_json(const Json& json) {
  DataFormat format{.unwrapped = json["unwrapped"].as_bool().value_or(false),
                    .delimiter = json["delimiter"].text()[0],
                    .schema_name = json["schemaName"].text(),
                    .nullable_representation = json["nullableRepresentation"].text()};
  HW_ASSIGN(format.kind, parse_format(json["format"].text()));
  if (const auto id = json["schemaId"].as_int()) format.schema_id = static_cast<std::int32_t>(*id);
  return format;
}

std::string stored_type_name(const Type& type) {
  const bool is_of_elements = type.is(TypeKind::array) && type.element().database_type().is_computable();
  return database_type_name((is_of_elements ? type.element() : type).database_type());
}

// All that schema_text() leaves out.
void add_column_details(const Columns& columns, Json& json) {
  const Collation usual{default_collation(columns)};
  Json types = Json::object(), generated = Json::object(), collations = Json::object(), ids = Json::object();
  for (const Column& column : columns) {
    if (const std::string name = stored_type_name(column.type); !name.empty()) types.add(column.name, name);
    if (!column.generation.expression.empty()) generated.add(column.name, column.generation.expression);
    if (const Collation& own = column.type.collation(); own != usual && !own.name.empty())
      collations.add(column.name, own.name);
    if (!column.id.empty()) ids.add(column.name, column.id);
  }
  if (types.size() > 0) json.add("databaseTypes", std::move(types));
  if (generated.size() > 0) json.add("generated", std::move(generated));
  if (!usual.name.empty()) json.add("collation", usual.name);
  if (collations.size() > 0) json.add("collations", std::move(collations));
  if (ids.size() > 0) json.add("ids", std::move(ids));
}

SqlResult<Columns> columns_from_json(const Json& json) {
  HW_ASSIGN(Columns columns, parse_schema(json["schema"].text()));
  for (Column& column : columns) {
    column.type = column.type.with_database_type(parse_database_type(json["databaseTypes"][column.name].text()));
    column.generation.expression = json["generated"][column.name].text();
    column.id = json["ids"][column.name].text();
    const Json* own = json["collations"].find(column.name);
    column.type = column.type.with_collation(own != nullptr ? Collation{own->text(), Collation::Origin::column}
                                                            : Collation{json["collation"].text()});
  }
  return columns;
}

}  // namespace

bool is_same_column(const Column& first, const Column& second) {
  if (!first.id.empty() && !second.id.empty()) return first.id == second.id;
  const auto identity = [](const Column& it) { return upper_case(it.id.empty() ? it.name : it.id); };
  return first.id.empty() && second.id.empty() ? first.name == second.name : identity(first) == identity(second);
}

const Column* find_successor(const Column& column, const Columns& columns) {
  auto found = std::ranges::find_if(columns, [&](const Column& it) { return is_same_column(it, column); });
  if (found == columns.end() && column.id.empty()) found = std::ranges::find(columns, column.name, &Column::name);
  return found == columns.end() ? nullptr : &*found;
}

std::string default_collation(const Columns& columns) {
  for (const Column& column : columns)
    if (const Collation& it = column.type.collation(); it.origin == Collation::Origin::database && !it.name.empty())
      return it.name;
  return {};
}

std::string format_name(FormatKind kind) { return std::string(format_names[std::to_underlying(kind)]); }

SqlResult<FormatKind> parse_format(std::string_view name, Position position) {
  const std::string wanted = upper_case(name);
  const auto* found = std::ranges::find(format_names, wanted);
  if (found != format_names.end()) return static_cast<FormatKind>(found - format_names.begin());
  std::string hint = suggest_name(wanted, {format_names.begin(), format_names.end()});
  if (hint.empty()) {
    for (const std::string_view known : format_names) hint.append(hint.empty() ? " The formats are " : ", ") += known;
    hint += '.';
  }
  return invalid("Unknown format " + quote_string(name) + "." + hint, position);
}

SqlResult<WindowKind> parse_window_kind(std::string_view name, Position position) {
  for (const WindowKind kind : {WindowKind::tumbling, WindowKind::hopping, WindowKind::session}) {
    if (to_sql(kind) == upper_case(name)) return kind;
  }
  return invalid("The window type must be TUMBLING, HOPPING or SESSION.", position);
}

bool uses_registry(FormatKind kind) {
  return kind == FormatKind::avro || kind == FormatKind::json_sr || kind == FormatKind::protobuf;
}
bool is_protobuf(FormatKind kind) { return kind == FormatKind::protobuf || kind == FormatKind::protobuf_nosr; }
bool has_optional_wrapping(FormatKind kind) {
  return kind == FormatKind::json || kind == FormatKind::json_sr || kind == FormatKind::avro;
}

Columns with_role(const Columns& columns, ColumnRole role) {
  Columns selected;
  for (const Column& column : columns) {
    if (column.role == role) selected.push_back(column);
  }
  return selected;
}

std::string schema_text(std::span<const Column> columns) {
  std::string text;
  for (const Column& column : columns) {
    text += text.empty() ? "`" : ", `";
    for (const char c : column.name) text.append(c == '`' ? 2 : 1, c);
    text += "` " + column.type.text();
    if (column.role == ColumnRole::key) text += " KEY";
    if (column.role == ColumnRole::headers) text += " HEADERS";
    if (column.role == ColumnRole::header) text += " HEADER(" + quote_string(column.header_key) + ")";
  }
  return text;
}

SqlResult<Columns> parse_schema(std::string_view text) {
  HW_ASSIGN(const auto definitions, parse_columns(text));
  return Catalog().resolve(definitions);
}

bool is_window_bound(std::string_view name) { return name == "WINDOWSTART" || name == "WINDOWEND"; }
bool is_system_column(std::string_view name) {
  return name == "ROWTIME" || name == "ROWPARTITION" || name == "ROWOFFSET" || is_window_bound(name);
}

const Column* Source::find(std::string_view column) const {
  const auto found = std::ranges::find(columns, column, &Column::name);
  return found == columns.end() ? nullptr : &*found;
}

Columns Source::columns_of(RecordPart part) const {
  return with_role(columns, part == RecordPart::key ? ColumnRole::key : ColumnRole::value);
}

Columns Source::star_columns() const {
  Columns all;
  if (shown && !window) {
    for (const std::string& each : *shown)
      if (const Column* column = find(find(each) != nullptr ? each : upper_case(each))) all.push_back(*column);
    if (!has_envelope) return all;
    for (const Column& added : columns)
      if (std::ranges::count(all, added.name, &Column::name) == 0 && !is_row_id(added)) all.push_back(added);
    return all;
  }
  all = with_role(columns, ColumnRole::key);
  for (const Column& column : columns)
    if (column.role != ColumnRole::key) all.push_back(column);
  return all;
}

std::string Source::spelling(const std::string& column) const {
  if (!has_envelope || !shown) return column;
  for (const std::string& each : *shown)
    if (each.size() == column.size() && upper_case(each) == column && find(each) == nullptr) return each;
  return column;
}

Columns Source::readable_columns() const {
  Columns all = {{"ROWTIME", TypeKind::bigint}, {"ROWPARTITION", TypeKind::integer}, {"ROWOFFSET", TypeKind::bigint}};
  if (window) all.insert(all.end(), {{"WINDOWSTART", TypeKind::bigint}, {"WINDOWEND", TypeKind::bigint}});
  all.insert(all.end(), columns.begin(), columns.end());
  return all;
}

std::string absent_column_text(const Source& table, std::string_view column) {
  return "The change events of " + quote_identifier(table.name) + " lack the column " + quote_identifier(column) +
         ", and it cannot be computed from their other columns. Name only those, or add it to the connector's "
         "column.exclude.list and declare the table again.";
}

Json source_to_json(const Source& source) {
  Json json = Json::object({{"name", source.name},
                            {"type", to_sql(source.kind)},
                            {"schema", schema_text(source.columns)},
                            {"topic", source.topic},
                            {"partitions", source.partitions},
                            {"key", format_to_json(source.key_format)},
                            {"value", format_to_json(source.value_format)},
                            {"timestamp", source.timestamp_column},
                            {"timestampFormat", source.timestamp_format},
                            {"readOnly", source.read_only},
                            {"derived", source.derived}});
  if (source.window)
    json.add("window", Json::object({{"type", to_sql(source.window->kind)}, {"size", source.window->size}}));
  if (source.is_view) json.add("view", true);
  if (source.has_envelope) json.add("envelope", "DEBEZIUM");
  if (source.skips_errors) json.add("skipsErrors", true);
  if (source.shown) {
    Json& names = json.add("shown", Json::array());
    for (const std::string& name : *source.shown) names.push(name);
  }
  if (!source.absent.empty()) {
    Json& names = json.add("absent", Json::array());
    for (const std::string& name : source.absent) names.push(name);
  }
  add_column_details(source.columns, json);
  if (source.described_ms != 0) json.add("describedAt", source.described_ms);
  if (!source.described.empty())
    add_column_details(source.described,
                       json.add("described", Json::object({{"schema", schema_text(source.described)}})));
  return json;
}

SqlResult<Source> source_from_json(const Json& json) {
  Source source{.name = json["name"].text(),
                .kind = json["type"].text() == "TABLE" ? SourceKind::table : SourceKind::stream,
                .topic = json["topic"].text(),
                .partitions = static_cast<std::int32_t>(json["partitions"].as_int().value_or(0)),
                .timestamp_column = json["timestamp"].text(),
                .timestamp_format = json["timestampFormat"].text(),
                .read_only = json["readOnly"].as_bool().value_or(false),
                .derived = json["derived"].as_bool().value_or(false),
                .is_view = json["view"].as_bool().value_or(false),
                .has_envelope = json.contains("envelope"),
                .skips_errors = json["skipsErrors"].as_bool().value_or(false)};
  if (const Json* shown = json.find("shown")) {
    std::vector<std::string>& names = source.shown.emplace();
    for (const Json& name : shown->items()) names.push_back(name.text());
  }
  for (const Json& name : json["absent"].items()) source.absent.push_back(name.text());
  if (source.name.empty() || source.topic.empty() || source.partitions < 1)
    return invalid("The stored definition of a stream or table lacks its name, topic or partition count.");
  HW_ASSIGN(source.columns, columns_from_json(json));
  source.described_ms = json["describedAt"].as_int().value_or(0);
  if (const Json* described = json.find("described")) {
    HW_ASSIGN(source.described, columns_from_json(*described));
  }
  HW_ASSIGN(source.key_format, format_from_json(json["key"]));
  HW_ASSIGN(source.value_format, format_from_json(json["value"]));
  if (const Json* window = json.find("window")) {
    HW_ASSIGN(const WindowKind kind, parse_window_kind((*window)["type"].text()));
    source.window = {kind, (*window)["size"].as_int().value_or(0)};
  }
  return source;
}

}  // namespace highwater::sql
