// A library that is loaded on first use and stays loaded. Linking libcurl and MIT Kerberos would add some thirty
// libraries to every start of every tool.
#pragma once

#include <dlfcn.h>

#include <string>

#include "common/foundation/base/result.h"

// Declares a member of a SharedLibrary subclass that points to the library's function of that name.
#define HW_LIBRARY_FUNCTION(name) decltype(&::name) name = reinterpret_cast<decltype(&::name)>(find(#name))

namespace highwater::io {

class SharedLibrary {
 public:
  SharedLibrary(const char* file, const char* package)
      : file_(file), package_(package), handle_(dlopen(file, RTLD_NOW | RTLD_LOCAL)) {}

  // No function may be called unless this succeeds.
  Result<void> loaded() const {
    if (complete_) return {};
    return failure(std::string("cannot load ") + file_ + "; install the package " + package_);
  }

 protected:
  void* find(const char* name) {
    void* symbol = handle_ == nullptr ? nullptr : dlsym(handle_, name);
    if (symbol == nullptr) complete_ = false;
    return symbol;
  }

 private:
  const char* file_;
  const char* package_;
  void* handle_;
  bool complete_ = true;
};

}  // namespace highwater::io
