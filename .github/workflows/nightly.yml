name: nightly

# CI with fresh seeds, the release check, and far more seeds than CI has time for.
on:
  schedule:
    - cron: '17 2 * * *'
  workflow_dispatch:

permissions:
  contents: read

jobs:
  simulator:
    runs-on: ubuntu-latest
    timeout-minutes: 180
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - uses: actions/setup-node@820762786026740c76f36085b0efc47a31fe5020 # v7.0.0
        with:
          node-version-file: .nvmrc
          cache: npm
      - run: npm ci --ignore-scripts
      # Other seeds every night: the number of the run is in the log.
      - run: npm run sim -- --world model --seeds 2000 --once --coverage --from $((GITHUB_RUN_NUMBER * 10000)) --jobs 4
      - run: npm run sim -- --world cluster --seeds 2500 --coverage --from $((GITHUB_RUN_NUMBER * 10000)) --jobs 4

  stages:
    runs-on: ubuntu-latest
    timeout-minutes: 90
    strategy:
      fail-fast: false
      matrix:
        part: [ci, canaries-1, canaries-2, canaries-3, canaries-4, release-tests, measurements]
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
          fetch-depth: 0
      - uses: actions/setup-node@820762786026740c76f36085b0efc47a31fe5020 # v7.0.0
        with:
          node-version-file: .nvmrc
          cache: npm
      - uses: actions/setup-python@5fda3b95a4ea91299a34e894583c3862153e4b97 # v7.0.0
        with:
          python-version-file: .python-version
      - uses: mamba-org/setup-micromamba@d7c9bd84e824b79d2af72a2d4196c7f4300d3476 # v3.0.0
      # Some tests mount file systems and create namespaces, and CI skips no test.
      - run: sudo --preserve-env env "PATH=$PATH" npm test -- programs "$PART" --seed $((1000000 + GITHUB_RUN_NUMBER * 1001))
        env:
          PART: ${{ matrix.part }}
          OUTAGE_MINUTES: '10'

  properties:
    runs-on: ubuntu-latest
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
          fetch-depth: 0
      - uses: actions/setup-node@820762786026740c76f36085b0efc47a31fe5020 # v7.0.0
        with:
          node-version-file: .nvmrc
          cache: npm
      - uses: actions/setup-python@5fda3b95a4ea91299a34e894583c3862153e4b97 # v7.0.0
        with:
          python-version-file: .python-version
      - uses: mamba-org/setup-micromamba@d7c9bd84e824b79d2af72a2d4196c7f4300d3476 # v3.0.0
      - run: sudo --preserve-env env "PATH=$PATH" npm test -- expensive full-scale full-scale-unit long-unit unit
        env:
          HOLDFAST_TEST_PROPERTY_SEED: ${{ github.run_number }}

  chaos:
    runs-on: ubuntu-latest
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - uses: actions/setup-node@820762786026740c76f36085b0efc47a31fe5020 # v7.0.0
        with:
          node-version-file: .nvmrc
          cache: npm
      - run: npm ci --ignore-scripts
      - run: npm run chaos -- --minutes 30 --seed "$GITHUB_RUN_NUMBER"
      - run: npm run chaos -- --workload model --minutes 10 --seed "$GITHUB_RUN_NUMBER"

  restore:
    runs-on: ubuntu-latest
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - uses: actions/setup-node@820762786026740c76f36085b0efc47a31fe5020 # v7.0.0
        with:
          node-version-file: .nvmrc
          cache: npm
      - run: npm ci --ignore-scripts
      - run: npx vitest run libs/features/backup/test/long/restore.fuzz.spec.ts
        env:
          HOLDFAST_TEST_RESTORE_SEEDS: 300
      - run: npx vitest run random-disasters.spec.ts select-plans.spec.ts
        env:
          HOLDFAST_TEST_DISASTER_SEEDS: 300
          HOLDFAST_TEST_PLAN_PARTS: 20

  cost:
    runs-on: ubuntu-latest
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - uses: actions/setup-node@820762786026740c76f36085b0efc47a31fe5020 # v7.0.0
        with:
          node-version-file: .nvmrc
          cache: npm
      - run: npm ci --ignore-scripts
      - run: npm run fuzz -- cost --minutes 30 --seed "$GITHUB_RUN_NUMBER"
      - run: npx vitest run libs/features/backup/test/long/backup-repository.fuzz.spec.ts
        env:
          HOLDFAST_TEST_BACKUP_SEEDS: '500'
