#include "sql/engine/definitions.h"

#include <fmt/core.h>

#include <algorithm>
#include <limits>

#include "sql/engine/captured_types.h"
#include "sql/engine/source_rules.h"
#include "sql/engine/with_clause.h"
#include "sql/formats/change_event_format.h"
#include "sql/formats/view_format.h"
#include "sql/plan/generated_columns.h"
#include "sql/syntax/parser.h"
#include "sql/types/collation.h"
#include "sql/types/interval_value.h"
#include "sql/types/microseconds.h"
#include "sql/types/postgres_output.h"

namespace highwater::sql {
namespace {

std::string property_of(RecordPart part, const char* name) {
  return (part == RecordPart::key ? "KEY_" : "VALUE_") + std::string(name);
}

SqlResult<char> parse_delimiter(const std::string& text, Position position) {
  if (text == "TAB") return '\t';
  if (text == "SPACE") return ' ';
  if (text.size() == 1 && text[0] > ' ' && text[0] != '"') return text[0];
  return invalid("A delimiter must be 'TAB', 'SPACE' or one visible ASCII character other than a double quote.",
                 position);
}

SqlResult<void> read_format_options(const WithClause& with, RecordPart part, DataFormat& format) {
  const std::string delimiter = property_of(part, "DELIMITER");
  const std::string name = property_of(part, "SCHEMA_FULL_NAME");
  const std::string id = property_of(part, "SCHEMA_ID");
  const std::string nullable = property_of(part, "PROTOBUF_NULLABLE_REPRESENTATION");
  for (const auto& [property, applies] : {std::pair{delimiter, format.kind == FormatKind::delimited},
                                          {name, uses_registry(format.kind) || is_protobuf(format.kind)},
                                          {id, uses_registry(format.kind)},
                                          {nullable, is_protobuf(format.kind)}}) {
    if (!with.has(property) || applies) continue;
    return invalid(fmt::format("{} does not apply to the format {}.", property, format_name(format.kind)),
                   with.position(property));
  }
  if (with.has(delimiter)) {
    HW_ASSIGN(format.delimiter, parse_delimiter(with.text(delimiter), with.position(delimiter)));
  }
  format.schema_name = with.text(name);
  if (const auto number = with.number(id)) format.schema_id = static_cast<std::int32_t>(*number);
  if (!with.has(nullable)) return {};
  format.nullable_representation = upper_case(with.text(nullable));
  if (format.nullable_representation == "OPTIONAL" || format.nullable_representation == "WRAPPER") return {};
  return invalid(nullable + " must be OPTIONAL or WRAPPER.", with.position(nullable));
}

SqlResult<std::optional<SourceWindow>> read_source_window(const WithClause& with) {
  if (!with.has("WINDOW_TYPE") && !with.has("WINDOW_SIZE")) return std::nullopt;
  HW_ASSIGN(const WindowKind kind, parse_window_kind(with.text("WINDOW_TYPE"), with.position("WINDOW_TYPE")));
  if (kind == WindowKind::session) {
    if (with.has("WINDOW_SIZE"))
      return invalid("WINDOW_SIZE cannot be set for session windows.", with.position("WINDOW_SIZE"));
    return SourceWindow{kind, 0};
  }
  const std::int64_t size = parse_duration(with.text("WINDOW_SIZE")).value_or(0);
  if (size <= 0)
    return invalid("Tumbling and hopping windows need a WINDOW_SIZE such as '30 SECONDS'.",
                   with.position("WINDOW_SIZE"));
  return SourceWindow{kind, size};
}

SqlResult<void> check_column_definitions(const Statement& statement) {
  const bool table = statement.source_kind == SourceKind::table;
  for (const ColumnDefinition& column : statement.columns) {
    if (is_system_column(column.name)) return invalid(column.name + " is a reserved column name.", column.position);
    if (column.role == (table ? ColumnRole::key : ColumnRole::primary_key)) {
      return invalid("Key columns must be declared with KEY in a stream, and with PRIMARY KEY in a table.",
                     column.position);
    }
  }
  return {};
}

SqlResult<void> check_topic_name(const std::string& name, Position position) {
  constexpr std::size_t max_bytes = 249;
  const bool legal = upper_case(name).find_first_not_of("ABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-") == std::string::npos;
  if (legal && name.size() <= max_bytes && name != "." && name != "..") return {};
  return invalid(
      fmt::format("'{}' cannot name a topic. Set KAFKA_TOPIC to at most {} letters, digits, '.', '_' and '-'.", name,
                  max_bytes),
      position);
}

// A column that the database has dropped or renamed stays, because queries and older events may have it.
Columns with_earlier_columns(const Source& existing, const Source& inferred) {
  Columns all;
  for (const Column& column : existing.columns) {
    const Column* now = inferred.find(column.name);
    if (now != nullptr || column.role == ColumnRole::value) all.push_back(now != nullptr ? *now : column);
  }
  for (const Column& column : inferred.columns)
    if (existing.find(column.name) == nullptr) all.push_back(column);
  return all;
}

// Producers write times in milliseconds. Those of a captured table get the precision of its events.
SqlResult<Columns> declared_columns(const Statement& statement, const Catalog& catalog) {
  HW_ASSIGN(Columns columns, catalog.resolve(statement.columns));
  for (Column& column : columns) column.type = with_milliseconds(column.type).with_collation(column.type.collation());
  return columns;
}

// The columns in whose form a replacement must go on writing.
Columns time_columns_of(const Source& replaced) {
  Columns columns = replaced.columns;
  std::erase_if(columns, [](const Column& it) {
    return with_microseconds(it.type) == with_milliseconds(it.type) && !is_interval_type(scalar_of(it.type)) &&
           !is_interval_text(it.type) && !has_interval_texts(it.type);
  });
  return columns;
}

class SourceBuilder {
 public:
  SourceBuilder(const Statement& statement, const WithClause& with, const DefinitionContext& context)
      : statement_(statement),
        with_(with),
        context_(context),
        source_{.name = statement.name,
                .kind = statement.source_kind,
                .topic = with.text("KAFKA_TOPIC"),
                .timestamp_format = with.text("TIMESTAMP_FORMAT"),
                .read_only = statement.read_only,
                .derived = statement.query != nullptr,
                .is_view = statement.is_view} {}

  SqlResult<Definition> declared() {
    const SourcePtr existing = context_.catalog.find_source(source_.name);
    if (statement_.read_only && statement_.or_replace && !(existing && existing->read_only))
      return invalid("A SOURCE stream or table can be created with OR REPLACE only if it already exists as a SOURCE.");
    if (source_.topic.empty()) return invalid("The WITH clause must set KAFKA_TOPIC.");
    HW_ASSIGN(source_.columns, declared_columns(statement_, context_.catalog));
    HW_ASSIGN(source_.window, read_source_window(with_));
    for (const RecordPart part : {RecordPart::key, RecordPart::value}) HW_TRY(choose_format(part, nullptr));
    HW_TRY(read_envelope());
    HW_TRY(choose_topic(std::nullopt));
    if (const DefinitionPtr definition = usable_definition()) {
      HW_TRY(take_definition(*definition, statement_.or_replace ? existing.get() : nullptr));
      return finish();
    }
    if (source_.has_envelope) source_.described_ms = context_.environment.now_ms();
    for (const RecordPart part : {RecordPart::key, RecordPart::value}) HW_TRY(infer(part));
    if (source_.columns.empty())
      return invalid("The statement declares no columns, and its format has no schema to infer them from.");
    if (existing && statement_.or_replace && source_.has_envelope && statement_.columns.empty())
      source_.columns = with_earlier_columns(*existing, source_);
    if (source_.has_envelope) source_.shown = database_order(existing.get());
    if (source_.has_envelope) HW_TRY(add_database_types(source_, existing.get(), context_.environment));
    if (source_.has_envelope) add_declared_types(source_, statement_.columns, context_.catalog);
    const bool is_inferred = std::ranges::count(statement_.columns, ColumnRole::value, &ColumnDefinition::role) == 0;
    if (source_.has_envelope) HW_TRY(settle_unsent_columns(source_, existing.get(), ColumnOrigin{is_inferred}));
    if (source_.has_envelope && !existing && !rounded_keys(source_).empty())
      HW_TRY(context_.environment.check_captured_keys(source_));
    return finish();
  }

  SqlResult<Definition> derived() {
    const SourcePtr replaced = statement_.or_replace ? context_.catalog.find_source(source_.name) : nullptr;
    // The readers of a view rely on the names and the order of its columns.
    if (source_.is_view && (!replaced || replaced->shown)) source_.shown.emplace();
    if (replaced && !context_.takes_new_types) source_.columns = time_columns_of(*replaced);
    HW_ASSIGN(const auto plan, plan_query(*statement_.query, context_.catalog, context_.properties,
                                          QueryUse::persistent, &source_, context_.layout));
    const Source& input = *plan->analysis.sources[0].source;
    source_.columns = plan->columns;
    if (const std::string& usual = plan->rules.expressions.collation; usual != usual_collation)
      for (Column& column : source_.columns)
        if (column.type.collation().name.empty() || !column.type.contains(TypeKind::string))
          column.type = column.type.with_collation({usual});
    if (source_.shown) source_.shown = plan->selected;
    source_.window = plan->window;
    if (source_.is_view) source_.kind = plan->analysis.kind;
    HW_TRY(check_sink(*plan, source_));
    if (source_.topic.empty() && replaced && replaced->derived && !context_.needs_new_topic)
      source_.topic = replaced->topic;
    HW_TRY(inherit_formats(input, *plan, replaced.get()));
    if (source_.topic.empty()) HW_TRY(choose_default_topic());
    HW_ASSIGN(auto inherited, describe(input.topic));
    if (!inherited)
      return invalid(fmt::format("The topic '{}' of {} no longer exists.", input.topic, quote_identifier(input.name)));
    if (const auto& window = statement_.query->window; window && window->retention)
      inherited->retention_ms = window->retention;
    if (inherited->retention_ms > 0) extend_retention(*plan, *inherited->retention_ms);
    HW_ASSIGN(inherited->history_ms, needed_history(*plan));
    HW_TRY(choose_topic(inherited));
    const ViewOrigin origin{context_.needs_new_topic ? nullptr : replaced.get(), new_topic_.has_value(),
                            with_.has("VALUE_FORMAT")};
    if (source_.is_view) HW_TRY(keep_nulls(source_, origin, context_.environment.registry()));
    return finish();
  }

 private:
  std::string setting(const std::string& name, std::string_view fallback = {}) const {
    return property_or(context_.properties, name, fallback);
  }

  // A renamed view keeps its topic, and a dropped one leaves it to its readers. The name then gets a number.
  SqlResult<void> choose_default_topic() {
    const std::string first = setting("ksql.output.topic.name.prefix") + source_.name;
    const auto writes_it = [&](const auto& entry) {
      return entry.second->is_view && entry.second->topic == source_.topic;
    };
    for (int number = 1;; ++number) {
      source_.topic = number == 1 ? first : fmt::format("{}_{}", first, number);
      if (std::ranges::any_of(context_.catalog.sources, writes_it)) continue;
      const auto former = context_.catalog.dropped_views.find(source_.topic);
      if (former != context_.catalog.dropped_views.end() && source_.is_view && !context_.needs_new_topic) {
        HW_ASSIGN(const bool is_usable, can_follow(*former->second));
        if (is_usable) return {};
      } else {
        if (number == 1 && !context_.needs_new_topic) return {};
        // A topic with a number may be anybody's.
        HW_ASSIGN(const auto other, describe(source_.topic));
        if (!other) return {};
      }
    }
  }

  // Whether the view's readers can read the earlier records of its topic, and will find those rows deleted.
  SqlResult<bool> can_follow(const Source& former) {
    HW_TRY(choose_wrapping());
    for (const RecordPart part : {RecordPart::key, RecordPart::value}) {
      Source view = source_;
      if (DataFormat& format = view.format_of(part); format.nullable_representation.empty())
        format.nullable_representation = former.format_of(part).nullable_representation;
      const RegistryPtr registry = context_.environment.registry();
      const SqlResult<void> fits = registry ? check_registry(view, part, registry) : SqlResult<void>();
      if (!fits)
        return fits.error().kind == ErrorKind::invalid ? SqlResult<bool>(false) : std::unexpected(fits.error());
    }
    HW_ASSIGN(const auto topic, describe(source_.topic));
    const auto is_readable = [&](const Column& before) {
      const Column* now = source_.find(before.name);
      return now == nullptr || now->type.text() == before.type.text() ||
             (before.type.is(TypeKind::integer) && now->type.is(TypeKind::bigint));
    };
    return !topic ||
           (former.kind == SourceKind::table && source_.kind == SourceKind::table &&
            former.key_format.kind == source_.key_format.kind &&
            former.value_format.kind == source_.value_format.kind && std::ranges::all_of(former.columns, is_readable));
  }

  // Results carry their event time, by which the brokers delete them.
  void extend_retention(const Plan& plan, std::int64_t& retention_ms) const {
    if (context_.effects != Effects::perform || (source_.kind == SourceKind::table && !source_.window)) return;
    std::int64_t delay = 0;
    for (const auto& [alias, source] : plan.analysis.sources)
      delay = std::max(delay, context_.environment.event_time_delay_ms(*source));
    retention_ms += std::min(delay, std::numeric_limits<std::int64_t>::max() - retention_ms);
  }

  // A join looks up a table's old versions, so compaction must leave them while the sources have their records.
  SqlResult<std::int64_t> needed_history(const Plan& plan) const {
    std::int64_t longest = 0;
    if (context_.effects != Effects::perform || source_.kind != SourceKind::table) return longest;
    for (const auto& [alias, source] : plan.analysis.sources) {
      HW_ASSIGN(const auto topic, describe(source->topic));
      if (topic) longest = std::max(longest, topic->history_ms + context_.environment.event_time_delay_ms(*source));
    }
    return longest;
  }

  SqlResult<void> choose_format(RecordPart part, const DataFormat* inherited) {
    const std::string property = property_of(part, "FORMAT");
    std::string name = with_.text(property);
    if (name.empty() && inherited != nullptr) name = format_name(inherited->kind);
    if (name.empty()) {
      name = part == RecordPart::key ? setting("ksql.persistence.default.format.key", "KAFKA")
                                     : setting("ksql.persistence.default.format.value");
    }
    if (name.empty()) return invalid(fmt::format("The WITH clause must set {} or FORMAT.", property));
    DataFormat& format = source_.format_of(part);
    HW_ASSIGN(format.kind, parse_format(name, with_.position(property)));
    if (inherited != nullptr && inherited->kind == format.kind) {
      format.delimiter = inherited->delimiter;
      format.nullable_representation = inherited->nullable_representation;
    }
    return read_format_options(with_, part, format);
  }

  SqlResult<void> inherit_formats(const Source& input, const Plan& plan, const Source* replaced) {
    const bool keyless = source_.columns_of(RecordPart::key).empty();
    const bool gains_key = !keyless && input.key_format.kind == FormatKind::none;
    HW_TRY(choose_format(RecordPart::key, gains_key ? nullptr : &input.key_format));
    // The author of a view need not know whether it has a key.
    if (keyless && source_.is_view) source_.key_format = {FormatKind::none};
    if (keyless && with_.has("KEY_FORMAT") && source_.key_format.kind != FormatKind::none) {
      return invalid("The result has no key columns, so its key format can only be NONE.",
                     with_.position("KEY_FORMAT"));
    }
    HW_TRY(choose_format(RecordPart::value, &input.value_format));
    if (!keyless && !with_.has("KEY_FORMAT") && !plan.rules.keeps_record_keys &&
        (source_.is_view || !check_format(source_, RecordPart::key)))
      choose_generated_key_format(replaced);
    if (plan.analysis.drops_key()) source_.key_format = {FormatKind::none};
    return {};
  }

  // A sink usually has one converter for keys and values.
  void choose_generated_key_format(const Source* replaced) {
    const FormatKind of_value = source_.value_format.kind;
    source_.key_format = {of_value};
    if (!source_.is_view || (replaced != nullptr && replaced->key_format.kind == FormatKind::json) ||
        !has_optional_wrapping(of_value) || !check_format(source_, RecordPart::key))
      source_.key_format = {FormatKind::json};
  }

  // During validation, the topics and schemas of earlier statements exist only in the catalog.
  const Source* pending_source(const std::string& topic) const {
    if (context_.effects == Effects::perform) return nullptr;
    for (const auto& [name, other] : context_.catalog.sources) {
      if (other->topic == topic) return other.get();
    }
    return nullptr;
  }

  SqlResult<std::optional<TopicSettings>> describe(const std::string& topic) const {
    HW_ASSIGN(auto found, context_.environment.describe_topic(topic));
    if (const Source* pending = found ? nullptr : pending_source(topic)) return TopicSettings{pending->partitions};
    return found;
  }

  SqlResult<void> use_topic(const TopicSettings& topic) {
    const std::pair<const char*, std::optional<std::int64_t>> actual[] = {
        {"PARTITIONS", topic.partitions},
        {"REPLICAS",
         topic.replicas > 0 && with_.number("REPLICAS") != -1 ? std::optional(topic.replicas) : std::nullopt},
        {"RETENTION_MS", topic.retention_ms}};
    for (const auto& [property, value] : actual) {
      if (!value || !with_.has(property) || with_.number(property) == value) continue;
      return invalid(fmt::format("Topic '{}' already exists with {}={}.", source_.topic, property, *value),
                     with_.position(property));
    }
    source_.partitions = topic.partitions;
    return {};
  }

  SqlResult<void> choose_topic(const std::optional<TopicSettings>& inherited) {
    HW_TRY(check_topic_name(source_.topic, with_.position("KAFKA_TOPIC")));
    const bool expires = source_.kind == SourceKind::stream || source_.window;
    if (!expires && with_.has("RETENTION_MS"))
      return invalid("RETENTION_MS cannot be set for a table without windows.", with_.position("RETENTION_MS"));
    std::string policy = expires ? "compact,delete" : "compact";
    // A compacted topic would refuse Debezium's truncate events, which have no key.
    if (source_.kind == SourceKind::stream || source_.has_envelope) policy = "delete";
    if (with_.has("CLEANUP_POLICY") && with_.text("CLEANUP_POLICY") != policy) {
      return invalid(fmt::format("The CLEANUP_POLICY of this kind of source must be '{}'.", policy),
                     with_.position("CLEANUP_POLICY"));
    }
    auto described = describe(source_.topic);
    if (!described && described.error().kind == ErrorKind::denied && !with_.has("KAFKA_TOPIC"))
      described.error().text += " To write to another topic, add WITH (KAFKA_TOPIC='...').";
    HW_ASSIGN(const auto existing, std::move(described));
    if (existing) return use_topic(*existing);
    if (!inherited && !with_.has("PARTITIONS")) {
      const char* remedy = source_.has_envelope
                               ? "A source connector creates the topic when it sends the table's first row or, in "
                                 "copy mode, during its snapshot. To declare the table before then, list the "
                                 "table's columns and set PARTITIONS."
                               : "To create it, set PARTITIONS.";
      return invalid(fmt::format("Topic '{}' does not exist. {}", source_.topic, remedy),
                     with_.position("KAFKA_TOPIC"));
    }
    TopicSettings& topic = new_topic_.emplace(inherited.value_or(TopicSettings{}));
    source_.partitions = topic.partitions =
        static_cast<std::int32_t>(with_.number("PARTITIONS").value_or(topic.partitions));
    topic.replicas = static_cast<std::int32_t>(with_.number("REPLICAS").value_or(topic.replicas));
    if (!expires || with_.has("RETENTION_MS")) topic.retention_ms = with_.number("RETENTION_MS");
    if (source_.has_envelope) topic.retention_ms = -1;
    topic.cleanup_policy = policy;
    topic.is_result = source_.derived;
    return {};
  }

  SqlResult<void> read_envelope() {
    source_.has_envelope = with_.has("ENVELOPE");
    if (!source_.has_envelope) return {};
    const Position at = with_.position("ENVELOPE");
    if (upper_case(with_.text("ENVELOPE")) != "DEBEZIUM") return invalid("ENVELOPE must be 'DEBEZIUM'.", at);
    if (source_.kind != SourceKind::table || source_.window || with_.has("WRAP_SINGLE_VALUE"))
      return invalid(
          "The ENVELOPE property needs a table, and cannot be combined with WINDOW_TYPE or WRAP_SINGLE_VALUE.", at);
    for (const FormatKind kind : {source_.key_format.kind, source_.value_format.kind})
      if (kind != FormatKind::json && !uses_registry(kind))
        return invalid("ENVELOPE needs JSON, JSON_SR, AVRO or PROTOBUF for both key and value. Set FORMAT.", at);
    return {};
  }

  DefinitionPtr usable_definition() const {
    if (!source_.has_envelope || source_.key_format.schema_id || source_.value_format.schema_id) return nullptr;
    DefinitionPtr definition = context_.environment.table_definition(source_.topic);
    return definition && !definition->table.is_dropped ? definition : nullptr;
  }

  SqlResult<void> take_definition(const StatedDefinition& definition, const Source* existing) {
    for (const auto& [part, written] :
         {std::pair{RecordPart::key, definition.table.key_format}, {RecordPart::value, definition.table.value_format}})
      if (const FormatKind kind = source_.format_of(part).kind;
          !written.empty() && written != format_name(kind) && uses_registry(kind))
        return invalid(fmt::format("The connector writes topic '{}' in the format {}, but the statement uses {}.",
                                   source_.topic, written, format_name(kind)));
    const Columns declared = source_.columns;
    if (with_role(declared, ColumnRole::value).empty()) {
      HW_TRY(infer_described_columns(source_, definition));
      for (Column& column : source_.columns)
        if (const auto key = std::ranges::find(declared, column.name, &Column::name); key != declared.end())
          column.type = columns_as_described({*key}, definition.table).front().type;
    } else {
      add_declared_types(source_, statement_.columns, context_.catalog);
      source_.shown = database_order(existing);
      HW_ASSIGN(const std::optional<Source> followed, follow_definition(source_, definition));
      source_ = followed.value_or(source_);
      for (const Column& column : with_role(declared, ColumnRole::value))
        if (source_.find(column.name) == nullptr) return invalid(absent_column_text(source_, column.name));
    }
    for (const Column& key : with_role(declared, ColumnRole::key))
      if (const Column* now = source_.find(key.name); now == nullptr || now->role != ColumnRole::key)
        return invalid(fmt::format("{} is not in the key of the database's table, which is ({}).",
                                   quote_identifier(key.name), schema_text(source_.columns_of(RecordPart::key))));
    return existing == nullptr && !rounded_keys(source_).empty() ? context_.environment.check_captured_keys(source_)
                                                                 : SqlResult<void>();
  }

  SqlResult<void> infer(RecordPart part) {
    DataFormat& format = source_.format_of(part);
    if (!source_.columns_of(part).empty()) {
      const std::string id = property_of(part, "SCHEMA_ID");
      if (format.schema_id)
        return invalid(id + " supplies the columns, so the statement cannot declare them too.", with_.position(id));
      return {};
    }
    if (!uses_registry(format.kind)) return {};
    format.unwrapped = !source_.has_envelope && has_optional_wrapping(format.kind) &&
                       (part == RecordPart::key || with_.flag("WRAP_SINGLE_VALUE") == false);
    HW_ASSIGN(const Columns columns,
              infer_columns(source_, part, context_.environment.registry(), pending_source(source_.topic)));
    for (const Column& column : columns) {
      if (is_system_column(column.name))
        return invalid(
            fmt::format("The schema's field {} has a reserved name. Declare the columns without it.", column.name));
    }
    source_.columns.insert(part == RecordPart::key ? source_.columns.begin() : source_.columns.end(), columns.begin(),
                           columns.end());
    return {};
  }

  // Nothing if `*` has these names anyway. The views of an existing table rely on its order and spelling.
  std::optional<std::vector<std::string>> database_order(const Source* existing) const {
    std::vector<std::string> names;
    if (!statement_.columns.empty()) {
      if (existing != nullptr) return existing->shown;
      for (const Column& column : source_.columns) names.push_back(column.name);
    } else {
      for (const Column& column : existing != nullptr ? existing->star_columns() : Columns())
        names.push_back(existing->spelling(column.name));
      // Without known columns, inference skips no field of the key.
      Source unknown = source_;
      unknown.columns.clear();
      const auto row =
          infer_columns(unknown, RecordPart::value, context_.environment.registry(), nullptr, NameCase::keep);
      for (const Column& field : row.value_or(Columns())) {
        const std::string upper = upper_case(field.name);
        const bool keeps_case = source_.find(upper) == nullptr;
        if (existing == nullptr || existing->find(keeps_case ? field.name : upper) == nullptr)
          names.push_back(keeps_case ? field.name : swap_case(field.name));
      }
    }
    if (std::ranges::equal(names, source_.star_columns(), {}, {}, &Column::name)) return std::nullopt;
    return names;
  }

  SqlResult<void> choose_wrapping() {
    if (source_.has_envelope) return {};
    source_.key_format.unwrapped = source_.columns_of(RecordPart::key).size() == 1 &&
                                   has_optional_wrapping(source_.key_format.kind) &&
                                   !(source_.is_view && source_.kind == SourceKind::table);
    DataFormat& format = source_.value_format;
    const bool single = source_.columns_of(RecordPart::value).size() == 1;
    const std::optional<bool> wrap = with_.flag("WRAP_SINGLE_VALUE");
    const Position at = with_.position("WRAP_SINGLE_VALUE");
    if (wrap && !single) return invalid("WRAP_SINGLE_VALUE applies only to a single value column.", at);
    if (has_optional_wrapping(format.kind)) {
      const bool by_default = format.schema_id || upper_case(setting("ksql.persistence.wrap.single.values")) != "FALSE";
      format.unwrapped = single && !wrap.value_or(by_default);
    } else if (wrap && *wrap != is_protobuf(format.kind)) {
      return invalid(
          fmt::format("The format {} does not support WRAP_SINGLE_VALUE={}.", format_name(format.kind), *wrap), at);
    }
    return {};
  }

  SqlResult<Definition> finish() {
    source_.skips_errors = upper_case(with_.text("ON_ERROR")) == "SKIP";
    HW_TRY(choose_wrapping());
    const auto column = parse_expression(with_.text("TIMESTAMP"));
    source_.timestamp_column =
        column && (*column)->kind == ExprKind::column ? (*column)->text : upper_case(with_.text("TIMESTAMP"));
    for (const RecordPart part : {RecordPart::key, RecordPart::value})
      HW_TRY(check_registry(source_, part, context_.environment.registry()));
    return Definition{source_, new_topic_};
  }

  const Statement& statement_;
  const WithClause& with_;
  const DefinitionContext& context_;
  Source source_;
  std::optional<TopicSettings> new_topic_;
};

SqlResult<Definition> altered(const Statement& statement, const DefinitionContext& context) {
  const Catalog& catalog = context.catalog;
  HW_ASSIGN(const SourcePtr existing, require_source_of_kind(statement, catalog));
  if (existing->read_only)
    return invalid(fmt::format("Cannot alter {}: it is read-only. Use CREATE OR REPLACE SOURCE {}.",
                               quote_identifier(existing->name), to_sql(existing->kind)));
  if (existing->value_format.unwrapped)
    return invalid("Cannot add a column: an unwrapped value (WRAP_SINGLE_VALUE=false) cannot hold a second column.");
  HW_ASSIGN(const Columns added, declared_columns(statement, catalog));
  Source source = *existing;
  source.columns.insert(source.columns.end(), added.begin(), added.end());
  source.value_format.schema_id.reset();
  if (const DefinitionPtr stated = source.has_envelope ? context.environment.table_definition(source.topic) : nullptr) {
    HW_ASSIGN(const std::optional<Source> followed, follow_definition(source, *stated));
    return Definition{followed.value_or(source)};
  }
  if (source.has_envelope) HW_TRY(add_database_types(source, existing.get(), context.environment));
  if (source.has_envelope) HW_TRY(settle_unsent_columns(source, existing.get(), ColumnOrigin::declared));
  return Definition{std::move(source)};
}

}  // namespace

SqlResult<Definition> define(const Statement& statement, const DefinitionContext& context) {
  HW_TRY(check_column_definitions(statement));
  if (statement.kind == StatementKind::alter_source) return altered(statement, context);
  HW_ASSIGN(const WithClause with, WithClause::read(statement));
  SourceBuilder builder(statement, with, context);
  return statement.query ? builder.derived() : builder.declared();
}

SqlResult<void> create_resources(Definition& definition, Environment& environment) {
  for (const RecordPart part : {RecordPart::key, RecordPart::value})
    HW_TRY(register_schema(definition.source, part, environment.registry()));
  if (!definition.new_topic) return {};
  return environment.create_topic(definition.source.topic, *definition.new_topic);
}

}  // namespace highwater::sql
