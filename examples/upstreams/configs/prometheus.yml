scrape_configs:
  # Each target has the label "service".
  - job_name: services
    scrape_interval: 15s
    file_sd_configs:
      - files: [upstreams.json]
