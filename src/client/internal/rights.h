// Explains what a principal may do, with the broker's decision function.
#pragma once

#include "client/rights/questions.h"  // IWYU pragma: export
