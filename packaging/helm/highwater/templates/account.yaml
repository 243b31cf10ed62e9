{{- include "highwater.completeValues" . -}}
{{- $accounts := dict (include "highwater.accountName" (list . dict "")) .Values.serviceAccount }}
{{- $components := dict "broker" .Values.brokers }}
{{- if .Values.controllers.separate }}{{ $_ := set $components "controller" .Values.controllers }}{{ end }}
{{- range $name, $service := .Values.services }}{{ if $service.enabled }}{{ $_ := set $components $name $service }}{{ end }}{{ end }}
{{- if .Values.apacheConnect.enabled }}{{ $_ := set $components "apache" .Values.apacheConnect }}{{ end }}
{{- range $name, $options := $components }}
{{- with $options.serviceAccount }}
{{- /* Components may share an account, which one of them creates or annotates. */}}
{{- $key := include "highwater.accountName" (list $ $options $name) }}
{{- $earlier := get $accounts $key | default dict }}
{{- if and .annotations $earlier.annotations (not (deepEqual .annotations $earlier.annotations)) }}
{{- fail (printf "the serviceAccount %s has different annotations in two places: set them in one" $key) }}
{{- end }}
{{- if or .annotations (not (hasKey $accounts $key)) (not (or (dig "create" true $earlier) $earlier.annotations)) }}{{ $_ := set $accounts $key . }}{{ end }}
{{- end }}
{{- end }}
{{- range $name, $account := $accounts }}
{{- if dig "create" true $account }}
---
apiVersion: v1
kind: ServiceAccount
metadata: {{- merge (dict "name" $name "annotations" ($account.annotations | default dict)) (include "highwater.metadata" (list $ "") | fromYaml) | toYaml | nindent 2 }}
{{- else if or $account.annotations (not $account.name) }}
{{- fail "a serviceAccount with create: false needs a name, and cannot have annotations" }}
{{- end }}
{{- end }}
{{- $brokerAccount := include "highwater.accountName" (list . .Values.brokers "broker") }}
{{- if .Values.racks.enabled }}
{{- $name := printf "highwater:%s:%s" .Release.Namespace (include "highwater.name" .) }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: {{ quote $name }}
  labels: {{- include "highwater.selector" (list .) | nindent 4 }}
rules:
  - {apiGroups: [""], resources: [nodes], verbs: [get]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: {{ quote $name }}
  labels: {{- include "highwater.selector" (list .) | nindent 4 }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: {{ quote $name }}}
subjects:
  - {kind: ServiceAccount, name: {{ quote $brokerAccount }}, namespace: {{ quote .Release.Namespace }}}
{{- end }}
{{- if include "highwater.findsLoadBalancer" . }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: {{- include "highwater.metadata" (list . "") | nindent 2 }}
rules:
  - {apiGroups: [""], resources: [services], verbs: [get]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {{- include "highwater.metadata" (list . "") | nindent 2 }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ quote (include "highwater.name" .) }}}
subjects:
  - {kind: ServiceAccount, name: {{ quote $brokerAccount }}, namespace: {{ quote .Release.Namespace }}}
{{- end }}
