// Warns at a broker's start of each key in its file that a stored setting overrides with another value.
#pragma once

#include "common/foundation/base/log.h"
#include "common/machines/configs/broker_settings.h"
#include "common/machines/metadata/image.h"

namespace highwater::node {

void warn_of_hidden_settings(const configs::BrokerSettings& settings, const metadata::MetadataImage& image,
                             const Logger& log);

}  // namespace highwater::node
