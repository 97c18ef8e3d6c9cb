# The images of all processes: docker build --file infra/docker/Dockerfile --target gateway .
# Targets: data-node, gateway, admin, cli. Releases pin both base images by digest (infra/docker/base-images.ts).
ARG BUILD_IMAGE=docker.io/library/node:26-trixie-slim
# Node.js with the libraries that it needs, and neither a shell nor a package manager.
ARG RUNTIME_IMAGE=gcr.io/distroless/nodejs26-debian13:nonroot

FROM ${BUILD_IMAGE} AS build
WORKDIR /src
COPY . .
RUN npm ci --ignore-scripts --no-audit --no-fund && node infra/docker/assemble.ts /out

FROM ${RUNTIME_IMAGE} AS server
ARG VERSION=0.2.0
ARG REVISION=unknown
LABEL org.opencontainers.image.title="Holdfast" \
  org.opencontainers.image.description="A distributed, fault-tolerant key-value store for plain HTTP and JSON" \
  org.opencontainers.image.licenses="Apache-2.0" \
  org.opencontainers.image.version="${VERSION}" \
  org.opencontainers.image.revision="${REVISION}"
COPY --from=build /out/server /opt/holdfast
# Numeric, so that Kubernetes can see that it is not root.
USER 65532:65532
ENV HOLDFAST_ENV=production
ENV HOLDFAST_HTTP_HOST=0.0.0.0
ENTRYPOINT ["/nodejs/bin/node", "/opt/holdfast/dist/holdfast.js"]

FROM server AS data-node
COPY --from=build --chown=65532:65532 /out/data /var/lib/holdfast
ENV HOLDFAST_DATA_DIRECTORY=/var/lib/holdfast/data
EXPOSE 7711 7721
VOLUME /var/lib/holdfast
HEALTHCHECK --interval=10s --timeout=3s --start-period=5m CMD ["/nodejs/bin/node", "/opt/holdfast/health.mjs", "7721"]
CMD ["data-node"]

FROM server AS gateway
EXPOSE 7700
HEALTHCHECK --interval=10s --timeout=3s --start-period=1m CMD ["/nodejs/bin/node", "/opt/holdfast/health.mjs", "7700"]
CMD ["gateway"]

FROM server AS admin
EXPOSE 7800
HEALTHCHECK --interval=10s --timeout=3s --start-period=1m CMD ["/nodejs/bin/node", "/opt/holdfast/health.mjs", "7800"]
CMD ["admin"]

FROM server AS cli
CMD ["--help"]
