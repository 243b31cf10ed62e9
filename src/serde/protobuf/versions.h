// How the fields of two versions of a message type belong together ("Updating A Message Type" in the language guide).
#pragma once

#include <google/protobuf/descriptor.h>

#include "serde/protobuf/schema.h"

namespace highwater::serde::protobuf {

// False for types that were generated from a list of columns. Their numbers are positions, so only names identify.
bool have_stable_numbers(const pb::Descriptor& reader, const pb::Descriptor& writer);

// Which of two fields with one number tells how to read the bytes. It is the reader's if the form has changed in a
// compatible way, as from an integer to a bool, an enum or a list. Otherwise it is the writer's, so no number is cut.
const pb::FieldDescriptor& field_to_read(const pb::FieldDescriptor& reader, const pb::FieldDescriptor& writer);

}  // namespace highwater::serde::protobuf
