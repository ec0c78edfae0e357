# In a clone: docker build -f deploy/Dockerfile -t synod .
# The base only builds. It must be Debian 12 or newer, with npm and the Node.js of .node-version.
ARG BASE=node:26.15.1-slim

FROM ${BASE} AS build
RUN apt-get update && apt-get install --yes --no-install-recommends binutils busybox
WORKDIR /source
COPY . .
RUN node scripts/prepare.js --executable

# The image's files are gathered here.
WORKDIR /image
RUN install -D -t usr/local/bin /source/dist/executable/synod \
 && install -D -m 644 -t usr/local/share/synod /source/LICENSE /source/dist/executable/LICENSES.txt \
 && for name in synodctl etcd etcdctl etcdutl; do ln -s synod usr/local/bin/$name; done

# Scripts in manifests for other images of etcd use bash and getent, which BusyBox lacks.
RUN install -D -t usr/bin /bin/busybox /bin/bash /usr/bin/getent \
 && ln -s usr/bin bin \
 && cp --parents $(ldd usr/bin/* usr/local/bin/synod | grep -o '/lib[^ ]*' | sort -u) .

# The packages of those programs and libraries: their licences, and their versions where scanners look for them.
RUN mkdir -p var/lib/dpkg/status.d \
 && cp --parents /etc/os-release /usr/share/common-licenses/* . \
 && for name in bash busybox libatomic1 libc-bin libc6 libgcc-s1 libstdc++6 libtinfo6; do \
      cp --parents /usr/share/doc/$name/copyright . && dpkg --status $name > var/lib/dpkg/status.d/$name || exit; \
    done

# Without "multi on", glibc gives only the first address that /etc/hosts has for a name.
RUN printf '%s\n' 'passwd: files' 'group: files' 'hosts: files dns' > etc/nsswitch.conf \
 && echo 'multi on' > etc/host.conf \
 && printf '%s\n' root:x:0:0::/root:/bin/sh synod:x:10001:10001::/var/lib/synod:/bin/sh nobody:x:65534:65534::/:/bin/false > etc/passwd \
 && printf '%s\n' root:x:0: synod:x:10001: nogroup:x:65534: > etc/group

FROM scratch
COPY --from=build /image /
ENV PATH=/usr/local/bin:/usr/bin:/bin HOME=/var/lib/synod
RUN ["/bin/busybox", "--install", "-s", "/usr/bin"]
RUN rm -f /usr/bin/dpkg* /usr/bin/rpm*
# Group 0 may write too, for platforms that choose the uid. A new volume gets the owner of its folder, so those of etcd's images are here.
RUN set -- /var/lib/synod /etc/synod /var/lib/etcd /default.etcd /etcd-data /bitnami /bitnami/etcd /bitnami/etcd/data \
 && mkdir -p "$@" /root /tmp /var/tmp \
 && chown 10001:0 "$@" && chmod 775 "$@" && chmod 700 /root && chmod 1777 /tmp /var/tmp
USER 10001:10001
WORKDIR /var/lib/synod
# A missing library fails the build, and not the first start.
RUN ["synod", "--version"]
LABEL org.opencontainers.image.title="Synod" \
      org.opencontainers.image.description="A replicated, durable, linearizable key-value store that speaks etcd's API"
EXPOSE 2379 2380
CMD ["etcd"]
