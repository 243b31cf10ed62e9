#include "streams/operators/row_list.h"

#include "streams/operators/task.h"

namespace highwater::streams {
namespace {

constexpr std::size_t length_bytes = 8;

class RowListCodec final : public Codec {
 public:
  std::unique_ptr<Codec> clone() const override { return std::make_unique<RowListCodec>(); }
  void* create() const override { return new RowList; }
  void destroy(void* object) const override { delete static_cast<RowList*>(object); }
  Result<bool> encode(const void* object, std::string& out) override {
    const RowList& list = RowList::at(object);
    if (list.error) return std::unexpected(*list.error);
    out += list.bytes();
    return true;
  }
  Result<bool> decode(std::string_view bytes, void* object) override {
    if (!RowList::at(object).assign(bytes)) return failure(Error::Kind::damaged, "a list of rows is invalid");
    return true;
  }
};

class FirstRowCodec final : public Codec {
 public:
  explicit FirstRowCodec(const Codec& rows) : rows_(rows.clone()) {}

  std::unique_ptr<Codec> clone() const override { return std::make_unique<FirstRowCodec>(*rows_); }
  void* create() const override { return rows_->create(); }
  void destroy(void* object) const override { rows_->destroy(object); }
  Result<bool> encode(const void*, std::string&) override {
    return failure(Error::Kind::config,
                   "cannot serialize with this serde: it is internal to a state store that keeps several rows per key, "
                   "and can only deserialize");
  }
  Result<bool> decode(std::string_view bytes, void* object) override {
    FieldReader reader(bytes);
    const NullableBytes row = reader.field() ? reader.field() : std::nullopt;
    if (!row) return failure(Error::Kind::damaged, "a list of rows is invalid");
    return rows_->decode(*row, object);
  }

 private:
  std::unique_ptr<Codec> rows_;
};

class FirstRowNode final : public Node {
 public:
  FirstRowNode(Task& task, const NodeSpec& spec, const Format& rows, std::int64_t rank)
      : Node(task, spec),
        rank_(rank),
        new_rows_(*rows.value, task.error()),
        old_rows_(*rows.value, task.error()),
        found_rows_(*rows.value, task.error()) {}

  void process(const Event& event, Side) override {
    Event result = with_value(event, first_of(event.value, new_rows_),
                              spec_.sends_old_values ? first_of(event.old_value, old_rows_) : nullptr);
    result.rank = rank_;
    if (!task_.error()) forward(result);
  }

 private:
  static const void* first_of(const void* list, Serializer& rows) {
    return list == nullptr || RowList::at(list).size() == 0 ? nullptr : rows.decode(RowList::at(list)[0].row);
  }
  TableRow find_row(const Event& event, std::int64_t time) override {
    TableRow row = task_.node(spec_.parents.front()).lookup(event, time);
    row.value = first_of(row.value, found_rows_);
    return row;
  }

  std::int64_t rank_;
  Serializer new_rows_;
  Serializer old_rows_;
  Serializer found_rows_;
};

}  // namespace

bool RowList::assign(std::string_view bytes) {
  bytes_ = bytes;
  error.reset();
  if (index()) return true;
  bytes_.clear();
  index();
  return false;
}

bool RowList::index() {
  size_ = last_ = 0;
  FieldReader reader(bytes_);
  for (std::size_t position = 0; !reader.is_complete(); ++size_) {
    const NullableBytes id = reader.field();
    const NullableBytes row = reader.field();
    if (!id || !row) return false;
    last_ = std::exchange(position, position + 2 * length_bytes + id->size() + row->size());
  }
  return true;
}

RowList::Entry RowList::operator[](std::size_t position) const {
  const auto field = [&] {
    const auto size = static_cast<std::size_t>(int64_at(bytes_, position));
    position += length_bytes + size;
    return std::string_view(bytes_.data() + position - size, size);
  };
  return {field(), field(), position};
}

void RowList::insert(std::size_t position, std::string_view id, std::string_view row) {
  const std::size_t added = 2 * length_bytes + id.size() + row.size();
  last_ = position == end() ? position : last_ + added;
  ++size_;
  bytes_.insert(position, added, '\0');
  char* out = bytes_.data() + position;
  for (const std::string_view field : {id, row}) {
    const std::uint64_t size = std::byteswap(std::uint64_t{field.size()});
    out = std::copy_n(reinterpret_cast<const char*>(&size), length_bytes, out);
    out = std::ranges::copy(field, out).out;
  }
}

void RowList::erase(std::size_t position) {
  bytes_.erase(position, (*this)[position].next - position);
  index();
}

Aggregator row_list_aggregator() {
  return {.initialize = [](void* list) { RowList::at(list).assign({}); },
          .check = [](const void* list) -> Result<void> {
            if (const std::optional<Error>& error = RowList::at(list).error) return std::unexpected(*error);
            return {};
          }};
}

void store_row_lists(GraphBody& graph, NodeId node) {
  if (graph.error) return;
  StoreDefinition& store = graph.stores[graph[node].stores.front()];
  store.format.value = std::make_shared<FirstRowCodec>(*store.format.value);
  store.object_codec = std::make_shared<RowListCodec>();
  store.object_growth = 1;
}

NodeId add_first_rows(GraphBody& graph, NodeId lists, const Format& rows, std::int64_t rank) {
  return graph.add({.kind = "first",
                    .parents = {lists},
                    .create = node_factory<FirstRowNode>(rows, rank),
                    .table = TableKind::derived});
}

}  // namespace highwater::streams
