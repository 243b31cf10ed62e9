#include "connect/connectors/jdbc/sink/options.h"

#include <fmt/core.h>

#include <algorithm>

#include "connect/api/table_sink.h"

namespace highwater::connect::jdbc_sink {
namespace {

void read_table_format(Config& config, Options& options) {
  const char* key = options.is_debezium ? "collection.name.format" : "table.name.format";
  options.table_format = config.text(key);
  std::string rest = replace_all(options.table_format, "${topic}", "");
  if (options.is_debezium) rest = replace_all(rest, "${source.", "");
  if (rest.contains("${"))
    config.reject(key,
                  options.is_debezium ? "only ${topic} and ${source.FIELD} are replaced" : "only ${topic} is replaced");
}

void read_keys(Config& config, Options& options) {
  const char* mode_key = options.is_debezium ? "primary.key.mode" : "pk.mode";
  const char* fields_key = options.is_debezium ? "primary.key.fields" : "pk.fields";
  const std::string& mode = config.text(mode_key);
  options.key_mode = mode == "kafka"          ? KeyMode::kafka
                     : mode == "record_key"   ? KeyMode::record_key
                     : mode == "record_value" ? KeyMode::record_value
                                              : KeyMode::none;
  if (mode == "record_header")
    config.reject(mode_key, "keys from headers are not supported; use record_key or record_value");
  options.key_fields = config.list(fields_key);
  if (options.key_mode == KeyMode::none && !options.key_fields.empty())
    config.warn(fields_key, fmt::format("has no effect with {}=none", mode_key));
  if (options.key_mode == KeyMode::kafka && options.key_fields.empty())
    options.key_fields = {"__connect_topic", "__connect_partition", "__connect_offset"};
  if (options.key_mode == KeyMode::kafka && options.key_fields.size() != 3)
    config.reject(fields_key, "must name the columns of topic, partition and offset");
  if (options.key_mode == KeyMode::none && options.insert_mode != InsertMode::insert)
    config.reject(mode_key, "upserts and updates need a primary key");
}

void read_removals(Config& config, Options& options) {
  // A key from the value is in a delete event's old row, or under the same names in the record's key.
  const bool can_delete =
      options.key_mode == KeyMode::record_key ||
      (options.key_mode == KeyMode::record_value && (options.is_debezium || !options.key_fields.empty()));
  const bool follows_source = options.is_copy && options.replaces_rows() && can_delete;
  options.deletes = config.has("delete.enabled") ? config.flag("delete.enabled") : follows_source;
  options.truncates =
      config.has("truncate.enabled") ? config.flag("truncate.enabled") : follows_source && options.deletes;
  options.skips_truncates = config.has("truncate.enabled") && !options.truncates;
  if (options.deletes && !can_delete)
    config.reject("delete.enabled",
                  fmt::format("deletes need {}=record_key", options.is_debezium ? "primary.key.mode" : "pk.mode"));
}

}  // namespace

Options read_options(Config& config) {
  Options options;
  options.is_debezium = config.has("schema.evolution");
  const std::string& mode = config.text("insert.mode");
  options.insert_mode = mode == "upsert"   ? InsertMode::upsert
                        : mode == "update" ? InsertMode::update
                                           : InsertMode::insert;
  options.included_fields = config.list(options.is_debezium ? "field.include.list" : "fields.whitelist");
  options.excluded_fields = config.list("field.exclude.list");
  if (!options.included_fields.empty() && !options.excluded_fields.empty())
    config.reject("field.exclude.list", "cannot be combined with field.include.list");
  options.placeholder = config.text("unavailable.value.placeholder");
  options.missing_row_timeout = Milliseconds(config.integer("highwater.missing.row.timeout.ms"));
  options.hides_values = config.flag("trim.sensitive.log");
  options.is_copy = is_copy_mode(config);
  options.states_inserts = mode == "insert";
  options.replaces_null = config.flag("replace.null.with.default");
  options.creates_tables = config.flag("auto.create") || config.text("schema.evolution") == "basic";
  options.adds_columns = config.flag("auto.evolve") || config.text("schema.evolution") == "basic";
  options.keeps_case = config.text("quote.sql.identifiers") == "always" || config.flag("quote.identifiers");
  options.batch_size = static_cast<std::size_t>(std::max<std::int64_t>(1, config.integer("batch.size")));
  const char* zone_key = options.is_debezium ? "use.time.zone" : "db.timezone";
  if (const auto zone = datetime::TimeZone::find(config.text(zone_key))) {
    options.zone = *zone;
  } else {
    config.reject(zone_key, zone.error().text);
  }
  options.address =
      jdbc::read_address(config, options.is_debezium ? "connection.username" : "connection.user", jdbc::Access::write);
  options.may_round = config.flag("highwater.allow.rounding");
  const bool is_postgres = !jdbc::is_mysql_url(config.text(jdbc::url_key));
  options.may_round_uncaptured = is_postgres && !options.is_copy && !config.has("highwater.allow.rounding");
  if (is_postgres && options.is_debezium && config.text(zone_key) != "UTC")
    config.warn(zone_key, "has no effect in PostgreSQL: times without a zone are written as they are");
  read_table_format(config, options);
  read_keys(config, options);
  read_removals(config, options);
  return options;
}

}  // namespace highwater::connect::jdbc_sink
