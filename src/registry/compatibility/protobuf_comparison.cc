#include "registry/compatibility/protobuf_comparison.h"

#include <fmt/format.h>
#include <google/protobuf/descriptor.h>

#include <set>
#include <utility>

#include "serde/protobuf/features.h"

namespace highwater::registry {
namespace {

using Message = google::protobuf::Descriptor;
using ProtoField = google::protobuf::FieldDescriptor;

// One type for each set of types that share an encoding.
ProtoField::Type encoding_of(const ProtoField& field) {
  using enum ProtoField::Type;
  static constexpr std::pair<ProtoField::Type, ProtoField::Type> same[] = {
      {TYPE_INT32, TYPE_INT64},      {TYPE_UINT32, TYPE_INT64},     {TYPE_UINT64, TYPE_INT64},
      {TYPE_BOOL, TYPE_INT64},       {TYPE_ENUM, TYPE_INT64},       {TYPE_SINT32, TYPE_SINT64},
      {TYPE_SFIXED32, TYPE_FIXED32}, {TYPE_SFIXED64, TYPE_FIXED64}, {TYPE_STRING, TYPE_BYTES}};
  for (const auto& [type, encoding] : same)
    if (field.type() == type) return encoding;
  return field.type();
}

std::string_view name_in_package(const Message& message) {
  const std::size_t package = message.file()->package().size();
  return std::string_view(message.full_name()).substr(package == 0 ? 0 : package + 1);
}

std::string describe_field(const ProtoField& field) {
  if (field.is_map()) return "a map";
  return fmt::format("{}{}",
                     field.is_repeated()   ? "repeated "
                     : field.is_required() ? "required "
                                           : "",
                     field.message_type() != nullptr ? name_in_package(*field.message_type()) : field.type_name());
}

class ProtobufComparison {
 public:
  Incompatibilities run(const google::protobuf::FileDescriptor& writer,
                        const google::protobuf::FileDescriptor& reader) {
    if (writer.package() != reader.package())
      found_.push_back(
          {"PACKAGE_CHANGED", "",
           fmt::format("the writer has package '{}', the reader '{}'", writer.package(), reader.package())});
    for (int i = 0; i < writer.message_type_count(); ++i)
      match_declared(*writer.message_type(i), reader.FindMessageTypeByName(writer.message_type(i)->name()));
    while (!pending_.empty() && found_.size() < max_incompatibilities) {
      const auto [written, read] = pending_.back();
      pending_.pop_back();
      compare_messages(*written, *read);
    }
    return std::move(found_);
  }

 private:
  void report(const char* type, const ProtoField& field, std::string reason) {
    found_.push_back({type, fmt::format("{} (field {})", field.full_name(), field.number()), std::move(reason)});
  }

  void enqueue(const Message* writer, const Message* reader) {
    if (seen_.emplace(writer, reader).second) pending_.emplace_back(writer, reader);
  }

  // Any declared message can be the type of a record.
  void match_declared(const Message& writer, const Message* reader) {
    if (writer.map_key() != nullptr) return;
    if (reader == nullptr)
      return found_.push_back({"MESSAGE_REMOVED", writer.full_name(), "the reader lacks the message"});
    enqueue(&writer, reader);
    for (int i = 0; i < writer.nested_type_count(); ++i)
      match_declared(*writer.nested_type(i), reader->FindNestedTypeByName(writer.nested_type(i)->name()));
  }

  void compare_messages(const Message& writer, const Message& reader) {
    // A oneof may be removed as a whole.
    std::set<const google::protobuf::OneofDescriptor*> remaining_oneofs;
    for (int i = 0; i < writer.field_count(); ++i) {
      const auto* oneof = writer.field(i)->real_containing_oneof();
      if (oneof != nullptr && (reader.FindOneofByName(oneof->name()) != nullptr ||
                               reader.FindFieldByNumber(writer.field(i)->number()) != nullptr))
        remaining_oneofs.insert(oneof);
    }
    for (int i = 0; i < writer.field_count(); ++i) {
      const ProtoField& field = *writer.field(i);
      if (const ProtoField* other = reader.FindFieldByNumber(field.number())) {
        compare_fields(field, *other);
      } else if (field.is_required()) {
        report("REQUIRED_FIELD_REMOVED", field, "the reader lacks this required field");
      } else if (remaining_oneofs.contains(field.real_containing_oneof())) {
        report("ONEOF_FIELD_REMOVED", field, "the reader lacks this oneof field, and would see the oneof as unset");
      }
    }
    for (int i = 0; i < reader.field_count(); ++i) {
      if (reader.field(i)->is_required() && writer.FindFieldByNumber(reader.field(i)->number()) == nullptr)
        report("REQUIRED_FIELD_ADDED", *reader.field(i), "the reader requires a field that the writer lacks");
    }
    for (int i = 0; i < reader.real_oneof_decl_count(); ++i) check_exclusive(writer, *reader.oneof_decl(i));
  }

  void compare_fields(const ProtoField& writer, const ProtoField& reader) {
    const auto mismatch = [&](const char* type) {
      report(type, reader,
             fmt::format("the writer has {}, the reader {}", describe_field(writer), describe_field(reader)));
    };
    const Message* written = writer.message_type();
    const Message* read = reader.message_type();
    if (encoding_of(writer) != encoding_of(reader))
      return mismatch(written != nullptr || read != nullptr ? "FIELD_KIND_CHANGED" : "FIELD_SCALAR_KIND_CHANGED");
    if (written != nullptr && read != nullptr) {
      if ((writer.is_map() && reader.is_map()) || name_in_package(*written) == name_in_package(*read))
        return enqueue(written, read);
      return mismatch(writer.is_map() || reader.is_map() ? "FIELD_KIND_CHANGED" : "FIELD_NAMED_TYPE_CHANGED");
    }
    // Confluent compares only the labels that are written out.
    using serde::protobuf::has_label;
    if (has_label(writer) && has_label(reader) && writer.label() != reader.label() &&
        encoding_of(writer) != ProtoField::TYPE_BYTES)
      mismatch("FIELD_NUMERIC_LABEL_CHANGED");
  }

  // The cases of a oneof must have excluded each other when they were written.
  void check_exclusive(const Message& writer, const google::protobuf::OneofDescriptor& oneof) {
    const ProtoField* first = nullptr;
    for (int i = 0; i < oneof.field_count(); ++i) {
      const ProtoField* field = writer.FindFieldByNumber(oneof.field(i)->number());
      if (first == nullptr) first = field;
      if (field == nullptr || field == first) continue;
      const bool same_origin = field->real_containing_oneof() == first->real_containing_oneof();
      if (same_origin && field->real_containing_oneof() != nullptr) continue;
      return found_.push_back({same_origin ? "MULTIPLE_FIELDS_MOVED_TO_ONEOF" : "FIELD_MOVED_TO_EXISTING_ONEOF",
                               oneof.full_name(),
                               fmt::format("the writer may set both {} and {}, but the reader keeps only one",
                                           first->name(), field->name())});
    }
  }

  std::set<std::pair<const Message*, const Message*>> seen_;
  std::vector<std::pair<const Message*, const Message*>> pending_;
  Incompatibilities found_;
};

}  // namespace

Incompatibilities compare_protobuf(const serde::protobuf::ProtobufSchema& writer,
                                   const serde::protobuf::ProtobufSchema& reader) {
  return ProtobufComparison().run(writer.file(), reader.file());
}

}  // namespace highwater::registry
