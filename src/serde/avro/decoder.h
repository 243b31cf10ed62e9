// Decodes Avro's binary encoding into values of a target schema, by a plan that is made once.
#pragma once

#include <memory>

#include "serde/avro/schema.h"

namespace highwater::serde::avro {

// `owner` keeps `type` alive. It may be null if the caller does.
Result<DecoderPtr> make_decoder(const Node& type, const Schema& target, const CodecOptions& options,
                                ParsedSchemaPtr owner);

// `target` has names of `reader`, another version of the schema, whose aliases, defaults, union branches and units of
// time apply. Unlike Resolver, it refuses no record that the target can hold. Both types must outlive the decoder.
Result<DecoderPtr> make_resolving_decoder(const Node& writer, const Node& reader, const Schema& target,
                                          const CodecOptions& options);

}  // namespace highwater::serde::avro
