# Members find each other under this name.
apiVersion: v1
kind: Service
metadata: { name: shop-members }
spec:
  clusterIP: None # the name resolves to all pods,
  publishNotReadyAddresses: true # also to those that are starting or stopping
  selector: { app: shop }
---
# Clients use this one, which leads to ready pods only.
apiVersion: v1
kind: Service
metadata: { name: shop }
spec:
  selector: { app: shop }
  ports: [{ name: http, port: 80, targetPort: http }]
---
# A drain leaves at least half of the pods, rounded up, so it never takes the last one with the tables.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: { name: shop }
spec:
  minAvailable: 50%
  selector: { matchLabels: { app: shop } }
