using Akka.Hosting;
using HarmonyDB.Hosting;

namespace Guides;

/// <summary>Examples of docs/operate/backups.md.</summary>
internal static class BackupExamples
{
    public static void Archive(AkkaConfigurationBuilder akka, string key)
    {
        akka.WithHarmonyDb().WithHarmonyArchive(archive =>
        {
            archive.Url = "s3://backups/shop";   // or an existing directory that all members share
            archive.Keys = [key];
        });
    }
}
