{{/* The properties files. The scripts in files/ provide the variables and the files in /run/highwater. */}}

{{/* name of the value, defaults, the user's keys, keys that the chart needs */}}
{{- define "highwater.properties" -}}
{{- $name := index . 0 }}{{ $all := index . 1 }}{{ $fixed := index . 3 }}
{{- include "highwater.checkNumbers" (list $name (index . 2)) }}
{{- range $key, $value := index . 2 }}
{{- if hasKey $fixed $key }}{{ fail (printf "%s sets %s, which the chart derives from its other values: remove it" $name $key) }}{{ end }}
{{- $_ := set $all $key $value }}
{{- end }}
{{- range $key, $value := $fixed }}{{ if not (kindIs "invalid" $value) }}{{ $_ := set $all $key $value }}{{ end }}{{ end }}
{{- range $key, $value := $all }}
{{ $key }}={{ if kindIs "string" $value }}{{ include "highwater.escaped" $value }}{{ else }}{{ toJson $value }}{{ end }}
{{- end }}
{{- end }}

{{/* name, value. Helm reads the numbers of a values file as doubles. */}}
{{- define "highwater.checkNumbers" -}}
{{- $name := first . }}{{ $value := last . }}
{{- if or (kindIs "map" $value) (kindIs "slice" $value) }}
{{- range $key, $inner := $value }}{{ include "highwater.checkNumbers" (list (printf "%s.%v" $name $key) $inner) }}{{ end }}
{{- else if and (kindIs "float64" $value) (or (ge $value 9007199254740992.0) (le $value -9007199254740992.0)) }}
{{- fail (printf "%s is a number of 2^53 or more, which Helm rounds: put it in quotes" $name) }}
{{- end }}
{{- end }}

{{/* A properties file is Latin-1 with backslash escapes. */}}
{{- define "highwater.escaped" -}}
{{- if regexMatch "[^\\x00-\\x7f]" . }}{{ fail (printf "the setting %q is not ASCII: pass it in `env` and refer to it as ${env:NAME}" .) }}{{ end }}
{{- . | replace "\\" "\\\\" | replace "\n" "\\n" | replace "\r" "\\r" }}
{{- end }}

{{/* root, dict, prefix: adds the keys with which a client trusts the cluster's CA. */}}
{{- define "highwater.addTrust" -}}
{{- if (first .).Values.tls.secretName }}
{{- $_ := set (index . 1) (print (last .) "ssl.truststore.type") "PEM" }}
{{- $_ := set (index . 1) (print (last .) "ssl.truststore.location") "/etc/highwater/tls/ca.crt" }}
{{- end }}
{{- end }}

{{/* root, dict, prefix: adds the keys of a TLS server. */}}
{{- define "highwater.addIdentity" -}}
{{- include "highwater.addTrust" . }}
{{- if (first .).Values.tls.secretName }}
{{- $_ := set (index . 1) (print (last .) "ssl.keystore.type") "PEM" }}
{{- $_ := set (index . 1) (print (last .) "ssl.keystore.location") "/run/highwater/keystore.pem" }}
{{- end }}
{{- end }}

{{/* root, dict, prefix: adds the keys of a Kafka client. */}}
{{- define "highwater.addClient" -}}
{{- include (ternary "highwater.addIdentity" "highwater.addTrust" (first .).Values.tls.clientAuth) . }}
{{- $_ := set (index . 1) (print (last .) "security.protocol") (include "highwater.protocol" (first .)) }}
{{- if (first .).Values.sasl.secretName }}
{{- $_ := set (index . 1) (print (last .) "sasl.mechanism") "PLAIN" }}
{{- $_ := set (index . 1) (print (last .) "sasl.jaas.config") "${directory:/run/highwater:client.jaas}" }}
{{- end }}
{{- end }}

{{- define "highwater.clientProperties" -}}
{{- $keys := dict "config.providers" "directory" }}
{{- include "highwater.addClient" (list . $keys "") }}
{{- include "highwater.properties" (list "" $keys dict dict) }}
{{- end }}

{{/* The keys on replication, as the nodes get them. */}}
{{- define "highwater.replication" -}}
{{- $copies := min 3 .Values.brokers.replicas }}
{{- $inSync := max 1 (sub $copies 1) }}
{{- $keys := dict "default.replication.factor" $copies "min.insync.replicas" $inSync "offsets.topic.replication.factor" $copies
      "transaction.state.log.replication.factor" $copies "transaction.state.log.min.isr" $inSync
      "share.coordinator.state.topic.replication.factor" $copies "share.coordinator.state.topic.min.isr" $inSync }}
{{- range keys $keys }}{{ if hasKey $.Values.config . }}{{ $_ := set $keys . (get $.Values.config .) }}{{ end }}{{ end }}
{{- toJson $keys }}
{{- end }}

{{- define "highwater.nodeProperties" -}}
{{- $defaults := include "highwater.replication" . | fromJson }}
{{- $voters := list }}
{{- range until (include "highwater.controllerCount" . | int) }}
{{- $pod := printf "%s-%s-%d" (include "highwater.name" $) (ternary "controller" "broker" $.Values.controllers.separate) . }}
{{- $voters = append $voters (printf "%d@%s.%s:9093" (add (include "highwater.firstControllerId" $) .) $pod (include "highwater.podDomain" $)) }}
{{- end }}
{{- $listeners := list "CLIENT" "INTERNAL" "CONTROLLER" }}
{{- if .Values.external.enabled }}{{ $listeners = append $listeners "EXTERNAL" }}{{ end }}
{{- $protocols := list }}
{{- range $listeners }}{{ $protocols = append $protocols (printf "%s:%s" . (include (ternary "highwater.externalProtocol" "highwater.protocol" (eq . "EXTERNAL")) $)) }}{{ end }}
{{- $fixed := dict "node.id" "${env:NODE_ID}" "broker.id" nil "process.roles" "${env:ROLES}"
      "listeners" "${env:LISTENERS}" "advertised.listeners" "${env:ADVERTISED_LISTENERS}"
      "listener.security.protocol.map" (join "," $protocols) "inter.broker.listener.name" "INTERNAL" "controller.listener.names" "CONTROLLER"
      "controller.quorum.voters" (join "," $voters) "controller.quorum.bootstrap.servers" nil
      "log.dirs" "/var/lib/highwater/data" "log.dir" nil "metadata.log.dir" nil "highwater.http.listeners" "http://${env:BIND_HOST}:9404" }}
{{- /* Without static voters, an empty controller never founds a quorum: it waits to be added. */}}
{{- if .Values.controllers.added }}
{{- $_ := set $fixed "controller.quorum.voters" nil }}
{{- $_ := set $fixed "controller.quorum.bootstrap.servers" (regexReplaceAll "[0-9]+@" (join "," $voters) "") }}
{{- $_ := set $fixed "controller.quorum.auto.join.enable" "${env:IS_CONTROLLER}" }}
{{- end }}
{{- if .Values.racks.enabled }}{{ $_ := set $fixed "broker.rack" nil }}{{ end }}
{{- if .Values.monitoring.tokenSecretName }}{{ $_ := set $fixed "highwater.http.token" "${env:METRICS_TOKEN}" }}{{ end }}
{{- include "highwater.addIdentity" (list . $fixed "") }}
{{- if .Values.external.tlsSecretName }}
{{- $_ := set $fixed "listener.name.external.ssl.keystore.type" "PEM" }}
{{- $_ := set $fixed "listener.name.external.ssl.keystore.location" "/run/highwater/external.pem" }}
{{- end }}
{{- range ternary $listeners list .Values.tls.clientAuth }}
{{- $prefix := printf "listener.name.%s." (lower .) }}
{{- $_ := set $fixed (print $prefix "ssl.client.auth") "required" }}
{{- if and $.Values.tls.clientCaSecretName (has . (list "CLIENT" "EXTERNAL")) }}
{{- $_ := set $fixed (print $prefix "ssl.truststore.location") "/run/highwater/client-ca.pem" }}
{{- end }}
{{- end }}
{{- if .Values.sasl.secretName }}
{{- $_ := set $fixed "sasl.mechanism.inter.broker.protocol" "PLAIN" }}
{{- $_ := set $fixed "sasl.mechanism.controller.protocol" "PLAIN" }}
{{- range $listeners }}
{{- $prefix := printf "listener.name.%s." (lower .) }}
{{- $isForClients := has . (list "CLIENT" "EXTERNAL") }}
{{- $keys := ternary $defaults $fixed $isForClients }}
{{- $_ := set $keys (print $prefix "sasl.enabled.mechanisms") (ternary "PLAIN,SCRAM-SHA-512" "PLAIN" $isForClients) }}
{{- $_ := set $keys (print $prefix "plain.sasl.jaas.config") "${directory:/run/highwater:server.jaas}" }}
{{- if $isForClients }}
{{- $_ := set $keys (print $prefix "scram-sha-512.sasl.jaas.config") "org.apache.kafka.common.security.scram.ScramLoginModule required;" }}
{{- end }}
{{- end }}
{{- end }}
{{- with ternary .Values.sasl.adminUser .Values.tls.adminSubject (and (ne .Values.sasl.secretName "") .Values.sasl.acls) }}
{{- $_ := set $fixed "authorizer.class.name" "org.apache.kafka.metadata.authorizer.StandardAuthorizer" }}
{{- $_ := set $fixed "super.users" (list (print "User:" .) (get $.Values.config "super.users") | compact | join ";") }}
{{- end }}
{{- $given := ternary (omit .Values.config "super.users") .Values.config (hasKey $fixed "super.users") }}
{{- include "highwater.properties" (list "config" $defaults $given $fixed) }}
{{- end }}

{{/* root, dict, prefix, service: adds the keys with which one service calls another, if that one is enabled. */}}
{{- define "highwater.addUpstream" -}}
{{- $root := first . }}{{ $keys := index . 1 }}{{ $prefix := index . 2 }}
{{- with include "highwater.serviceUrl" (list $root (last .)) }}
{{- $_ := set $keys (print $prefix "url") . }}
{{- include "highwater.addTrust" (list $root $keys $prefix) }}
{{- end }}
{{- end }}

{{/* root, service */}}
{{- define "highwater.serviceProperties" -}}
{{- $root := first . }}{{ $name := last . }}{{ $service := get $root.Values.services $name }}
{{- $scheme := include "highwater.scheme" $root }}{{ $port := include "highwater.servicePort" . }}
{{- $ownUrl := printf "%s://${env:POD_HOST}:%s" $scheme $port }}
{{- $copies := min 3 $root.Values.brokers.replicas }}
{{- $logsInToRegistry := and $root.Values.sasl.secretName $root.Values.services.registry.enabled }}
{{- $keys := dict (ternary "kafkastore.bootstrap.servers" "bootstrap.servers" (eq $name "registry")) (include "highwater.bootstrapServers" $root) }}
{{- $fixed := dict "listeners" (printf "%s://${env:BIND_HOST}:%s" $scheme $port) }}
{{- include "highwater.addIdentity" (list $root $fixed "listeners.https.") }}
{{- include "highwater.addClient" (list $root $keys (get (dict "registry" "kafkastore." "rest" "client.") $name)) }}
{{- with $service.ingress }}
{{- $own := printf "%s-%s" (include "highwater.name" $root) $name }}{{ $namespace := $root.Release.Namespace }}
{{- $hosts := list .host $own (printf "%s.%s" $own $namespace) (printf "%s.%s.svc" $own $namespace) (printf "%s.%s" $own (include "highwater.domain" $root)) "${env:POD_HOST}" }}
{{- $_ := set $keys "highwater.http.allowed.hosts" (join "," $hosts) }}
{{- if ne (.path | default "/") "/" }}{{ $_ := set $keys "highwater.console.base.path" (trimSuffix "/" .path) }}{{ end }}
{{- end }}

{{- if eq $name "registry" }}
{{- $_ := set $keys "kafkastore.topic.replication.factor" $copies }}

{{- else if eq $name "rest" }}
{{- $_ := set $keys "schema.registry.url" "" }}
{{- include "highwater.addUpstream" (list $root $keys "schema.registry." "registry") }}
{{- if $logsInToRegistry }}{{ $_ := set $keys "schema.registry.basic.auth.credentials.source" "SASL_INHERIT" }}{{ end }}
{{- /* A consumer lives in one pod. */}}
{{- if gt (int $service.replicas) 1 }}{{ $_ := set $keys "advertised.listeners" $ownUrl }}{{ end }}

{{- else if eq $name "connect" }}
{{- $keys = merge $keys (dict "group.id" "connect-cluster" "rest.advertised.host.name" "${env:POD_HOST}"
      "key.converter" "org.apache.kafka.connect.json.JsonConverter" "value.converter" "org.apache.kafka.connect.json.JsonConverter") }}
{{- range $kind, $topic := dict "config" "connect-configs" "offset" "connect-offsets" "status" "connect-status" }}
{{- $_ := set $keys (print $kind ".storage.topic") $topic }}
{{- $_ := set $keys (print $kind ".storage.replication.factor") $copies }}
{{- end }}
{{- include "highwater.addUpstream" (list $root $keys "highwater.converter.schema.registry." "registry") }}
{{- if $logsInToRegistry }}
{{- $_ := set $keys "highwater.converter.basic.auth.credentials.source" "USER_INFO" }}
{{- $_ := set $keys "highwater.converter.basic.auth.user.info" (print $root.Values.sasl.adminUser ":${directory:/run/highwater:admin.password}") }}
{{- end }}

{{- else if eq $name "sql" }}
{{- $keys = merge $keys (dict "ksql.advertised.listener" $ownUrl "ksql.streams.state.dir" "/var/lib/highwater/sql") }}
{{- range $prefix, $upstream := dict "ksql.schema.registry." "registry" "ksql.connect." "connect" }}
{{- include "highwater.addUpstream" (list $root $keys $prefix $upstream) }}
{{- if and $root.Values.sasl.secretName (get $root.Values.services $upstream).enabled }}
{{- $_ := set $keys (print $prefix "basic.auth.credentials.source") "SASL_INHERIT" }}
{{- end }}
{{- end }}

{{- else }}
{{- range $prefix, $upstream := dict "schema.registry." "registry" "connect." "connect" "ksql." "sql" }}
{{- include "highwater.addUpstream" (list $root $keys $prefix $upstream) }}
{{- end }}
{{- with include "highwater.connectUrls" $root }}{{ $_ := set $keys "connect.url" . }}{{ end }}
{{- if include "highwater.hasMetrics" $root }}
{{- $urls := list }}
{{- range until (int $root.Values.brokers.replicas) }}
{{- $urls = append $urls (printf "http://%s-broker-%d.%s:9404" (include "highwater.name" $root) . (include "highwater.podDomain" $root)) }}
{{- end }}
{{- $_ := set $keys "highwater.console.metrics.urls" (join "," $urls) }}
{{- if $root.Values.monitoring.tokenSecretName }}{{ $_ := set $keys "highwater.console.metrics.bearer.auth.token" "${env:METRICS_TOKEN}" }}{{ end }}
{{- end }}
{{- end }}
{{- include "highwater.properties" (list (printf "services.%s.config" $name) $keys $service.config $fixed) }}
{{- end }}
