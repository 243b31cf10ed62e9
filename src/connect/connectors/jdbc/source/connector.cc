// The keys of Confluent's JDBC source.
#include "connect/connectors/jdbc/source/options.h"
#include "connect/connectors/jdbc/source/position.h"
#include "connect/connectors/jdbc/source/source.h"

namespace highwater::connect {
namespace {

std::vector<ConfigKey> query_source_keys() {
  using enum KeyType;
  constexpr std::int64_t max_ms = jdbc_source::max_time_ms;
  std::vector<ConfigKey> keys{
      {"mode", string, required, "How new rows are detected.", "bulk,incrementing,timestamp,timestamp+incrementing"},
      {"topic.prefix", string, "", "Prefix of topic names; with a query, the full topic name."},
      {"query", string, unset, "A SELECT to read instead of tables."},
      {"query.masked", password, unset, "Like query, but hidden in logs."},
      {"query.suffix", string, unset, "Text appended to each query, such as LIMIT 1000."},
      {"table.whitelist", list, unset, "The tables to read, each as TABLE or SCHEMA.TABLE; default: all."},
      {"table.blacklist", list, unset, "The tables to exclude, each as TABLE or SCHEMA.TABLE."},
      {"table.include.list", list, unset, "Regexes for the SCHEMA.TABLE names to read."},
      {"table.exclude.list", list, unset, "Regexes for the SCHEMA.TABLE names to exclude."},
      {"table.types", list, "TABLE", "TABLE, PARTITIONED TABLE, VIEW, MATERIALIZED VIEW or FOREIGN TABLE."},
      {"schema.pattern", string, unset, "LIKE pattern for the PostgreSQL schemas to read."},
      {"incrementing.column.name", string, unset, "Increasing integer column; default: the serial column."},
      {"incrementing.column.mapping", list, unset, "Incrementing column per table, as PATTERN:COLUMN."},
      {"timestamp.column.name", list, unset, "Modification time columns; the first non-null one is used."},
      {"timestamp.columns.mapping", list, unset, "Timestamp columns per table, as PATTERN:[COLUMN|COLUMN]."},
      {"validate.non.null", boolean, "true", "Fail if the incrementing or timestamp columns are nullable."},
      {"timestamp.initial", int64, unset, "Without an offset, begin at this time; -1 means now.", "", -1, max_ms},
      {"timestamp.delay.interval.ms", int64, "0", "Read only rows that are at least this old.", "", 0, max_ms / 2},
      {"highwater.open.transaction.wait.ms", int32, "60000",
       "How long the connector delays new rows for an open transaction that has not written to the table yet, but "
       "could still commit rows that sort before them. Rows that it writes after this time arrive out of order."},
      {"poll.interval.ms", int32, "5000", "Time between the queries of a table."},
      {"table.poll.interval.ms", int64, "60000", "Interval between checks for new tables.", "", 0, max_ms},
      {"batch.max.rows", int32, unset, "Maximum rows per batch; a byte limit also applies.", "", 1},
      {"numeric.mapping", string, unset, "How to map NUMERIC.", "none,precision_only,best_fit,best_fit_eager_double"},
      {"numeric.precision.mapping", boolean, "false", "The older form of numeric.mapping=precision_only."},
      {"timestamp.granularity", string, "connect_logical", "How timestamps are represented.",
       "connect_logical,micros_long,micros_string,micros_iso_datetime_string,nanos_long,nanos_string,"
       "nanos_iso_datetime_string"},
      {"catalog.pattern", string, unset, "LIKE pattern for the MySQL databases to read."},
      {"transaction.isolation.mode", unused, unset,
       "The isolation level is fixed: each query reads one snapshot of committed rows."},
      {"query.retry.attempts", unused, unset, "Use errors.retry.timeout."},
      {"table.monitoring.startup.polling.limit.ms", unused, unset, "Each task searches for tables itself."},
  };
  jdbc::add_confluent_address_keys(keys);
  return keys;
}

void validate_query_source(Config& config) { jdbc_source::read_options(config); }

Result<void> validate_row_position(const SourceOffset& offset) {
  if (!offset.partition["table"].is_string() && !offset.partition["query"].is_string())
    return failure(R"(the partition must be {"protocol": "1", "table": "SCHEMA.TABLE"} or {"query": "query"})");
  HW_TRY(jdbc_source::Position::from_json(offset.offset));
  return {};
}

TopicName query_source_topics(const Config& config) {
  Config validated = config;
  const jdbc_source::Options options = jdbc_source::read_options(validated);
  return {options.topic_prefix, options.query.empty() || options.topic_prefix.empty()};
}

// Without a unique column, a batch may end within the rows of one position.
bool has_incrementing_column(const Config& config) { return config.text("mode").ends_with("incrementing"); }

}  // namespace

void add_jdbc_source_connectors(std::vector<ConnectorClass>& classes) {
  classes.push_back({.name = "io.confluent.connect.jdbc.JdbcSourceConnector",
                     .task_class = "io.confluent.connect.jdbc.source.JdbcSourceTask",
                     .keys = query_source_keys(),
                     .validate = validate_query_source,
                     .start_source = jdbc_source::start_source,
                     .supports_exactly_once = true,
                     .validate_offset = validate_row_position,
                     .written_topics = query_source_topics,
                     .resumes_exactly = has_incrementing_column});
}

}  // namespace highwater::connect
