#include "common/io/linux/ldap/ldap_connection.h"

#include <fmt/core.h>
#include <openldap.h>

#include <cerrno>
#include <memory>
#include <utility>

#include "common/foundation/base/try.h"
#include "common/foundation/base/utf8.h"
#include "common/io/linux/identity/shared_library.h"

namespace highwater::io {
namespace {

constexpr ber_len_t received_bytes_max = 1 << 20;
constexpr std::size_t diagnostic_bytes_max = 256;
constexpr bool is_version_2_5 = LDAP_VENDOR_VERSION_MINOR == 5;

struct LdapLibrary : SharedLibrary {
  LdapLibrary()
      : SharedLibrary(is_version_2_5 ? "libldap-2.5.so.0" : "libldap.so.2",
                      is_version_2_5 ? "libldap-2.5-0" : "libldap2") {}

  HW_LIBRARY_FUNCTION(ber_free);
  HW_LIBRARY_FUNCTION(ber_sockbuf_add_io);
  HW_LIBRARY_FUNCTION(ber_sockbuf_ctrl);
  HW_LIBRARY_FUNCTION(ldap_err2string);
  HW_LIBRARY_FUNCTION(ldap_extended_operation_s);
  HW_LIBRARY_FUNCTION(ldap_first_attribute);
  HW_LIBRARY_FUNCTION(ldap_first_entry);
  HW_LIBRARY_FUNCTION(ldap_get_dn);
  HW_LIBRARY_FUNCTION(ldap_get_option);
  HW_LIBRARY_FUNCTION(ldap_get_values_len);
  HW_LIBRARY_FUNCTION(ldap_init_fd);
  HW_LIBRARY_FUNCTION(ldap_memfree);
  HW_LIBRARY_FUNCTION(ldap_msgfree);
  HW_LIBRARY_FUNCTION(ldap_next_attribute);
  HW_LIBRARY_FUNCTION(ldap_next_entry);
  HW_LIBRARY_FUNCTION(ldap_sasl_bind_s);
  HW_LIBRARY_FUNCTION(ldap_search_ext_s);
  HW_LIBRARY_FUNCTION(ldap_set_option);
  HW_LIBRARY_FUNCTION(ldap_unbind_ext);
  HW_LIBRARY_FUNCTION(ldap_value_free_len);
};

const LdapLibrary& library() {
  static const LdapLibrary loaded;
  return loaded;
}

std::string take_text(char* text) {
  std::string copy = text == nullptr ? "" : text;
  library().ldap_memfree(text);
  return copy;
}

std::vector<std::string> attribute_values(LDAP* handle, LDAPMessage* entry, const std::string& attribute) {
  std::vector<std::string> values;
  berval** found = library().ldap_get_values_len(handle, entry, attribute.c_str());
  for (berval** value = found; value != nullptr && *value != nullptr; ++value)
    values.push_back((*value)->bv_len == 0 ? "" : std::string((*value)->bv_val, (*value)->bv_len));
  library().ldap_value_free_len(found);
  return values;
}

bool has_ranged_attribute(LDAP* handle, LDAPMessage* entry) {
  bool found = false;
  BerElement* position = nullptr;
  for (char* name = library().ldap_first_attribute(handle, entry, &position); name != nullptr;
       name = library().ldap_next_attribute(handle, entry, position))
    found |= take_text(name).contains(";range=");
  library().ber_free(position, 0);
  return found;
}

}  // namespace

Result<void> load_ldap() {
  HW_TRY(library().loaded());
  // The first call initializes the library's globals, which must not race.
  int version = 0;
  library().ldap_get_option(nullptr, LDAP_OPT_PROTOCOL_VERSION, &version);
  return {};
}

// The lowest layer of libldap's socket buffer.
struct LdapConnection::Transport {
  static LdapConnection& owner(Sockbuf_IO_Desc* layer) { return *static_cast<LdapConnection*>(layer->sbiod_pvt); }

  static ber_slen_t fail(Sockbuf_IO_Desc* layer, const Failure& error) {
    owner(layer).stream_error_ = error.text;
    errno = EIO;  // libldap would retry after EAGAIN and EINTR
    return -1;
  }

  static int setup(Sockbuf_IO_Desc* layer, void* connection) {
    layer->sbiod_pvt = connection;
    return 0;
  }

  // Data always counts as ready, so that libldap waits in read() and not in its own poll().
  static int control(Sockbuf_IO_Desc*, int option, void*) { return option == LBER_SB_OPT_DATA_READY ? 1 : 0; }

  static ber_slen_t read(Sockbuf_IO_Desc* layer, void* buffer, ber_len_t size) {
    if (size == 0) return 0;
    const auto count = owner(layer).stream_.read({static_cast<MutableBytes::pointer>(buffer), size});
    return count ? static_cast<ber_slen_t>(*count) : fail(layer, count.error());
  }

  static ber_slen_t write(Sockbuf_IO_Desc* layer, void* buffer, ber_len_t size) {
    const auto written = owner(layer).stream_.write({static_cast<ByteView::pointer>(buffer), size});
    return written ? static_cast<ber_slen_t>(size) : fail(layer, written.error());
  }

  static constexpr Sockbuf_IO functions{setup, nullptr, control, read, write, nullptr};
};

LdapConnection::LdapConnection(const std::atomic<bool>& cancelled) : stream_(cancelled, received_bytes_max) {}

LdapConnection::~LdapConnection() {
  if (handle_ != nullptr) library().ldap_unbind_ext(handle_, nullptr, nullptr);
}

LdapConnection::Outcome<void> LdapConnection::outcome_of(const char* operation, int code) const {
  if (code == LDAP_SUCCESS) return {};
  if (!stream_error_.empty()) return std::unexpected(LdapError{-1, fmt::format("{}: {}", operation, stream_error_)});
  char* diagnostic = nullptr;
  if (handle_ != nullptr) library().ldap_get_option(handle_, LDAP_OPT_DIAGNOSTIC_MESSAGE, &diagnostic);
  const std::string detail = printable(take_text(diagnostic).substr(0, diagnostic_bytes_max));
  return std::unexpected(LdapError{code, fmt::format("{}: {} ({}){}{}", operation, library().ldap_err2string(code),
                                                     code, detail.empty() ? "" : ": ", detail)});
}

LdapConnection::Outcome<void> LdapConnection::open(const Address& address) {
  if (const auto connected = stream_.connect(address); !connected)
    return std::unexpected(LdapError{-1, "connect: " + connected.error().text});
  const LdapLibrary& api = library();
  HW_TRY(outcome_of("setup", api.ldap_init_fd(stream_.descriptor(), LDAP_PROTO_EXT, "ldap://server", &handle_)));
  const int version = LDAP_VERSION3;
  const int aliases = LDAP_DEREF_NEVER;
  ber_len_t message_bytes_max = received_bytes_max;
  Sockbuf* buffer = nullptr;
  const bool is_set_up = api.ldap_get_option(handle_, LDAP_OPT_SOCKBUF, &buffer) == LDAP_OPT_SUCCESS &&
                         api.ber_sockbuf_add_io(buffer, const_cast<Sockbuf_IO*>(&Transport::functions),
                                                LBER_SBIOD_LEVEL_PROVIDER, this) == 0 &&
                         api.ber_sockbuf_ctrl(buffer, LBER_SB_OPT_SET_MAX_INCOMING, &message_bytes_max) == 1 &&
                         api.ldap_set_option(handle_, LDAP_OPT_PROTOCOL_VERSION, &version) == LDAP_OPT_SUCCESS &&
                         api.ldap_set_option(handle_, LDAP_OPT_REFERRALS, LDAP_OPT_OFF) == LDAP_OPT_SUCCESS &&
                         api.ldap_set_option(handle_, LDAP_OPT_DEREF, &aliases) == LDAP_OPT_SUCCESS;
  return outcome_of("setup", is_set_up ? LDAP_SUCCESS : LDAP_LOCAL_ERROR);
}

LdapConnection::Outcome<void> LdapConnection::request_tls() {
  return outcome_of("StartTLS", library().ldap_extended_operation_s(handle_, LDAP_EXOP_START_TLS, nullptr, nullptr,
                                                                    nullptr, nullptr, nullptr));
}

LdapConnection::Outcome<void> LdapConnection::begin_tls(const tls::Context& context, const std::string& host) {
  const auto started = stream_.start_tls(context, host);
  if (!started) return std::unexpected(LdapError{-1, "TLS: " + started.error().text});
  return {};
}

LdapConnection::Outcome<void> LdapConnection::bind(const std::string& dn, const std::string& password) {
  if (dn.empty() || password.empty())
    return std::unexpected(LdapError{LDAP_INVALID_CREDENTIALS, "bind: the DN or the password is empty"});
  berval secret{password.size(), const_cast<char*>(password.data())};
  return outcome_of(
      "bind", library().ldap_sasl_bind_s(handle_, dn.c_str(), LDAP_SASL_SIMPLE, &secret, nullptr, nullptr, nullptr));
}

LdapConnection::Outcome<std::vector<LdapEntry>> LdapConnection::search(const LdapSearch& search) {
  const LdapLibrary& api = library();
  std::vector<char*> attributes;
  for (const std::string& name : search.attributes) attributes.push_back(const_cast<char*>(name.c_str()));
  attributes.push_back(nullptr);
  stream_.set_received_max(received_bytes_max);
  LDAPMessage* messages = nullptr;
  const int code =
      api.ldap_search_ext_s(handle_, search.base.c_str(), search.scope, search.filter.c_str(), attributes.data(), 0,
                            nullptr, nullptr, nullptr, search.entries_max, &messages);
  const std::unique_ptr<LDAPMessage, decltype(api.ldap_msgfree)> owned(messages, api.ldap_msgfree);
  std::vector<LdapEntry> entries;
  for (LDAPMessage* each = messages == nullptr ? nullptr : api.ldap_first_entry(handle_, messages);
       each != nullptr && std::ssize(entries) < search.entries_max; each = api.ldap_next_entry(handle_, each)) {
    LdapEntry& entry = entries.emplace_back(take_text(api.ldap_get_dn(handle_, each)));
    for (const std::string& name : search.attributes) entry.values.push_back(attribute_values(handle_, each, name));
    entry.is_partial = has_ranged_attribute(handle_, each);
  }
  // The server's own size limit may be lower, and then the result is incomplete.
  if (code != LDAP_SIZELIMIT_EXCEEDED || std::ssize(entries) < search.entries_max) HW_TRY(outcome_of("search", code));
  return entries;
}

}  // namespace highwater::io
