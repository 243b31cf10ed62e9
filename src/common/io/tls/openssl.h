// Owning pointers to OpenSSL's objects, without its headers.
#pragma once

#include <memory>
#include <string>
#include <string_view>

// NOLINTBEGIN(readability-identifier-naming)
struct bio_st;
struct evp_pkey_st;
struct ssl_ctx_st;
struct ssl_st;
struct x509_st;
// NOLINTEND(readability-identifier-naming)

namespace highwater::io::tls {

struct Free {
  void operator()(bio_st* bio) const;
  void operator()(evp_pkey_st* key) const;
  void operator()(ssl_ctx_st* context) const;
  void operator()(ssl_st* ssl) const;
  void operator()(x509_st* certificate) const;
};

using Bio = std::unique_ptr<bio_st, Free>;
using Certificate = std::unique_ptr<x509_st, Free>;
using PrivateKey = std::unique_ptr<evp_pkey_st, Free>;

// For all other types: owned(PKCS12_new(), PKCS12_free).
template <class T, class Deleter>
std::unique_ptr<T, Deleter> owned(T* pointer, Deleter deleter) {
  return {pointer, deleter};
}

// Reads from `bytes`, which must outlive it.
Bio memory_reader(std::string_view bytes);
Bio memory_writer();
std::string written_text(const Bio& writer);

// Returns the oldest reason in this thread's error queue, and clears the queue.
std::string take_error();

}  // namespace highwater::io::tls
