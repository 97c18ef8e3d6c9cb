name: images

# Builds the image of every process. On main and for releases, they are published, scanned and signed, with a list of
# their contents (SBOM) and their provenance.
on:
  push:
    branches: [main]
  pull_request:
    paths: ['infra/docker/**', 'package-lock.json', '.github/workflows/images.yml']
  workflow_call:
    inputs:
      tag:
        description: Tag of the images, without v.
        type: string
        required: true

permissions:
  contents: read

env:
  TAG: ${{ inputs.tag || github.sha }}

jobs:
  build:
    runs-on: ubuntu-latest
    timeout-minutes: 40
    permissions:
      contents: read
      packages: write
      id-token: write
    strategy:
      matrix:
        target: [data-node, gateway, admin, cli]
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - uses: actions/setup-node@820762786026740c76f36085b0efc47a31fe5020 # v7.0.0
        with:
          node-version-file: .nvmrc
      - uses: docker/setup-qemu-action@96fe6ef7f33517b61c61be40b68a1882f3264fb8 # v4.2.0
      - uses: docker/setup-buildx-action@37fe631027851001ddb9b187196cc803df7f5f0e # v4.3.0
      # Names of images have no capital letters; those of accounts can.
      - id: registry
        run: echo "name=ghcr.io/${GITHUB_REPOSITORY_OWNER,,}" >> "$GITHUB_OUTPUT"
      - id: base
        run: node infra/docker/base-images.ts >> "$GITHUB_OUTPUT"
      - if: github.event_name != 'pull_request'
        uses: docker/login-action@4907a6ddec9925e35a0a9e82d7399ccc52663121 # v4.1.0
        with:
          registry: ghcr.io
          username: ${{ github.actor }}
          password: ${{ github.token }}
      - id: build
        uses: docker/build-push-action@53b7df96c91f9c12dcc8a07bcb9ccacbed38856a # v7.3.0
        with:
          context: .
          file: infra/docker/Dockerfile
          target: ${{ matrix.target }}
          platforms: ${{ github.event_name == 'pull_request' && 'linux/amd64' || 'linux/amd64,linux/arm64' }}
          build-args: |
            BUILD_IMAGE=${{ steps.base.outputs.BUILD_IMAGE }}
            RUNTIME_IMAGE=${{ steps.base.outputs.RUNTIME_IMAGE }}
            VERSION=${{ env.TAG }}
            REVISION=${{ github.sha }}
          tags: ${{ steps.registry.outputs.name }}/${{ matrix.target }}:${{ env.TAG }}
          push: ${{ github.event_name != 'pull_request' }}
          provenance: mode=max
          sbom: true
          cache-from: type=gha
          cache-to: type=gha,mode=max
      - if: github.event_name != 'pull_request'
        uses: aquasecurity/trivy-action@ed142fd0673e97e23eac54620cfb913e5ce36c25 # v0.36.0
        with:
          image-ref: ${{ steps.registry.outputs.name }}/${{ matrix.target }}@${{ steps.build.outputs.digest }}
          severity: HIGH,CRITICAL
          ignore-unfixed: true
          exit-code: '1'
      - if: github.event_name != 'pull_request'
        uses: sigstore/cosign-installer@6f9f17788090df1f26f669e9d70d6ae9567deba6 # v4.1.2
      - if: github.event_name != 'pull_request'
        env:
          IMAGE: ${{ steps.registry.outputs.name }}/${{ matrix.target }}@${{ steps.build.outputs.digest }}
        run: cosign sign --yes "$IMAGE"
