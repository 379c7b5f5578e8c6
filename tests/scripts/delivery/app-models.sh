#!/usr/bin/env bash
# Runs app.cs on the packages of the build, in the ways that .NET can start an application. It has the oldest
# Microsoft.Extensions, which ASP.NET Core replaces in the applications of packages.sh.
#
#   dotnet build -c Release && tests/scripts/delivery/app-models.sh [MODEL...]
#
#   file          dotnet run app.cs, which turns off JSON's reflection and dynamic code
#   single-file   published as one executable
#   ready-to-run  the same, compiled ahead of time
#   trimmed       self-contained, with TrimMode=partial
set -euo pipefail
cd "$(dirname "$0")/../../.."
[ $# -gt 0 ] || set -- file single-file ready-to-run trimmed

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cp global.json "$work"
version=$(sed -n 's:.*<Version>\(.*\)</Version>.*:\1:p' Directory.Build.props)
oldest_of() { sed -n "s:.*Update=\"$1\" Version=\"\[\?\([0-9.]*\).*:\1:p" Directory.Packages.props; }
extensions=$(oldest_of Microsoft.Extensions.Hosting.Abstractions)

{
  echo '<Solution>'
  for name in HarmonyDB{,.Abstractions,.Client,.Storage,.Raft,.Core,.Collections,.Hosting,.Persistence}; do
    echo "  <Project Path=\"$PWD/src/$name/$name.csproj\" />"
  done
  echo '</Solution>'
} >"$work/libraries.slnx"
dotnet pack "$work/libraries.slnx" -c Release --no-build -o "$work/feed" -m:1 --nologo -v q

# The packages go into a cache of their own, so that no later restore finds this build under a release's version.
mkdir "$work/app"
cat - tests/scripts/delivery/app.cs >"$work/app/app.cs" <<DIRECTIVES
#:package HarmonyDB.Persistence@$version
#:package Akka.Cluster.Hosting@$(oldest_of Akka)
#:package Microsoft.Extensions.Hosting@$extensions
#:property RestoreAdditionalProjectSources=$work/feed
#:property RestorePackagesPath=$work/cache
#:property RestoreFallbackFolders=$(dotnet nuget locals global-packages --list | sed 's/^[^:]*: //')
#:property NuGetAudit=false
#:property RunAnalyzers=false
DIRECTIVES
cd "$work/app"

publish_and_run() {
  dotnet publish app.cs -o "$work/$model" -v q --artifacts-path "$work/artifacts" -p:PublishAot=false "$@" &&
    "$work/$model/app"
}

expected="apple, Succeeded, 1 member, Microsoft.Extensions $extensions"
export Harmony__Hocon='limits.request-timeout = 60s'
for model; do
  export Harmony__DataDirectory=$work/data-$model
  case $model in
    file) dotnet run app.cs --artifacts-path "$work/artifacts" ;;
    single-file) publish_and_run --no-self-contained -p:PublishSingleFile=true ;;
    ready-to-run) publish_and_run --no-self-contained -p:PublishSingleFile=true -p:PublishReadyToRun=true ;;
    trimmed) publish_and_run --self-contained -p:PublishTrimmed=true -p:TrimMode=partial ;;
    *) echo "Unknown model." && false ;;
  esac >"$work/output" 2>&1 && grep -qxF "$expected" "$work/output" || {
    echo "FAILED: $model"
    tail -n 40 "$work/output"
    exit 1
  }
  echo "$model: passed"
done
