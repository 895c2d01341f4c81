# Builds Roster's image from source (docs/operations/install.md). From the top of the clone:
#
#   docker build -f deploy/docker/Dockerfile -t localhost/roster .

# Any image of Debian 12 with the security archive, which has the compiler. CMake comes from PyPI.
ARG BASE=debian:12-slim

FROM $BASE AS build
# The time of the packaged files. The build context has no git history to take it from.
ARG SOURCE_DATE_EPOCH=0
WORKDIR /src
COPY . .
RUN deploy/package --arch "$(dpkg --print-architecture)" --out /packages image \
    && tar -xf /packages/roster-*-image-*.tar -C /packages layer.tar \
    && mkdir /rootfs \
    && tar -xf /packages/layer.tar -C /rootfs

# The programs on Debian, for workers that need a shell.
FROM $BASE AS tools
COPY --from=build /rootfs/opt/roster /opt/roster
# Debian's images have no public CAs. Another base keeps its bundle, which may have private ones.
COPY --from=build /rootfs/etc/ssl/certs/ca-certificates.crt /tmp/public.crt
RUN bundle=/etc/ssl/certs/ca-certificates.crt \
    && { test -e $bundle || install -D -m 644 /tmp/public.crt $bundle; } \
    && rm /tmp/public.crt
ENV PATH=/opt/roster/bin:/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin
USER 65532:65532
ENTRYPOINT ["rosterctl"]

# The default target: the files and settings of `deploy/package image`. It has no shell.
FROM scratch AS server
COPY --from=build /rootfs /
ENV PATH=/opt/roster/bin
USER 65532:65532
EXPOSE 9092 9093 9094 9095
VOLUME /var/lib/roster
ENTRYPOINT ["rosterd"]
