# The values of the staging environment: .github/workflows/staging.yml.
admin:
  bullmq:
    enabled: true
