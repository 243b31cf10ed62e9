#include "connect/connectors/mysql/source/obstacles.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

#include "common/foundation/base/try.h"
#include "connect/connectors/capture/validation.h"
#include "connect/connectors/mysql/catalog/catalog.h"
#include "connect/connectors/mysql/client/quoting.h"
#include "connect/connectors/mysql/client/tls_files.h"
#include "connect/connectors/mysql/schema/cascades.h"
#include "connect/connectors/mysql/source/definitions.h"
#include "connect/connectors/mysql/source/log_reader.h"
#include "connect/connectors/mysql/source/table.h"

namespace highwater::connect::mysql_source {
namespace {

class ObstacleSearch {
 public:
  ObstacleSearch(mysql::Connection& connection, const Server& server, const Options& options,
                 const TaskContext& context)
      : connection_(connection), server_(server), options_(options), context_(context) {}

  TaskResult<Findings> run(std::span<const std::string> listed) {
    HW_ASSIGN(std::vector<TableId> tables, list_tables(connection_));
    std::erase_if(tables, [&](const TableId& id) {
      return !options_.captures(id) || options_.incomplete_tables.matches(id.to_string());
    });
    found_.obstacles = find_binlog_problems(server_, options_);
    if (server_.has_binlog() && options_.streams()) HW_TRY(note(check_binlog(tables)));
    for (const std::string& item : listed)
      if (const auto hidden = find_hidden_table(connection_, item, options_);
          hidden && !options_.incomplete_tables.matches(hidden->table))
        found_.obstacles.push_back(hidden->reason);
    for (const TableId& id : tables) HW_TRY(note(check_table(id)));
    add(found_.risks, cascading_,
        fmt::format("A foreign key changes rows of {{}} when a parent row is deleted, and the server does not write "
                    "those changes to the binlog before MySQL 9.6{}",
                    options_.is_copy ? ", so the table is read again after such deletes" : ""));
    if (!options_.is_copy) return std::move(found_);
    add(found_.risks, keyless_, "Sinks can apply inserts, but not updates or deletes, for tables without a key: {}");
    add(found_.risks, unsigned_columns_,
        "A value above 2^63 - 1 in {} fails the task; set bigint.unsigned.handling.mode=precise");
    HW_ASSIGN(const bool sees_triggers, mysql_catalog::sees_triggers(connection_));
    if (!sees_triggers)
      found_.risks.emplace_back(
          "Without the TRIGGER privilege, the connector cannot see which tables triggers write to, so all tables are "
          "read again after any change that the binlog records as a statement instead of rows (as pt-table-checksum "
          "causes)");
    return std::move(found_);
  }

 private:
  using Names = std::vector<std::string>;

  static void add(Names& sentences, const Names& names, std::string_view format) {
    if (!names.empty()) sentences.push_back(fmt::format(fmt::runtime(format), fmt::join(names, ", ")));
  }

  // A refusal is a finding, and an outage ends the search.
  TaskResult<> note(const TaskResult<>& checked) {
    if (checked || checked.error().is_retriable()) return checked;
    found_.obstacles.push_back(checked.error().text);
    return {};
  }

  TaskResult<> check_binlog(std::span<const TableId> tables) {
    HW_ASSIGN(const std::vector<TableGap> gaps, find_unlogged_tables(connection_, server_, tables));
    for (const TableGap& gap : gaps) found_.obstacles.push_back(gap.reason);
    HW_ASSIGN(Position end, read_log_end(connection_));
    end.server = server_.identity;
    end.gtids.reset();
    return LogReader(options_, context_).start(end, LogReader::Role::lookup);
  }

  TaskResult<> check_table(const TableId& id) {
    const std::string name = id.to_string();
    if (std::string problem = topics_.try_claim(name, options_); !problem.empty())
      found_.obstacles.push_back(std::move(problem));
    HW_ASSIGN(const std::optional<PresentTable> present, read_table(connection_, id, server_.dialect));
    if (!present) return fatal(fmt::format("The definition of {} cannot be read; grant SELECT on it", name));
    if (!present->table) return {};
    const auto deletes = [](const mysql_schema::Cascade& key) {
      return key.on_delete != mysql_schema::Cascade::Action::none;
    };
    if (options_.streams() && !server_.logs_cascades &&
        std::ranges::any_of(read_cascades(present->ddl, server_.dialect, {.database = id.database}), deletes))
      cascading_.push_back(name);
    const auto table = Table::create(present->table, options_, {silent_log_sink(), ""});
    if (!table && options_.hides_columns()) found_.refusal = table.error().text;
    if (!table) return fatal(fmt::format("The table {} cannot be captured: {}", name, table.error().text));
    if (table->events().key_columns().empty()) keyless_.push_back(name);
    if (has_shared_key(*present->table, options_)) found_.obstacles.push_back(capture::describe_shared_key(name));
    for (std::size_t cell = 0; cell < present->table->columns.size(); ++cell) {
      const mysql_schema::Column& column = present->table->columns[cell];
      // A counter does not get that far.
      if (column.type == mysql_schema::DataType::bigint && column.is_unsigned && !column.auto_increment &&
          !options_.types.has_precise_unsigned_bigint && table->events().uses(cell))
        unsigned_columns_.push_back(name + "." + column.name);
    }
    const auto read = connection_.execute(
        fmt::format("SELECT {} FROM {} LIMIT 0", table->select_list(), mysql::quote_name(id.database, id.table)));
    if (!read && is_denied(connection_.last_error_code())) return during("Reading " + name, read.error());
    return {};
  }

  mysql::Connection& connection_;
  const Server& server_;
  const Options& options_;
  const TaskContext& context_;
  Findings found_;
  capture::TopicOwners topics_;
  Names cascading_;
  Names keyless_;
  Names unsigned_columns_;
};

}  // namespace

TaskResult<Findings> find_obstacles(mysql::Connection& connection, const Server& server,
                                    std::span<const std::string> listed, const Options& options,
                                    const TaskContext& context) {
  return ObstacleSearch(connection, server, options, context).run(listed);
}

std::optional<TableGap> find_hidden_table(mysql::Connection& connection, const std::string& item,
                                          const Options& options) {
  const std::string name = replace_all(item, "\\.", ".");
  const std::size_t dot = name.find('.');
  if (std::ranges::count(name, '.') != 1 || name.find_first_of("\\*+?[(|{^") != std::string::npos) return std::nullopt;
  const TableId id{name.substr(0, dot), name.substr(dot + 1)};
  if (!options.captures(id) || show_create(connection, id) || !is_denied(connection.last_error_code()))
    return std::nullopt;
  return TableGap{name, "The snapshot would leave out " + name + ", because the user has no SELECT privilege on it"};
}

TaskResult<> check_server(Config& config, TaskContext& context) {
  Options options(config, "");
  capture::require_qualified_tables(config, "DATABASE");
  const TaskResult<Findings> found = [&] -> TaskResult<Findings> {
    mysql::TlsFiles tls_files;
    HW_TRY(tls_files.load(config.values(), context, options.connection));
    HW_ASSIGN(mysql::Connection connection, open_database(options, context));
    HW_ASSIGN(const Server server, Server::read(connection));
    HW_ASSIGN(std::vector<TableId> tables, list_tables(connection));
    std::erase_if(tables, [&](const TableId& id) { return !options.captures(id); });
    capture::warn_of_unmatched_tables(config, map_items(tables, &TableId::to_string));
    return find_obstacles(connection, server, config.list("table.include.list"), options, context);
  }();
  const Findings findings = found.value_or(Findings());
  if (!findings.refusal.empty() && !options.is_copy) config.reject("table.include.list", findings.refusal);
  options.report_obstacles(config, findings.obstacles, findings.risks);
  if (found) return {};
  capture::warn_of_failed_login(config, found.error());
  return std::unexpected(found.error());
}

}  // namespace highwater::connect::mysql_source
