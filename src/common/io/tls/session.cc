#include "common/io/tls/session.h"

#include <fmt/core.h>
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>

#include <algorithm>
#include <utility>

#include "common/foundation/base/check.h"
#include "common/foundation/base/utf8.h"
#include "common/io/tls/equal_subjects.h"

namespace highwater::io::tls {
namespace {

// One system call reads several records. The buffer exists only while it holds data.
constexpr std::size_t read_ahead_bytes = 64 << 10;
// Key updates and tickets in a row. Each costs a key derivation on the event loop.
constexpr std::size_t control_messages_max = 32;
constexpr std::size_t shown_subject_max = 256;

void consume(std::string& buffer, std::size_t& consumed, std::size_t count) {
  consumed += count;
  if (consumed < buffer.size()) return;
  std::string().swap(buffer);
  consumed = 0;
}

}  // namespace

struct Session::Callbacks {
  static int read(BIO* bio, char* data, std::size_t size, std::size_t* count) {
    Session& session = *static_cast<Session*>(BIO_get_data(bio));
    *count = session.input_.copy(data, size, session.input_consumed_);
    consume(session.input_, session.input_consumed_, *count);
    if (*count == 0 && session.source_ != nullptr && session.control_messages_ <= control_messages_max)
      *count = session.source_->pull({reinterpret_cast<std::uint8_t*>(data), size});
    BIO_clear_retry_flags(bio);
    if (*count > 0) return 1;
    BIO_set_retry_read(bio);
    return 0;
  }

  static int write(BIO* bio, const char* data, std::size_t size, std::size_t* count) {
    Session& session = *static_cast<Session*>(BIO_get_data(bio));
    const MutableBytes room = session.lent_.subspan(session.lent_filled_);
    const std::size_t fitting = std::min(size, room.size());
    std::copy_n(reinterpret_cast<const std::uint8_t*>(data), fitting, room.data());
    session.lent_filled_ += fitting;
    session.output_.append(data + fitting, size - fitting);
    *count = size;
    return 1;
  }

  static long control(BIO*, int command, long, void*) { return command == BIO_CTRL_FLUSH ? 1 : 0; }

  static const BIO_METHOD* method() {
    static const BIO_METHOD* const table = [] {
      BIO_METHOD* created = BIO_meth_new(BIO_get_new_index() | BIO_TYPE_SOURCE_SINK, "highwater");
      BIO_meth_set_read_ex(created, read);
      BIO_meth_set_write_ex(created, write);
      BIO_meth_set_ctrl(created, control);
      return created;
    }();
    return table;
  }

  static void on_message(int outgoing, int, int type, const void*, std::size_t, SSL* ssl, void*) {
    if (outgoing == 0 && type == SSL3_RT_HANDSHAKE) ++static_cast<Session*>(SSL_get_app_data(ssl))->control_messages_;
  }

  // Describes a rejected certificate, which is not available after the handshake.
  static int on_verify(int accepted, X509_STORE_CTX* store) {
    if (accepted == 1) return 1;
    const int code = verify_equal_subjects(store);
    X509_STORE_CTX_set_error(store, code);
    if (code == X509_V_OK) return 1;
    const auto* ssl = static_cast<SSL*>(X509_STORE_CTX_get_ex_data(store, SSL_get_ex_data_X509_STORE_CTX_idx()));
    Session& session = *static_cast<Session*>(SSL_get_app_data(ssl));
    const std::string subject = printable(java_subject(*X509_STORE_CTX_get0_cert(store)).substr(0, shown_subject_max));
    if (code == X509_V_ERR_HOSTNAME_MISMATCH || code == X509_V_ERR_IP_ADDRESS_MISMATCH) {
      session.error_ =
          fmt::format("the certificate of {} is not valid for the host {}", subject, session.host_.value_or(""));
    } else {
      const bool is_time = code == X509_V_ERR_CERT_HAS_EXPIRED || code == X509_V_ERR_CERT_NOT_YET_VALID;
      session.error_ =
          fmt::format("the certificate of {} is not trusted: {}{}", subject, X509_verify_cert_error_string(code),
                      is_time ? "" : " (see ssl.truststore.location)");
    }
    return 0;
  }
};

Session::Session(const Context& context, std::optional<std::string> host)
    : host_(std::move(host)), ssl_(SSL_new(context.native())) {
  BIO* bio = BIO_new(Callbacks::method());
  HW_CHECK(ssl_ != nullptr && bio != nullptr);  // out of memory
  BIO_set_data(bio, this);
  BIO_set_init(bio, 1);
  SSL_set_bio(ssl_.get(), bio, bio);
  SSL_set_app_data(ssl_.get(), this);
  SSL_set_verify(ssl_.get(), SSL_get_verify_mode(ssl_.get()), Callbacks::on_verify);
  if (context.role() == Role::server) {
    SSL_set_accept_state(ssl_.get());
  } else {
    SSL_set_connect_state(ssl_.get());
    if (host_) expect_host(context);
  }
}

void Session::expect_host(const Context& context) {
  std::string name = host_->substr(0, host_->find('%'));  // without an IPv6 zone
  if (name.ends_with('.')) name.pop_back();
  const bool is_address = owned(a2i_IPADDRESS(name.c_str()), ASN1_OCTET_STRING_free) != nullptr;
  if (!is_address) SSL_ctrl(ssl_.get(), SSL_CTRL_SET_TLSEXT_HOSTNAME, TLSEXT_NAMETYPE_host_name, name.data());
  if (!context.checks_host_name()) return;
  X509_VERIFY_PARAM* expected = SSL_get0_param(ssl_.get());
  const int set = is_address ? X509_VERIFY_PARAM_set1_ip_asc(expected, name.c_str())
                             : X509_VERIFY_PARAM_set1_host(expected, name.data(), name.size());
  // To OpenSSL, an empty name means any host, and a leading dot any subdomain.
  if (set != 1 || name.empty() || name.starts_with('.'))
    fail(fmt::format("'{}' is not a valid host name", printable(*host_)));
}

void Session::advance_handshake() {
  if (state_ != State::handshaking) return;
  ERR_clear_error();
  if (const int result = SSL_do_handshake(ssl_.get()); result != 1) return handle_result(result);
  state_ = State::established;
  if (const X509* peer = SSL_get0_peer_certificate(ssl_.get())) peer_subject_ = java_subject(*peer);
  SSL_set_read_ahead(ssl_.get(), 1);
  SSL_set_default_read_buffer_len(ssl_.get(), read_ahead_bytes);
  SSL_set_msg_callback(ssl_.get(), Callbacks::on_message);
}

std::size_t Session::read(MutableBytes plaintext, CiphertextSource& source) {
  if (state_ != State::established) return 0;
  if (ERR_peek_error() != 0) ERR_clear_error();
  source_ = &source;
  control_messages_ = 0;
  std::size_t count = 0;
  const int result = SSL_read_ex(ssl_.get(), plaintext.data(), plaintext.size(), &count);
  source_ = nullptr;
  if (result != 1) handle_result(result);
  if (control_messages_ > control_messages_max) fail("the peer sent too many handshake messages");
  return result == 1 ? count : 0;
}

void Session::write(ByteView plaintext) {
  if (plaintext.empty() || state_ == State::failed) return;
  std::size_t count = 0;
  if (SSL_write_ex(ssl_.get(), plaintext.data(), plaintext.size(), &count) != 1) fail(take_error());
}

void Session::begin_output(MutableBytes buffer) {
  HW_CHECK(output_.empty());
  lent_ = buffer;
}

ByteView Session::end_output() { return std::exchange(lent_, {}).first(std::exchange(lent_filled_, 0)); }

void Session::write_close_notify() {
  if (state_ == State::failed || (SSL_get_shutdown(ssl_.get()) & SSL_SENT_SHUTDOWN) != 0) return;
  if (SSL_shutdown(ssl_.get()) < 0) ERR_clear_error();
}

void Session::consume_output(std::size_t count) { consume(output_, output_consumed_, count); }

void Session::handle_result(int result) {
  const int code = SSL_get_error(ssl_.get(), result);
  if (code == SSL_ERROR_ZERO_RETURN) {
    state_ = State::closed_by_peer;
  } else if (code != SSL_ERROR_WANT_READ) {
    fail(describe_error());
  }
}

std::string Session::describe_error() const {
  const int reason = ERR_GET_LIB(ERR_peek_error()) == ERR_LIB_SSL ? ERR_GET_REASON(ERR_peek_error()) : 0;
  std::string text = take_error();
  if (!error_.empty()) return error_;
  if (reason == SSL_R_WRONG_VERSION_NUMBER || reason == SSL_R_HTTP_REQUEST)
    return "the peer does not use TLS (check security.protocol)";
  if (reason == SSL_R_TLSV13_ALERT_CERTIFICATE_REQUIRED)
    return "the server requires a client certificate (set ssl.keystore.location)";
  return reason >= SSL_AD_REASON_OFFSET ? "the peer rejected the connection: " + text : text;
}

void Session::fail(std::string error) {
  state_ = State::failed;
  error_ = std::move(error);
}

Result<void> try_handshake(const Context& client, const Context& server) {
  Session connecting(client, std::nullopt);
  Session accepting(server, std::nullopt);
  for (Session *active = &connecting, *other = &accepting;; std::swap(active, other)) {
    active->advance_handshake();
    if (active->state() == Session::State::failed) return failure(active->error());
    if (active->state() == Session::State::established && other->state() == Session::State::established) return {};
    if (active->output().empty()) return failure("the handshake did not complete");
    other->feed(active->output());
    active->consume_output(active->output().size());
  }
}

}  // namespace highwater::io::tls
