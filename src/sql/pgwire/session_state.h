// The settings and the transaction block of a connection, and the statements that concern only them.
//
// The rows of INSERT and DELETE wait for the commit. Any other change takes effect at once, and a ROLLBACK that would
// have to undo it fails.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "common/foundation/base/properties.h"
#include "sql/pgwire/call.h"
#include "sql/syntax/token_list.h"

namespace highwater::sql::pg {

enum class StatementClass : std::uint8_t {
  empty,
  session,     // BEGIN, SET and the like
  ends_block,  // COMMIT and ROLLBACK, which a failed block accepts
  show,        // of a setting
  release,     // DEALLOCATE, DISCARD and CLOSE
  // The server runs these.
  read,  // also COPY, DECLARE, FETCH and MOVE
  change,
};
PgResult<StatementClass> classify(std::string_view statement);
// Whether it is a DELETE, or an INSERT that starts no query.
bool changes_rows(std::string_view statement);

class SessionState {
 public:
  enum class Outcome : std::uint8_t { done, unknown, deferred };

  SessionState() = default;
  explicit SessionState(const Properties& initial) : initial_(initial), settings_(initial), lasting_(initial) {}

  const Properties& settings() const { return settings_; }
  // Grows whenever they may have changed.
  std::uint64_t settings_version() const { return settings_version_; }
  // The engine's query properties.
  const Properties& properties() const { return properties_; }
  void set_properties(Properties properties) { properties_ = std::move(properties); }
  // As in ReadyForQuery.
  char status() const;
  bool is_in_block() const { return !savepoints_.empty(); }
  // The open block and its savepoints.
  std::size_t depth() const { return savepoints_.size(); }
  std::size_t memory_bytes() const;

  PgResult<void> check_allowed(StatementClass statement) const;
  // Whether the isolation level is REPEATABLE READ or higher.
  bool repeats_reads() const;
  // Of the present transaction: whether the server has run one of its statements.
  bool has_queried() const { return has_queried_; }
  void note_query() { has_queried_ = true; }
  void note_change(Outcome outcome);
  std::size_t deferred_changes() const { return changes_.deferred; }
  void note_commit() { changes_.done += std::exchange(changes_.deferred, 0); }
  void note_error();
  // After a commit that has failed.
  void abort();
  // Outside a block, PostgreSQL commits at ReadyForQuery.
  void note_ready();
  // Of the applied changes that PostgreSQL would not have committed yet. The text is for an error, and empty without
  // any.
  bool has_changes() const { return changes_.done + changes_.unknown > 0; }
  std::string remaining_changes() const { return changes_.text_since({}); }

  // For the classes `session` and `ends_block`. Returns the command tag.
  PgResult<std::string> run(TokenList& in);
  // Returns the name and the value.
  PgResult<std::pair<std::string, std::string>> show(TokenList& in) const;
  void reset();
  PgResult<void> apply(const SettingChange& change);
  // Whether SET LOCAL or the like was used outside a block, where it lasts until ReadyForQuery.
  bool has_local_settings() const { return !is_in_block() && settings_ != lasting_; }

 private:
  enum class Scope : std::uint8_t { session, block };
  struct Changes {
    std::uint64_t done = 0;
    std::uint64_t unknown = 0;
    std::size_t deferred = 0;

    std::string text_since(Changes earlier) const;
  };
  struct Savepoint {
    std::string name;
    Changes changes;
    Properties settings, lasting;
  };

  PgResult<void> begin(TokenList& in);
  PgResult<std::string> end(TokenList& in);
  PgResult<void> add_savepoint(TokenList& in);
  PgResult<std::size_t> find_savepoint(TokenList& in) const;
  PgResult<void> roll_back(std::size_t savepoint);
  PgResult<void> refuse_to_undo(Changes earlier);
  PgResult<void> set(TokenList& in);
  PgResult<void> set_modes(TokenList& in, Scope scope);
  PgResult<void> check_mode_change(const std::string& name, const std::string& value) const;
  // Without a value, the initial one.
  PgResult<void> assign(const std::string& name, const std::optional<std::string>& value, Scope scope);
  void leave_block();

  Properties initial_;
  Properties settings_;
  std::uint64_t settings_version_ = 1;
  Properties lasting_;                   // without those of SET LOCAL
  std::optional<Properties> committed_;  // outside a block: `lasting_` before the first SET since ReadyForQuery
  std::vector<Savepoint> savepoints_;    // the first is BEGIN
  Properties properties_;
  Changes changes_;
  bool has_failed_ = false;
  bool has_queried_ = false;
};

// Fails if tokens are left.
PgResult<void> expect_end(const TokenList& in);

}  // namespace highwater::sql::pg
