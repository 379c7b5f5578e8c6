#!/usr/bin/env bash
# Builds a release from this repository's history, unless that is done already, and prints the directory of the build.
# The checks share that of the last release. Exit code 77 means that the release is not in this clone's history.
#
#   tests/scripts/releases/build-release.sh 0.10.0
#   tests/scripts/releases/build-release.sh --list   prints the releases of tests/releases.txt, oldest first
#   tests/scripts/releases/build-release.sh --last   prints the last of them
set -euo pipefail
cd "$(dirname "$0")/../../.."

releases=$(awk '/^[0-9]/ { print $1 }' tests/releases.txt)
if [ "${1:-}" = --list ]; then
  echo "$releases"
  exit
elif [ "${1:-}" = --last ]; then
  tail -n 1 <<<"$releases"
  exit
elif ! grep -qxF -- "${1:-}" <<<"$releases"; then
  echo "usage: $0 --list|--last|${releases//$'\n'/|}" >&2
  exit 2
fi
read -r _ commit _ projects < <(awk -v release="$1" '$1 == release' tests/releases.txt)

build=$PWD/artifacts/releases/$1
mkdir -p artifacts/releases

# A second caller waits for the first one's build. Build servers must not inherit the lock.
if [ -z "${release_is_locked:-}" ] && command -v flock >/dev/null; then
  release_is_locked=1 exec flock --close "$build.lock" bash tests/scripts/releases/build-release.sh "$1"
fi

if [ ! -d "$build" ]; then
  if ! git cat-file -e "$commit^{commit}" 2>/dev/null; then
    echo "skipped: commit $commit is not in this clone; 'git fetch --unshallow' brings it" >&2
    exit 77
  fi

  # Outside the repository, whose MSBuild files would otherwise apply to the sources.
  sources=$(mktemp -d)
  trap 'rm -rf "$sources"' EXIT
  git archive "$commit" | tar -x -C "$sources"
  rm -rf "$build.partial"

  # As one solution, so that the projects that they share are restored and visited once.
  {
    echo '<Solution>'
    for project in $projects; do
      echo "<Project Path=\"$project/${project##*/}.csproj\" />"
    done
    echo '</Solution>'
  } >"$sources/Release.slnx"

  # Into a file: a build server would keep the caller's pipe open. The projects share one output directory, in which
  # a library must not replace a dependency with its oldest version.
  dotnet build "$sources/Release.slnx" -o "$build.partial" --nologo -v q -clp:ErrorsOnly -m:1 \
    -p:RunAnalyzers=false -p:EnforceCodeStyleInBuild=false -p:TreatWarningsAsErrors=false \
    -p:GenerateDocumentationFile=false -p:ProduceReferenceAssembly=false -p:NuGetAudit=false \
    -p:ShouldUnsetParentConfigurationAndPlatform=false -p:Optimize=true -p:OldestDependencies=false \
    -p:CopyLocalLockFileAssemblies=true >"$sources/log" 2>&1 || { cat "$sources/log" >&2 && exit 1; }
  bash tests/scripts/compile-ahead.sh reuse "$build.partial"
  mv "$build.partial" "$build"
fi
echo "$build"
