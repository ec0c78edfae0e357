# In a clone: docker build -f deploy/Dockerfile -t synod .
# The base needs node, npm, a shell, sleep, flock and the usual file commands.
ARG BASE=node:26-slim

FROM ${BASE} AS build
WORKDIR /source
COPY . .
RUN npm pack --silent . ./packages/client \
 && npm install --global --prefix /opt/synod --ignore-scripts --no-audit --no-fund ./synod-*.tgz

FROM ${BASE}
COPY --from=build /opt/synod /usr/local
COPY deploy/fill-cache.sh /tmp/
RUN sh /tmp/fill-cache.sh && rm /tmp/fill-cache.sh
COPY deploy/etcd /usr/local/bin/etcd
# Group 0 may write too, for platforms that choose the uid. A new volume gets the owner of its folder, so those of etcd's images are here.
RUN ln -s etcd /usr/local/bin/etcdctl && ln -s etcd /usr/local/bin/etcdutl && chmod 755 /usr/local/bin/etcd \
 && set -- /var/lib/synod /etc/synod /var/lib/etcd /default.etcd /etcd-data /bitnami /bitnami/etcd /bitnami/etcd/data \
 && mkdir -p -m 775 "$@" && chown 10001:0 "$@"
USER 10001:10001
ENV HOME=/var/lib/synod
WORKDIR /var/lib/synod
EXPOSE 2379 2380
ENTRYPOINT []
CMD ["etcd"]
