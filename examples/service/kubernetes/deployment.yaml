apiVersion: apps/v1
kind: Deployment
metadata: { name: shop }
spec:
  replicas: 3
  strategy: # an old pod stops only after a new one has the tables
    rollingUpdate: { maxUnavailable: 0, maxSurge: 1 }
  selector: { matchLabels: { app: shop } }
  template:
    metadata: { labels: { app: shop } }
    spec:
      automountServiceAccountToken: false
      terminationGracePeriodSeconds: 60 # the longest stop, with preStop
      securityContext:
        runAsNonRoot: true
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
