{{/* Names, addresses and labels. A template that takes more than the root takes a list that begins with it. */}}

{{/* With --reuse-values, Helm passes the defaults of the installed chart, which may lack these. Each template begins with this. */}}
{{- define "highwater.completeValues" -}}
{{- $defaults := dict "image" (dict "digest" "") "controllers" (dict "added" 0) "serviceAccount" dict
      "apacheConnect" (dict "enabled" false "replicas" 1 "image" "apache/kafka:4.3.1" "config" dict)
      "networkPolicy" (dict "clients" (list (dict "podSelector" dict)))
      "tls" (dict "clientAuth" false "adminSubject" "") "apply" (dict "objects" dict "prune" list "useHook" true) }}
{{- range $section, $keys := $defaults }}
{{- if not (hasKey $.Values $section) }}{{ $_ := set $.Values $section dict }}{{ end }}
{{- range $key, $value := $keys }}{{ if not (hasKey (get $.Values $section) $key) }}{{ $_ := set (get $.Values $section) $key $value }}{{ end }}{{ end }}
{{- end }}
{{- end }}

{{/* Also as a dependency the default is the bare name of the release, because the names of the volumes contain it. */}}
{{- define "highwater.name" -}}
{{ .Values.fullnameOverride | default .Release.Name }}
{{- end }}

{{- define "highwater.domain" -}}
{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end }}

{{- define "highwater.podDomain" -}}
{{ include "highwater.name" . }}-pods.{{ include "highwater.domain" . }}
{{- end }}

{{/* Derived, not random, so that `helm template` and a new installation over old volumes give the same id. */}}
{{- define "highwater.clusterId" -}}
{{ .Values.clusterId | default (printf "%s/%s" .Release.Namespace (include "highwater.name" .) | sha256sum | trunc 16 | b64enc | trunc 22) }}
{{- end }}

{{/* What must never change for a set of volumes. */}}
{{- define "highwater.layout" -}}
cluster {{ include "highwater.clusterId" . }} with {{ .Values.controllers.replicas }} {{ ternary "separate" "combined" .Values.controllers.separate }} controllers
{{- end }}

{{- define "highwater.controllerCount" -}}
{{ add .Values.controllers.replicas .Values.controllers.added }}
{{- end }}

{{/* root, options, component. A component without values of its own shares the account of the release. */}}
{{- define "highwater.accountName" -}}
{{- $root := first . }}{{ $name := include "highwater.name" $root }}
{{- with (index . 1).serviceAccount }}{{ .name | default (printf "%s-%s" $name (last $)) }}
{{- else }}{{ $root.Values.serviceAccount.name | default $name }}{{ end }}
{{- end }}

{{- define "highwater.externalProtocol" -}}
{{ if .Values.sasl.secretName }}SASL_{{ end }}{{ if or .Values.tls.secretName .Values.external.tlsSecretName }}SSL{{ else }}PLAINTEXT{{ end }}
{{- end }}

{{- define "highwater.firstControllerId" -}}
{{ ternary 1000 0 .Values.controllers.separate }}
{{- end }}

{{- define "highwater.protocol" -}}
{{ if .Values.sasl.secretName }}SASL_{{ end }}{{ if .Values.tls.secretName }}SSL{{ else }}PLAINTEXT{{ end }}
{{- end }}

{{- define "highwater.scheme" -}}
http{{ if .Values.tls.secretName }}s{{ end }}
{{- end }}

{{/* The pods' own names resolve also while no broker is ready. */}}
{{- define "highwater.bootstrapServers" -}}
{{- $servers := list }}
{{- range until (min 3 .Values.brokers.replicas | int) }}
{{- $servers = append $servers (printf "%s-broker-%d.%s:9092" (include "highwater.name" $) . (include "highwater.podDomain" $)) }}
{{- end }}
{{- join "," $servers }}
{{- end }}

{{/* root, service */}}
{{- define "highwater.servicePort" -}}
{{ get (dict "registry" 8081 "rest" 8082 "connect" 8083 "sql" 8088 "console" 9021) (last .) }}
{{- end }}

{{/* root, service. Empty if the service is not enabled. */}}
{{- define "highwater.serviceUrl" -}}
{{- $root := first . }}
{{- if (get $root.Values.services (last .)).enabled -}}
{{ include "highwater.scheme" $root }}://{{ include "highwater.name" $root }}-{{ last . }}.{{ include "highwater.domain" $root }}:{{ include "highwater.servicePort" . }}
{{- end }}
{{- end }}

{{/* One URL of each Connect cluster, with commas. */}}
{{- define "highwater.connectUrls" -}}
{{ include "highwater.serviceUrl" (list . "connect") }}
{{- if .Values.apacheConnect.enabled }},{{ include "highwater.scheme" . }}://{{ include "highwater.name" . }}-apache.{{ include "highwater.domain" . }}:8083{{ end }}
{{- end }}

{{/* root, and optionally a component */}}
{{- define "highwater.selector" -}}
app.kubernetes.io/name: highwater
app.kubernetes.io/instance: {{ (include "highwater.name" (first .)) | quote }}
{{- range rest . }}
app.kubernetes.io/component: {{ . }}
{{- end }}
{{- end }}

{{/* root, suffix of the name. The labels come last, so that a caller can add some. */}}
{{- define "highwater.metadata" -}}
{{- $root := first . -}}
name: {{ printf "%s%s" (include "highwater.name" $root) (last .) | quote }}
namespace: {{ $root.Release.Namespace | quote }}
labels:
  {{- include "highwater.selector" (list $root) | nindent 2 }}
  app.kubernetes.io/version: {{ $root.Chart.AppVersion | quote }}
  app.kubernetes.io/managed-by: {{ $root.Release.Service }}
  helm.sh/chart: {{ printf "%s-%s" $root.Chart.Name $root.Chart.Version | replace "+" "_" | quote }}
{{- end }}

{{/* Empty if the nodes refuse /metrics to Prometheus and the console. */}}
{{- define "highwater.hasMetrics" -}}
{{- if or .Values.monitoring.tokenSecretName (eq (include "highwater.externalProtocol" .) "PLAINTEXT") (eq (get .Values.config "highwater.http.allow.anonymous" | toString) "true") }}yes{{ end }}
{{- end }}
