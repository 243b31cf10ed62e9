// OpenFiles::replace_file for a file that several tasks write. Its content is made anew after each wait for a
// descriptor, so that a late attempt cannot overwrite a newer state.
#pragma once

#include <string>
#include <utility>

#include "broker/engine/log/storage/files/open_files.h"

namespace highwater::engine {

// `make` returns an io::NewFile in `directory`.
template <class Make>
io::Task<io::IoStatus> replace_latest(OpenFiles& files, std::string directory, Make make) {
  constexpr int attempts_max = 1000;
  for (int attempt = 1;; ++attempt) {
    io::NewFile file = make();
    auto done = co_await files.file_system().replace_file(std::move(file.path), std::move(file.content));
    if (done.has_value() || done.error() != io::IoError::too_many_files || attempt == attempts_max) co_return done;
    const auto waited = co_await files.list(directory);  // frees a descriptor, or waits for one
    if (!waited.has_value()) co_return done;
  }
}

}  // namespace highwater::engine
