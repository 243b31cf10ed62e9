// How a server.properties is read: in the encodings of editors (foundation/base/saved_text.h), else by Java's rule, and
// with the folders that the person typed. Files are read here and in auth/providers, nowhere else.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "common/foundation/base/result.h"
#include "common/machines/configs/topic_settings.h"

namespace highwater::node {

// What is to be said of how a value was read.
struct ReadingNote {
  std::string key;  // "" where it is the whole file
  std::string sentence;
};

struct ConfigFile {
  configs::ConfigMap values;           // references are not resolved yet
  std::vector<ReadingNote> otherwise;  // what Apache Kafka reads otherwise
  std::vector<ReadingNote> doubts;     // what both may read otherwise than it was typed
};

// The failure is a sentence that names the file, and the line where there is one.
Result<ConfigFile> read_properties_file(const std::string& path);

// Whether the value of this key names log directories.
bool names_directories(std::string_view key);
// Whether a directory lies there.
bool is_directory(const std::string& path);

}  // namespace highwater::node
