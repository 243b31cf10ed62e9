// Records of __remote_log_metadata, where brokers tell each other which segments lie in remote storage, in the words of
// the toString() of Kafka's classes. Kafka: RemoteLogMetadataSerde.
#pragma once

#include <string>

#include "common/protocol/records/record.h"

namespace highwater::tools {

// Or a sentence that says why the record is none of them.
std::string remote_text(const records::Record& record);

}  // namespace highwater::tools
