apiVersion: v1
kind: ServiceAccount
metadata: { name: shop }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: { name: shop-leader }
rules:
  - apiGroups: [coordination.k8s.io]
    resources: [leases]
    verbs: [get, create, update]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: { name: shop-leader }
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: shop-leader }
subjects: [{ kind: ServiceAccount, name: shop }]
