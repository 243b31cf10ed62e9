// The real io::Host, with a reactor of its own.
#pragma once

#include <memory>

#include "common/io/host.h"

namespace highwater::io {

Result<std::unique_ptr<Host>> make_linux_host();

}  // namespace highwater::io
