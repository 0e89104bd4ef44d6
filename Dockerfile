# The image of one API instance: Node, the production dependencies, src/, the console and the manual, run as an ordinary user.
# Digests are not pinned, because registries delete old ones.
# The target "standalone" adds Redis and nginx.
# The stages before these two make no native code. They run on the builder's platform, because npm can hang under emulation.

# The workflows, the tests and the warning about an old Node read this line.
ARG NODE_VERSION=24.24.0

FROM --platform=${BUILDPLATFORM:-linux} node:${NODE_VERSION}-slim AS dependencies
WORKDIR /app
COPY package.json package-lock.json ./
COPY src/package.json ./src/
# No install scripts, because no production package needs one.
RUN npm ci --workspace src --omit=dev --ignore-scripts --no-audit --no-fund

FROM --platform=${BUILDPLATFORM:-linux} node:${NODE_VERSION}-slim AS console
WORKDIR /app
COPY package.json package-lock.json tsconfig.json ./
COPY console/package.json ./console/
RUN npm ci --workspace console --ignore-scripts --no-audit --no-fund
COPY client ./client
COPY console ./console
COPY src ./src
# The manual.
COPY README.md SECURITY.md CHANGELOG.md ./
COPY examples ./examples
COPY docs ./docs
RUN node console/build.mjs

# The commands that "./items" passes on, as one file.
FROM --platform=${BUILDPLATFORM:-linux} node:${NODE_VERSION}-slim AS client
WORKDIR /app
COPY package.json package-lock.json ./
COPY client/package.json ./client/
RUN npm ci --workspace client --ignore-scripts --no-audit --no-fund
COPY LICENSE ./
COPY release/build.mjs ./release/
COPY src ./src
COPY client ./client
RUN node release/build.mjs --command

# What "unpack" writes.
FROM --platform=${BUILDPLATFORM:-linux} node:${NODE_VERSION}-slim AS deployment
COPY . /app
RUN node /app/src/operator/image/pack.ts /app /deployment

# Of git, the context has only the files that name the commit.
FROM --platform=${BUILDPLATFORM:-linux} node:${NODE_VERSION}-slim AS commit
COPY . /app
RUN node --print "require('/app/src/app/commit.ts').readCommit() ?? ''" >/COMMIT

# What both images have in /app, besides the packages.
FROM --platform=${BUILDPLATFORM:-linux} node:${NODE_VERSION}-slim AS app
WORKDIR /app
COPY package.json ./
COPY src ./src
# The push workers use it.
COPY client/*.ts ./client/
# With the pages that messages name, which are also needed while the service is down.
COPY docs ./docs
COPY README.md SECURITY.md CHANGELOG.md ./
COPY client/README.md ./client/
COPY examples ./examples
COPY --from=console /app/console/dist ./console/dist
COPY --from=client /app/client/package.json /app/client/LICENSE ./client/
COPY --from=client /app/client/dist ./client/dist
COPY --from=commit /COMMIT ./

# The small deployment in one container, see docs/install.md#run-one-container: docker build --target standalone .
FROM node:${NODE_VERSION}-slim AS standalone
# A new volume gets the owner of /data. No VOLUME: Docker would make an unnamed one, which the next container does not get.
RUN apt-get update \
  && DEBIAN_FRONTEND=noninteractive apt-get install --yes --no-install-recommends nginx redis-server tini \
  && rm -rf /var/lib/apt/lists/* \
  && install -d -o node -g node /data \
  && ln -s /app/items /usr/local/bin/items
LABEL org.opencontainers.image.version=1.3.1
ENV NODE_ENV=production
WORKDIR /app
COPY --from=dependencies /app/node_modules ./node_modules
COPY --from=app /app ./
COPY nginx.conf ./
COPY stack ./stack
COPY ops ./ops
COPY ops/container/items ./
USER node
EXPOSE 8080
# Coolify keeps the old container for the whole start period, while the new one waits and fails its share of the requests.
# So the retries give a slow start its three minutes.
HEALTHCHECK --interval=5s --timeout=10s --start-period=5s --retries=36 CMD ["bash", "/app/ops/container/healthy.sh"]
ENTRYPOINT ["items"]
CMD ["install"]

# The default target.
FROM node:${NODE_VERSION}-slim
LABEL org.opencontainers.image.version=1.3.1
# By this, "./items" knows an image that has its steps.
LABEL item-integration.command=items
ENV NODE_ENV=production
WORKDIR /app
# Owned by root, so that the process cannot change its own code.
COPY --from=dependencies /app/node_modules ./node_modules
COPY --from=app /app ./
# A new volume gets the owner of this folder.
RUN install -d -o node -g node /archive
COPY --from=deployment /deployment /deployment
COPY ops/container/check.sh ops/container/end-if-hung.sh ./ops/container/
RUN ln -s /app/src/operator/image/unpack.ts /usr/local/bin/unpack \
  && ln -s /app/src/operator/image/update-check.ts /usr/local/bin/update-check
USER node
EXPOSE 3000
STOPSIGNAL SIGTERM
# "healthy" means that a load balancer may send requests. The check also ends a process that hangs.
# Every 2 s, the checks used most of the CPU of an idle stack.
HEALTHCHECK --interval=5s --timeout=10s --start-period=5m --retries=3 CMD ["bash", "/app/ops/container/check.sh"]
# Exec form: signals reach Node, not a shell.
# Without the first two flags, V8 keeps several times the memory that is in use, see docs/internals/decisions.md.
CMD ["node", "--max-semi-space-size=16", "--heap-growing-percent=100", "--no-allocation-site-pretenuring", "src/main.ts"]
