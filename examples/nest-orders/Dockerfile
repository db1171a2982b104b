# Build from the root of the repository, because the SDK is packed from its sources:
#   docker build -f examples/nest-orders/Dockerfile .
FROM node:26-bookworm-slim AS build
WORKDIR /app
COPY package.json package-lock.json .npmrc ./
RUN npm ci --ignore-scripts --no-audit --no-fund
COPY . .
RUN node tools/pack-sdk.mjs \
 && mkdir -p dist/packages \
 && npm pack ./dist/sdk-package --loglevel warn --pack-destination dist/packages
WORKDIR /app/examples/nest-orders
# COPY keeps the modes of the checkout, and one made under `umask 027` has files that `node` cannot read.
RUN npm install --ignore-scripts --no-audit --no-fund \
 && node_modules/.bin/tsc \
 && npm prune --omit=dev --ignore-scripts --no-audit --no-fund \
 && chmod -R a+rX dist node_modules package.json

FROM node:26-bookworm-slim
ENV NODE_ENV=production LISTEN_HOST=0.0.0.0
WORKDIR /app
COPY --from=build /app/examples/nest-orders/package.json ./
COPY --from=build /app/examples/nest-orders/node_modules ./node_modules
COPY --from=build /app/examples/nest-orders/dist ./dist
USER node
EXPOSE 3000
HEALTHCHECK --interval=5s --timeout=4s --start-period=30s --retries=6 \
  CMD ["node", "-e", "fetch(`http://127.0.0.1:${process.env.PORT || 3000}/health`).then((response) => process.exit(response.ok ? 0 : 1), () => process.exit(1))"]
CMD ["node", "dist/main.js"]
