name: staging

# Deploys main to staging when its images are there, and goes back when it does not work. The environment `staging` has
# the secret KUBECONFIG; its account needs rights in the namespace only.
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
      - uses: actions/checkout@v4
        with:
          ref: ${{ github.event.workflow_run.head_sha }}
      - uses: actions/setup-node@v4
        with:
          node-version-file: .nvmrc
          cache: npm
      - uses: azure/setup-helm@v4
        with:
          version: v4.2.0
      - uses: grafana/setup-k6-action@v1
      - run: npm ci --ignore-scripts
      - env:
          KUBECONFIG_CONTENT: ${{ secrets.KUBECONFIG }}
          TAG: ${{ github.event.workflow_run.head_sha }}
          REGISTRY: ghcr.io/${{ github.repository_owner }}
        run: node infra/helm/deploy.ts --namespace staging -- --values infra/helm/staging.yaml --set "image.registry=$REGISTRY,image.tag=$TAG"
