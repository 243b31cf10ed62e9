// Why a request to an object store, or for its credentials, failed.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "common/foundation/base/result.h"
#include "common/foundation/base/time.h"

namespace highwater::object_store {

// Values of Error::code for an option that cannot be used.
inline constexpr const char* bad_address = "(address)";
inline constexpr const char* bad_account = "(account)";

struct Error {
  enum class Kind : std::uint8_t {
    unreachable,  // no response; the request may be repeated
    transient,    // a response that asks for the request again
    denied,       // a permission is missing
    failed,
  };
  // Of an error that the store did not send, and that therefore has no code of the store.
  enum class Cause : std::uint8_t {
    other,
    certificate,
    no_credentials,   // no source has any
    bad_credentials,  // their source is malformed or failed
    no_progress,      // for the whole time-out
  };
  Kind kind = Kind::failed;
  std::string text;  // has no secret
  Duration retry_after;
  std::string code;  // the server's, such as NoSuchBucket
  Cause cause = Cause::other;
  std::optional<std::string> subject;  // the key, prefix or path that about() put before the text

  // The text without its subject.
  std::string_view reason() const { return std::string_view(text).substr(subject ? subject->size() + 2 : 0); }
  bool is_retriable() const { return kind == Kind::unreachable || kind == Kind::transient; }
  bool is_archived() const {
    return code == "InvalidObjectState" || code == "BlobArchived" || code == "BlobBeingRehydrated";
  }
  // By a retention policy or a hold. Google's JSON and XML interfaces differ in the first letter.
  bool is_locked() const {
    return code.starts_with("BlobImmutableDueTo") || code.ends_with("etentionPolicyNotMet") ||
           code.ends_with("bjectUnderActiveHold") || code == "ObjectLockedByBucketPolicy";
  }
};

template <class T = void>
using StoreResult = Result<T, Error>;

inline std::unexpected<Error> failed(std::string text, const char* code = "") {
  return std::unexpected(Error{.text = std::move(text), .code = code});
}
inline std::unexpected<Error> about(std::string subject, Error error) {
  error.text = subject + ": " + error.text;
  error.subject = std::move(subject);
  return std::unexpected(std::move(error));
}
inline std::unexpected<Error> no_credentials(std::string text) {
  return std::unexpected(Error{.text = std::move(text), .cause = Error::Cause::no_credentials});
}
inline std::unexpected<Error> bad_credentials(std::string text) {
  return std::unexpected(Error{.text = std::move(text), .cause = Error::Cause::bad_credentials});
}

}  // namespace highwater::object_store
