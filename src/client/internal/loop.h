// A client's event loop, on which the requests of this folder run, and the conversion of their errors.
#pragma once

#include "client/library/errors.h"  // IWYU pragma: export
#include "client/library/loop.h"    // IWYU pragma: export
