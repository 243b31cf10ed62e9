// A runtime's options that the public header lacks.
#pragma once

#include "client/library/runtime_body.h"  // IWYU pragma: export
