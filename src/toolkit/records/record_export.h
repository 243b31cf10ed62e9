// Writes records as lines of JSON and of CSV, from which record_import.h restores their bytes. See
// docs/dev/formats/record-export.md.
#pragma once

#include <highwater/client.h>

#include <string>
#include <string_view>

#include "toolkit/records/record_text.h"

namespace highwater::decoding {

inline constexpr std::string_view export_csv_header = "partition,offset,timestamp,key,value,headers,exact\r\n";

// With the line end. `text` is the decoded `record`.
std::string export_json_line(const kafka::Received& record, const RecordText& text);
std::string export_csv_line(const kafka::Received& record, const RecordText& text);

// Quoted, and with a leading apostrophe if a spreadsheet would take it for a formula.
std::string csv_cell(std::string_view text);

// Stored with exact bytes, so that an import notices when somebody has edited only the text beside them.
std::string text_checksum(std::string_view text);

}  // namespace highwater::decoding
