# Prometheus alerts for services that use networkdb. Set `job` to the job that scrapes them.
groups:
  - name: networkdb
    rules:
      - alert: ClusterSplit
        expr: >
          max by (job) (sum by (job, instance) (networkdb_members{state=~"alive|suspect"}))
          != min by (job) (sum by (job, instance) (networkdb_members{state=~"alive|suspect"}))
        for: 2m
        labels:
          severity: page
        annotations:
          summary: Members of {{ $labels.job }} disagree about how many there are.
          description: The cluster is split, or a member is cut off from some others. Compare the page of diagnostics on two members.
      - alert: ClusterMemberUnhealthy
        expr: rate(networkdb_loop_stalled_seconds_total[5m]) > 0.05
        for: 10m
        labels:
          severity: page
        annotations:
          summary: The event loop of {{ $labels.instance }} stands still for more than 5 % of the time.
          description: The process has too little processor time, or code that blocks it. Others will soon report it as dead.
      - alert: ClusterLimitNear
        expr: networkdb_limit_used / networkdb_limit_allowed > 0.9
        for: 5m
        labels:
          severity: page
        annotations:
          summary: '{{ $labels.instance }} uses more than 90 % of limits.{{ $labels.limit }}.'
          description: When the limit is reached, data is dropped. Raise the option on all members, or find out what fills it.
