// Tests a graph without a broker, disk or clock, like Kafka's TopologyTestDriver.
#pragma once

#include <highwater/streams/local_executor.h>

namespace highwater::streams {

using TestDriver = LocalExecutor;

}  // namespace highwater::streams
