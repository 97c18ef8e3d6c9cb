name: staging

# Deploys main to staging when its images are there, and goes back when it does not work. The environment `staging` has
# the secret KUBECONFIG; its account needs rights only in the namespace `staging`, which must exist.
on:
  workflow_run:
    workflows: [images]
    types: [completed]
    branches: [main]

permissions:
  contents: read

concurrency: staging

jobs:
  deploy:
    if: github.event.workflow_run.conclusion == 'success' && github.event.workflow_run.event == 'push'
    runs-on: ubuntu-latest
    timeout-minutes: 60
    environment: staging
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
          ref: ${{ github.event.workflow_run.head_sha }}
      - uses: actions/setup-node@820762786026740c76f36085b0efc47a31fe5020 # v7.0.0
        with:
          node-version-file: .nvmrc
          cache: npm
      - uses: azure/setup-helm@9bc31f4ebc9c6b171d7bfbaa5d006ae7abdb4310 # v5.0.1
        with:
          version: v4.2.4
      - uses: grafana/setup-k6-action@db07bd9765aac508ef18982e52ab937fe633a065 # v1.2.1
      - run: npm ci --ignore-scripts
      - env:
          KUBECONFIG_CONTENT: ${{ secrets.KUBECONFIG }}
          TAG: ${{ github.event.workflow_run.head_sha }}
        run: node infra/helm/deploy.ts --namespace staging -- --values infra/helm/staging.yaml --set "image.registry=ghcr.io/${GITHUB_REPOSITORY_OWNER,,},image.tag=$TAG"
