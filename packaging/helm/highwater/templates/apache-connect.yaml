{{- include "highwater.completeValues" . -}}
{{- define "highwater.apacheConnectProperties" -}}
{{- $json := "org.apache.kafka.connect.json.JsonConverter" }}{{ $providers := "org.apache.kafka.common.config.provider" }}
{{- $keys := dict "bootstrap.servers" (include "highwater.bootstrapServers" .) "group.id" "apache-connect" "plugin.path" "/opt/kafka/plugins"
      "rest.advertised.host.name" "${env:POD_HOST}" "key.converter" $json "value.converter" $json "config.providers" "env,directory"
      "config.providers.env.class" (print $providers ".EnvVarConfigProvider") "config.providers.directory.class" (print $providers ".DirectoryConfigProvider") }}
{{- range $kind, $topic := dict "config" "configs" "offset" "offsets" "status" "status" }}
{{- $_ := set $keys (print $kind ".storage.topic") (print "apache-connect-" $topic) }}
{{- $_ := set $keys (print $kind ".storage.replication.factor") (min 3 $.Values.brokers.replicas) }}
{{- end }}
{{- /* Apache's tasks do not inherit the worker's client settings. */}}
{{- $clients := list "" "producer." "consumer." "admin." }}
{{- range $clients }}{{ include "highwater.addClient" (list $ $keys .) }}{{ end }}
{{- $stores := ternary (dict "listeners.https.ssl.keystore" "keystore" "listeners.https.ssl.truststore" "truststore") dict (ne .Values.tls.secretName "") }}
{{- range ternary $clients list .Values.tls.clientAuth }}{{ $_ := set $stores (print . "ssl.keystore") "keystore" }}{{ end }}
{{- range $prefix, $file := $stores }}
{{- $keys = mergeOverwrite $keys (dict (print $prefix ".type") "PKCS12" (print $prefix ".location") (printf "/run/highwater/%s.p12" $file) (print $prefix ".password") "highwater") }}
{{- end }}
{{- if .Values.sasl.secretName }}
{{- $_ := set $keys "rest.extension.classes" "org.apache.kafka.connect.rest.basic.auth.extension.BasicAuthSecurityRestExtension" }}
{{- end }}
{{- $fixed := dict "listeners" (printf "%s://${env:BIND_HOST}:8083" (include "highwater.scheme" .)) }}
{{- include "highwater.properties" (list "apacheConnect.config" $keys .Values.apacheConnect.config $fixed) }}
{{- end }}

{{- $options := .Values.apacheConnect }}
{{- if $options.enabled }}
{{- if not .Values.services.connect.enabled }}{{ fail "apacheConnect needs services.connect.enabled" }}{{ end }}
{{- if and .Values.tls.clientAuth (not .Values.sasl.secretName) (not (hasKey $options.config "rest.extension.classes")) }}
{{- fail "apacheConnect would lend its certificate to every caller: set sasl.secretName, or rest.extension.classes in its config" }}
{{- end }}
{{- $properties := include "highwater.apacheConnectProperties" . }}
{{- $scripts := (.Files.Glob "files/{common,apache-connect}.sh").AsConfig }}
{{- $container := include "highwater.container" (list . $options "data" "/var/lib/highwater") | fromYaml }}
apiVersion: v1
kind: ConfigMap
metadata: {{- include "highwater.metadata" (list . "-apache") | nindent 2 }}
data:
  worker.properties: | {{- $properties | trim | nindent 4 }}
  {{- $scripts | nindent 2 }}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {{- include "highwater.metadata" (list . "-apache") | nindent 2 }}
spec:
  replicas: {{ int $options.replicas }}
  serviceName: {{ include "highwater.name" . }}-pods
  podManagementPolicy: Parallel
  selector:
    matchLabels: {{- include "highwater.selector" (list . "apache") | nindent 6 }}
  template:
    metadata: {{- include "highwater.podMetadata" (list . "apache" $options (print $properties $scripts)) | nindent 6 }}
    spec:
      serviceAccountName: {{ include "highwater.accountName" (list . $options "apache") | quote }}
      terminationGracePeriodSeconds: 70
      {{- include "highwater.podSpec" (list . "apache" $options "-apache") | nindent 6 }}
        - name: data
          emptyDir: {}
      initContainers:
        - name: prepare
          command: [bash, /etc/highwater/chart/apache-connect.sh, prepare]
          {{- toYaml $container | nindent 10 }}
      containers:
        - name: worker
          image: {{ quote $options.image }}
          command: [bash, /etc/highwater/chart/apache-connect.sh]
          ports:
            - {name: rest, containerPort: 8083}
          {{- include "highwater.serveUntilWithdrawn" . | nindent 10 }}
          # With a login, Apache's /health needs it too.
          readinessProbe: {tcpSocket: {port: rest}, periodSeconds: 3}
          {{- omit $container "image" | toYaml | nindent 10 }}
---
apiVersion: v1
kind: Service
metadata: {{- include "highwater.metadata" (list . "-apache") | nindent 2 }}
spec:
  selector: {{- include "highwater.selector" (list . "apache") | nindent 4 }}
  ports:
    - {name: {{ include "highwater.scheme" . }}, port: 8083, targetPort: rest}
{{- include "highwater.disruptionBudget" (list . "apache") }}
{{- end }}
