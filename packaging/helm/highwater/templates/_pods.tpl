{{/* The parts that all pods share. `options` is the block of values of the pod's component. */}}

{{/* root, component, options, the contents that the pod reads at its start */}}
{{- define "highwater.podMetadata" -}}
{{- $options := index . 2 -}}
labels:
  {{- include "highwater.selector" (slice . 0 2) | nindent 2 }}
  {{- with $options.podLabels }}{{ toYaml . | nindent 2 }}{{ end }}
annotations:
  highwater/config-checksum: {{ last . | sha256sum | quote }}
  {{- with $options.podAnnotations }}{{ toYaml . | nindent 2 }}{{ end }}
{{- end }}

{{/* root, component, options, suffix of the ConfigMap's name. The volumes come last, so that a caller can add some. */}}
{{- define "highwater.podSpec" -}}
{{- $root := first . }}{{ $component := index . 1 }}{{ $options := index . 2 -}}
automountServiceAccountToken: false
enableServiceLinks: false
securityContext: {{ toJson $root.Values.podSecurityContext }}
{{- with $root.Values.image.pullSecrets }}
imagePullSecrets:
  {{- range . }}
  - name: {{ quote . }}
  {{- end }}
{{- end }}
{{- range $key, $value := pick $options "nodeSelector" "tolerations" "affinity" "topologySpreadConstraints" "priorityClassName" }}
{{ $key }}: {{ toJson $value }}
{{- end }}
{{- if not (hasKey $options "topologySpreadConstraints") }}
topologySpreadConstraints:
  {{- range list "kubernetes.io/hostname" (ternary $root.Values.racks.label "" $root.Values.racks.enabled) | compact | uniq }}
  - topologyKey: {{ quote . }}
    maxSkew: 1
    whenUnsatisfiable: ScheduleAnyway
    labelSelector:
      matchLabels: {{- include "highwater.selector" (list $root $component) | nindent 8 }}
  {{- end }}
{{- end }}
volumes:
  - name: chart
    configMap: {name: {{ print (include "highwater.name" $root) (last .) | quote }}}
  - name: run
    emptyDir: {medium: Memory}
  - name: tmp
    emptyDir: {}
  {{- with $root.Values.tls.secretName }}
  - name: tls
    secret:
      secretName: {{ quote . }}
      items:
        {{- range ternary (list "ca.crt") (list "ca.crt" "tls.crt" "tls.key") (and (eq $component "hook") (not $root.Values.tls.clientAuth)) }}
        - {key: {{ . }}, path: {{ . }}}
        {{- end }}
  {{- end }}
  {{- with $root.Values.sasl.secretName }}
  - name: users
    secret:
      secretName: {{ quote . }}
      {{- if not (has $component (list "broker" "controller")) }}
      items: [{key: {{ quote $root.Values.sasl.adminUser }}, path: {{ quote $root.Values.sasl.adminUser }}}]
      {{- end }}
  {{- end }}
  {{- with $options.volumes }}{{ toYaml . | nindent 2 }}{{ end }}
{{- end }}

{{- define "highwater.accountVolume" -}}
- name: account
  projected:
    sources:
      - serviceAccountToken: {path: token}
      - configMap: {name: kube-root-ca.crt}
{{- end }}

{{/* The Secrets that only brokers need, by the name of their volume. */}}
{{- define "highwater.brokerSecrets" -}}
{{- $secrets := dict }}
{{- with .Values.external.tlsSecretName }}{{ $_ := set $secrets "external-tls" (list . "tls.crt" "tls.key") }}{{ end }}
{{- with .Values.tls.clientCaSecretName }}{{ $_ := set $secrets "client-ca" (list . "ca.crt") }}{{ end }}
{{- toJson $secrets }}
{{- end }}

{{/* root, options, name of the volume to add, its path. The variables come last, so that a caller can add some. */}}
{{- define "highwater.container" -}}
{{- $root := first . }}{{ $options := index . 1 -}}
{{- with $root.Values.image -}}
image: {{ printf "%s:%s%s" .repository (.tag | default $root.Chart.AppVersion) (ternary (print "@" .digest) "" (ne .digest "")) | quote }}
{{- end }}
imagePullPolicy: {{ $root.Values.image.pullPolicy }}
resources: {{ $options.resources | default dict | toJson }}
terminationMessagePolicy: FallbackToLogsOnError
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}
volumeMounts:
  - {name: chart, mountPath: /etc/highwater/chart}
  - {name: run, mountPath: /run/highwater}
  - {name: tmp, mountPath: /tmp}
  - {name: {{ index . 2 }}, mountPath: {{ last . }}}
  {{- if $root.Values.tls.secretName }}
  - {name: tls, mountPath: /etc/highwater/tls}
  {{- end }}
  {{- if $root.Values.sasl.secretName }}
  - {name: users, mountPath: /etc/highwater/users}
  {{- end }}
  {{- with $options.volumeMounts }}{{ toYaml . | nindent 2 }}{{ end }}
env:
  - {name: POD_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
  - {name: POD_IP, valueFrom: {fieldRef: {fieldPath: status.podIP}}}
  - {name: POD_DOMAIN, value: {{ include "highwater.podDomain" $root | quote }}}
  - {name: NAMESPACE, value: {{ quote $root.Release.Namespace }}}
  {{- if $root.Values.sasl.secretName }}
  - {name: ADMIN_USER, value: {{ quote $root.Values.sasl.adminUser }}}
  {{- end }}
  {{- with $options.env }}{{ toYaml . | nindent 2 }}{{ end }}
{{- end }}

{{- define "highwater.metricsToken" -}}
{{- with .Values.monitoring.tokenSecretName -}}
- {name: METRICS_TOKEN, valueFrom: {secretKeyRef: {name: {{ quote . }}, key: token}}}
{{- end }}
{{- end }}

{{/* options, path of the readiness probe, scheme */}}
{{- define "highwater.probes" -}}
{{- $given := (first .).probes | default dict }}{{ $scheme := last . | upper }}
{{- $defaults := dict "readiness" (dict "periodSeconds" 3 "timeoutSeconds" 6 "failureThreshold" 3) "liveness" (dict "periodSeconds" 10 "timeoutSeconds" 6 "failureThreshold" 6) }}
{{- with $given.startup }}{{ $_ := set $defaults "startup" (dict "timeoutSeconds" 6) }}{{ end }}
{{- range $kind, $probe := $defaults }}
{{- $_ := set $probe "httpGet" (dict "path" (ternary (index $ 1) "/healthz" (eq $kind "readiness")) "port" "http" "scheme" $scheme) }}
{{ $kind }}Probe: {{ mergeOverwrite $probe (get $given $kind | default dict) | toJson }}
{{- end }}
{{- end }}

{{/* The kubelet stops a pod while its endpoint is still being withdrawn. The action `sleep` would need Kubernetes 1.30. */}}
{{- define "highwater.serveUntilWithdrawn" -}}
lifecycle: {preStop: {exec: {command: [sleep, "10"]}}}
{{- end }}

{{/* root, component */}}
{{- define "highwater.disruptionBudget" -}}
{{- if (first .).Values.disruptionBudget.enabled }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {{- include "highwater.metadata" (list (first .) (print "-" (last .))) | nindent 2 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {{- include "highwater.selector" . | nindent 6 }}
{{- end }}
{{- end }}

{{- define "highwater.findsLoadBalancer" -}}
{{- with .Values.external }}{{ if and .enabled (eq .type "LoadBalancer") (not .host) }}yes{{ end }}{{ end }}
{{- end }}

{{/* root, "broker" or "controller". Nothing here depends on brokers.replicas from 3 on, so scaling restarts no pod. */}}
{{- define "highwater.nodePod" -}}
{{- $root := first . }}{{ $role := last . }}{{ $values := $root.Values }}
{{- $options := get $values (print $role "s") }}
{{- $isBroker := eq $role "broker" }}
{{- $mounts := $options.volumeMounts | default list }}{{ $volumes := $options.volumes | default list }}
{{- range $name, $secret := ternary (include "highwater.brokerSecrets" $root | fromJson) dict $isBroker }}
{{- $items := list }}
{{- range rest $secret }}{{ $items = append $items (dict "key" . "path" .) }}{{ end }}
{{- $volumes = append $volumes (dict "name" $name "secret" (dict "secretName" (first $secret) "items" $items)) }}
{{- $mounts = append $mounts (dict "name" $name "mountPath" (print "/etc/highwater/" $name)) }}
{{- end }}
{{- $options = merge (dict "volumes" $volumes "volumeMounts" $mounts) $options }}
{{- $discovers := and $isBroker (or $values.racks.enabled (include "highwater.findsLoadBalancer" $root)) }}
{{- $contents := print (include "highwater.nodeProperties" $root) ($root.Files.Get "files/common.sh") ($root.Files.Get "files/node.sh") -}}
metadata: {{- include "highwater.podMetadata" (list $root $role $options $contents) | nindent 2 }}
spec:
  serviceAccountName: {{ include "highwater.accountName" (list $root $options $role) | quote }}
  terminationGracePeriodSeconds: 300
  {{- include "highwater.podSpec" (list $root $role $options "") | nindent 2 }}
  {{- if $discovers }}
    {{- include "highwater.accountVolume" $root | nindent 4 }}
  initContainers:
    - name: discover
      command: [bash, /etc/highwater/chart/discover.sh]
      {{- include "highwater.container" (list $root $options "account" "/etc/highwater/account") | nindent 6 }}
        {{- if $values.racks.enabled }}
        - {name: NODE_NAME, valueFrom: {fieldRef: {fieldPath: spec.nodeName}}}
        - {name: RACK_LABEL, value: {{ quote $values.racks.label }}}
        {{- end }}
        {{- if include "highwater.findsLoadBalancer" $root }}
        - {name: FIND_LOAD_BALANCER, value: "yes"}
        {{- end }}
  {{- end }}
  containers:
    - name: highwater
      command: [bash, /etc/highwater/chart/node.sh]
      ports:
        - {name: http, containerPort: 9404}
        {{- if $isBroker }}
        - {name: client, containerPort: 9092}
        - {name: internal, containerPort: 9091}
        {{- end }}
        {{- if ne $isBroker $values.controllers.separate }}
        - {name: controller, containerPort: 9093}
        {{- end }}
        {{- if and $isBroker $values.external.enabled }}
        - {name: external, containerPort: 9094}
        {{- end }}
      {{- include "highwater.probes" (list $options "/readyz/in-sync" "http") | trim | nindent 6 }}
      {{- include "highwater.container" (list $root $options "data" "/var/lib/highwater") | nindent 6 }}
        - {name: CLUSTER_ID, value: {{ include "highwater.clusterId" $root | quote }}}
        - {name: LAYOUT, value: {{ include "highwater.layout" $root | quote }}}
        - {name: ROLE, value: {{ $role }}}
        - {name: FIRST_NODE_ID, value: {{ ternary 0 (include "highwater.firstControllerId" $root) $isBroker | quote }}}
        - {name: COMBINED_NODES, value: {{ ternary 0 (include "highwater.controllerCount" $root) $values.controllers.separate | quote }}}
        {{- include "highwater.metricsToken" $root | nindent 8 }}
        {{- if and $isBroker $values.external.enabled }}
        {{- if or $values.external.host (eq $values.external.type "LoadBalancer") }}
        - {name: EXTERNAL_HOST, value: {{ quote $values.external.host }}}
        {{- else }}
        - {name: EXTERNAL_HOST, valueFrom: {fieldRef: {fieldPath: status.hostIP}}}
        {{- end }}
        {{- if eq $values.external.type "NodePort" }}
        - {name: FIRST_NODE_PORT, value: {{ int $values.external.firstNodePort | quote }}}
        {{- end }}
        {{- end }}
{{- end }}
