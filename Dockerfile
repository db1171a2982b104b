# One cluster node. Settings come from the environment (docs/reference/node-settings.md); docker-compose.yml shows a whole cluster.
# Builds with and without BuildKit.
FROM node:26-bookworm-slim AS dependencies
WORKDIR /app
COPY package.json package-lock.json .npmrc ./
RUN npm ci --omit=dev --ignore-scripts --no-audit --no-fund

FROM node:26-bookworm-slim AS build
WORKDIR /app
COPY package.json package-lock.json .npmrc ./
RUN npm ci --ignore-scripts --no-audit --no-fund
COPY . .
# COPY keeps the modes of the checkout, and one made under `umask 027` has files that `node` cannot read.
RUN node tools/build.mjs server cli && chmod -R a+rX dist package.json tools

FROM node:26-bookworm-slim
ENV NODE_ENV=production
# jemalloc returns freed memory to the system. Only a node loads it, through tools/with-runtime-settings.sh.
RUN apt-get update && apt-get install -y --no-install-recommends libjemalloc2 tini && rm -rf /var/lib/apt/lists/*
# Makes glibc return the memory of large buffers, also under a command that skips that script (docs/reference/memory.md).
ENV MALLOC_MMAP_THRESHOLD_=131072 MALLOC_TRIM_THRESHOLD_=8388608
WORKDIR /app
# Owned by root and read by `node`: a node cannot change its own program.
COPY --from=build /app/package.json ./
COPY --from=dependencies /app/node_modules ./node_modules
COPY --from=build /app/dist/server ./dist/server
COPY --from=build /app/dist/cli ./dist/cli
COPY --from=build /app/tools/idle-if-removed.sh /app/tools/probe.mjs /app/tools/with-runtime-settings.sh ./tools/
COPY --from=build /app/tools/image-cli.sh /usr/local/bin/latchkey
RUN chmod 755 /usr/local/bin/latchkey
# A new volume takes the owner of its mount point, so the embedded store can write to it.
RUN install -d -o node -g node /var/lib/latchkey
USER node
EXPOSE 7301 7401
STOPSIGNAL SIGTERM
HEALTHCHECK --interval=5s --timeout=4s --start-period=30s --retries=6 \
  CMD ["node", "tools/probe.mjs", "/readyz"]
# Process 1 gets only the signals that it handles, so a command that is still starting would miss SIGTERM.
# `-s` lets tini run below another init. The base image's entry point, if it has one, puts `node` before a script or a flag.
ENTRYPOINT ["tini", "-s", "--", "sh", "-c", "exec $(command -v docker-entrypoint.sh) \"$@\"", "sh"]
# A container has its own 127.0.0.1, so the node listens on all addresses. It needs authentication or LATCHKEY_AUTH=off for that.
CMD ["sh", "-c", "LATCHKEY_CLIENT_HOST=${LATCHKEY_CLIENT_HOST:-0.0.0.0} exec sh tools/with-runtime-settings.sh node --enable-source-maps dist/server/bundle/main.js"]
