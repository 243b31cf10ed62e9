// Finds a text in the key, the value and the headers of a record: in their bytes, in what they decode to, and in the
// unescaped strings of JSON. It ignores the case of ASCII letters. For one thread.
#pragma once

#include <highwater/client.h>

#include <string>
#include <string_view>

#include "toolkit/records/record_text.h"

namespace highwater::decoding {

class TextSearch {
 public:
  // An empty text matches every record.
  explicit TextSearch(std::string_view text = {});

  bool empty() const { return text_.empty(); }
  bool matches(const kafka::Received& record, RecordDecoder& decoder);

 private:
  bool is_in(std::string_view bytes);
  bool is_in_decoded(const OptionalField& field);

  std::string text_;     // in lower case
  std::string lowered_;  // reused for each field
};

}  // namespace highwater::decoding
