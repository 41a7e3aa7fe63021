# The image of the shop: docker build --tag shop .
#
# While go.mod replaces a module by a folder outside of this one, run go mod vendor before docker build.
ARG BUILDER=docker.io/library/golang:1.26.8-bookworm@sha256:f4191582e1522dfc5980a6bdc0309a756f9697f3e7d0f199c7e26fc82ab324fd
ARG PROGRAM=shop
ARG PACKAGE=.
ARG VERSION=devel
ARG REVISION=unknown

FROM ${BUILDER} AS build
WORKDIR /src
COPY . .
ARG PROGRAM
ARG PACKAGE
ARG VERSION
ARG REVISION
ARG IMAGE=/image
# The builder's own Go only fetches the toolchain that go.mod names, which compiles. The program belongs to root, so that the
# process cannot change it. The link is its name for docker exec. The tag leaves out the development command.
RUN export GOTOOLCHAIN=auto && while read -r key value rest; do [ "$key" != toolchain ] || GOTOOLCHAIN="$value"; done <go.mod \
	&& umask 022 && mkdir -p -m 1777 "${IMAGE}/tmp" && mkdir -m 755 "${IMAGE}/bin" && ln -s ../service "${IMAGE}/bin/${PROGRAM}" \
	&& CGO_ENABLED=0 go build -tags production -trimpath -buildvcs=false -o "${IMAGE}/service" \
	-ldflags "-s -w -X github.com/kesita/platform/worker/app.version=${VERSION} -X github.com/kesita/platform/worker/app.revision=${REVISION}" \
	"${PACKAGE}"

FROM scratch
ARG PROGRAM
ARG VERSION
ARG REVISION
LABEL org.opencontainers.image.title="${PROGRAM}"
LABEL org.opencontainers.image.revision="${REVISION}"
LABEL org.opencontainers.image.version="${VERSION}"
ENV PATH=/bin
USER 65532:65532
ENTRYPOINT ["/service"]
COPY --from=build /image /
