// Where Kubernetes reads YAML differently from Highwater's own format.
#pragma once

#include "apply/file/yaml.h"

namespace highwater::declared {

// Of a repeated key the last value counts, with a note, and a key without a value is absent.
void merge_as_kubernetes(NodeReader& reader, Node& node);
// For values without quotes: Helm's 6.048e+08 is a whole number, and YAML 1.1's yes and no are booleans.
void convert_as_kubernetes(Node& node);
// Only the form in which a Helm template prints a large whole number, such as 1e+06.
Node with_helm_numbers(Node node);

}  // namespace highwater::declared
