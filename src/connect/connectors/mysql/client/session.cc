#include "connect/connectors/mysql/client/session.h"

#include <dlfcn.h>
#include <errmsg.h>
#include <fcntl.h>
#include <fmt/core.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <utility>

#include "common/foundation/base/system_files.h"
#include "common/foundation/base/try.h"
#include "common/foundation/base/utf8.h"

using uchar = unsigned char;  // for the next header
#include <ma_pvio.h>

// Exported by the library, but missing from its installed headers.
extern "C" int ma_pvio_register_callback(my_bool add, void (*callback)(int, MYSQL*, const unsigned char*, std::size_t));

namespace highwater::connect::mysql {
namespace {

// The first members of MARIADB_TLS. Since Connector/C 3.4, its header includes one that is not installed.
struct TlsState {
  void* data;
  MARIADB_PVIO* pvio;
  SSL* ssl;
};

constexpr Milliseconds cancel_interval{100};
constexpr Milliseconds longest_probe{10'000};

bool may_pass(unsigned code, std::string_view message) {
  constexpr unsigned temporary[] = {1021,
                                    1037,
                                    1038,
                                    1041,
                                    1114,
                                    1135,
                                    1206,  // out of disk, memory or threads
                                    1040,
                                    1129,
                                    1203,
                                    1226,
                                    1637,  // too many connections, errors or transactions
                                    1053,
                                    1152,
                                    1154,
                                    1156,
                                    1158,
                                    1159,
                                    1160,
                                    1161,
                                    1184,  // shutdown, network
                                    1317,
                                    1927,
                                    3169,
                                    4031,  // killed, or idle for too long
                                    1020,
                                    1180,
                                    1205,
                                    1213,
                                    1412,
                                    1613,
                                    1614,
                                    3058,
                                    3101,  // lock conflicts and rollbacks
                                    1047,
                                    1836,
                                    3032,
                                    3100,  // a cluster's node is not ready, read-only or offline
                                    CR_CONNECTION_ERROR,
                                    CR_CONN_HOST_ERROR,
                                    CR_IPSOCK_ERROR,
                                    CR_UNKNOWN_HOST,
                                    CR_SERVER_GONE_ERROR,
                                    CR_SERVER_HANDSHAKE_ERR,
                                    CR_SERVER_LOST,
                                    CR_SERVER_LOST_EXTENDED,
                                    CR_ERR_NET_READ,
                                    CR_ERR_NET_WRITE};
  constexpr unsigned prevented_by_option = 1290;
  // Foreign text: each of these two codes covers lasting and temporary errors.
  const auto has = [&](std::string_view part) { return message.contains(part); };
  if (code == prevented_by_option) return has("read-only") || has("read_only");
  // The library has one code for a refused certificate and for a connection that breaks under TLS.
  if (code == CR_SSL_CONNECTION_ERROR)
    return std::ranges::none_of(
        std::initializer_list<std::string_view>{"ertificate", "does not support", "alert", "key", "No such file",
                                                "not found", "PEM", "unsupported", "null parameter", "system lib"},
        has);
  return std::ranges::find(temporary, code) != std::end(temporary);
}

// Foreign text: MySQL has no codes of their own for these.
TaskError::Cause cause_of(unsigned code, std::string_view message) {
  if (message.contains("with the same server_")) return TaskError::Cause::server_id_in_use;
  if (code == error_code::duplicate_key && message.contains("PRIMARY'")) return TaskError::Cause::duplicate_primary_key;
  return TaskError::Cause::other;
}

// The portable archive has the plug-ins beside its own copy of the library.
std::string plugin_folder() {
  Dl_info library{};
  if (::dladdr(mysql_get_client_info(), &library) == 0) return {};
  const std::string_view path = library.dli_fname;
  std::string folder = fmt::format("{}libmariadb3/plugin", path.substr(0, path.rfind('/') + 1));
  return folder.starts_with('/') && ::access(folder.c_str(), X_OK) == 0 ? folder : "";
}

std::string without_brackets(const std::string& host) {
  return host.starts_with('[') && host.ends_with(']') ? host.substr(1, host.size() - 2) : host;
}

bool is_built_with_openssl() {
  const char* name = nullptr;
  mariadb_get_infov(nullptr, MARIADB_TLS_LIBRARY, &name);
  return name != nullptr && std::string_view(name).starts_with("OpenSSL");
}

}  // namespace

thread_local Connection::Session* Connection::Session::active_ = nullptr;

Connection::Session::Active::Active(Session& session) : outer_(std::exchange(active_, &session)) {
  // OpenSSL would take another connection's error on this thread for ours.
  if (session.uses_tls || !session.is_logged_in_) ERR_clear_error();
}

Connection::Session::Active::~Active() { active_ = outer_; }

Connection::Session::~Session() {
  Session* const outer = std::exchange(active_, nullptr);  // so that no wait succeeds
  if (result != nullptr || binlog) cut_off();
  if (handle != nullptr) mysql_close(handle);
  ERR_clear_error();
  active_ = outer;
}

void Connection::Session::free_result() { mysql_free_result(std::exchange(result, nullptr)); }

void Connection::Session::cut_off() {
  if (socket() >= 0) ::shutdown(socket(), SHUT_RDWR);
  free_result();
}

TaskResult<> Connection::Session::log_in() {
  // The library reads a comma as a list of hosts, and takes the worker's account for an empty user.
  if (settings.host.empty() || settings.host.find_first_of("/, ") != std::string::npos)
    return fatal(fmt::format("MySQL: \"{}\" is not the name or address of one host", printable(settings.host)));
  if (settings.user.empty()) return fatal("MySQL: the user name is empty");
  static const bool is_ready =
      mysql_library_init(0, nullptr, nullptr) == 0 && ma_pvio_register_callback(1, on_transfer) == 0;
  handle = is_ready ? mysql_init(nullptr) : nullptr;
  if (handle == nullptr) return fatal("MySQL: the client library cannot be initialized");
  set_options();
  if (settings.tls != TlsMode::disabled) set_tls_options();
  if (settings.tls >= TlsMode::verify_ca) HW_TRY(set_verifier());
  const std::string host = without_brackets(settings.host);
  const unsigned long flags = (settings.allows_several_statements ? CLIENT_MULTI_STATEMENTS : 0) |
                              (settings.counts_matched_rows ? CLIENT_FOUND_ROWS : 0);
  const Active active(*this);
  if (mysql_real_connect(handle, host.c_str(), settings.user.c_str(), settings.password.c_str(),
                         settings.database.c_str(), settings.port, nullptr, flags) == nullptr) {
    TaskError failed = error().error();
    // The library has only a general state for its own errors.
    const bool is_unreachable =
        last_code == CR_CONNECTION_ERROR || last_code == CR_CONN_HOST_ERROR || last_code == CR_UNKNOWN_HOST;
    failed.sql_state = is_unreachable ? "08001" : last_state == "28000" ? last_state : "";
    return std::unexpected(std::move(failed));
  }
  is_logged_in_ = true;
  uses_tls = mysql_get_ssl_cipher(handle) != nullptr;
  if (settings.tls >= TlsMode::required && !uses_tls) return fatal("MySQL: the server does not support TLS");
  return {};
}

void Connection::Session::set_options() {
  const unsigned protocol = MYSQL_PROTOCOL_TCP;
  const unsigned no = 0;
  const unsigned resolver_seconds = 1;  // on_wait() ignores it, so it only limits the retries of a DNS lookup
  const std::size_t max_packet = PacketBuffer::max_message_bytes;
  mysql_optionsv(handle, MYSQL_OPT_PROTOCOL, &protocol);
  mysql_optionsv(handle, MYSQL_OPT_LOCAL_INFILE, &no);
  const my_bool unverified = 0;  // Connector/C 3.4 verifies by default, and therefore requires TLS
  mysql_optionsv(handle, MYSQL_OPT_SSL_VERIFY_SERVER_CERT, &unverified);
  mysql_optionsv(handle, MYSQL_OPT_CONNECT_TIMEOUT, &resolver_seconds);
  mysql_optionsv(handle, MYSQL_OPT_MAX_ALLOWED_PACKET, &max_packet);
  mysql_optionsv(handle, MYSQL_SET_CHARSET_NAME, "utf8mb4");
  mysql_optionsv(handle, MARIADB_OPT_IO_WAIT, on_wait);
  mysql_optionsv(handle, MYSQL_OPT_CONNECT_ATTR_ADD, "program_name", "highwater-connect");
  if (const std::string folder = plugin_folder(); !folder.empty())
    mysql_optionsv(handle, MYSQL_PLUGIN_DIR, folder.c_str());
  // Not `dialog`, which reads from the terminal.
  std::string plugins = "mysql_native_password,caching_sha2_password,sha256_password,client_ed25519,parsec";
  if (settings.tls >= TlsMode::required) plugins += ",mysql_clear_password";
  mysql_optionsv(handle, MARIADB_OPT_RESTRICTED_AUTH, plugins.c_str());
}

void Connection::Session::set_tls_options() {
  const my_bool yes = 1;
  const my_bool is_required = settings.tls >= TlsMode::required ? 1 : 0;
  mysql_optionsv(handle, MYSQL_OPT_SSL_ENFORCE, &yes);
  // Only with this option does the library refuse a server without TLS. on_transfer() may clear it afterwards.
  mysql_optionsv(handle, MYSQL_OPT_SSL_VERIFY_SERVER_CERT, &is_required);
  mysql_optionsv(handle, MARIADB_OPT_TLS_VERSION, "TLSv1.2,TLSv1.3");
  const auto set = [&](mysql_option option, const std::string& value) {
    if (!value.empty()) mysql_optionsv(handle, option, value.c_str());
  };
  set(MYSQL_OPT_SSL_CA, settings.ca_file);
  if (settings.tls >= TlsMode::verify_ca && settings.ca_file.empty()) {
    set(MYSQL_OPT_SSL_CA, system_ca_file());
    set(MYSQL_OPT_SSL_CAPATH, X509_get_default_cert_dir());  // with neither, the library would not verify
  }
  set(MYSQL_OPT_SSL_CERT, settings.certificate_file);
  set(MYSQL_OPT_SSL_KEY, settings.key_file);
  // Even an empty one, or OpenSSL would ask on the terminal.
  mysql_optionsv(handle, MARIADB_OPT_TLS_PASSPHRASE, settings.key_password.c_str());
}

// Connector/C 3.3 checks the authority during the handshake. 3.4 cannot check it without the name, and skips the name
// of a loopback address. The library at run time may be newer than the headers.
TaskResult<> Connection::Session::set_verifier() {
  constexpr unsigned long version_3_4 = 30400;
  constexpr int verification_callback = MARIADB_OPT_SERVER_PLUGINS + 2;  // MARIADB_OPT_TLS_VERIFICATION_CALLBACK
  if (mysql_get_client_version() < version_3_4) return {};
  if (is_built_with_openssl() &&
      mysql_optionsv(handle, static_cast<mysql_option>(verification_callback), on_certificate) == 0)
    return {};
  return fatal("MySQL: this libmariadb cannot verify a TLS certificate. Install 3.4.2 or later, built with OpenSSL");
}

// After the handshake, and before the login. Returns 0 to go on.
int Connection::Session::on_certificate(void* state, unsigned /*checks*/) {
  const SSL* const tls = static_cast<TlsState*>(state)->ssl;
  X509* const certificate = SSL_get0_peer_certificate(tls);
  const std::string host = without_brackets(active_->settings.host);
  long result = certificate != nullptr ? SSL_get_verify_result(tls) : X509_V_ERR_UNSPECIFIED;
  if (result == X509_V_OK && active_->settings.tls == TlsMode::verify_identity &&
      X509_check_host(certificate, host.data(), host.size(), 0, nullptr) != 1 &&
      X509_check_ip_asc(certificate, host.c_str(), 0) != 1)
    result = X509_V_ERR_HOSTNAME_MISMATCH;
  if (result == X509_V_OK) return 0;
  active_->wait_error_ =
      fatal(fmt::format("MySQL: the TLS certificate of {} is refused: {}", host, X509_verify_cert_error_string(result)))
          .error();
  return 1;
}

// The first write is the request for TLS, if there is one: the server offers TLS, and the handshake follows.
void Connection::Session::on_transfer(int is_write, MYSQL* handle, const unsigned char* /*bytes*/,
                                      std::size_t /*size*/) {
  Session* const session = active_;
  if (is_write == 0 || session == nullptr || session->handle != handle || std::exchange(session->has_written_, true))
    return;
  session->prepare_socket();
  const my_bool no = 0;
  if (session->settings.tls != TlsMode::verify_identity) mysql_optionsv(handle, MYSQL_OPT_SSL_VERIFY_SERVER_CERT, &no);
  // caching_sha2_password takes this option for proof of TLS, and would send the password in clear text.
  if ((handle->server_capabilities & CLIENT_SSL) == 0) mysql_optionsv(handle, MYSQL_OPT_SSL_ENFORCE, &no);
}

void Connection::Session::prepare_socket() {
  ::fcntl(socket(), F_SETFL, ::fcntl(socket(), F_GETFL) | O_NONBLOCK);
  ::fcntl(socket(), F_SETFD, FD_CLOEXEC);
  for (const auto& [option, value] : {std::pair{TCP_KEEPIDLE, 30}, {TCP_KEEPINTVL, 10}, {TCP_KEEPCNT, 3}})
    ::setsockopt(socket(), IPPROTO_TCP, option, &value, sizeof value);
}

int Connection::Session::on_wait(my_socket socket, my_bool is_read, int /*timeout*/) {
  if (Session* const session = active_) {
    auto ready = session->await(socket, is_read != 0 ? POLLIN : POLLOUT);
    if (ready) return 1;
    session->wait_error_ = std::move(ready).error();
  }
  errno = ETIMEDOUT;
  return 0;
}

TaskResult<> Connection::Session::await(int socket, short events) {
  for (Milliseconds silence{0};;) {
    if (context_->is_cancelled()) return retriable("the task is stopping");
    pollfd polled{.fd = socket, .events = events};
    if (::poll(&polled, 1, static_cast<int>(cancel_interval.count())) > 0) return {};
    silence += cancel_interval;
    if (!is_logged_in_ && silence >= settings.connect_timeout)
      return retriable(fmt::format("MySQL at {}:{} does not respond", settings.host, settings.port));
    if (!is_logged_in_ || silence < settings.silence_limit) continue;
    // The statement may have ended while the probe logged in.
    if (is_probe_ || (!is_server_working() && ::poll(&polled, 1, 0) <= 0)) return silence_error();
    silence = {};
  }
}

TaskResult<bool> Connection::Session::wait_for(short events, Milliseconds time) const {
  if (context_->is_cancelled()) return retriable("the task is stopping");
  pollfd polled{.fd = socket(), .events = events};
  return ::poll(&polled, 1, static_cast<int>(std::min(time, cancel_interval).count())) > 0;
}

bool Connection::Session::is_server_working() const {
  Settings limited = settings;
  limited.connect_timeout = limited.silence_limit = std::min(settings.silence_limit, longest_probe);
  auto session = std::make_unique<Session>(std::move(limited), *context_);
  session->is_probe_ = true;
  if (!session->log_in()) return false;
  // In the excluded states it waits for the network, as we do.
  const auto work =
      Connection(std::move(session))
          .query(
              fmt::format("SELECT state FROM information_schema.processlist WHERE id = {} AND id <> connection_id() "
                          "AND command = 'Query' "
                          "AND coalesce(state, '') NOT IN ('Writing to net', 'Sending to client', 'Reading from net', "
                          "'Receiving from client')",
                          mysql_thread_id(handle)));
  if (!work || work->size() == 0) return false;
  context_->log().warn("{} has sent nothing for {} ms, but is working; its state is \"{}\"", product(),
                       settings.silence_limit.count(), printable(work->text(0, 0)));
  return true;
}

TaskResult<std::size_t> Connection::Session::receive(std::span<char> space) {
  if (socket() < 0) return server_error(CR_SERVER_GONE_ERROR, "HY000", "the connection is closed");
  if (uses_tls) {
    static const bool is_openssl = is_built_with_openssl();
    if (!is_openssl) return fatal("MySQL: reading the binlog over TLS needs a libmariadb that is built with OpenSSL");
    SSL* const tls = static_cast<TlsState*>(handle->net.pvio->ctls)->ssl;
    // Newer libraries read through a BIO of their own, which waits.
    if (BIO_method_type(SSL_get_rbio(tls)) != BIO_TYPE_SOCKET && SSL_set_rfd(tls, socket()) != 1)
      return retriable("MySQL: preparing the TLS connection for the binlog failed");
    std::size_t size = 0;
    ERR_clear_error();
    if (SSL_read_ex(tls, space.data(), space.size(), &size) == 1) return size;
    const int cause = SSL_get_error(tls, 0);
    if (cause == SSL_ERROR_WANT_READ || cause == SSL_ERROR_WANT_WRITE) return 0;
  } else {
    const auto size = ::recv(socket(), space.data(), space.size(), MSG_DONTWAIT);
    if (size > 0) return static_cast<std::size_t>(size);
    if (size < 0 && (errno == EAGAIN || errno == EINTR)) return 0;
  }
  return server_error(CR_SERVER_LOST, "HY000", "the connection was lost");
}

std::unexpected<TaskError> Connection::Session::silence_error() const {
  return retriable(fmt::format("{} at {}:{} has not responded for {} ms", product(), settings.host, settings.port,
                               settings.silence_limit.count()));
}

std::unexpected<TaskError> Connection::Session::error() {
  auto reported = server_error(mysql_errno(handle), mysql_sqlstate(handle), mysql_error(handle));
  if (wait_error_) return std::unexpected(*wait_error_);
  if (last_code != CR_PLUGIN_NOT_ALLOWED) return reported;
  return fatal(
      "MySQL: the account's authentication plug-in is not supported. A plug-in that needs the password in clear text "
      "works only with the TLS mode 'required' or a stricter one");
}

std::unexpected<TaskError> Connection::Session::server_error(unsigned code, std::string_view state,
                                                             std::string_view message) {
  constexpr std::size_t max_bytes = 700;
  last_code = code;
  last_state = state;
  std::string text = fmt::format("{}: {} (error {}, SQLSTATE {})", product(), printable(message.substr(0, max_bytes)),
                                 code, printable(state));
  const bool is_broken = is_logged_in_ && code == CR_SSL_CONNECTION_ERROR;
  const auto kind = is_broken || may_pass(code, message) ? TaskError::Kind::retriable : TaskError::Kind::fatal;
  return std::unexpected(TaskError{.kind = kind, .text = std::move(text), .cause = cause_of(code, message)});
}

}  // namespace highwater::connect::mysql
