using System.Reflection;
using HarmonyDB.Configuration;

namespace HarmonyDB.Archive;

/// <summary>Finds the store for a URL. The vendors' stores are in packages that the core does not reference.</summary>
internal static class ArchiveStores
{
    /// <summary>Makes no request.</summary>
    /// <exception cref="ConfigurationProblemException">The URL is invalid, or its package is missing.</exception>
    public static IArchiveStore Open(ArchiveOptions options)
    {
        if (options.Store is not null || options.Directory is not null)
        {
            return options.Store ?? new DirectoryArchiveStore(options.Directory!);
        }

        string name = (Uri.TryCreate(options.Url, UriKind.Absolute, out Uri? url) ? url.Scheme : null) switch
        {
            not null when options.StoreClass.Length > 0 => options.StoreClass,
            "s3" => "HarmonyDB.Archive.S3ArchiveStore, HarmonyDB.Archive.S3",
            "azblob" => "HarmonyDB.Archive.AzureArchiveStore, HarmonyDB.Archive.Azure",
            _ => throw new ConfigurationProblemException(
                "The archive's URL must be a directory, s3://BUCKET/PREFIX or azblob://CONTAINER/PREFIX."),
        };
        try
        {
            return Type.GetType(name)?.GetConstructor([typeof(Uri)])?.Invoke([url]) as IArchiveStore
                ?? throw new ConfigurationProblemException(
                    $"The archive needs the store {name}. Add a reference to {name.Split(',')[^1].Trim()}.");
        }
        catch (TargetInvocationException e)
        {
            throw new ConfigurationProblemException($"The archive's URL cannot be used: {e.InnerException?.Message}");
        }
    }
}
