#include "sql/pgwire/connection.h"

#include <fmt/core.h>

#include <algorithm>
#include <map>
#include <utility>

#include "common/foundation/base/utf8.h"
#include "common/foundation/base/whole_number.h"
#include "sql/pgwire/session_state.h"
#include "sql/pgwire/settings.h"
#include "sql/syntax/parser.h"

namespace highwater::sql::pg {
namespace {

constexpr std::uint32_t protocol_3_0 = 3 << 16;
constexpr std::uint32_t cancel_request = 80'877'102;
constexpr std::uint32_t tls_request = 80'877'103;
constexpr std::uint32_t gss_request = 80'877'104;
constexpr std::size_t read_ahead_bytes = 64 << 10;
constexpr std::size_t max_name_bytes = 256;
constexpr std::size_t max_session_tokens = 100;

// Bytes that are read from the front. A view stays valid until the next call of tail().
class Backlog {
 public:
  std::string_view view() const { return std::string_view(bytes_).substr(consumed_); }
  void consume(std::size_t count) { consumed_ += count; }
  std::string& tail() {
    if (consumed_ > view().size())
      std::string(std::string_view(bytes_).substr(std::exchange(consumed_, 0))).swap(bytes_);
    return bytes_;
  }
  std::size_t memory_bytes() const { return bytes_.capacity(); }

 private:
  std::string bytes_;
  std::size_t consumed_ = 0;
};

// Keeps its size in a total, because there may be thousands.
struct Prepared {
  explicit Prepared(std::size_t& sum) : total(sum) {}
  Prepared(const Prepared&) = delete;
  Prepared& operator=(const Prepared&) = delete;
  ~Prepared() { total -= counted; }

  void count() {
    const std::size_t bytes =
        sizeof(Prepared) + max_name_bytes + text.size() + columns.size() + sizeof(Oid) * types.size();
    total += bytes - std::exchange(counted, bytes);
  }

  std::string text;
  StatementClass kind = StatementClass::empty;
  std::size_t characters_before = 0;
  std::vector<Oid> types;
  std::string columns;  // column_signature() of the last description that the client got
  std::size_t& total;
  std::size_t counted = 0;
};
using PreparedPtr = std::shared_ptr<Prepared>;

struct Portal {
  enum class Phase : std::uint8_t { bound, started, done, expired };

  PreparedPtr statement;
  std::string arguments = {};
  Phase phase = Phase::bound;
  bool owes_description = false;
  std::unique_ptr<Reply> reply = {};  // null if `received` has all of it
  Backlog received = {};
  Instant last_read = {};

  std::size_t memory_bytes() const { return arguments.size() + received.memory_bytes(); }
};
using PortalPtr = std::shared_ptr<Portal>;

// The reply that is being passed to the client.
struct Transfer {
  enum class Goal : std::uint8_t { describe_statement, describe_portal, execute };

  PortalPtr portal;
  Goal goal = Goal::execute;
  std::int64_t max_rows = 0;  // not positive: all
  std::int64_t rows = 0;
  Instant deadline = Instant::never();

  bool changes() const { return goal == Goal::execute && portal->statement->kind == StatementClass::change; }
};

// The statements of a Query message that have not begun.
struct Script {
  Backlog rest = {};
  std::size_t characters_before = 0;
};

PgResult<void> check_complete(const FieldReader& in) {
  return in.is_complete() ? PgResult<void>() : pg_error(sqlstate::protocol_violation, "The message is malformed.");
}

PgResult<void> check_utf8(std::string_view text) {
  return is_utf8(text) ? PgResult<void>() : pg_error(sqlstate::invalid_encoding, "The query is not UTF-8.");
}

class ServerConnection final : public Connection {
 public:
  ServerConnection(ConnectionHost& host, const ConnectionOptions& options, Instant now)
      : host_(host), options_(options), now_(now), startup_deadline_(now + options.startup_timeout) {}

  bool wants_input() const override { return input_.view().size() < std::max(read_ahead_bytes, awaited_bytes_); }
  void receive(std::string_view bytes) override { input_.tail() += bytes; }

  std::string advance(Instant now, std::size_t room) override {
    now_ = now;
    check_timeouts();
    while (out_.size() < room && step()) {
    }
    input_.tail();
    return std::exchange(out_, {});
  }

  State state() const override {
    if (phase_ == Phase::closed) return State::closed;
    if (phase_ == Phase::tls) return State::awaits_tls;
    if (phase_ < Phase::login) return State::starting;
    return login_ || transfer_ || script_ || first_message(input_.view()) ? State::busy : State::idle;
  }

  std::size_t memory_bytes() const override {
    std::size_t bytes = input_.memory_bytes() + prepared_bytes_ + session_.memory_bytes();
    for (const auto& [name, portal] : portals_) bytes += portal->memory_bytes();
    for (const auto& [name, value] : properties_) bytes += name.size() + value.size();
    return bytes + (script_ ? script_->rest.memory_bytes() : 0);
  }

  void cancel() override { interrupt("The statement was cancelled."); }

  void close(const PgError& cause) override {
    if (std::exchange(phase_, Phase::closed) != Phase::closed) append_report(out_, Severity::fatal, cause);
    transfer_.reset();
  }

 private:
  enum class Phase : std::uint8_t { startup, tls, password, login, ready, closed };
  using Goal = Transfer::Goal;

  // Each step returns false if it has to wait.
  bool step() {
    if (phase_ == Phase::tls || phase_ == Phase::closed) return false;
    const PgResult<bool> stepped = [this]() -> PgResult<bool> {
      if (phase_ == Phase::startup) return read_startup();
      if (phase_ == Phase::login) return finish_login();
      if (transfer_) return continue_transfer();
      return script_ ? continue_script() : read_message();
    }();
    if (!stepped) fail(stepped.error());
    return stepped.value_or(true);
  }

  void check_timeouts() {
    if (phase_ < Phase::login && now_ >= startup_deadline_)
      close({sqlstate::protocol_violation, "The login arrived too slowly."});
    if (transfer_) transfer_->portal->last_read = now_;
    if (transfer_ && now_ >= transfer_->deadline) interrupt("The statement was cancelled after statement_timeout.");
    for (const auto& [name, portal] : portals_)
      if (portal->reply && now_ >= portal->last_read + options_.fetch_timeout && !portal->reply->is_complete())
        *portal = {.statement = portal->statement, .phase = Portal::Phase::expired};
  }

  void interrupt(std::string text) {
    if (transfer_ && !transfer_->changes()) fail({sqlstate::canceled, std::move(text)});
  }

  void fail(const PgError& error) {
    if (phase_ != Phase::ready || error.code == sqlstate::invalid_password) return close(error);
    append_report(out_, Severity::error, error);
    recover();
  }

  void recover() {
    if (transfer_) std::erase_if(portals_, [this](const auto& entry) { return entry.second == transfer_->portal; });
    transfer_.reset();
    session_.note_error();
    skips_to_sync_ = true;
    if (script_) send_ready();
  }

  void send_ready() {
    script_.reset();
    skips_to_sync_ = false;
    if (!session_.is_in_block()) portals_.clear();
    if (reported_ != session_.settings())
      append_setting_changes(out_, std::exchange(reported_, session_.settings()), session_.settings());
    const char status = session_.status();
    MessageWriter(out_, 'Z').bytes({&status, 1});
  }

  // -- Startup --

  PgResult<bool> read_startup() {
    FieldReader packet(input_.view());
    const std::size_t size = packet.uint32();
    if (packet.has_failed()) return false;
    if (size < 8 || size > max_startup_bytes)
      return pg_error(sqlstate::protocol_violation, "This port expects the startup message of PostgreSQL's protocol.");
    FieldReader in(packet.bytes(size - 4));
    if (packet.has_failed()) return false;
    input_.consume(size);
    const std::uint32_t code = in.uint32();
    if (code == cancel_request) {
      host_.cancel(in.bytes(size - 8));
      phase_ = Phase::closed;
    } else if (code == tls_request && options_.needs_tls) {
      if (!input_.view().empty())
        return pg_error(sqlstate::protocol_violation, "Plain text follows the request for TLS.");
      out_ += 'S';
      phase_ = Phase::tls;
    } else if (code == tls_request || code == gss_request) {
      out_ += 'N';
    } else {
      HW_TRY(start_session(code, in));
    }
    return true;
  }

  PgResult<void> start_session(std::uint32_t protocol, FieldReader& in) {
    if (protocol >> 16U != 3) return pg_error(sqlstate::not_supported, "The server supports protocol 3.0.");
    if (options_.needs_tls)
      return pg_error(sqlstate::invalid_authorization, "This server requires TLS. Set sslmode=verify-full.");
    const Properties startup = read_properties(in);
    HW_TRY(check_complete(in));
    const auto is_extension = [](const auto& entry) { return entry.first.starts_with("_pq_."); };
    if (const auto count = std::ranges::count_if(startup, is_extension); count > 0 || protocol != protocol_3_0) {
      MessageWriter negotiation(out_, 'v');
      negotiation.int32(protocol_3_0).int32(count);
      for (const auto& entry : startup)
        if (is_extension(entry)) negotiation.text(entry.first);
    }
    HW_ASSIGN(const Properties settings, initial_settings(startup));
    session_ = SessionState(settings);
    phase_ = options_.needs_password ? Phase::password : Phase::login;
    if (options_.needs_password) MessageWriter(out_, 'R').int32(3);
    return {};
  }

  PgResult<void> read_password(const Message& message) {
    if (message.type != 'p') return pg_error(sqlstate::protocol_violation, "The server expects a password.");
    FieldReader in(message.body);
    host_.set_credentials(session_.settings().at("session_authorization"), in.text());
    phase_ = Phase::login;
    return check_complete(in);
  }

  PgResult<bool> finish_login() {
    if (!login_) login_ = host_.start({});
    std::string reply;
    HW_TRY(login_->read(reply));
    if (reply.empty()) return false;
    HW_ASSIGN(const std::string key, host_.admit());
    login_.reset();
    phase_ = Phase::ready;
    MessageWriter(out_, 'R').int32(0);
    MessageWriter(out_, 'K').bytes(key);
    send_ready();
    return true;
  }

  // -- Messages --

  PgResult<bool> read_message() {
    if (input_.view().size() < message_header_bytes) return false;
    const std::size_t size = FieldReader(input_.view().substr(1)).uint32();
    const std::size_t limit = phase_ == Phase::password ? max_password_bytes : options_.max_message_bytes;
    if (size < 4 || size > limit) {
      close({sqlstate::protocol_violation, fmt::format("A message must have from 4 to {} bytes.", limit)});
      return false;
    }
    const std::optional<Message> message = first_message(input_.view());
    awaited_bytes_ = message ? 0 : size + 1;
    if (!message) return false;
    input_.consume(message->whole.size());
    HW_TRY(phase_ == Phase::password ? read_password(*message) : handle(*message));
    return true;
  }

  PgResult<void> handle(const Message& message) {
    if (skips_to_sync_ && message.type != 'S' && message.type != 'X') return {};
    FieldReader in(message.body);
    switch (message.type) {
      case 'Q':
        return query(in);
      case 'P':
        return parse(in);
      case 'B':
        return bind(message.body);
      case 'D':
        return describe(in);
      case 'E':
        return execute(in);
      case 'C':
        return close_named(in);
      case 'S':
        send_ready();
        return {};
      case 'X':
        phase_ = Phase::closed;
        return {};
      case 'F':
        script_ = Script();
        return pg_error(sqlstate::not_supported, "The FunctionCall message is not supported.");
      case 'H':  // output is never held back
      case 'd':  // a client may go on with a COPY that was refused
      case 'c':
      case 'f':
        return {};
      default:  // the client has lost its place in the protocol
        close({sqlstate::protocol_violation, fmt::format("There is no message type {}.", message.type & 0xFF)});
        return {};
    }
  }

  PgResult<void> query(FieldReader& in) {
    script_ = Script();
    script_->rest.tail() = in.text();
    statements_.erase("");
    HW_TRY(check_complete(in));
    return check_utf8(script_->rest.view());
  }

  PgResult<bool> continue_script() {
    HW_ASSIGN(const PreparedPtr statement, take_statement(*script_));
    if (statement->kind == StatementClass::empty) {
      if (statement->characters_before == 0) append_message(out_, 'I');
      send_ready();
      return true;
    }
    if (!statement->types.empty()) return pg_error(sqlstate::undefined_parameter, "A simple query has no parameters.");
    portals_[""] = std::make_shared<Portal>(Portal{.statement = statement, .owes_description = true});
    HW_TRY(begin_transfer({portals_[""]}));
    return true;
  }

  PgResult<PreparedPtr> take_statement(Script& script) {
    // The window bounds the work of one step.
    const std::string_view window = script.rest.view().substr(0, 2 * max_statement_bytes);
    const ScriptPart part = first_statement(window);
    const std::size_t end = part.offset + part.statement.size();
    if (end > max_statement_bytes ||
        (window.size() < script.rest.view().size() && !PgLexer(window.substr(end)).next().is(";")))
      return pg_error(sqlstate::program_limit,
                      fmt::format("The statement is longer than {} bytes.", max_statement_bytes));
    auto statement = std::make_shared<Prepared>(prepared_bytes_);
    HW_ASSIGN(statement->kind, classify(part.statement));
    statement->text = part.statement;
    statement->types.resize(part.parameters);
    if (!part.statement.empty()) script.characters_before += count_characters(window.substr(0, part.offset));
    statement->characters_before = script.characters_before;
    script.characters_before += count_characters(part.statement);
    script.rest.consume(end);
    return statement;
  }

  static PgResult<void> check_room(const std::string& name, std::size_t count, std::size_t limit,
                                   std::string_view what) {
    if (name.empty() || (name.size() <= max_name_bytes && count < limit)) return {};
    return pg_error(sqlstate::program_limit, fmt::format("A connection may have {} {}, with names of up to {} bytes.",
                                                         limit, what, max_name_bytes));
  }

  PgResult<void> parse(FieldReader& in) {
    const std::string name(in.text());
    Script script;
    script.rest.tail() = in.text();
    std::vector<Oid> types = read_oids(in);
    if (name.empty()) statements_.erase(name);
    HW_TRY(check_complete(in));
    HW_TRY(check_utf8(script.rest.view()));
    HW_TRY(check_room(name, statements_.size(), max_prepared_statements, "prepared statements"));
    if (statements_.contains(name))
      return pg_error(sqlstate::duplicate_statement, "The prepared statement exists already.");
    HW_ASSIGN(const PreparedPtr statement, take_statement(script));
    HW_ASSIGN(const PreparedPtr second, take_statement(script));
    if (second->kind != StatementClass::empty)
      return pg_error(sqlstate::syntax_error, "Only one statement can be prepared at a time.");
    std::ranges::replace(types, oids::unknown, oids::unspecified);
    types.resize(std::max(types.size(), statement->types.size()));
    statement->types = std::move(types);
    statement->count();
    statements_[name] = statement;
    append_message(out_, '1');
    return {};
  }

  PgResult<PreparedPtr> find_statement(std::string_view name) const {
    if (const auto found = statements_.find(name); found != statements_.end()) return found->second;
    return pg_error(sqlstate::unknown_statement, "The prepared statement does not exist.");
  }

  PgResult<PortalPtr> find_portal(std::string_view name) const {
    if (const auto found = portals_.find(name); found != portals_.end()) return found->second;
    return pg_error(sqlstate::unknown_portal, "The portal does not exist.");
  }

  PgResult<void> bind(std::string_view body) {
    FieldReader in(body);
    const std::string name(in.text());
    const std::string_view source = in.text();
    const std::string_view rest = in.bytes(body.size() - name.size() - source.size() - 2);
    HW_TRY(check_complete(in));
    HW_ASSIGN(const PreparedPtr statement, find_statement(source));
    HW_ASSIGN(const Arguments arguments, Arguments::parse(rest));
    if (arguments.parameters.size() != statement->types.size())
      return pg_error(sqlstate::protocol_violation, fmt::format("Bind has {} parameters, but the statement needs {}.",
                                                                arguments.parameters.size(), statement->types.size()));
    HW_TRY(check_room(name, portals_.size(), max_portals, "portals"));
    if (!name.empty() && portals_.contains(name))
      return pg_error(sqlstate::duplicate_portal, "The portal exists already.");
    portals_[name] = std::make_shared<Portal>(Portal{statement, std::string(rest)});
    append_message(out_, '2');
    return {};
  }

  struct Target {
    bool is_portal;
    std::string name;
  };

  static PgResult<Target> read_target(FieldReader& in) {
    const std::string_view kind = in.bytes(1);
    Target target{kind == "P", std::string(in.text())};
    HW_TRY(check_complete(in));
    if (kind == "P" || kind == "S") return target;
    return pg_error(sqlstate::protocol_violation, "The message names neither a statement nor a portal.");
  }

  PgResult<void> describe(FieldReader& in) {
    HW_ASSIGN(const Target target, read_target(in));
    if (!target.is_portal) {
      HW_ASSIGN(const PreparedPtr statement, find_statement(target.name));
      return begin_transfer({std::make_shared<Portal>(Portal{statement, {}, {}, true}), Goal::describe_statement});
    }
    HW_ASSIGN(const PortalPtr portal, find_portal(target.name));
    // Usually its Execute follows, and the query is planned only once.
    const std::optional<Message> next = first_message(input_.view());
    portal->owes_description = portal->phase == Portal::Phase::bound && next && next->type == 'E' &&
                               FieldReader(next->body).text() == target.name;
    if (portal->owes_description) return {};
    return begin_transfer(
        {std::make_shared<Portal>(Portal{portal->statement, portal->arguments, {}, true}), Goal::describe_portal});
  }

  PgResult<void> execute(FieldReader& in) {
    const std::string_view name = in.text();
    const std::int64_t max_rows = in.integer(4);
    HW_TRY(check_complete(in));
    HW_ASSIGN(const PortalPtr portal, find_portal(name));
    if (portal->phase == Portal::Phase::expired)
      return pg_error(sqlstate::canceled,
                      "The query was ended, because no rows were fetched for highwater.http.write.timeout.ms.");
    if (portal->phase != Portal::Phase::done) return begin_transfer({portal, Goal::execute, max_rows});
    if (portal->statement->kind != StatementClass::read)
      return pg_error(sqlstate::wrong_state, "The portal has run already.");
    MessageWriter(out_, 'C').text("SELECT 0");
    return {};
  }

  PgResult<void> close_named(FieldReader& in) {
    HW_ASSIGN(const Target target, read_target(in));
    target.is_portal ? portals_.erase(target.name) : statements_.erase(target.name);
    append_message(out_, '3');
    return {};
  }

  // -- Replies --

  PgResult<void> begin_transfer(Transfer transfer) {
    Portal& portal = *transfer.portal;
    const Prepared& statement = *portal.statement;
    HW_TRY(session_.check_allowed(statement.kind));
    if (const int ms = whole_number<int>(session_.settings().at("statement_timeout")).value_or(0); ms > 0)
      transfer.deadline = now_ + Duration::from_ms(ms);
    portal.last_read = now_;
    transfer_ = std::move(transfer);
    if (std::exchange(portal.phase, Portal::Phase::started) != Portal::Phase::bound) return {};
    if (statement.kind < StatementClass::read) return reply_here(portal);
    portal.reply = host_.start({transfer_->goal == Goal::execute ? Call::Kind::execute : Call::Kind::describe,
                                statement.text, statement.characters_before, statement.types, portal.arguments,
                                portal.owes_description ? "" : statement.columns, session_.settings(), properties_});
    return {};
  }

  PgResult<void> reply_here(Portal& portal) {
    const Prepared& statement = *portal.statement;
    std::string& reply = portal.received.tail();
    append_parameter_description(reply, statement.types);
    HW_ASSIGN(PgTokens in, PgTokens::read(statement.text, max_session_tokens));
    if (statement.kind == StatementClass::show) return show(in, portal.arguments, reply);
    append_message(reply, 'n');
    if (statement.kind == StatementClass::empty) append_message(reply, 'I');
    if (statement.kind == StatementClass::empty || transfer_->goal != Goal::execute) return {};
    HW_ASSIGN(const std::string tag, statement.kind == StatementClass::release ? release(in) : session_.run(in));
    if (statement.kind == StatementClass::ends_block && !session_.is_in_block()) portals_.clear();
    MessageWriter(reply, 'C').text(tag);
    return {};
  }

  PgResult<void> show(PgTokens& in, std::string_view bound, std::string& reply) const {
    HW_ASSIGN(const auto setting, session_.show(in));
    HW_ASSIGN(const Arguments arguments, Arguments::parse(bound));
    PgColumn columns[] = {{setting.first}};
    HW_TRY(set_formats(columns, arguments.result_formats));
    append_row_description(reply, columns);
    HW_TRY(append_data_row(reply, columns, std::vector{Value::string(setting.second)}));
    MessageWriter(reply, 'C').text("SHOW");
    return {};
  }

  PgResult<std::string> release(PgTokens& in) {
    const bool discards = in.take().is("discard");
    in.accept("prepare");
    const PgToken& name = in.take();
    HW_TRY(expect_end(in));
    if (!name.is("all")) {
      if (discards) return pg_error(sqlstate::not_supported, "Write DISCARD ALL.");
      HW_TRY(find_statement(name.value));
      statements_.erase(name.value);
      return "DEALLOCATE";
    }
    std::erase_if(statements_, [](const auto& entry) { return !entry.first.empty(); });
    if (!discards) return "DEALLOCATE ALL";
    session_.reset();
    properties_.clear();
    return "DISCARD ALL";
  }

  PgResult<bool> continue_transfer() {
    const PortalPtr portal = transfer_->portal;
    if (const std::optional<Message> message = first_message(portal->received.view())) {
      portal->received.consume(message->whole.size());
      pass_on(*message, *portal);
      return true;
    }
    const std::size_t before = portal->received.view().size();
    HW_TRY(portal->reply->read(portal->received.tail()));
    return portal->received.view().size() > before;
  }

  void pass_on(const Message& message, Portal& portal) {
    FieldReader in(message.body);
    if (message.type == 'D') {
      out_ += message.whole;
      if (++transfer_->rows != transfer_->max_rows) return;
      append_message(out_, 's');
      transfer_.reset();
    } else if (message.type == 't') {
      portal.statement->types = read_oids(in);
      if (transfer_->goal == Goal::describe_statement) out_ += message.whole;
    } else if (message.type == 'T' || message.type == 'n') {
      pass_description(message, portal);
    } else if (message.type == properties_message) {
      properties_ = read_properties(in);
    } else if (message.type == 'N') {
      const std::string& least = session_.settings().at("client_min_messages");
      if (least != "error" && (least != "warning" || severity_of(message) == Severity::warning)) out_ += message.whole;
    } else if (message.type == 'E') {
      out_ += message.whole;
      recover();
    } else {
      pass_completion(message, portal);
    }
  }

  void pass_description(const Message& message, Portal& portal) {
    if (std::exchange(portal.owes_description, false) && (message.type == 'T' || !script_)) {
      out_ += message.whole;
      portal.statement->columns = column_signature(message.body);
      portal.statement->count();
    }
    if (transfer_->goal != Goal::execute) transfer_.reset();
  }

  void pass_completion(const Message& message, Portal& portal) {
    if (FieldReader(message.body).text() == "SELECT") {
      MessageWriter(out_, 'C').text(fmt::format("SELECT {}", transfer_->rows));
    } else {
      out_ += message.whole;
    }
    if (transfer_->changes()) session_.note_change();
    portal.phase = Portal::Phase::done;
    portal.reply.reset();
    transfer_.reset();
  }

  ConnectionHost& host_;
  ConnectionOptions options_;
  Instant now_;
  Instant startup_deadline_;
  Phase phase_ = Phase::startup;
  Backlog input_;
  std::size_t awaited_bytes_ = 0;  // of a message whose length has been checked
  std::string out_;
  std::unique_ptr<Reply> login_;
  SessionState session_;
  Properties reported_;  // the settings as the client knows them
  Properties properties_;
  std::size_t prepared_bytes_ = 0;  // outlives the members below
  std::map<std::string, PreparedPtr, std::less<>> statements_;
  std::map<std::string, PortalPtr, std::less<>> portals_;
  std::optional<Script> script_;
  std::optional<Transfer> transfer_;  // no message is read meanwhile
  bool skips_to_sync_ = false;
};

}  // namespace

std::unique_ptr<Connection> Connection::create(ConnectionHost& host, const ConnectionOptions& options, Instant now) {
  return std::make_unique<ServerConnection>(host, options, now);
}

}  // namespace highwater::sql::pg
