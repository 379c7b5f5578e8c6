# In the repository's root: docker build -f samples/Tutorial/Dockerfile -t shop .
FROM mcr.microsoft.com/dotnet/sdk:10.0 AS build
WORKDIR /source
COPY . .
RUN dotnet publish samples/Tutorial/Shop -c Release -o /app --nologo

FROM mcr.microsoft.com/dotnet/aspnet:10.0
COPY --from=build /app /app
WORKDIR /app
RUN mkdir data archive && chown ${APP_UID} data archive
USER ${APP_UID}
ENV Listen=http://+:8080

# To reload appsettings.json, the host would watch all of /app, and get an event for each write of the database.
ENV DOTNET_hostBuilder__reloadConfigOnChange=false

# 8080: customers, probes and metrics. 4053: the other nodes.
EXPOSE 8080 4053

# Without a shell, so that the shop gets SIGTERM.
ENTRYPOINT ["dotnet", "Shop.dll"]
