#include "sql/pgwire/connection.h"

#include <fmt/core.h>

#include <algorithm>
#include <utility>

#include "common/foundation/base/whole_number.h"
#include "sql/pgwire/prepared.h"
#include "sql/pgwire/settings.h"
#include "sql/pgwire/startup.h"

namespace highwater::sql::pg {
namespace {

constexpr std::size_t read_ahead_bytes = 64 << 10;
constexpr std::size_t max_session_tokens = 100;
constexpr char cancelled_text[] = "The statement was cancelled.";

// The reply that is being passed to the client.
struct Transfer {
  enum class Goal : std::uint8_t {
    prepare,
    describe_statement,
    describe_portal,
    execute,
    commit,  // of a batch, without a statement from the client
  };

  PortalPtr portal;
  Goal goal = Goal::execute;
  std::int64_t max_rows = 0;  // not positive: all
  std::int64_t rows = 0;
  Instant deadline = Instant::never();
  Encoding encoding = Encoding::utf8;
  std::vector<PgColumn> columns = {};  // unless that is UTF-8
  std::optional<CopyWriter> copy = {};
  Call::Place place = Call::Place::block;
  bool repeats_reads = false;
  bool is_deferred = false;
  std::optional<SessionState> after_commit = {};  // of a COMMIT that the server carries out

  bool commits() const { return goal == Goal::commit || after_commit; }
  bool changes() const {
    return commits() || (goal == Goal::execute && portal->statement->kind == StatementClass::change);
  }
  // If so, a failure that the server cannot explain may have left an effect.
  bool writes() const {
    return changes() && (commits() || place == Call::Place::end_of_batch || !changes_rows(portal->statement->text));
  }
};

// A statement that the server has not planned yet. If it cannot, Parse has failed.
struct Unchecked {
  std::string name;
  std::string completions = {};  // ParseComplete and perhaps BindComplete, which are held back until then
};

// Whether the messages make the server plan the statement. Usually they do, and Parse needs no call of its own.
bool plans_statement(std::string_view messages, std::string_view name) {
  const std::optional<Message> first = first_message(messages);
  if (!first) return false;
  FieldReader in(first->body);
  if (first->type == 'D') return in.bytes(1) == "S" && in.text() == name;
  const std::string_view portal = in.text();
  const std::optional<Message> second = first_message(messages.substr(first->whole.size()));
  if (first->type != 'B' || in.text() != name || !second) return false;
  FieldReader next(second->body);
  return (second->type == 'E' || (second->type == 'D' && next.bytes(1) == "P")) && next.text() == portal;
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
    if (!is_closed_) prepared_.read_ahead();
    input_.tail();
    return std::exchange(out_, {});
  }

  State state() const override {
    if (is_closed_) return State::closed;
    if (startup_) return startup_->state();
    return transfer_ || script_ || first_message(input_.view()) ? State::busy : State::idle;
  }

  std::size_t memory_bytes() const override {
    return input_.memory_bytes() + prepared_.memory_bytes() + session_.memory_bytes() +
           (script_ ? script_->rest.memory_bytes() : 0);
  }

  void cancel() override {
    if (state() == State::busy) is_cancelled_ = true;
    interrupt(cancelled_text);
  }

  void close(const PgError& cause) override {
    if (state() != State::closed) append_report(out_, Severity::fatal, cause);
    is_closed_ = true;
    transfer_.reset();
  }

 private:
  using Goal = Transfer::Goal;

  // Each step returns false if it has to wait.
  bool step() {
    if (is_closed_) return false;
    const PgResult<bool> stepped = [this]() -> PgResult<bool> {
      if (startup_) return continue_startup();
      if (transfer_) return continue_transfer();
      return script_ ? continue_script() : read_message();
    }();
    if (!stepped) fail(stepped.error());
    return stepped.value_or(true);
  }

  PgResult<bool> continue_startup() {
    if (startup_->state() != State::idle) return startup_->step();
    session_ = SessionState(startup_->settings());
    startup_.reset();
    send_ready();
    return true;
  }

  void check_timeouts() {
    if ((state() == State::starting || state() == State::awaits_tls) && now_ >= startup_deadline_)
      close({sqlstate::protocol_violation, "The login timed out."});
    if (transfer_) transfer_->portal->last_read = now_;
    if (transfer_ && transfer_->portal->source) transfer_->portal->source->last_read = now_;
    if (transfer_ && now_ >= transfer_->deadline) interrupt("The statement was cancelled after statement_timeout.");
    prepared_.expire_portals(now_, options_.fetch_timeout);
  }

  void interrupt(std::string text) {
    if (transfer_ && !transfer_->changes()) fail({sqlstate::canceled, std::move(text)});
  }

  void fail(const PgError& error) {
    if (startup_ || error.code == sqlstate::invalid_password) return close(error);
    std::string report;
    append_report(report, Severity::error, error);
    pass_error({'E', std::string_view(report).substr(message_header_bytes), report});
  }

  void pass_error(const Message& report) {
    const bool ends_block = transfer_ && transfer_->portal->statement->kind == StatementClass::ends_block;
    std::string outcome = ends_block && !transfer_->commits() ? "" : session_.remaining_changes();
    const std::string_view code = code_of(report);
    if (unchecked_ && is_of_statement(code)) {
      prepared_.close_statement(unchecked_->name);
      unchecked_.reset();
    }
    complete_parse();
    if (transfer_ && (code == sqlstate::system_error || code == sqlstate::internal_error) && transfer_->writes()) {
      session_.note_change(SessionState::Outcome::unknown);
      outcome = fmt::format("The statement may have taken effect.{}{}", outcome.empty() ? "" : " ", outcome);
    }
    std::string extended;
    append_extended_report(extended, report, outcome);
    append_recoded(out_, extended, encoding());
    // Rows may have left the cursor without reaching the client.
    if (transfer_ && transfer_->portal->source)
      transfer_->portal->source->fail({sqlstate::wrong_state, "An earlier FETCH or MOVE of this cursor has failed."});
    if (transfer_) prepared_.close_portal(transfer_->portal);
    if (transfer_ && transfer_->commits()) {
      session_.abort();
      prepared_.roll_back_cursors(0);
    }
    transfer_.reset();
    session_.note_error();
    skips_to_sync_ = true;
    if (script_) send_ready();
  }

  // Whether PostgreSQL would have reported this error for Parse.
  bool is_of_statement(std::string_view code) const {
    if (code == sqlstate::failed_transaction) return true;
    return transfer_ && (transfer_->goal <= Goal::describe_statement || code == sqlstate::not_supported ||
                         (code.starts_with("42") && code != sqlstate::duplicate_table));
  }

  void complete_parse() {
    if (unchecked_) out_ += unchecked_->completions;
    unchecked_.reset();
  }

  Encoding encoding() const { return client_encoding(session_.settings()); }

  // Outside a block, the statements since ReadyForQuery are one transaction.
  PgResult<void> end_batch() {
    if (session_.is_in_block() || session_.deferred_changes() == 0) {
      send_ready();
      return {};
    }
    script_ = Script();  // so that ReadyForQuery also follows an error
    HW_TRY(script_->assign("COMMIT", Encoding::utf8));
    HW_ASSIGN(const PreparedPtr statement, prepared_.take_statement(*script_));
    const auto portal = std::make_shared<Portal>(Portal{statement});
    transfer_ = Transfer{portal, Goal::commit};
    start(*portal, Call::Kind::commit, *transfer_);
    return {};
  }

  // The same copy as long as they are equal, so that most comparisons are of pointers.
  const std::shared_ptr<const Properties>& shared_settings() {
    if (std::exchange(shared_version_, session_.settings_version()) != session_.settings_version() &&
        *shared_settings_ != session_.settings())
      shared_settings_ = std::make_shared<const Properties>(session_.settings());
    return shared_settings_;
  }

  void send_ready() {
    script_.reset();
    skips_to_sync_ = is_cancelled_ = false;
    session_.note_ready();
    if (!session_.is_in_block()) host_.end_transaction();
    prepared_.leave_blocks(session_.depth());
    if (reported_ != shared_settings()) {
      std::string changes;
      append_setting_changes(changes, *std::exchange(reported_, shared_settings()), session_.settings());
      append_recoded(out_, changes, encoding());
    }
    const char status = session_.status();
    MessageWriter(out_, 'Z').bytes({&status, 1});
  }

  // -- Messages --

  PgResult<bool> read_message() {
    const PgResult<std::size_t> size = announced_size(input_.view(), options_.max_message_bytes);
    if (!size) {
      close(size.error());
      return false;
    }
    const std::optional<Message> message = first_message(input_.view());
    awaited_bytes_ = message ? 0 : *size;
    if (!message) return false;
    // The next message tells whether the statement is a whole transaction, which needs no cut to be held.
    if (message->type == 'E' && message->whole.size() == input_.view().size() && !session_.is_in_block() &&
        session_.repeats_reads() && wants_input())
      return false;
    input_.consume(message->whole.size());
    HW_TRY(handle(*message));
    return true;
  }

  PgResult<void> handle(const Message& message) {
    if (skips_to_sync_ && message.type != 'S' && message.type != 'X') return {};
    FieldReader in(message.body);
    switch (message.type) {
      case 'Q':
        return query(in);
      case 'P':
        HW_TRY(admit_named(message));
        return parse(in);
      case 'B':
        HW_TRY(admit_named(message));
        HW_TRY(prepared_.bind(message.body));
        append_message(unchecked_ ? unchecked_->completions : out_, '2');
        return {};
      case 'D':
        return describe(in);
      case 'E':
        return execute(in);
      case 'C':
        return close_named(in);
      case 'S':
        return end_batch();
      case 'X':
        is_closed_ = true;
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

  // Some drivers name every statement, so a few are always admitted.
  PgResult<void> admit_bytes(std::size_t bytes) const {
    constexpr std::size_t always_admitted_bytes = 32 << 10;
    return prepared_.memory_bytes() + bytes <= always_admitted_bytes ? PgResult<void>() : host_.admit_new_state();
  }

  // Parse and Bind begin with the name. An object without one replaces the previous one.
  PgResult<void> admit_named(const Message& message) const {
    return message.body.starts_with('\0') ? PgResult<void>() : admit_bytes(message.body.size());
  }

  PgResult<void> query(FieldReader& in) {
    script_ = Script();
    const std::string_view text = in.text();
    prepared_.close_statement("");
    HW_TRY(check_complete(in));
    return script_->assign(text, encoding());
  }

  PgResult<void> parse(FieldReader& in) {
    HW_ASSIGN(const std::string name, prepared_.parse(in, encoding()));
    HW_ASSIGN(const PreparedPtr statement, prepared_.find_statement(name));
    append_message(unchecked_.emplace(name).completions, '1');
    HW_TRY(session_.check_allowed(std::min(statement->kind, StatementClass::read)));
    if (statement->kind < StatementClass::read) complete_parse();
    if (!unchecked_ || plans_statement(input_.view(), name)) return {};
    return begin_transfer({std::make_shared<Portal>(Portal{statement}), Goal::prepare});
  }

  PgResult<bool> continue_script() {
    HW_ASSIGN(const PreparedPtr statement, prepared_.take_statement(*script_));
    if (statement->kind == StatementClass::empty) {
      if (statement->characters_before == 0) append_message(out_, 'I');
      HW_TRY(end_batch());
      return true;
    }
    if (statement->parameters > 0) return pg_error(sqlstate::undefined_parameter, "A simple query has no parameters.");
    HW_TRY(begin_transfer({prepared_.bind_simple(statement)}));
    return true;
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
      HW_ASSIGN(const PreparedPtr statement, prepared_.find_statement(target.name));
      return begin_transfer({std::make_shared<Portal>(Portal{statement, {}, {}, true}), Goal::describe_statement});
    }
    HW_ASSIGN(const PortalPtr portal, prepared_.find_portal(target.name));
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
    HW_ASSIGN(const PortalPtr portal, prepared_.find_portal(name));
    if (portal->phase != Portal::Phase::done) return begin_transfer({portal, Goal::execute, max_rows});
    if (portal->statement->kind != StatementClass::read || portal->statement->declare)
      return pg_error(sqlstate::wrong_state, "The portal has already been executed.");
    MessageWriter(out_, 'C').text("SELECT 0");
    return {};
  }

  PgResult<void> close_named(FieldReader& in) {
    HW_ASSIGN(const Target target, read_target(in));
    target.is_portal ? prepared_.close_portal(target.name) : prepared_.close_statement(target.name);
    append_message(out_, '3');
    return {};
  }

  // -- Replies --

  PgResult<void> begin_transfer(Transfer transfer) {
    Portal& portal = *transfer.portal;
    const Prepared& statement = *portal.statement;
    HW_TRY(session_.check_allowed(transfer.goal == Goal::execute ? statement.kind
                                                                 : std::min(statement.kind, StatementClass::read)));
    if (is_cancelled_ && statement.kind >= StatementClass::read) return pg_error(sqlstate::canceled, cancelled_text);
    if (const int ms = whole_number<int>(session_.settings().at("statement_timeout")).value_or(0); ms > 0)
      transfer.deadline = now_ + Duration::from_ms(ms);
    if (statement.declare && transfer.goal == Goal::execute) HW_TRY(check_declaration(*statement.declare));
    if (transfer.goal == Goal::execute && statement.kind >= StatementClass::read)
      HW_TRY(place_in_transaction(transfer));
    portal.last_read = now_;
    // The rows of a suspended portal keep the encoding that it began with.
    if (portal.phase == Portal::Phase::bound) portal.encoding = encoding();
    transfer.encoding = portal.encoding;
    if (!portal.description.empty()) transfer.columns = read_row_description(portal.description);
    if (statement.copy) {
      transfer.max_rows = 0;
      // No parameters, and one format for all columns.
      portal.arguments =
          std::string("\0\0\0\0\0\1\0", 7) + (statement.copy->style == CopyOptions::Style::binary ? '\1' : '\0');
    }
    transfer_ = std::move(transfer);
    if (std::exchange(portal.phase, Portal::Phase::started) != Portal::Phase::bound) return {};
    if (statement.kind < StatementClass::read) return reply_here(portal, *transfer_);
    if (statement.fetch) return begin_fetch(*statement.fetch, portal, *transfer_);
    const Call::Kind kind = statement.declare ? Call::Kind::declare : Call::Kind::execute;
    start(portal, transfer_->goal == Goal::execute ? kind : Call::Kind::describe, *transfer_);
    return {};
  }

  PgResult<void> place_in_transaction(Transfer& transfer) {
    using enum Call::Place;
    if (!session_.is_in_block())
      transfer.place = (script_ ? ends_batch() : input_.view().starts_with('S')) ? end_of_batch : batch;
    transfer.repeats_reads = session_.repeats_reads() && (transfer.place != end_of_batch || session_.has_queried());
    if (transfer.repeats_reads && transfer.changes() &&
        session_.settings().at("transaction_isolation") == "serializable")
      return pg_error(sqlstate::not_supported,
                      "A SERIALIZABLE transaction can only read. Use READ COMMITTED for changes.");
    session_.note_query();
    return {};
  }

  void start(Portal& portal, Call::Kind kind, const Transfer& transfer) {
    const Prepared& statement = *portal.statement;
    std::shared_ptr<const Properties> settings = shared_settings();
    if (portal.cursor) {
      const auto declared = std::make_shared<Properties>(*settings);
      (*declared)["timezone"] = portal.zone;
      settings = declared;
    }
    portal.reply = host_.start(
        {kind, statement.text, statement.characters_before, statement.parameter_types(), portal.arguments,
         portal.owes_description || !statement.has_rows() ? "" : statement.columns, std::move(settings),
         session_.properties(), transfer.place, transfer.repeats_reads, std::move(portal.snapshot), !script_});
  }

  bool ends_batch() const { return !script_ || first_statement(script_->rest.view()).statement.empty(); }

  PgResult<void> check_declaration(const CursorOptions& cursor) const {
    if (!cursor.is_held && !session_.is_in_block() && ends_batch())
      return pg_error(sqlstate::no_transaction, "DECLARE needs a transaction block, or WITH HOLD.");
    HW_TRY(admit_bytes(0));
    return prepared_.check_new_cursor(cursor.name);
  }

  PgResult<void> begin_fetch(const Fetch& fetch, Portal& portal, const Transfer& transfer) {
    const bool executes = transfer.goal == Goal::execute;
    const PortalPtr cursor = prepared_.find_portal(fetch.cursor).value_or(nullptr);
    if (cursor && !cursor->cursor)
      return pg_error(sqlstate::not_supported, "FETCH and MOVE need a cursor from DECLARE, not a portal from Bind.");
    if (!cursor && executes) return pg_error(sqlstate::unknown_portal, "The cursor does not exist.");
    HW_ASSIGN(Arguments own, Arguments::parse(portal.arguments));
    // Bind overrides BINARY.
    if (script_ || fetch.is_move)
      own.result_formats = {cursor && cursor->cursor->is_binary ? Format::binary : Format::text};
    HW_ASSIGN(portal.received.tail(), describe_fetch(fetch, cursor.get(), own.result_formats));
    if (!executes) return {};
    const TimeZone zone = find_session_zone(session_.settings().at("timezone")).value_or(TimeZone());
    HW_ASSIGN(portal.reply, start_fetch(fetch, cursor, own.result_formats, zone));
    portal.source = cursor;
    cursor->last_read = now_;
    if (cursor->phase != Portal::Phase::bound) return {};
    HW_ASSIGN(Arguments arguments, Arguments::parse(cursor->arguments));
    arguments.result_formats = own.result_formats;
    cursor->arguments = arguments.encode();
    cursor->phase = Portal::Phase::started;
    start(*cursor, Call::Kind::fetch, transfer);
    return {};
  }

  PgResult<void> reply_here(Portal& portal, Transfer& transfer) {
    const Prepared& statement = *portal.statement;
    std::string& reply = portal.received.tail();
    append_parameter_description(reply, statement.parameter_types());
    HW_ASSIGN(TokenList in, read_tokens(statement.text, max_session_tokens));
    if (statement.kind == StatementClass::show) return show(in, portal.arguments, reply);
    append_message(reply, 'n');
    if (statement.kind == StatementClass::empty) append_message(reply, 'I');
    if (statement.kind == StatementClass::empty || transfer.goal != Goal::execute) return {};
    if (session_.deferred_changes() > 0 && session_.status() != 'E' && in.peek().is_any({"commit", "end"})) {
      SessionState after = session_;
      HW_TRY(after.run(in));
      transfer.after_commit = std::move(after);
      start(portal, Call::Kind::commit, transfer);
      return {};
    }
    const PgResult<std::string> result = statement.kind == StatementClass::release ? release(in) : session_.run(in);
    // A ROLLBACK that fails for a CREATE still undoes the rows.
    if (statement.kind == StatementClass::ends_block) follow_block();
    HW_ASSIGN(const std::string tag, result);
    if (tag == "ROLLBACK") prepared_.roll_back_cursors(session_.depth());
    if (statement.kind == StatementClass::ends_block || tag == "RELEASE") prepared_.leave_blocks(session_.depth());
    if (session_.has_local_settings() && tag == "SET" && ends_batch())
      append_report(reply, Severity::warning,
                    {sqlstate::no_transaction,
                     "Outside a transaction block, this SET applies only to the current batch of statements."});
    MessageWriter(reply, 'C').text(tag);
    return {};
  }

  void follow_block() {
    session_.is_in_block() ? host_.keep_changes(session_.deferred_changes()) : host_.end_transaction();
  }

  PgResult<void> show(TokenList& in, std::string_view bound, std::string& reply) const {
    HW_ASSIGN(const auto setting, session_.show(in));
    HW_ASSIGN(const Arguments arguments, Arguments::parse(bound));
    PgColumn columns[] = {{setting.first}};
    HW_TRY(set_formats(columns, arguments.result_formats));
    append_row_description(reply, columns);
    HW_TRY(append_data_row(reply, columns, std::vector{Value::string(setting.second)}));
    MessageWriter(reply, 'C').text("SHOW");
    return {};
  }

  PgResult<std::string> release(TokenList& in) {
    const bool closes = in.peek().is("close");
    const bool discards = in.take().is("discard");
    in.accept("prepare");
    const Token& name = in.take();
    HW_TRY(expect_end(in));
    if (closes && name.is("all")) {
      prepared_.close_portals();
      return "CLOSE CURSOR ALL";
    }
    if (closes) {
      HW_TRY(prepared_.find_portal(name.value()));
      prepared_.close_portal(name.value());
      return "CLOSE CURSOR";
    }
    if (discards && name.is_any({"plans", "sequences", "temp", "temporary"}))
      return name.is("temporary") ? "DISCARD TEMP" : "DISCARD " + upper_case(name.value());
    if (!name.is("all")) {
      if (discards) return pg_error(sqlstate::syntax_error, "Write DISCARD ALL.");
      HW_TRY(prepared_.find_statement(name.value()));
      prepared_.close_statement(name.value());
      return "DEALLOCATE";
    }
    prepared_.close_named_statements();
    if (!discards) return "DEALLOCATE ALL";
    prepared_.close_portals();
    session_.reset();
    return "DISCARD ALL";
  }

  PgResult<bool> continue_transfer() {
    const PortalPtr portal = transfer_->portal;
    HW_ASSIGN(const std::optional<Message> message, portal->take_message());
    if (message) HW_TRY(pass_on(*message, *portal));
    return message.has_value();
  }

  PgResult<void> pass_on(const Message& message, Portal& portal) {
    if (message.type == 'D') {
      ++portal.position;
      return pass_row(message);
    }
    if (message.type == deferred_message) {
      transfer_->is_deferred = true;
      session_.note_change(SessionState::Outcome::deferred);
      return {};
    }
    if (message.type == committed_message) {
      session_.note_commit();
      return {};
    }
    // Without its values, a parameter is NULL, for which a query may be invalid.
    const bool may_be_valid = message.type == 'E' && transfer_->goal == Goal::prepare &&
                              portal.statement->parameters > 0 &&
                              (code_of(message) == sqlstate::rule_violation || code_of(message).starts_with("22"));
    if (message.type == 'E' && !may_be_valid) {
      pass_error(message);
      return {};
    }
    complete_parse();
    FieldReader in(message.body);
    if (transfer_->goal == Goal::prepare) {
      transfer_.reset();
    } else if (transfer_->goal == Goal::commit) {
      transfer_.reset();
      send_ready();
    } else if (message.type == 't') {
      portal.statement->types = read_oids(in);
      portal.statement->count();
      if (transfer_->goal == Goal::describe_statement) out_ += message.whole;
    } else if (message.type == 'T' || message.type == 'n') {
      pass_description(message, portal);
    } else if (message.type == properties_message) {
      session_.set_properties(read_properties(in));
    } else if (message.type == setting_message) {
      return session_.apply(SettingChange::read(in));
    } else if (message.type == 'N') {
      if (wants(severity_of(message))) append_recoded(out_, message.whole, transfer_->encoding);
    } else {
      pass_completion(message, portal);
    }
    return {};
  }

  PgResult<void> pass_row(const Message& row) {
    std::string recoded;
    if (transfer_->encoding != Encoding::utf8)
      HW_TRY(append_recoded_row(recoded, row, transfer_->columns, transfer_->encoding));
    const std::string_view whole = recoded.empty() ? row.whole : recoded;
    transfer_->copy ? transfer_->copy->add(out_, whole.substr(message_header_bytes)) : void(out_ += whole);
    if (++transfer_->rows != transfer_->max_rows) return {};
    append_message(out_, 's');
    transfer_.reset();
    return {};
  }

  bool wants(Severity notice) const {
    const std::string& least = session_.settings().at("client_min_messages");
    return least != "error" && (least != "warning" || notice == Severity::warning);
  }

  void pass_description(const Message& message, Portal& portal) {
    const std::optional<CopyOptions>& copy = portal.statement->copy;
    const bool has_rows = portal.statement->has_rows();
    if (std::exchange(portal.owes_description, false) && ((message.type == 'T' && has_rows) || !script_)) {
      has_rows ? append_recoded(out_, message.whole, transfer_->encoding) : append_message(out_, 'n');
      portal.statement->columns = column_signature(message.body);
      portal.statement->count();
    }
    if (transfer_->encoding != Encoding::utf8) {
      portal.description = message.body;
      transfer_->columns = read_row_description(message.body);
    }
    if (copy && transfer_->goal == Goal::execute) {
      std::string recoded;
      append_recoded(recoded, message.whole, transfer_->encoding);
      transfer_->copy.emplace(out_, *copy, read_row_description(recoded.substr(message_header_bytes)));
    }
    if (portal.statement->declare && transfer_->goal == Goal::execute) {
      portal.zone = session_.settings().at("timezone");
      prepared_.add_cursor(portal, message.body, session_.depth());
      MessageWriter(out_, 'C').text("DECLARE CURSOR");
      portal.finish();
    }
    if (transfer_->goal != Goal::execute || portal.statement->declare) transfer_.reset();
  }

  void pass_completion(const Message& message, Portal& portal) {
    const bool is_applied = transfer_->changes() && !transfer_->commits() && !transfer_->is_deferred;
    // A client that disconnects instead of ROLLBACK gets no other sign.
    if (is_applied && session_.is_in_block() && !session_.has_changes() && wants(Severity::warning))
      append_report(
          out_, Severity::warning,
          {sqlstate::warning, "This statement takes effect at once. Only INSERT and DELETE wait for COMMIT."});
    if (transfer_->copy) transfer_->copy->end(out_);
    if (FieldReader(message.body).text() == "SELECT") {
      MessageWriter(out_, 'C').text(fmt::format("{} {}", transfer_->copy ? "COPY" : "SELECT", transfer_->rows));
    } else {
      out_ += message.whole;
    }
    if (is_applied) session_.note_change(SessionState::Outcome::done);
    if (std::optional<SessionState>& after = transfer_->after_commit) {
      session_ = std::move(*after);
      follow_block();
      prepared_.leave_blocks(0);
    }
    portal.finish();
    transfer_.reset();
  }

  ConnectionHost& host_;
  ConnectionOptions options_;
  Instant now_;
  Instant startup_deadline_;
  Backlog input_;
  std::size_t awaited_bytes_ = 0;  // of a message whose length has been checked
  std::string out_;
  std::optional<Startup> startup_{std::in_place, host_, options_, input_, out_};  // until the login has succeeded
  SessionState session_;
  std::shared_ptr<const Properties> shared_settings_ = std::make_shared<const Properties>();
  std::uint64_t shared_version_ = 0;
  std::shared_ptr<const Properties> reported_ = shared_settings_;  // as the client knows them
  PreparedObjects prepared_;
  std::optional<Script> script_;
  std::optional<Transfer> transfer_;  // no message is read meanwhile
  std::optional<Unchecked> unchecked_;
  bool skips_to_sync_ = false;
  bool is_cancelled_ = false;  // until ReadyForQuery
  bool is_closed_ = false;
};

}  // namespace

std::unique_ptr<Connection> Connection::create(ConnectionHost& host, const ConnectionOptions& options, Instant now) {
  return std::make_unique<ServerConnection>(host, options, now);
}

}  // namespace highwater::sql::pg
