#include "sql/pgwire/startup.h"

#include <algorithm>

#include "sql/pgwire/settings.h"

namespace highwater::sql::pg {
namespace {

constexpr std::uint32_t protocol_3_0 = 3 << 16;
constexpr std::uint32_t cancel_request = 80'877'102;
constexpr std::uint32_t tls_request = 80'877'103;
constexpr std::uint32_t gss_request = 80'877'104;

}  // namespace

PgResult<bool> Startup::step() {
  if (state_ == State::busy) return finish_login();
  if (state_ != State::starting) return false;
  return settings_.empty() ? read_startup() : read_password();
}

PgResult<bool> Startup::read_startup() {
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
    state_ = State::closed;
  } else if (code == tls_request && options_.needs_tls) {
    if (!input_.view().empty())
      return pg_error(sqlstate::protocol_violation, "Received unencrypted data after the TLS request.");
    out_ += 'S';
    state_ = State::awaits_tls;
  } else if (code == tls_request || code == gss_request) {
    out_ += 'N';
  } else {
    HW_TRY(start_session(code, in));
  }
  return true;
}

PgResult<void> Startup::start_session(std::uint32_t protocol, FieldReader& in) {
  if (protocol >> 16U != 3)
    return pg_error(sqlstate::not_supported, "Unsupported protocol version. The server supports protocol 3.0.");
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
  HW_ASSIGN(settings_, initial_settings(startup, &notices_));
  state_ = options_.needs_password ? State::starting : State::busy;
  if (options_.needs_password) MessageWriter(out_, 'R').int32(3);
  return {};
}

PgResult<bool> Startup::read_password() {
  HW_TRY(announced_size(input_.view(), max_password_bytes));
  const std::optional<Message> message = first_message(input_.view());
  if (!message) return false;
  input_.consume(message->whole.size());
  if (message->type != 'p') return pg_error(sqlstate::protocol_violation, "The server expects a password.");
  FieldReader in(message->body);
  host_.set_credentials(settings_.at("session_authorization"), in.text());
  HW_TRY(check_complete(in));
  state_ = State::busy;
  return true;
}

PgResult<bool> Startup::finish_login() {
  if (!login_) login_ = host_.start({});
  std::string reply;
  HW_TRY(login_->read(reply));
  if (reply.empty()) return false;
  HW_ASSIGN(const Admission admission, host_.admit());
  if (!admission.user.empty()) settings_["session_authorization"] = admission.user;
  settings_["backend_pid"] = std::to_string(FieldReader(admission.cancel_key).uint32());
  state_ = State::idle;
  MessageWriter(out_, 'R').int32(0);
  MessageWriter(out_, 'K').bytes(admission.cancel_key);
  out_ += notices_;
  return true;
}

}  // namespace highwater::sql::pg
