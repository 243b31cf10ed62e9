#include "cli/kafka/metadata_shell/image_tree.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <functional>
#include <map>

#include "cli/kafka/metadata_shell/image_texts.h"
#include "common/foundation/base/whole_number.h"
#include "common/machines/configs/values.h"
#include "common/machines/metadata/features.h"
#include "toolkit/framework/kafka_version.h"

namespace highwater::tools {
namespace {

using metadata::ImageHandle;

using Names = std::function<std::vector<std::string>()>;
using Find = std::function<std::optional<TreeEntry>(std::string_view name)>;

class MadeFolder : public TreeFolder {
 public:
  MadeFolder(Names names, Find find) : names_(std::move(names)), find_(std::move(find)) {}

  std::vector<std::string> names() const override { return names_(); }
  std::optional<TreeEntry> find(std::string_view name) const override { return find_(name); }

 private:
  Names names_;
  Find find_;
};

TreeEntry made(Names names, Find find) {
  return {.folder = std::make_shared<const MadeFolder>(std::move(names), std::move(find)), .text = {}};
}

TreeEntry file(std::string text) { return {.folder = {}, .text = std::move(text)}; }

struct Inside {
  std::string_view name;
  std::function<TreeEntry()> make;
};

TreeEntry folder(std::vector<Inside> insides) {
  const auto all = std::make_shared<const std::vector<Inside>>(std::move(insides));
  return made(
      [all] {
        std::vector<std::string> names;
        for (const Inside& each : *all) names.emplace_back(each.name);
        return names;
      },
      [all](std::string_view name) -> std::optional<TreeEntry> {
        const auto found = std::ranges::find(*all, name, &Inside::name);
        if (found == all->end()) return std::nullopt;
        return found->make();
      });
}

// One entry for each key of a map that lives in the image or is shared: `key_of` reads what `name_of` wrote.
template <class Map, class NameOf, class KeyOf, class EntryOf>
TreeEntry folder_of(std::shared_ptr<const Map> map, NameOf name_of, KeyOf key_of, EntryOf entry_of) {
  return made(
      [map, name_of] {
        std::vector<std::string> names;
        for (const auto& [key, value] : *map) names.push_back(name_of(key));
        return names;
      },
      [map, key_of, entry_of](std::string_view name) -> std::optional<TreeEntry> {
        const auto key = key_of(name);
        if (!key) return std::nullopt;
        const auto* const value = map->find(*key);
        if (value == nullptr) return std::nullopt;
        return entry_of(*key, *value);
      });
}

// A part of the image that keeps the whole alive.
template <class Part>
std::shared_ptr<const Part> part_of(const ImageHandle& image, const Part& part) {
  return {image, &part};
}

std::string number_name(std::int32_t number) { return std::to_string(number); }
std::optional<std::int32_t> name_number(std::string_view name) { return whole_number<std::int32_t>(name); }
std::string id_name(const Uuid& id) { return id.to_text(); }
std::optional<Uuid> name_id(std::string_view name) { return Uuid::from_text(name); }

using Texts = std::map<std::string, std::string, std::less<>>;

TreeEntry texts_folder(Texts texts) {
  const auto all = std::make_shared<const Texts>(std::move(texts));
  return made(
      [all] {
        std::vector<std::string> names;
        for (const auto& [name, text] : *all) names.push_back(name);
        return names;
      },
      [all](std::string_view name) -> std::optional<TreeEntry> {
        const auto found = all->find(name);
        if (found == all->end()) return std::nullopt;
        return file(found->second);
      });
}

constexpr std::string_view finalized_prefix = "finalized_";

TreeEntry features_folder(const ImageHandle& image) {
  Texts texts = {{"metadataVersion", version_text(*image)}};
  for (const auto& [name, level] : image->feature_levels())
    if (name != metadata::metadata_version_feature && name != metadata::kraft_version_feature)
      texts[fmt::format("{}{}", finalized_prefix, name)] = std::to_string(level);
  const TreeEntry known = texts_folder(std::move(texts));
  // A feature that was never finalised has a level too, though nobody lists it.
  return made([known] { return known.folder->names(); },
              [known](std::string_view name) {
                std::optional<TreeEntry> found = known.find(name);
                return found || !name.starts_with(finalized_prefix) ? found : file("0");
              });
}

TreeEntry cluster_folder(const ImageHandle& image) {
  return folder({
      {"brokers",
       [image] {
         return folder_of(part_of(image, image->brokers()), number_name, name_number,
                          [](NodeId, const metadata::BrokerImage& broker) { return file(broker_text(broker)); });
       }},
      {"controllers",
       [image] {
         return folder_of(
             part_of(image, image->controllers()), number_name, name_number,
             [](NodeId, const metadata::ControllerImage& controller) { return file(controller_text(controller)); });
       }},
  });
}

TreeEntry topic_folder(const ImageHandle& image, const metadata::TopicImage& topic) {
  const TreeEntry partitions = folder_of(
      part_of(image, topic.partitions), number_name, name_number,
      [](std::int32_t, const metadata::PartitionImage& partition) { return file(partition_text(partition)); });
  return made(
      [partitions] {
        std::vector<std::string> names = partitions.folder->names();
        names.insert(names.end(), {"name", "id"});
        return names;
      },
      [partitions, name = topic.name, id = topic.id](std::string_view wanted) -> std::optional<TreeEntry> {
        if (wanted == "name") return file(name);
        if (wanted == "id") return file(id.to_text());
        return partitions.find(wanted);
      });
}

TreeEntry topics_folder(const ImageHandle& image) {
  const auto topic = [image](const Uuid& id) { return topic_folder(image, *image->find_topic(id)); };
  return folder({
      {"byName",
       [image, topic] {
         return folder_of(
             part_of(image, image->topic_names()), [](const std::string& name) { return name; },
             [](std::string_view name) { return std::optional(std::string(name)); },
             [topic](const std::string&, const Uuid& id) { return topic(id); });
       }},
      {"byId",
       [image, topic] {
         return folder_of(part_of(image, image->topics_by_id()), id_name, name_id,
                          [topic](const Uuid& id, const metadata::TopicImage&) { return topic(id); });
       }},
  });
}

constexpr std::array<std::pair<metadata::ResourceType, std::string_view>, 5> resource_names = {{
    {metadata::ResourceType::broker_logger, "BROKER_LOGGER"},
    {metadata::ResourceType::broker, "BROKER"},
    {metadata::ResourceType::topic, "TOPIC"},
    {metadata::ResourceType::client_metrics, "CLIENT_METRICS"},
    {metadata::ResourceType::group, "GROUP"},
}};

// "TOPIC:orders"; the default of all brokers is "BROKER".
std::string resource_name(const metadata::ConfigResource& resource) {
  const auto* const type =
      std::ranges::find(resource_names, resource.type, &std::pair<metadata::ResourceType, std::string_view>::first);
  const std::string_view name = type == resource_names.end() ? "UNKNOWN" : type->second;
  return resource.name.empty() ? std::string(name) : fmt::format("{}:{}", name, resource.name);
}

std::optional<metadata::ConfigResource> name_resource(std::string_view name) {
  const std::size_t colon = std::min(name.find(':'), name.size());
  for (const auto& [type, text] : resource_names)
    if (text == name.substr(0, colon))
      return metadata::ConfigResource{type, std::string(name.substr(std::min(colon + 1, name.size())))};
  return std::nullopt;
}

// As Apache's shell, it does not list the marks that are stored under the name of the metadata topic.
TreeEntry configs_folder(const ImageHandle& image) {
  const TreeEntry all = folder_of(
      part_of(image, image->all_configs()), resource_name, name_resource,
      [](const metadata::ConfigResource&, const metadata::ConfigValues& values) { return texts_folder(values); });
  return made(
      [all] {
        std::vector<std::string> names = all.folder->names();
        std::erase(names, "TOPIC:__cluster_metadata");
        return names;
      },
      [all](std::string_view name) { return all.find(name); });
}

constexpr std::array<std::pair<std::string_view, std::string_view>, 3> quota_types = {
    {{"client-id", "clientId"}, {"ip", "ip"}, {"user", "user"}}};

// "clientId(app)_user(alice)", and nothing of a default: Kafka's name of it is the same.
std::string entity_name(const metadata::QuotaEntity& entity) {
  std::string text;
  for (const auto& [type, shown] : quota_types) {
    const auto part = std::ranges::find(entity, type, &metadata::QuotaEntityPart::type);
    if (part == entity.end() || !part->name) continue;
    text += fmt::format("{}{}(", text.empty() ? "" : "_", shown);
    for (const char c : *part->name) {
      if (c == '\\' || c == '(' || c == ')') text += '\\';
      text += c;
    }
    text += ')';
  }
  return text;
}

TreeEntry quotas_folder(const ImageHandle& image) {
  std::vector<std::string> names;
  std::map<std::string, const metadata::QuotaValues*, std::less<>> found;
  for (const auto& [entity, values] : image->client_quotas()) {
    names.push_back(entity_name(entity));
    if (std::ranges::all_of(entity, [](const metadata::QuotaEntityPart& part) { return part.name.has_value(); }))
      found[names.back()] = &values;
  }
  return made([names = std::move(names)] { return names; },
              [image, found = std::move(found)](std::string_view name) -> std::optional<TreeEntry> {
                const auto quotas = found.find(name);
                if (quotas == found.end()) return std::nullopt;
                Texts texts;
                for (const auto& [key, value] : *quotas->second) texts[key] = configs::java_double(value);
                return texts_folder(std::move(texts));
              });
}

// -1 before a broker has asked for ids.
std::string next_producer(const metadata::MetadataImage& image) {
  return std::to_string(image.producer_ids() == metadata::ProducerIdsImage{} ? -1 : image.producer_ids().next);
}

TreeEntry credentials_folder(const ImageHandle& image, std::int8_t mechanism) {
  Texts texts;
  for (const auto& [key, credential] : image->scram_credentials())
    if (key.mechanism == mechanism) texts[key.user] = credential_text(credential);
  return texts_folder(std::move(texts));
}

TreeEntry image_folder(const ImageHandle& image) {
  return folder({
      {"provenance", [image] { return file(provenance_text(*image)); }},
      {"features", [image] { return features_folder(image); }},
      {"cluster", [image] { return cluster_folder(image); }},
      {"topics", [image] { return topics_folder(image); }},
      {"configs", [image] { return configs_folder(image); }},
      {"clientQuotas", [image] { return quotas_folder(image); }},
      {"producerIds", [image] { return texts_folder({{"nextProducerId", next_producer(*image)}}); }},
      {"acls",
       [image] {
         return folder({{"byId", [image] {
                           return folder_of(
                               part_of(image, image->acls()), id_name, name_id,
                               [](const Uuid&, const metadata::AclImage& acl) { return file(acl_text(acl)); });
                         }}});
       }},
      {"scram",
       [image] {
         return folder({{"SCRAM-SHA-256", [image] { return credentials_folder(image, 1); }},
                        {"SCRAM-SHA-512", [image] { return credentials_folder(image, 2); }}});
       }},
      {"delegationToken",
       [image] {
         return folder_of(
             part_of(image, image->delegation_tokens()), [](const std::string& id) { return id; },
             [](std::string_view name) { return std::optional(std::string(name)); },
             [](const std::string& id, const metadata::DelegationTokenImage& token) {
               return file(token_text(id, token));
             });
       }},
  });
}

}  // namespace

std::vector<std::string> TreeEntry::sorted_names() const {
  std::vector<std::string> all = folder->names();
  std::ranges::sort(all);
  return all;
}

std::optional<TreeEntry> TreeEntry::find(std::string_view name) const { return folder->find(name); }

TreeEntry make_tree(const ImageHandle& image) {
  return folder({
      {"local", [] { return texts_folder({{"version", std::string(kafka_version)}, {"commitId", "unknown"}}); }},
      {"image", [image] { return image_folder(image); }},
  });
}

}  // namespace highwater::tools
