#include "common/io/linux/identity/kerberos.h"

#include <gssapi/gssapi_ext.h>
#include <gssapi/gssapi_krb5.h>
#include <krb5.h>

#include <cstdlib>
#include <vector>

#include "common/io/linux/identity/shared_library.h"

namespace highwater::io {
namespace {

struct GssLibrary : SharedLibrary {
  GssLibrary() : SharedLibrary("libgssapi_krb5.so.2", "libgssapi-krb5-2") {}

  HW_LIBRARY_FUNCTION(gss_accept_sec_context);
  HW_LIBRARY_FUNCTION(gss_acquire_cred_from);
  HW_LIBRARY_FUNCTION(gss_delete_sec_context);
  HW_LIBRARY_FUNCTION(gss_display_name);
  HW_LIBRARY_FUNCTION(gss_display_status);
  HW_LIBRARY_FUNCTION(gss_import_name);
  HW_LIBRARY_FUNCTION(gss_init_sec_context);
  HW_LIBRARY_FUNCTION(gss_release_buffer);
  HW_LIBRARY_FUNCTION(gss_release_cred);
  HW_LIBRARY_FUNCTION(gss_release_name);
  HW_LIBRARY_FUNCTION(gss_unwrap);
  HW_LIBRARY_FUNCTION(gss_wrap);
  HW_LIBRARY_FUNCTION(krb5_free_context);
  HW_LIBRARY_FUNCTION(krb5_free_default_realm);
  HW_LIBRARY_FUNCTION(krb5_get_default_realm);
  HW_LIBRARY_FUNCTION(krb5_init_context);
  const gss_OID* mechanism = static_cast<const gss_OID*>(find("gss_mech_krb5"));
  const gss_OID* principal_name = static_cast<const gss_OID*>(find("GSS_KRB5_NT_PRINCIPAL_NAME"));
  const gss_OID* service_name = static_cast<const gss_OID*>(find("GSS_C_NT_HOSTBASED_SERVICE"));
};

const GssLibrary& gss() {
  static const GssLibrary library;
  return library;
}

gss_buffer_desc borrow_buffer(std::string_view bytes) { return {bytes.size(), const_cast<char*>(bytes.data())}; }

std::string take_buffer(gss_buffer_desc& buffer) {
  std::string bytes = buffer.length == 0 ? "" : std::string(static_cast<const char*>(buffer.value), buffer.length);
  OM_uint32 ignored = 0;
  gss().gss_release_buffer(&ignored, &buffer);
  return bytes;
}

std::string status_text(OM_uint32 code, int kind) {
  OM_uint32 ignored = 0;
  OM_uint32 more = 0;
  gss_buffer_desc text{};
  gss().gss_display_status(&ignored, code, kind, GSS_C_NO_OID, &more, &text);
  return take_buffer(text);
}

// The outputs of one GSS-API call.
struct GssCall {
  OM_uint32 minor = 0;
  gss_buffer_desc output{};

  Result<std::string> result(OM_uint32 major) {
    std::string bytes = take_buffer(output);
    if (GSS_ERROR(major) == 0) return bytes;
    const bool has_detail = minor != 0 && (major == GSS_S_FAILURE || major == GSS_S_NO_CRED);
    return failure("Kerberos: " +
                   (has_detail ? status_text(minor, GSS_C_MECH_CODE) : status_text(major, GSS_C_GSS_CODE)));
  }

  bool kdc_unavailable() const {
    const auto code = static_cast<krb5_error_code>(minor);
    return code == KRB5_KDC_UNREACH || code == KRB5_REALM_CANT_RESOLVE || code == KRB5KDC_ERR_SVC_UNAVAILABLE;
  }

  Result<void> status(OM_uint32 major) {
    if (const auto outcome = result(major); !outcome) return std::unexpected(outcome.error());
    return {};
  }
};

Result<void> import_name(std::string_view text, gss_OID type, gss_name_t& name) {
  GssCall call;
  gss_buffer_desc input = borrow_buffer(text);
  return call.status(gss().gss_import_name(&call.minor, &input, type, &name));
}

}  // namespace

Result<std::string> load_kerberos(const std::string& configuration) {
  // The GSS-API has no other way to name the file.
  if (!configuration.empty()) setenv("KRB5_CONFIG", configuration.c_str(), 0);
  if (const auto loaded = gss().loaded(); !loaded) return std::unexpected(loaded.error());
  krb5_context context = nullptr;
  if (gss().krb5_init_context(&context) != 0) return failure("the Kerberos configuration (krb5.conf) is malformed");
  std::string realm;
  if (char* name = nullptr; gss().krb5_get_default_realm(context, &name) == 0) {
    realm = name;
    gss().krb5_free_default_realm(context, name);
  }
  gss().krb5_free_context(context);
  return realm;
}

Result<std::unique_ptr<KerberosContext>> KerberosContext::acceptor(const KerberosLogin& login) {
  std::unique_ptr<KerberosContext> context(new KerberosContext);
  if (const auto acquired = context->acquire(login); !acquired) return std::unexpected(acquired.error());
  return context;
}

Result<std::unique_ptr<KerberosContext>> KerberosContext::initiator(const KerberosLogin& login,
                                                                    std::string_view service) {
  std::unique_ptr<KerberosContext> context(new KerberosContext);
  context->initiates_ = true;
  context->login_ = login;
  const Result<void> ready = import_name(service, *gss().service_name, context->peer_name_);
  if (!ready) return std::unexpected(ready.error());
  return context;
}

KerberosContext::~KerberosContext() {
  OM_uint32 ignored = 0;
  if (context_ != nullptr) gss().gss_delete_sec_context(&ignored, &context_, GSS_C_NO_BUFFER);
  gss().gss_release_cred(&ignored, &credential_);
  gss().gss_release_name(&ignored, &own_name_);
  gss().gss_release_name(&ignored, &peer_name_);
}

Result<void> KerberosContext::acquire(const KerberosLogin& login) {
  if (!login.principal.empty()) {
    if (auto named = import_name(login.principal, *gss().principal_name, own_name_); !named) return named;
  }
  std::vector<gss_key_value_element_desc> sources;
  if (!login.keytab.empty()) sources.push_back({initiates_ ? "client_keytab" : "keytab", login.keytab.c_str()});
  if (!login.ticket_cache.empty()) sources.push_back({"ccache", login.ticket_cache.c_str()});
  const gss_key_value_set_desc store{static_cast<OM_uint32>(sources.size()), sources.data()};
  gss_OID_set_desc mechanisms{1, *gss().mechanism};
  GssCall call;
  const OM_uint32 major = gss().gss_acquire_cred_from(
      &call.minor, own_name_, GSS_C_INDEFINITE, &mechanisms, initiates_ ? GSS_C_INITIATE : GSS_C_ACCEPT,
      sources.empty() ? nullptr : &store, &credential_, nullptr, nullptr);
  kdc_unavailable_ = call.kdc_unavailable();
  return call.status(major);
}

Result<std::string> KerberosContext::step(std::string_view token) {
  constexpr OM_uint32 flags = GSS_C_MUTUAL_FLAG | GSS_C_SEQUENCE_FLAG | GSS_C_INTEG_FLAG;
  GssCall call;
  gss_buffer_desc input = borrow_buffer(token);
  OM_uint32 major = 0;
  if (initiates_) {
    if (credential_ == nullptr) {
      if (const auto acquired = acquire(login_); !acquired) return std::unexpected(acquired.error());
    }
    major = gss().gss_init_sec_context(&call.minor, credential_, &context_, peer_name_, *gss().mechanism, flags, 0,
                                       GSS_C_NO_CHANNEL_BINDINGS, &input, nullptr, &call.output, nullptr, nullptr);
  } else {
    gss().gss_release_name(&call.minor, &peer_name_);
    major = gss().gss_accept_sec_context(&call.minor, &context_, credential_, &input, GSS_C_NO_CHANNEL_BINDINGS,
                                         &peer_name_, nullptr, &call.output, nullptr, nullptr, nullptr);
  }
  established_ = major == GSS_S_COMPLETE;
  kdc_unavailable_ = call.kdc_unavailable();
  return call.result(major);
}

Result<std::string> KerberosContext::peer_name() const {
  GssCall call;
  return call.result(gss().gss_display_name(&call.minor, peer_name_, &call.output, nullptr));
}

Result<std::string> KerberosContext::wrap(std::string_view message) {
  GssCall call;
  gss_buffer_desc input = borrow_buffer(message);
  return call.result(gss().gss_wrap(&call.minor, context_, 0, GSS_C_QOP_DEFAULT, &input, nullptr, &call.output));
}

Result<std::string> KerberosContext::unwrap(std::string_view token) {
  GssCall call;
  std::string copy(token);  // the library may work in place
  gss_buffer_desc input = borrow_buffer(copy);
  return call.result(gss().gss_unwrap(&call.minor, context_, &input, &call.output, nullptr, nullptr));
}

}  // namespace highwater::io
