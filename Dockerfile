# syntax=docker/dockerfile:1

FROM mcr.microsoft.com/dotnet/sdk:10.0 AS build
WORKDIR /source
COPY . .
# harmony sql needs SQLite's native library, which is published for the platform of this stage.
RUN dotnet publish src/HarmonyDB.Cli -c Release -o /app --nologo && test -s /app/libe_sqlite3.so

FROM mcr.microsoft.com/dotnet/aspnet:10.0
COPY --from=build /app /opt/harmony
COPY hocon /etc/harmony
# The entry point compares node.conf with this copy.
COPY deploy/docker/entrypoint.sh hocon/node.conf /opt/entrypoint/
# The base image brings the unprivileged user and its id, APP_UID. A named volume takes over the owner of the folder it covers.
RUN mkdir /var/lib/harmony && chown ${APP_UID} /var/lib/harmony
ENV PATH="/opt/harmony:${PATH}" \
    HARMONY_DATA_DIR="/var/lib/harmony/data"
USER ${APP_UID}
VOLUME /var/lib/harmony

# 2379: clients. 4053: the other nodes.
EXPOSE 2379 4053

# Healthy: the node serves a linearizable read. This one needs no login.
HEALTHCHECK --interval=10s --timeout=5s --start-period=30s --retries=3 \
    CMD ["harmony", "auth", "status", "--endpoints", "127.0.0.1:2379", "--timeout", "3s"]

ENTRYPOINT ["sh", "/opt/entrypoint/entrypoint.sh"]
