# Build the program first, as docs/how-to/deploy-an-application.md shows.
FROM scratch
COPY ca-certificates.crt /etc/ssl/certs/
COPY shop /shop
USER 65534
CMD ["/shop"]
