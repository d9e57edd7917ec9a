apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: { name: shop }
spec:
  podSelector: { matchLabels: { app: shop } }
  policyTypes: [Ingress]
  ingress:
    # Members, on the whole range of joinCluster(): a port that drops connections delays a join.
    - from: [{ podSelector: { matchLabels: { app: shop } } }]
      ports:
        - { protocol: UDP, port: 7946, endPort: 7977 }
        - { protocol: TCP, port: 7946, endPort: 7977 }
    # Clients.
    - ports: [{ port: http }]
    # Prometheus.
    - from: [{ namespaceSelector: { matchLabels: { kubernetes.io/metadata.name: monitoring } } }]
      ports: [{ port: ops }]
