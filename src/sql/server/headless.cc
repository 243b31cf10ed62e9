#include "sql/server/headless.h"

#include <fmt/core.h>

#include <cerrno>
#include <fstream>
#include <system_error>

#include "common/foundation/base/backoff.h"
#include "sql/runtime/processing_guarantee.h"
#include "sql/server/statements.h"
#include "sql/syntax/script.h"

namespace highwater::sql {
namespace {

constexpr kafka::Milliseconds quiet_time{500};
constexpr Duration first_delay = Duration::from_ms(200);
constexpr Duration longest_delay = Duration::from_seconds(10);

}  // namespace

Result<std::unique_ptr<HeadlessMode>> HeadlessMode::open(const std::string& path, Backend& backend,
                                                         ClientsPtr clients) {
  std::ifstream stream(path, std::ios::binary);
  const Result<std::string> script = stream ? read_script(stream) : failure(std::generic_category().message(errno));
  if (!script) return failure(fmt::format("ksql.queries.file: cannot read {}: {}", path, script.error().text));
  auto file = parse_queries_file(*script, backend.settings);
  if (!file) return failure(fmt::format("{}: {}", path, file.error().message()));
  return std::make_unique<HeadlessMode>(path, std::move(*file), backend, std::move(clients));
}

HeadlessMode::HeadlessMode(std::string path, std::vector<FileStatement> file, Backend& backend, ClientsPtr clients)
    : path_(std::move(path)),
      file_(std::move(file)),
      backend_(backend),
      clients_(std::move(clients)),
      task_(backend.settings.runtime.create_task([this] { return step(); })) {}

void HeadlessMode::stop() {
  is_stopping_ = true;
  task_.stop();
}

kafka::Milliseconds HeadlessMode::step() {
  const kafka::BlockingScope blocking;
  const SqlResult<LogStatePtr> state = backend_.commands.latest_state();
  // Two servers with different files would undo each other's commands, so one waits until the other has finished.
  if (state && foreign_sequence_ && std::exchange(foreign_sequence_, (*state)->sequence) != (*state)->sequence)
    return quiet_time;
  const SqlResult<bool> is_done = state ? apply(**state) : std::unexpected(state.error());
  if (is_stopping_) return kafka::Task::until_woken;
  if (is_done && !*is_done) {
    foreign_sequence_ = backend_.commands.state()->sequence;
    return quiet_time;
  }
  if (is_done) {
    is_applied_ = true;
    backend_.owners.wake();
  } else if (is_done.error().kind == ErrorKind::unavailable) {
    backend_.context.log().warn("Cannot apply {} yet: {}", path_, is_done.error().message());
    return kafka::Milliseconds(exponential_backoff(first_delay, longest_delay, ++failures_).nanoseconds / 1'000'000);
  } else {
    backend_.context.fail(fmt::format("{}: {}", path_, is_done.error().message()));
  }
  return kafka::Task::until_woken;
}

SqlResult<FormerRows> HeadlessMode::empty_table(const FileChange& change, Environment& environment) {
  const LogStatePtr state = backend_.commands.state();
  if (change.statement.kind != StatementKind::create_as_select ||
      state->engine.query_of(change.statement.name) != nullptr)
    return FormerRows();
  // If another server has overtaken this one, submitting the change finds that out.
  const SqlResult<Command> command = change.prepare(state->engine, environment, Effects::skip);
  if (!command || !command->source) return FormerRows();
  HW_ASSIGN(FormerRows former, delete_former_rows(*command->source, backend_.settings, backend_.commands, *clients_));
  const Logger& log = backend_.context.log();
  if (former.deleted > 0)
    log.info("{}: Deleted {} rows that an earlier query had written to the topic of {}", path_, former.deleted,
             change.statement.name);
  if (!former.warning.empty()) log.warn("{}: {}", path_, former.warning);
  return former;
}

SqlResult<bool> HeadlessMode::apply(const LogState& state) {
  HW_TRY(backend_.commands.healthy());
  ClusterEnvironment environment(*clients_, backend_.settings.registry, backend_.definitions());
  HW_ASSIGN(const FilePlan plan, plan_queries_file(file_, state.engine, backend_.settings, environment));
  std::int64_t sequence = state.sequence;
  for (const FileChange& change : plan.changes) {
    const LogStatePtr before = backend_.commands.state();
    if (before->sequence != sequence) return false;
    HW_ASSIGN(const FormerRows former, empty_table(change, environment));
    const auto prepare = [&](const Engine& engine) -> SqlResult<Submission> {
      if (backend_.commands.state()->sequence != sequence)
        return unavailable("Another server changed the queries while the queries file was being applied.");
      Submission submission{command_id(change.statement)};
      HW_ASSIGN(submission.command, change.prepare(engine, environment, Effects::perform));
      HW_TRY(choose_guarantee(submission.command, engine, backend_.settings));
      const std::string& id = submission.command.query_id;
      if (id.empty() || engine.queries().contains(id)) return submission;
      Engine after = engine;
      HW_TRY(after.apply(submission.command));
      HW_TRY(describe_new_query(*clients_, after.queries().at(id), submission));
      if (!former.warning.empty()) submission.result_topic_id.clear();
      return submission;
    };
    const SqlResult<CommandOutcome> outcome = backend_.commands.submit(prepare);
    if (!outcome && backend_.commands.state()->sequence != sequence) return false;
    HW_TRY(outcome);
    HW_ASSIGN(const Applied applied, SqlResult<Applied>(outcome->applied));
    backend_.context.log().info("{}: {}: {}", path_, outcome->id, applied.message);
    for (const std::string& warning : applied.warnings) backend_.context.log().warn("{}: {}", path_, warning);
    note_ended_tables(*before, backend_.commands, *clients_, backend_.context.log());
    sequence = outcome->sequence;
  }
  for (const std::string& warning : plan.warnings) backend_.context.log().warn("{}: {}", path_, warning);
  return true;
}

}  // namespace highwater::sql
