global:
  checkNewVersion: false
  sendAnonymousUsage: false

entryPoints:
  web:
    address: 127.0.0.1:8080

providers:
  # The default of 2 s is longer than a stopping backend waits.
  providersThrottleDuration: 100ms
  file:
    directory: dynamic # write dynamic/upstreams.yml
