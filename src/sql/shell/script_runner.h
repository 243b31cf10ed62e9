// Sends statements to a server one by one and prints their results. It keeps the properties and variables between them.
#pragma once

#include <atomic>
#include <optional>
#include <set>
#include <string>

#include "sql/shell/result_printer.h"
#include "sql/syntax/parser.h"
#include "toolkit/service_client/endpoint.h"

namespace highwater::sql {

struct ScriptOptions {
  OutputOptions output;
  std::optional<Duration> query_timeout;
  Variables variables;
};

class ScriptRunner {
 public:
  // `interrupted` ends the running statement, and the script with it.
  ScriptRunner(services::Endpoint endpoint, ScriptOptions options, const std::atomic<bool>& interrupted)
      : endpoint_(std::move(endpoint)), options_(std::move(options)), interrupted_(interrupted) {}

  // Stops at the first error, which shows its line. `origin` names the file, if there is one.
  Result<void> run(std::string_view script, const std::string& origin = {});
  // "-" is standard input.
  Result<void> run_file(const std::string& path);

  // After `exit`, no statement runs.
  bool has_exited() const { return has_exited_; }
  const services::Endpoint& endpoint() const { return endpoint_; }
  // The server's functions, streams, tables, columns and query ids. Asks again after each statement.
  const std::set<std::string>& names();
  // Only its streams and tables.
  std::set<std::string> source_names();

 private:
  Result<void> run_statement(const StatementText& text);
  Result<void> run_query(std::string_view statement);
  Result<Json> request(std::string_view statement);
  Json body_for(std::string_view statement) const;
  void remember(const Statement& statement);

  services::Endpoint endpoint_;
  ScriptOptions options_;
  const std::atomic<bool>& interrupted_;
  Json properties_ = Json::object();
  std::int64_t sequence_ = -1;
  Json written_offsets_ = Json::object();  // of its INSERTs and DELETEs, which its queries wait for
  bool has_exited_ = false;
  int depth_ = 0;  // of RUN SCRIPT
  std::set<std::string> names_;
};

}  // namespace highwater::sql
