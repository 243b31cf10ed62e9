#include "sql/pgwire/session_state.h"

#include <fmt/core.h>

#include "common/foundation/base/text.h"
#include "sql/pgwire/settings.h"
#include "sql/syntax/expression.h"

namespace highwater::sql::pg {
namespace {

constexpr std::size_t max_savepoints = 1000;
constexpr std::size_t savepoint_bytes = 8 << 10;

std::unexpected<PgError> unexpected_token(const TokenList& in) {
  return pg_error(sqlstate::syntax_error, in.at_end()
                                              ? "Syntax error: the statement ends too early."
                                              : fmt::format("Syntax error at '{}'.", in.peek().text.substr(0, 60)));
}

std::string take_setting_name(TokenList& in) {
  if (in.accept_all({"time", "zone"})) return "timezone";
  if (in.accept_all({"transaction", "isolation", "level"})) return "transaction_isolation";
  if (in.accept_all({"session", "authorization"})) return "session_authorization";
  if (in.accept_all({"xml", "option"})) return "xmloption";
  if (in.accept("names")) return "client_encoding";
  if (in.accept("schema")) return "search_path";
  std::string name = in.take().value();
  while (in.accept(".")) name += '.' + in.take().value();
  return lower_case(name);
}

std::string take_setting_value(TokenList& in) {
  const std::string sign = in.peek().is_any({"-", "+"}) ? in.take().value() : "";
  return sign + in.take().value();
}

// After SET TIME ZONE INTERVAL. In the name of a zone, the sign is the opposite.
PgResult<std::string> take_zone_offset(TokenList& in) {
  std::string offset = in.take().value();
  if (!in.accept_all({"hour", "to", "minute"}) && !in.accept("hour") && !offset.contains(':'))
    return unexpected_token(in);
  const bool is_west = offset.starts_with('-');
  if (is_west || offset.starts_with('+')) offset.erase(0, 1);
  if (offset.ends_with(":00")) offset.resize(offset.size() - 3);
  if (offset.size() == 1 || offset.find(':') == 1) offset.insert(0, "0");
  if (offset == "00") return "UTC";
  return fmt::format("<{0}{2}>{1}{2}", is_west ? '-' : '+', is_west ? '+' : '-', offset);
}

}  // namespace

PgResult<void> expect_end(const TokenList& in) { return in.at_end() ? PgResult<void>() : unexpected_token(in); }

PgResult<StatementClass> classify(std::string_view statement) {
  using enum StatementClass;
  Lexer lexer(statement, Spelling::postgres);
  const Token first = lexer.next();
  const Token second = lexer.next();
  if (first.kind == TokenKind::end) return empty;
  if (first.is_any({"commit", "rollback"}) && second.is("prepared"))
    return pg_error(sqlstate::not_supported, upper_case(first.value()) + " PREPARED is not supported.");
  if (first.is("set") && second.is("constraints") && !lexer.next().is_any({"=", "to"}))
    return pg_error(sqlstate::not_supported, "SET CONSTRAINTS is not supported.");
  if (first.is_any({"commit", "end", "rollback", "abort"})) return ends_block;
  if (first.is_any({"begin", "start", "savepoint", "release", "reset", "unlisten"}) ||
      (first.is("set") && second.is_name()))
    return session;
  if (first.is_any({"deallocate", "discard", "close"})) return release;
  // No listing of the engine has an underscore.
  if (first.is("show") && (second.value().contains('_') || second.is_any({"time", "transaction", "session"}) ||
                           lexer.next().is(".") || is_setting(lower_case(second.value()))))
    return show;
  if (first.is_any({"prepare", "execute", "listen", "notify", "print", "define", "undefine"}))
    return pg_error(sqlstate::not_supported,
                    upper_case(first.value()) + " is not supported over PostgreSQL's protocol.");
  return first.is_any({"create", "drop", "alter", "insert", "delete", "terminate", "pause", "resume"}) ? change : read;
}

bool changes_rows(std::string_view statement) {
  Lexer lexer(statement, Spelling::postgres);
  Token token = lexer.next();
  if (!token.is("insert")) return token.is("delete");
  while (token.kind != TokenKind::end && !token.is("select")) token = lexer.next();
  return token.kind == TokenKind::end;
}

char SessionState::status() const {
  if (has_failed_) return 'E';
  return is_in_block() ? 'T' : 'I';
}

std::size_t SessionState::memory_bytes() const {
  std::size_t bytes = (savepoints_.size() + 3) * savepoint_bytes;
  for (const auto& [name, value] : properties_) bytes += name.size() + value.size();
  return bytes;
}

bool SessionState::repeats_reads() const { return !settings_.at("transaction_isolation").starts_with("read "); }

void SessionState::note_change(Outcome outcome) {
  if (outcome == Outcome::done) ++changes_.done;
  if (outcome == Outcome::unknown) ++changes_.unknown;
  if (outcome == Outcome::deferred) ++changes_.deferred;
}

void SessionState::note_error() {
  has_failed_ = is_in_block();
  if (!has_failed_) changes_.deferred = 0;
  if (committed_) lasting_ = *committed_;
}

void SessionState::abort() {
  if (is_in_block()) lasting_ = savepoints_.front().lasting;
  if (committed_) lasting_ = *committed_;
  changes_ = {};
  leave_block();
}

void SessionState::note_ready() {
  if (is_in_block()) return;
  changes_ = {};
  has_queried_ = false;
  if (committed_) leave_block();
}

void SessionState::reset() {
  const Properties before = std::exchange(settings_, initial_);
  ++settings_version_;
  lasting_ = initial_;
  committed_.reset();
  if (is_in_block())
    for (const char* mode : {"transaction_isolation", "transaction_read_only"}) settings_[mode] = before.at(mode);
  properties_.clear();
}

PgResult<void> SessionState::check_allowed(StatementClass statement) const {
  if (has_failed_ && statement != StatementClass::ends_block && statement != StatementClass::empty)
    return pg_error(sqlstate::failed_transaction, "A statement of this transaction block has failed. Send ROLLBACK.");
  if (statement == StatementClass::change && settings_.at("transaction_read_only") == "on")
    return pg_error(sqlstate::read_only_transaction, "The transaction is read-only.");
  return {};
}

PgResult<std::string> SessionState::run(TokenList& in) {
  std::string tag = in.peek().is("start") ? "START TRANSACTION" : upper_case(in.peek().value());
  if (in.accept("begin") || in.accept("start")) {
    HW_TRY(begin(in));
  } else if (in.accept("savepoint")) {
    HW_TRY(add_savepoint(in));
  } else if (in.accept("release")) {
    HW_ASSIGN(const std::size_t index, find_savepoint(in));
    savepoints_.resize(index);
  } else if (in.accept("set")) {
    HW_TRY(set(in));
  } else if (in.accept("unlisten")) {
    in.take();
    HW_TRY(expect_end(in));
  } else if (in.accept("reset")) {
    const std::string name = take_setting_name(in);
    HW_TRY(expect_end(in));
    if (name != "all") HW_TRY(assign(name, std::nullopt, Scope::session));
    if (name == "all") reset();
  } else {
    return end(in);
  }
  return tag;
}

PgResult<void> SessionState::begin(TokenList& in) {
  if (!in.accept("work")) in.accept("transaction");
  if (is_in_block()) return set_modes(in, Scope::block);
  // The block includes the earlier statements of its batch.
  savepoints_.push_back({"", {}, committed_.value_or(settings_), committed_.value_or(lasting_)});
  committed_.reset();
  const PgResult<void> result = set_modes(in, Scope::block);
  if (!result) leave_block();
  return result;
}

PgResult<std::string> SessionState::end(TokenList& in) {
  const bool wants_commit = in.take().is_any({"commit", "end"});
  if (!in.accept("work")) in.accept("transaction");
  if (!wants_commit && in.accept("to")) {
    HW_ASSIGN(const std::size_t index, find_savepoint(in));
    HW_TRY(roll_back(index));
    return "ROLLBACK";
  }
  if (in.accept_all({"and", "chain"}))
    return pg_error(sqlstate::not_supported, "AND CHAIN is not supported. Send BEGIN.");
  in.accept_all({"and", "no", "chain"});
  HW_TRY(expect_end(in));
  const bool commits = wants_commit && !has_failed_;
  if (commits) changes_ = {};
  const PgResult<void> undone = !commits && is_in_block() ? roll_back(0) : refuse_to_undo({});
  leave_block();
  HW_TRY(undone);
  return commits ? "COMMIT" : "ROLLBACK";
}

void SessionState::leave_block() {
  savepoints_.clear();
  committed_.reset();
  has_queried_ = false;
  lasting_["transaction_isolation"] = lasting_.at("default_transaction_isolation");
  lasting_["transaction_read_only"] = lasting_.at("default_transaction_read_only");
  settings_ = lasting_;
  ++settings_version_;
}

PgResult<void> SessionState::add_savepoint(TokenList& in) {
  if (!in.peek().is_name()) return unexpected_token(in);
  const std::string name = in.take().value();
  HW_TRY(expect_end(in));
  if (!is_in_block()) return pg_error(sqlstate::no_transaction, "A savepoint needs a transaction block.");
  if (savepoints_.size() > max_savepoints || name.size() > 256)
    return pg_error(sqlstate::program_limit, "There are too many savepoints, or the name is too long.");
  savepoints_.push_back({name, changes_, settings_, lasting_});
  return {};
}

PgResult<std::size_t> SessionState::find_savepoint(TokenList& in) const {
  in.accept("savepoint");
  const std::string name = in.take().value();
  HW_TRY(expect_end(in));
  for (std::size_t count = savepoints_.size(); count > 1; --count)
    if (savepoints_[count - 1].name == name) return count - 1;
  return pg_error(sqlstate::unknown_savepoint, "There is no such savepoint.");
}

PgResult<void> SessionState::roll_back(std::size_t savepoint) {
  savepoints_.resize(savepoint + 1);
  const Savepoint& target = savepoints_.back();
  settings_ = target.settings;
  ++settings_version_;
  lasting_ = target.lasting;
  has_failed_ = false;
  return refuse_to_undo(target.changes);
}

PgResult<void> SessionState::refuse_to_undo(Changes earlier) {
  std::string text = std::exchange(changes_, earlier).text_since(earlier);
  return text.empty() ? PgResult<void>() : pg_error(sqlstate::not_supported, std::move(text));
}

std::string SessionState::Changes::text_since(Changes earlier) const {
  std::string counts;
  if (done > earlier.done) counts += fmt::format(" Changes already applied: {}.", done - earlier.done);
  if (unknown > earlier.unknown) counts += fmt::format(" Changes possibly applied: {}.", unknown - earlier.unknown);
  return counts.empty() ? "" : "Earlier statements cannot be rolled back." + counts;
}

PgResult<void> SessionState::set(TokenList& in) {
  if (in.accept_all({"session", "characteristics", "as", "transaction"})) return set_modes(in, Scope::session);
  const bool has_session_scope = !in.peek(1).is("authorization") && in.accept("session");
  const Scope scope = !has_session_scope && in.accept("local") ? Scope::block : Scope::session;
  if (in.accept_all({"transaction", "snapshot"}))
    return pg_error(sqlstate::not_supported, "SET TRANSACTION SNAPSHOT is not supported.");
  if (in.accept("transaction")) return set_modes(in, Scope::block);
  const std::string name = take_setting_name(in);
  if (in.accept_all({"from", "current"}))
    return pg_error(sqlstate::not_supported, "SET FROM CURRENT is not supported.");
  if (!in.accept("=")) in.accept("to");
  if (in.at_end()) return unexpected_token(in);
  std::optional<std::string> value;
  if (name == "timezone" && in.accept("interval")) {
    HW_ASSIGN(value, take_zone_offset(in));
  } else if (!in.accept("default") && !(name == "timezone" && in.accept("local"))) {
    for (value = take_setting_value(in); in.accept(",");) *value += ", " + take_setting_value(in);
  }
  HW_TRY(expect_end(in));
  return assign(name, value, scope);
}

PgResult<void> SessionState::set_modes(TokenList& in, Scope scope) {
  const std::string prefix = scope == Scope::session ? "default_transaction_" : "transaction_";
  while (!in.at_end()) {
    if (in.accept_all({"isolation", "level"})) {
      std::string level = in.take().value();
      if (level != "serializable") level += ' ' + in.take().value();
      HW_TRY(assign(prefix + "isolation", level, scope));
    } else if (in.peek(1).is_any({"only", "write"}) && in.accept("read")) {
      HW_TRY(assign(prefix + "read_only", in.take().is("only") ? "on" : "off", scope));
    } else if (!in.accept(",") && !in.accept("deferrable") && !in.accept_all({"not", "deferrable"})) {
      return unexpected_token(in);
    }
  }
  return {};
}

PgResult<void> SessionState::check_mode_change(const std::string& name, const std::string& value) const {
  if ((!has_queried_ && depth() <= 1) || settings_.at(name) == value) return {};
  if (name == "transaction_isolation")
    return pg_error(sqlstate::active_transaction, "The isolation level must be set before any query or savepoint.");
  if (name == "transaction_read_only" && value == "off")
    return pg_error(sqlstate::active_transaction, "READ WRITE must be set before any query or savepoint.");
  return {};
}

PgResult<void> SessionState::assign(const std::string& name, const std::optional<std::string>& value, Scope scope) {
  if (!value && !initial_.contains(name)) return {};  // pools reset what PostgreSQL has
  HW_ASSIGN(std::string checked, value ? check_setting(name, *value) : initial_.at(name));
  HW_TRY(check_mode_change(name, checked));
  settings_[name] = std::move(checked);
  ++settings_version_;
  if (!is_in_block() && !committed_) committed_ = lasting_;
  if (scope == Scope::session) lasting_[name] = settings_[name];
  if (!is_in_block() && name == "default_transaction_read_only" && scope == Scope::session)
    lasting_["transaction_read_only"] = settings_["transaction_read_only"] = settings_[name];
  return {};
}

PgResult<void> SessionState::apply(const SettingChange& change) {
  return assign(change.name, change.value, change.is_local ? Scope::block : Scope::session);
}

PgResult<std::pair<std::string, std::string>> SessionState::show(TokenList& in) const {
  in.take();
  const std::string name = take_setting_name(in);
  HW_TRY(expect_end(in));
  if (settings_.contains(name))
    return std::pair(std::string(setting_spelling(name)), shown_setting(name, settings_.at(name)));
  return pg_error(sqlstate::undefined_object, fmt::format("There is no setting {}.", name.substr(0, 200)));
}

}  // namespace highwater::sql::pg
