name: ci

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

concurrency:
  group: ci-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  test:
    runs-on: ubuntu-latest
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-node@v4
        with:
          node-version-file: .nvmrc
          cache: npm
      # The programs of the tests: .ci/run installs the others with pip, micromamba and Go. The runner has Go.
      - uses: actions/setup-python@v5
        with:
          python-version: '3.12'
      - uses: mamba-org/setup-micromamba@v2
      - run: sudo bash .ci/programs apt
      # Some tests mount file systems and create namespaces, and CI skips no test.
      - run: sudo --preserve-env env "PATH=$PATH" bash .ci/run

  # Guides, packages, deployments, other runtimes, the browser, and all generated cases.
  acceptance:
    runs-on: ubuntu-latest
    timeout-minutes: 40
    strategy:
      fail-fast: false
      matrix:
        part:
          [
            operations,
            deployment,
            packages,
            runtimes,
            features,
            guides,
            browser,
            full-scale,
            full-scale-unit,
            site,
          ]
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-node@v4
        with:
          node-version-file: .nvmrc
          cache: npm
      - uses: actions/setup-python@v5
        with:
          python-version: '3.12'
      - uses: mamba-org/setup-micromamba@v2
      - uses: azure/setup-helm@v4
        with:
          version: v4.2.0
      - run: sudo --preserve-env env "PATH=$PATH" npm test -- "$PART"
        env:
          PART: ${{ matrix.part }}

  # Known vulnerabilities of what Holdfast runs on; no failure when the registry does not answer.
  audit:
    runs-on: ubuntu-latest
    timeout-minutes: 5
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-node@v4
        with:
          node-version-file: .nvmrc
      - run: node tools/audit/main.ts

  # Clients of OpenAPI generators: generated, compiled, and tried against a cluster.
  sdks:
    runs-on: ubuntu-latest
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-node@v4
        with:
          node-version-file: .nvmrc
          cache: npm
      - uses: actions/setup-java@v4
        with:
          distribution: temurin
          java-version: 17
          cache: maven
          cache-dependency-path: tools/sdk/languages.ts
      - uses: actions/setup-go@v5
        with:
          go-version: stable
          cache: false
      - uses: actions/setup-python@v5
        with:
          python-version: '3.12'
      - run: npm ci --ignore-scripts
      - run: npm run gen -- clients

  # Schemathesis against the API document, and the shortest load test with a real k6.
  api:
    runs-on: ubuntu-latest
    timeout-minutes: 20
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-node@v4
        with:
          node-version-file: .nvmrc
          cache: npm
      - uses: actions/setup-python@v5
        with:
          python-version: '3.12'
      - uses: grafana/setup-k6-action@v1
      - run: npm ci --ignore-scripts
      - run: npm run fuzz -- api
      - run: npm run load -- smoke

  # The chart on a real Kubernetes: it is installed, tested, and put under load.
  kubernetes:
    runs-on: ubuntu-latest
    timeout-minutes: 40
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-node@v4
        with:
          node-version-file: .nvmrc
          cache: npm
      - uses: azure/setup-helm@v4
        with:
          version: v4.2.0
      - uses: grafana/setup-k6-action@v1
      - uses: helm/kind-action@v1
        with:
          cluster_name: holdfast
      - run: npm ci --ignore-scripts
      - run: node infra/docker/load-into-kind.ts holdfast
      - run: node infra/helm/deploy.ts --namespace ci -- --set image.registry=holdfast,image.tag=ci
