// Recognizes the topic events that a service receives only as text.
#pragma once

#include "client/consumer/event_texts.h"  // IWYU pragma: export
