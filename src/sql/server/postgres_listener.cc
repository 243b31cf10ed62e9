#include "sql/server/postgres_listener.h"

#include <fmt/core.h>

#include <algorithm>
#include <functional>
#include <map>

#include "common/foundation/crypto/base64.h"
#include "common/foundation/crypto/secrets.h"
#include "common/http/server/memory_pressure.h"
#include "common/http/server/other_protocol.h"
#include "common/http/url.h"
#include "common/io/address_text.h"
#include "sql/pgwire/connection.h"
#include "sql/server/postgres_calls.h"

namespace highwater::sql {
namespace {

constexpr char postgres_listener_key[] = "highwater.sql.postgres.listener";
// While memory is short, a connection beyond these must replace one that has been idle for so long.
constexpr std::size_t connections_under_pressure = 32;
constexpr Duration replaceable_idle_time = Duration::from_seconds(10);

// No client of HTTP can reach it. It gives the calls their name in the metrics and in the audit log.
const http::Route& postgres_route() {
  static const http::Route route{.method = "POST",
                                 .pattern = "/highwater/postgres",
                                 .options = {.run = http::Run::thread, .audit = http::Audit::denials}};
  return route;
}

class StreamReply final : public pg::Reply {
 public:
  // `own_point` is the connection's.
  StreamReply(Backend& backend, http::Dispatcher& dispatcher, http::StreamPtr stream, const LinkedCallPtr& call,
              ReadPoint& own_point)
      : dispatcher_(dispatcher),
        stream_(std::move(stream)),
        direct_{std::bind_front(try_postgres_call, std::ref(backend), call),
                std::bind_front(run_postgres_call, std::ref(backend), call)},
        point_(call->read_point),
        own_point_(own_point) {}
  ~StreamReply() override { stream_->close(); }

  pg::PgResult<void> read(std::string& out) override {
    using enum http::Stream::Phase;
    dispatcher_.advance(stream_, &direct_);
    if (stream_->progress().is_dispatched) direct_ = {};
    const http::Stream::Status status = stream_->status();
    if (status.phase == pending) return {};
    if (status.phase == aborted || (status.phase == finished && status.queued == 0))
      return pg::pg_error(
          pg::sqlstate::system_error,
          "The server has ended the query: it was terminated, the login has expired, or the server is low on memory.");
    if (!std::exchange(has_begun_, true)) dispatcher_.begin_response(*stream_, status);  // for the metrics
    http::ByteQueue bytes;
    stream_->take_output(std::min(status.queued, http::output_bytes_high), bytes);
    if (const int code = stream_->head().status; code != 200)
      return std::unexpected(postgres_error({code, Json::parse(bytes.view()).value_or(Json())["message"].text()}));
    out += bytes.view();
    return {};
  }

  bool is_complete() const override { return stream_->status().phase == http::Stream::Phase::finished; }

  // A cursor may outlast the block whose cut it reads.
  std::shared_ptr<void> snapshot() override {
    own_point_.raise(point_->floor());
    HeldCutPtr held = point_->held();
    if (!held) return nullptr;
    const auto kept = std::make_shared<ReadPoint>();
    kept->hold();
    kept->keep(std::move(held));
    return kept;
  }

 private:
  http::Dispatcher& dispatcher_;
  http::StreamPtr stream_;
  http::DirectCall direct_;
  std::shared_ptr<ReadPoint> point_;
  ReadPoint& own_point_;
  bool has_begun_ = false;
};

class PostgresSession;

// Only the event loop uses it.
struct PostgresSessions {
  Backend& backend;
  bool needs_tls;
  bool needs_password;
  services::LoginMethods methods;
  std::map<std::string, PostgresSession*, std::less<>> by_key = {};  // those that have logged in
};

class PostgresSession final : public http::Session, private pg::ConnectionHost {
 public:
  PostgresSession(std::shared_ptr<PostgresSessions> all, http::Dispatcher& dispatcher,
                  const http::RequestSource& source, http::SessionBuffers& buffers)
      : all_(std::move(all)), dispatcher_(dispatcher), source_(source), buffers_(buffers) {
    const http::Limits& limits = dispatcher.limits();
    connection_ = pg::Connection::create(*this,
                                         {all_->needs_tls && !source.peer->uses_tls, all_->needs_password,
                                          limits.body_bytes, limits.read_timeout, limits.write_timeout},
                                         dispatcher.now());
  }
  ~PostgresSession() override { all_->by_key.erase(key_); }

  State process() override {
    if (!buffers_.input.empty() || connection_->state() != pg::Connection::State::idle)
      last_active_ = dispatcher_.now();
    do {
      if (connection_->wants_input()) connection_->receive(std::exchange(buffers_.input, {}).view());
      advance();
    } while (!buffers_.input.empty() && connection_->wants_input());
    if (const auto fits = memory_.resize(connection_->memory_bytes()); !fits)
      end({pg::sqlstate::out_of_memory, fits.error().message});
    if (dispatcher_.is_stopping() && connection_->state() != pg::Connection::State::busy)
      end({pg::sqlstate::shutdown, "The server is shutting down."});
    if (buffers_.input_ended) return State::done;
    switch (connection_->state()) {
      case pg::Connection::State::starting:
        return State::idle;
      case pg::Connection::State::awaits_tls:
        return State::awaits_tls;
      case pg::Connection::State::idle:
        return State::streaming;  // it has state, so it is not closed for being idle
      case pg::Connection::State::busy:
        return State::busy;
      case pg::Connection::State::closed:
        break;
    }
    return State::done;
  }

 private:
  void advance() {
    const std::size_t room = http::output_bytes_high - std::min(http::output_bytes_high, buffers_.output.size());
    buffers_.output.append(connection_->advance(dispatcher_.now(), room));
  }

  void end(const pg::PgError& cause) {
    connection_->close(cause);
    advance();
  }

  void set_credentials(std::string_view user, std::string_view password) override {
    const bool is_jwt = password.starts_with("eyJ") && std::ranges::count(password, '.') == 2;
    if (all_->methods.tokens && (is_jwt || !all_->methods.passwords)) {
      headers_ = {{"Authorization", fmt::format("Bearer {}", password)}};
    } else if (!user.contains(':')) {
      headers_ = {{"Authorization", "Basic " + crypto::encode_base64(fmt::format("{}:{}", user, password))}};
    }
  }

  std::unique_ptr<pg::Reply> start(pg::Call call) override {
    const http::Route& route = postgres_route();
    const http::StreamPtr stream = dispatcher_.open_direct({route.method, route.pattern, headers_}, source_, route);
    if (call.kind == pg::Call::Kind::login) login_usage_ = stream->request().usage;
    std::shared_ptr<ReadPoint> point = point_for(call);
    call.snapshot.reset();
    const auto linked =
        std::make_shared<LinkedCall>(std::move(call), std::move(point), changes_, changes_->epoch(), prepared_);
    return std::make_unique<StreamReply>(all_->backend, dispatcher_, stream, linked, *read_point_);
  }

  std::shared_ptr<ReadPoint> point_for(const pg::Call& call) {
    if (call.snapshot) return std::static_pointer_cast<ReadPoint>(call.snapshot);
    if (call.repeats_reads) read_point_->hold();
    // A cursor that was declared earlier has no part in the cut of a block.
    const bool is_apart = call.kind == (call.repeats_reads ? pg::Call::Kind::fetch : pg::Call::Kind::declare);
    if (!is_apart) return read_point_;
    auto point = std::make_shared<ReadPoint>();
    point->raise(read_point_->floor());
    return point;
  }

  void keep_changes(std::size_t count) override { changes_->keep_pending(count); }

  void end_transaction() override {
    changes_->end_transaction();
    read_point_->release();
  }

  pg::PgResult<void> admit_new_state() override {
    if (const auto admitted = http::admit_new_state(); !admitted)
      return pg::pg_error(pg::sqlstate::out_of_memory, admitted.error().message);
    return {};
  }

  pg::PgResult<void> make_room() {
    const auto admitted = http::admit_new_state();
    if (admitted || all_->by_key.size() < connections_under_pressure) return {};
    const auto idlest =
        std::ranges::min_element(all_->by_key, {}, [](const auto& entry) { return entry.second->last_active_; });
    PostgresSession& replaced = *idlest->second;
    if (dispatcher_.now() < replaced.last_active_ + replaceable_idle_time)
      return pg::pg_error(pg::sqlstate::too_many_connections, admitted.error().message);
    all_->by_key.erase(idlest);
    replaced.key_.clear();
    replaced.connection_->close(
        {pg::sqlstate::shutdown,
         "The server is short of memory, and a new connection takes the place of this idle one."});
    replaced.source_.listener->on_stream_change();
    return {};
  }

  // These connections are evicted only for memory, so half of the limit is left for HTTP.
  pg::PgResult<pg::Admission> admit() override {
    user_ = login_usage_->user();
    const std::size_t limit = http::user_share(dispatcher_.limits().connections, 50);
    const auto own = std::ranges::count(all_->by_key, user_,
                                        [](const auto& entry) { return std::string_view(entry.second->user_); });
    if (all_->by_key.size() >= limit ||
        (!user_.empty() && std::cmp_greater_equal(own, http::user_share(limit, dispatcher_.limits().user_percent))))
      return pg::pg_error(pg::sqlstate::too_many_connections,
                          "Too many connections. Close one, or raise highwater.http.max.connections.");
    HW_TRY(make_room());
    memory_ = http::Reservation(login_usage_);
    prepared_ = std::make_shared<PreparedQueries>(login_usage_);
    do {
      key_ = crypto::secure_random(8);
      key_[0] &= 0x7F;  // clients take the first half for a process id
    } while (!all_->by_key.emplace(key_, this).second);
    return pg::Admission{key_, user_.substr(user_.starts_with("User:") ? 5 : 0)};
  }

  void cancel(std::string_view key) override {
    const auto found = all_->by_key.find(key);
    if (found == all_->by_key.end()) return;
    found->second->connection_->cancel();
    found->second->source_.listener->on_stream_change();
  }

  std::shared_ptr<PostgresSessions> all_;
  http::Dispatcher& dispatcher_;
  const http::RequestSource& source_;
  http::SessionBuffers& buffers_;
  http::Headers headers_;
  std::shared_ptr<http::RequestUsage> login_usage_;
  http::Reservation memory_;  // in the user's name
  std::string user_;
  std::string key_;
  const std::shared_ptr<ReadPoint> read_point_ = std::make_shared<ReadPoint>();
  const std::shared_ptr<OwnChanges> changes_ = std::make_shared<OwnChanges>();
  std::shared_ptr<PreparedQueries> prepared_;
  Instant last_active_;
  std::unique_ptr<pg::Connection> connection_;
};

}  // namespace

Result<void> listen_for_postgres(Backend& backend) {
  services::Context& context = backend.context;
  const std::string written = context.settings().text(postgres_listener_key);
  if (written.empty()) return {};
  const Result<http::Url> url = http::Url::parse("http://" + written);
  if (!url || !url->target.empty() || !url->user_info.empty() || !written.ends_with(fmt::format(":{}", url->port)))
    return failure(fmt::format("{}: expected HOST:PORT, such as localhost:5488", postgres_listener_key));
  if (!context.settings().text("ksql.queries.file").empty())
    return failure(
        fmt::format("{}: a server with ksql.queries.file does not accept statements", postgres_listener_key));
  const bool has_tls =
      std::ranges::any_of(context.urls(), [](const std::string& it) { return it.starts_with("https:"); });
  const auto sessions =
      std::make_shared<PostgresSessions>(backend, has_tls, context.requires_login(), context.login_methods());
  const Result<io::Address> address = http::listen_for_protocol(
      context.server(), {url->host, url->port},
      [sessions](http::Dispatcher& dispatcher, const http::RequestSource& source, http::SessionBuffers& buffers) {
        return std::make_unique<PostgresSession>(sessions, dispatcher, source, buffers);
      });
  if (!address) return failure(fmt::format("{}; check the setting {}", address.error().text, postgres_listener_key));
  context.log().info("PostgreSQL's clients can connect to {}", io::address_text(*address));
  if (!url->is_loopback() && !(has_tls && context.requires_login()))
    context.log().warn(
        "{} {}", io::address_text(*address),
        context.requires_login() ? "receives passwords without TLS" : "is open to the network without a login");
  return {};
}

}  // namespace highwater::sql
