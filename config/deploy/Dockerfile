# Winnow's image. Build it in the root of a clone (see docs/operating/deploy.md):
#   docker build -f config/deploy/Dockerfile -t winnow:0.9.0 .
ARG NODE_IMAGE=node:26-bookworm-slim

FROM ${NODE_IMAGE} AS build
WORKDIR /opt/build
COPY package.json package-lock.json ./
RUN npm ci --ignore-scripts --no-audit --no-fund
COPY tsconfig.json LICENSE ./
COPY src src
COPY workers workers
RUN npm run build && npm prune --omit=dev --ignore-scripts --no-audit --no-fund
# Types, source maps and C sources never run.
RUN find node_modules -type f -regex '.*\.\(d\.[cm]?ts\|map\|c\|h\)' -delete

FROM ${NODE_IMAGE}
WORKDIR /opt/winnow
COPY package.json LICENSE ./
COPY --from=build /opt/build/node_modules node_modules
COPY --from=build /opt/build/dist/bundle dist/bundle
COPY --from=build /opt/build/dist/src/cli/main.js dist/src/cli/
# Files keep their modes from the clone, where only their owner may be able to read them.
RUN chmod a+r package.json LICENSE \
  && ln -s /opt/winnow/dist/src/cli/main.js /usr/local/bin/winnow \
  && install -d -o 1000 -g 1000 /var/lib/winnow

# The user is a number, so that Kubernetes can tell that it isn't root.
USER 1000:1000
# The only place that the service writes to, and only for a SQLite catalog or a folder of columns.
VOLUME /var/lib/winnow
WORKDIR /var/lib/winnow
# On this address the service starts only with keys, tokens or auth.allow_anonymous.
ENV WINNOW_HTTP_HOST=0.0.0.0 WINNOW_HTTP_PORT=7373
EXPOSE 7373 9192
HEALTHCHECK --interval=10s --timeout=5s --start-period=30s \
  CMD ["node", "-e", "fetch(`http://127.0.0.1:${process.env.WINNOW_HTTP_PORT}/readyz`).then(({ ok }) => process.exit(ok ? 0 : 1), () => process.exit(1))"]
# No shell or npm stands in between, so SIGTERM and SIGUSR2 reach the service.
ENTRYPOINT ["winnow"]
CMD ["serve"]
