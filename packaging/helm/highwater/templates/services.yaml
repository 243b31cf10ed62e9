{{- include "highwater.completeValues" . -}}
{{- range $name, $options := .Values.services }}
{{- if $options.enabled }}
{{- $port := include "highwater.servicePort" (list $ $name) }}
{{- $contents := print (include "highwater.serviceProperties" (list $ $name)) ($.Files.Get "files/common.sh") ($.Files.Get "files/service.sh") }}
---
# A StatefulSet without claims: the pods of a service call each other by names that a certificate can cover.
apiVersion: apps/v1
kind: StatefulSet
metadata: {{- include "highwater.metadata" (list $ (print "-" $name)) | nindent 2 }}
spec:
  replicas: {{ int $options.replicas }}
  serviceName: {{ include "highwater.name" $ }}-pods
  podManagementPolicy: Parallel
  selector:
    matchLabels: {{- include "highwater.selector" (list $ $name) | nindent 6 }}
  template:
    metadata: {{- include "highwater.podMetadata" (list $ $name $options $contents) | nindent 6 }}
    spec:
      serviceAccountName: {{ include "highwater.accountName" (list $ $options $name) | quote }}
      terminationGracePeriodSeconds: 70
      {{- include "highwater.podSpec" (list $ $name $options "") | nindent 6 }}
        - name: data
          emptyDir: {}
      containers:
        - name: highwater
          command: [bash, /etc/highwater/chart/service.sh, {{ ternary "sql-server" $name (eq $name "sql") }}, {{ $name }}]
          ports:
            - {name: http, containerPort: {{ $port }}}
          {{- include "highwater.serveUntilWithdrawn" $ | nindent 10 }}
          {{- include "highwater.probes" (list $options "/readyz" (include "highwater.scheme" $)) | trim | nindent 10 }}
          {{- include "highwater.container" (list $ $options "data" "/var/lib/highwater") | nindent 10 }}
            {{- if eq $name "console" }}{{ include "highwater.metricsToken" $ | nindent 12 }}{{ end }}
---
apiVersion: v1
kind: Service
metadata: {{- include "highwater.metadata" (list $ (print "-" $name)) | nindent 2 }}
spec:
  selector: {{- include "highwater.selector" (list $ $name) | nindent 4 }}
  {{- if eq $name "console" }}
  sessionAffinity: ClientIP
  {{- end }}
  ports:
    - {name: {{ include "highwater.scheme" $ }}, port: {{ $port }}, targetPort: http}
{{- include "highwater.disruptionBudget" (list $ $name) }}
{{- with $options.ingress }}
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata: {{- include "highwater.metadata" (list $ (print "-" $name)) | nindent 2 }}
  annotations: {{ .annotations | default dict | toJson }}
spec:
  {{- with .className }}
  ingressClassName: {{ quote . }}
  {{- end }}
  {{- if .tlsSecretName }}
  tls: [{hosts: [{{ quote .host }}], secretName: {{ quote .tlsSecretName }}}]
  {{- end }}
  rules:
    - host: {{ quote .host }}
      http:
        paths:
          - path: {{ .path | default "/" | quote }}
            pathType: Prefix
            backend:
              service: {name: {{ include "highwater.name" $ }}-{{ $name }}, port: {number: {{ $port }}}}
{{- end }}
{{- end }}
{{- end }}
