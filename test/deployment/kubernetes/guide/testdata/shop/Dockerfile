# Unlike an image of kesita release build, this one has a CMD with a subcommand, a named user, a working folder and files beside the
# program. The test has no registry with a Go image, so it compiles the program into the image "compiled".
FROM compiled AS build

FROM scratch
COPY passwd /etc/passwd
WORKDIR /srv/shop
COPY --from=build /server /opt/acme/server
COPY migrations ./migrations
USER shopkeeper
CMD ["/opt/acme/server", "serve"]
