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
  REGISTRY: ghcr.io/${{ github.repository_owner }}
  TAG: ${{ inputs.tag || github.sha }}

jobs:
  build:
    runs-on: ubuntu-latest
    timeout-minutes: 40
    permissions:
      contents: read
      packages: write
      id-token: write
      security-events: write
    strategy:
      matrix:
        target: [data-node, gateway, admin, cli]
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-node@v4
        with:
          node-version-file: .nvmrc
      - uses: docker/setup-qemu-action@v3
      - uses: docker/setup-buildx-action@v3
      - id: base
        run: node infra/docker/base-images.ts >> "$GITHUB_OUTPUT"
      - if: github.event_name != 'pull_request'
        uses: docker/login-action@v3
        with:
          registry: ghcr.io
          username: ${{ github.actor }}
          password: ${{ github.token }}
      - id: build
        uses: docker/build-push-action@v6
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
          tags: ${{ env.REGISTRY }}/${{ matrix.target }}:${{ env.TAG }}
          push: ${{ github.event_name != 'pull_request' }}
          provenance: mode=max
          sbom: true
          cache-from: type=gha
          cache-to: type=gha,mode=max
      - if: github.event_name != 'pull_request'
        uses: aquasecurity/trivy-action@0.33.1
        with:
          image-ref: ${{ env.REGISTRY }}/${{ matrix.target }}@${{ steps.build.outputs.digest }}
          severity: HIGH,CRITICAL
          ignore-unfixed: true
          exit-code: '1'
      - if: github.event_name != 'pull_request'
        uses: sigstore/cosign-installer@v3
      - if: github.event_name != 'pull_request'
        env:
          IMAGE: ${{ env.REGISTRY }}/${{ matrix.target }}@${{ steps.build.outputs.digest }}
        run: cosign sign --yes "$IMAGE"
