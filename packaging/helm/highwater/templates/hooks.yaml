{{- include "highwater.completeValues" . -}}
{{- $appliesInHook := and .Values.apply.objects .Values.apply.useHook -}}
{{- define "highwater.hookMetadata" -}}
{{ include "highwater.metadata" (list . "-hook") }}
annotations:
  helm.sh/hook: pre-upgrade,pre-rollback,post-upgrade,post-rollback{{ if and .Values.apply.objects .Values.apply.useHook }},post-install{{ end }}
  helm.sh/hook-weight: "-1"
  helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
{{- end }}
{{- /* root, whether to include the objects to apply */}}
{{- define "highwater.jobFiles" -}}
{{- $root := first . -}}
client.properties: | {{- include "highwater.clientProperties" $root | trim | nindent 2 }}
{{- if last . }}
objects.yaml: | {{- toPrettyJson $root.Values.apply.objects | nindent 2 }}
{{- end }}
{{ ($root.Files.Glob "files/{common,hooks}.sh").AsConfig }}
{{- end }}
{{- /* The variables of every Job. */}}
{{- define "highwater.jobVariables" -}}
- {name: BOOTSTRAP_SERVERS, value: {{ include "highwater.bootstrapServers" . | quote }}}
- {name: WAIT_SECONDS, value: {{ int .Values.hooks.waitSeconds | quote }}}
- {name: DRAIN_THROTTLE, value: {{ int64 .Values.hooks.drainThrottle | quote }}}
- {name: BROKERS, value: {{ int .Values.brokers.replicas | quote }}}
- {name: PRUNE, value: {{ join "," .Values.apply.prune | quote }}}
- {name: HIGHWATER_REGISTRY_URL, value: {{ include "highwater.serviceUrl" (list . "registry") | quote }}}
- {name: HIGHWATER_CONNECT_URL, value: {{ include "highwater.connectUrls" . | quote }}}
- {name: HIGHWATER_SQL_URL, value: {{ include "highwater.serviceUrl" (list . "sql") | quote }}}
{{- end }}
{{- /* root, options */}}
{{- define "highwater.applyPod" -}}
{{- $root := first . -}}
metadata: {{- include "highwater.podMetadata" (list $root "hook" (last .) (include "highwater.jobFiles" (list $root true))) | nindent 2 }}
spec:
  restartPolicy: Never
  {{- include "highwater.podSpec" (list $root "hook" (last .) "-apply") | nindent 2 }}
    - name: data
      emptyDir: {}
  containers:
    - name: apply
      command: [bash, /etc/highwater/chart/hooks.sh, apply]
      {{- include "highwater.container" (list $root (last .) "data" "/var/lib/highwater") | nindent 6 }}
        {{- include "highwater.jobVariables" $root | nindent 8 }}
{{- end }}
{{- /* The Jobs decide from the live state, not from `lookup`, because a rollback runs them as they were rendered long before. */ -}}
apiVersion: v1
kind: ServiceAccount
metadata: {{- include "highwater.hookMetadata" . | nindent 2 }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: {{- include "highwater.hookMetadata" . | nindent 2 }}
rules:
  - apiGroups: [apps]
    resources: [statefulsets]
    resourceNames: [{{ include "highwater.name" . }}-broker, {{ include "highwater.name" . }}-controller]
    verbs: [get]
  - apiGroups: [""]
    resources: [pods]
    resourceNames:
      {{- range $role, $count := dict "broker" .Values.brokers.replicas "controller" (include "highwater.controllerCount" .) }}
      {{- range until (int $count) }}
      - {{ include "highwater.name" $ }}-{{ $role }}-{{ . }}
      {{- end }}
      {{- end }}
    verbs: [get]
  - {apiGroups: [""], resources: [configmaps], resourceNames: [{{ include "highwater.name" . | quote }}], verbs: [get]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {{- include "highwater.hookMetadata" . | nindent 2 }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ include "highwater.name" . }}-hook}
subjects:
  - {kind: ServiceAccount, name: {{ include "highwater.name" . }}-hook, namespace: {{ quote .Release.Namespace }}}
---
apiVersion: v1
kind: ConfigMap
metadata: {{- include "highwater.hookMetadata" . | nindent 2 }}
data: {{- include "highwater.jobFiles" (list . $appliesInHook) | nindent 2 }}
{{- $options := .Values.hooks }}
{{- with .Values.apply.secretName }}
{{- $volumes := append ($options.volumes | default list) (dict "name" "secrets" "secret" (dict "secretName" .)) }}
{{- $mounts := append ($options.volumeMounts | default list) (dict "name" "secrets" "mountPath" "/etc/highwater/secrets") }}
{{- $options = merge (dict "volumes" $volumes "volumeMounts" $mounts) $options }}
{{- end }}
{{- $afterEvents := print "post-upgrade,post-rollback" (ternary "" ",post-install" (empty $appliesInHook)) }}
{{- range $step, $events := dict "before" "pre-upgrade,pre-rollback" "after" $afterEvents }}
---
apiVersion: batch/v1
kind: Job
metadata: {{- include "highwater.metadata" (list $ (printf "-%s-upgrade" $step)) | nindent 2 }}
  annotations:
    helm.sh/hook: {{ $events }}
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
    helm.sh/hook-output-log-policy: hook-failed
spec:
  backoffLimit: 0
  template:
    metadata: {{- include "highwater.podMetadata" (list $ "hook" $.Values.hooks "") | nindent 6 }}
    spec:
      restartPolicy: Never
      serviceAccountName: {{ include "highwater.name" $ }}-hook
      {{- include "highwater.podSpec" (list $ "hook" $options "-hook") | nindent 6 }}
        {{- include "highwater.accountVolume" $ | nindent 8 }}
      containers:
        - name: hook
          command: [bash, /etc/highwater/chart/hooks.sh, {{ $step }}]
          {{- include "highwater.container" (list $ $options "account" "/etc/highwater/account") | nindent 10 }}
            - {name: RELEASE, value: {{ quote (include "highwater.name" $) }}}
            {{- include "highwater.jobVariables" $ | nindent 12 }}
            - {name: BROKER_CHECKSUM, value: {{ include "highwater.nodePod" (list $ "broker") | sha256sum | quote }}}
            - {name: CONTROLLERS, value: {{ include "highwater.controllerCount" $ | quote }}}
            - {name: ADDED_CONTROLLERS, value: {{ int $.Values.controllers.added | quote }}}
            {{- $replication := include "highwater.replication" $ | fromJson }}
            {{- range $name, $key := dict "REPLICAS" "default.replication.factor" "MIN_IN_SYNC" "min.insync.replicas" "OFFSETS_REPLICAS" "offsets.topic.replication.factor"
                  "TRANSACTIONS_REPLICAS" "transaction.state.log.replication.factor" "TRANSACTIONS_IN_SYNC" "transaction.state.log.min.isr"
                  "SHARE_REPLICAS" "share.coordinator.state.topic.replication.factor" "SHARE_IN_SYNC" "share.coordinator.state.topic.min.isr" }}
            - {name: {{ $name }}, value: {{ get $replication $key | int | quote }}}
            {{- end }}
            - {name: SETS_MIN_IN_SYNC, value: {{ hasKey $.Values.config "min.insync.replicas" | quote }}}
            {{- if $.Values.controllers.separate }}
            - {name: CONTROLLER_CHECKSUM, value: {{ include "highwater.nodePod" (list $ "controller") | sha256sum | quote }}}
            {{- end }}
{{- end }}
{{- if and .Values.apply.objects (not .Values.apply.useHook) }}
{{- $pod := include "highwater.applyPod" (list . $options) }}
---
apiVersion: v1
kind: ConfigMap
metadata: {{- include "highwater.metadata" (list . "-apply") | nindent 2 }}
data: {{- include "highwater.jobFiles" (list . true) | nindent 2 }}
---
# A Job cannot change, so other values give it another name.
apiVersion: batch/v1
kind: Job
metadata: {{- include "highwater.metadata" (list . (print "-apply-" (sha256sum $pod | trunc 8))) | nindent 2 }}
spec:
  template: {{- $pod | nindent 4 }}
{{- end }}
