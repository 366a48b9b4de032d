{{- if and (gt (int .Values.replicas) 1) (not .Values.nats.url) (not .Values.secrets.nats) }}
{{- fail "several nodes require a NATS server: set nats.url or secrets.nats" }}
{{- end }}
{{- $settings := include "hcp.settings" (dict "prefix" "" "values" .Values.settings) | fromYaml }}
{{- if and (not .Values.secrets.key) (not (get $settings "vault.address")) }}
{{- fail "the master key has no source: set secrets.key, or vault.address in settings" }}
{{- end }}
{{- if gt (list .Values.identityProviders .Values.secrets.identityProviders (hasKey $settings "identity_providers") | compact | len) 1 }}
{{- fail "set only one of identityProviders, secrets.identityProviders and identity_providers in settings" }}
{{- end }}
{{- range .Values.identityProviders }}
{{- if or .published_client_secret .published_ops_client_secret }}
{{- fail "identityProviders is stored in a ConfigMap and cannot contain a client secret; use secrets.identityProviders" }}
{{- end }}
{{- end }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ include "hcp.name" . }}
  labels: {{- include "hcp.labels" . | nindent 4 }}
spec:
  replicas: {{ .Values.replicas }}
  serviceName: {{ include "hcp.name" . }}-nodes
  podManagementPolicy: Parallel # a node waits for none
  selector:
    matchLabels: {{- include "hcp.selector" . | nindent 6 }}
  template:
    metadata:
      labels: {{- merge (include "hcp.labels" . | fromYaml) (.Values.podLabels | default dict) | toYaml | nindent 8 }}
      annotations:
        checksum/settings: {{ include (print .Template.BasePath "/settings.yaml") . | sha256sum }}
        {{- with .Values.podAnnotations }}{{ toYaml . | nindent 8 }}{{ end }}
    spec:
      serviceAccountName: {{ include "hcp.serviceAccount" . }}
      automountServiceAccountToken: {{ (.Values.serviceAccount).automountToken | default false }}
      enableServiceLinks: false # they would be HCP_ variables that hcpd does not know
      terminationGracePeriodSeconds: 30
      securityContext: {{- include "hcp.podSecurity" . | nindent 8 }}
      {{- with .Values.imagePullSecrets }}
      imagePullSecrets: {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with .Values.nodeSelector }}
      nodeSelector: {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with .Values.tolerations }}
      tolerations: {{- toYaml . | nindent 8 }}
      {{- end }}
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {{- include "hcp.selector" . | nindent 14 }}
        {{- if .Values.zoneAware }}
        - maxSkew: 1
          topologyKey: topology.kubernetes.io/zone
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {{- include "hcp.selector" . | nindent 14 }}
        {{- end }}
      {{- with .Values.initContainers }}
      initContainers: {{- toYaml . | nindent 8 }}
      {{- end }}
      containers:
        - name: hcpd
          image: {{ include "hcp.image" . }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          securityContext: {{- include "hcp.containerSecurity" . | nindent 12 }}
            runAsUser: 65532 # The Vault Agent Injector reads the user from the container.
          env:
            # not a flag: hcpd health reads it, too
            - {name: HCP_CONFIG_FILE, value: /etc/hcp/hcp.yaml}
            - name: HCP_NODE
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            {{- if .Values.zoneAware }}
            - name: HCP_ZONE
              valueFrom: {fieldRef: {fieldPath: "metadata.labels['topology.kubernetes.io/zone']"}}
            {{- end }}
            - name: HCP_STORE
              valueFrom: {secretKeyRef: {name: {{ .Values.secrets.store }}, key: url}}
            {{- if .Values.secrets.nats }}
            - name: HCP_NATS__URL
              valueFrom: {secretKeyRef: {name: {{ .Values.secrets.nats }}, key: url}}
            {{- end }}
            - name: HCP_PEER__ADVERTISE
              value: $(HCP_NODE).{{ include "hcp.name" . }}-nodes.{{ .Release.Namespace }}.svc:7422
            # for hcpctl in here: kubectl exec {{ include "hcp.name" . }}-0 -- hcpctl system status
            - name: HCP_TOKEN_FILE
              value: /var/lib/hcp/admin.token
            - name: HCP_SERVER
              value: https://{{ include "hcp.name" . }}.{{ .Release.Namespace }}.svc:{{ .Values.service.port }}
            {{- if .Values.hasOwnAuthority }}
            - {name: HCP_CA_FILE, value: /run/hcp/tls/ca.crt}
            {{- end }}
            {{- with .Values.extraEnv }}{{ toYaml . | nindent 12 }}{{ end }}
          ports:
            - {name: api, containerPort: 8443}
            - {name: peer, containerPort: 7422}
            {{- with include "hcp.eventsPort" . }}
            - {name: events, containerPort: {{ . }}}
            {{- end }}
            {{- if .Values.metrics.enabled }}
            - {name: metrics, containerPort: 9464}
            {{- end }}
          # Health is served on loopback alone. What fails here must be hcpd's own fault: a
          # database or a hypervisor that is away starts nothing anew.
          startupProbe:
            exec: {command: [hcpd, health, live]}
            periodSeconds: 5
            failureThreshold: 180 # the first start after an upgrade may change the database
            timeoutSeconds: 6
          livenessProbe:
            exec: {command: [hcpd, health, live]}
            periodSeconds: 20
            timeoutSeconds: 6
          readinessProbe:
            exec: {command: [hcpd, health]}
            periodSeconds: 5
            timeoutSeconds: 6
          resources: {{- toYaml .Values.resources | nindent 12 }}
          volumeMounts:
            - {name: data, mountPath: /var/lib/hcp}
            - {name: tmp, mountPath: /tmp}
            - {name: settings, mountPath: /etc/hcp}
            {{- if .Values.secrets.key }}
            - {name: key, mountPath: /run/hcp/key, readOnly: true}
            {{- end }}
            {{- if .Values.secrets.identityProviders }}
            - {name: identity-providers, mountPath: /run/hcp/identity-providers, readOnly: true}
            {{- end }}
            - {name: tls, mountPath: /run/hcp/tls, readOnly: true}
            {{- with .Values.extraVolumeMounts }}{{ toYaml . | nindent 12 }}{{ end }}
        {{- with .Values.extraContainers }}{{ toYaml . | nindent 8 }}{{ end }}
      volumes:
        - name: tmp
          emptyDir: {}
        - name: settings
          configMap: {name: {{ include "hcp.name" . }}}
        {{- if .Values.secrets.key }}
        - name: key
          secret: {secretName: {{ .Values.secrets.key }}, defaultMode: 0400}
        {{- end }}
        {{- with .Values.secrets.identityProviders }}
        - name: identity-providers
          secret: {secretName: {{ . }}, defaultMode: 0400}
        {{- end }}
        - name: tls
          secret: {secretName: {{ .Values.secrets.tls }}, defaultMode: 0400}
        {{- with .Values.extraVolumes }}{{ toYaml . | nindent 8 }}{{ end }}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.storage.className }}
        storageClassName: {{ . }}
        {{- end }}
        resources:
          requests:
            storage: {{ .Values.storage.size }}
