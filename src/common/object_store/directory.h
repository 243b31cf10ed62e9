// A local directory as a Store: an object is the file of its key. Unfinished uploads are in the folder ".uploads".
// A key cannot be both an object and the folder of others. Several processes may share the directory.
#pragma once

#include <memory>
#include <string>

#include "common/object_store/store.h"

namespace highwater::object_store {

// The directory must exist: a missing mount must not look like an empty store.
StoreResult<std::unique_ptr<Store>> open_directory(const std::string& path);

}  // namespace highwater::object_store
