apiVersion: apps/v1
kind: StatefulSet
metadata: { name: shop }
spec:
  replicas: 3
  serviceName: shop-members
  podManagementPolicy: Parallel # pods start together and merge their files
  selector: { matchLabels: { app: shop } }
  template:
    metadata: { labels: { app: shop } }
    spec:
      automountServiceAccountToken: false
      terminationGracePeriodSeconds: 60 # the longest stop, with preStop
      securityContext:
        runAsNonRoot: true
        fsGroup: 1000 # lets the service write to its volume
        fsGroupChangePolicy: OnRootMismatch # and leaves its file private
        seccompProfile: { type: RuntimeDefault }
      containers:
        - name: shop
          image: shop:1
          env:
            - { name: POD_NAME, valueFrom: { fieldRef: { fieldPath: metadata.name } } }
            - { name: POD_NAMESPACE, valueFrom: { fieldRef: { fieldPath: metadata.namespace } } }
            - { name: CLUSTER_KEYS, valueFrom: { secretKeyRef: { name: shop, key: keys } } }
            - { name: NETWORKDB_SEEDS, value: shop-members }
            - { name: NETWORKDB_LABEL, value: shop.$(POD_NAMESPACE) } # keeps namespaces apart
            - { name: NETWORKDB_TABLES_FILE, value: /data/tables }
          volumeMounts: [{ name: data, mountPath: /data }]
          ports:
            - { name: http, containerPort: 3000 }
            - { name: ops, containerPort: 9100 }
          startupProbe: # the first pod may wait 40 s for DNS
            { httpGet: { path: /ready, port: ops }, periodSeconds: 1, failureThreshold: 180 }
          readinessProbe: { httpGet: { path: /ready, port: ops }, periodSeconds: 2 }
          livenessProbe: { httpGet: { path: /metrics, port: ops }, timeoutSeconds: 5 }
          lifecycle:
            preStop: { sleep: { seconds: 5 } } # requests keep coming for a moment
          resources:
            requests: { cpu: 100m, memory: 128Mi }
            limits: { memory: 512Mi }
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
  volumeClaimTemplates:
    - metadata: { name: data }
      spec: { accessModes: [ReadWriteOnce], resources: { requests: { storage: 1Gi } } }
