// The logger highwater.audit: one line for each change, denial and failed login. Format: docs/services/services.md.
// Thread-safe.
#pragma once

#include "service/host/service.h"

namespace highwater::services {

class AuditLog {
 public:
  AuditLog(LogSink& sink, std::string_view service) : log_(sink, "highwater.audit"), service_(service) {}

  // The line that a handler writes.
  void record(const http::Request& request, const AuditEvent& event) const;
  // The line that a request gets by its route and status.
  void record_outcome(const http::Request& request, const http::Route& route, const http::Response& response) const;
  // `user` is the name that the caller claimed.
  void record_failed_login(const http::Request& request, std::string_view user, int status) const;

 private:
  void write(const http::Request& request, std::string_view user, const AuditEvent& event, int status) const;

  Logger log_;
  std::string_view service_;
};

}  // namespace highwater::services
