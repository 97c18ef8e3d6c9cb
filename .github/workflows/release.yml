name: release

# When a version is tagged: checks it at length, publishes images, chart and every package of `npm run release`, and makes
# the page of the release, with the results of the checks as its evidence. npm and PyPI trust this workflow by its
# identity: there is no token, and each package names the workflow as its trusted publisher.
on:
  push:
    tags: ['v*']

permissions:
  contents: read

jobs:
  # Nothing is published under a tag that packages, chart and changelog do not agree with.
  version:
    runs-on: ubuntu-latest
    timeout-minutes: 5
    outputs:
      version: ${{ steps.version.outputs.version }}
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-node@v4
        with:
          node-version-file: .nvmrc
      - id: version
        run: node tools/release/version.ts "$GITHUB_REF_NAME" >> "$GITHUB_OUTPUT"

  evidence:
    needs: version
    runs-on: ubuntu-latest
    timeout-minutes: 300
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-node@v4
        with:
          node-version-file: .nvmrc
      - run: npm ci --ignore-scripts
      - run: npm run release -- evidence evidence
      - if: always()
        uses: actions/upload-artifact@v4
        with:
          name: evidence
          path: evidence

  images:
    needs: [evidence, version]
    uses: ./.github/workflows/images.yml
    permissions:
      contents: read
      packages: write
      id-token: write
      security-events: write
    with:
      tag: ${{ needs.version.outputs.version }}

  publish:
    needs: evidence
    runs-on: ubuntu-latest
    timeout-minutes: 40
    environment: npm
    permissions:
      contents: read
      id-token: write
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-node@v4
        with:
          node-version-file: .nvmrc
      - uses: actions/setup-python@v5
        with:
          python-version: '3.11'
      - run: pip install -r .ci/requirements.txt
      - run: npm ci --ignore-scripts
      - run: npm run build
      - run: npm run package
      - run: npx vitest run tests/acceptance/packages tests/acceptance/runtimes/node-versions.spec.ts
      - run: npm run release -- packages
      - run: node tools/release/publish.ts .holdfast/release
      - uses: actions/upload-artifact@v4
        with:
          name: packages
          path: .holdfast/release
          include-hidden-files: true
      - uses: actions/upload-artifact@v4
        with:
          name: pypi
          path: .holdfast/release-pypi
          include-hidden-files: true
          if-no-files-found: error

  # This job runs no code of the repository, because it can publish.
  pypi:
    needs: publish
    runs-on: ubuntu-latest
    timeout-minutes: 10
    environment: pypi
    permissions:
      id-token: write
    steps:
      - uses: actions/download-artifact@v4
        with:
          name: pypi
          path: dist
      - uses: pypa/gh-action-pypi-publish@release/v1

  page:
    needs: [images, publish, pypi]
    runs-on: ubuntu-latest
    timeout-minutes: 10
    permissions:
      contents: write
      packages: write
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-node@v4
        with:
          node-version-file: .nvmrc
      - uses: azure/setup-helm@v4
        with:
          version: v4.2.0
      - uses: actions/download-artifact@v4
        with:
          name: evidence
          path: .holdfast/page/evidence
      - uses: actions/download-artifact@v4
        with:
          name: packages
          path: .holdfast/page/packages
      - env:
          GH_TOKEN: ${{ github.token }}
        run: node tools/release/page.ts "$GITHUB_REF_NAME" .holdfast/page
