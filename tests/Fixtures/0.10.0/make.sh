#!/usr/bin/env bash
# How files.tar.gz beside this script was made. It must never change: every later release has to open it.
# Needs faketime.
#
#   bash make.sh "$(tests/scripts/releases/build-release.sh 0.10.0)"
set -euo pipefail
release=$1
here=$(cd "$(dirname "$0")" && pwd)
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work"

cat >Writer.csproj <<PROJECT
<Project Sdk="Microsoft.NET.Sdk.Web">
  <PropertyGroup>
    <TargetFramework>net10.0</TargetFramework>
    <ImplicitUsings>enable</ImplicitUsings>
    <EnableDefaultItems>false</EnableDefaultItems>
    <Nullable>enable</Nullable>
    <!-- Without symbols, the stored stack traces name no directory. -->
    <DebugType>none</DebugType>
    <AllowedReferenceRelatedFileExtensions>none</AllowedReferenceRelatedFileExtensions>
  </PropertyGroup>
  <ItemGroup>
    <Compile Include="\$(Writer);$here/../0.3.0/Released*.cs;$here/../0.4.0/Released*.cs" />
    <Compile Include="$here/../0.5.0/Released*.cs;$here/../0.6.0/Released*.cs" />
    <Compile Include="$here/../0.7.0/Released*.cs;$here/../0.8.0/Released*.cs" />
    <Compile Include="$here/../0.9.0/Released*.cs;$here/Released*.cs" />
    <Reference Include="$release/*.dll" Exclude="$release/harmony.dll;$release/*.Faults.dll" />
    <Reference Remove="$release/System.Linq.Async.dll;$release/LanguageExt.Core.dll" />
  </ItemGroup>
</Project>
PROJECT
dotnet build -o out -p:Writer="$here/../0.4.0/Writer.cs" --nologo -v q -clp:ErrorsOnly
cp -r out site
dotnet build -o out -p:Writer="$here/../0.5.0/Writer.cs" --nologo -v q -clp:ErrorsOnly
cp -r out jobs
dotnet build -o out -p:Writer="$here/../0.6.0/Writer.cs" --nologo -v q -clp:ErrorsOnly
cp -r out office
dotnet build -o out -p:Writer="$here/../0.7.0/Writer.cs" --nologo -v q -clp:ErrorsOnly
cp -r out ledger
dotnet build -o out -p:Writer="$here/../0.8.0/Writer.cs" --nologo -v q -clp:ErrorsOnly
cp -r out depot
dotnet build -o out -p:Writer="$here/../0.9.0/Writer.cs" --nologo -v q -clp:ErrorsOnly
cp -r out workshop
dotnet build -o out -p:Writer="$here/Writer.cs" --nologo -v q -clp:ErrorsOnly

# The files are written on a fixed day, which is in the past wherever the tests run.
offset=$(($(date -d 2024-01-15T12:00:00Z +%s) - $(date +%s)))
in_the_past() { FAKETIME_FORCE_MONOTONIC_FIX=0 faketime -m --exclude-monotonic -f "$offset" "$@"; }

mkdir archive
"$release/harmony" archive new-key >key
export HARMONY_ARCHIVE_KEY_FILE=key

# A restore ends the sessions of clients. Two directories keep them: one in its log, and one in its store.
in_the_past dotnet depot/Writer.dll "$release/harmony" killed kill || true
in_the_past dotnet depot/Writer.dll "$release/harmony" data stop
cp -r data stopped

# This directory has the repairs only in its log. The export and the undo file that remain are of the second run.
cp -r data repaired
in_the_past dotnet workshop/Writer.dll "$release/harmony" repaired kill || true
in_the_past dotnet workshop/Writer.dll "$release/harmony" data stop

# This directory has the commits and the rules only in its log.
cp -r data ruled
in_the_past dotnet out/Writer.dll "$release/harmony" ruled kill || true

in_the_past dotnet ledger/Writer.dll

# A restore compacts, so only this copy keeps the earlier versions of the keys.
in_the_past dotnet office/Writer.dll
cp data/store.hdb history.hdb

# The node of these jobs kills itself.
in_the_past dotnet jobs/Writer.dll || true

# Timeline 1 begins here, so a restore from the archive replays the commits and the rules.
in_the_past dotnet out/Writer.dll "$release/harmony" data archive

# Timeline 1 has the events a, b, c and x.
in_the_past dotnet site/Writer.dll first
rm -r data

# Timeline 2 undoes x, and adds d. The node kills itself before it has uploaded e.
in_the_past "$release/harmony" archive restore "$work/archive" --mark before-mistake --data-dir data --take-over
in_the_past dotnet site/Writer.dll second || true
"$release/harmony" snapshot status snapshot.db

# The files' times are the store's clock, and the kernel has set them.
find archive -type f -exec touch -r {} -d "$offset seconds" {} \;
"$release/harmony" archive status "$work/archive"

tar --format=posix --sort=name --owner=0 --group=0 --numeric-owner -czf "$here/files.tar.gz" \
  archive bank.jsonl cookie data due-crashed due-failed history.hdb index journal.jsonl key killed order.undo.jsonl \
  repaired ruled snapshot.db stopped time
