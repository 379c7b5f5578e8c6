using HarmonyDB.AspNetCore;
using HarmonyDB.Client;
using Microsoft.AspNetCore.DataProtection;
using Microsoft.AspNetCore.DataProtection.KeyManagement;
using Microsoft.Extensions.Caching.Distributed;

namespace Microsoft.Extensions.DependencyInjection;

/// <summary>Keeps ASP.NET Core's shared state in the <see cref="IHarmonyDb"/> among the services.</summary>
public static class HarmonyAspNetCoreServices
{
    /// <summary>
    /// Adds <see cref="IDistributedCache"/> and <see cref="IBufferDistributedCache"/>, which session state and
    /// <c>HybridCache</c> use. It replaces a cache that was added earlier.
    /// </summary>
    /// <remarks>
    /// The cache is thread-safe. A write completes once it is durable on a majority, and a failure is a
    /// <see cref="HarmonyException"/>.
    /// </remarks>
    /// <param name="services">The host's services.</param>
    /// <param name="configure">Changes the defaults.</param>
    /// <exception cref="ArgumentException">The instance name is invalid.</exception>
    public static IServiceCollection AddHarmonyDbCache(
        this IServiceCollection services, Action<HarmonyCacheOptions>? configure = null)
    {
        ArgumentNullException.ThrowIfNull(services);
        var options = new HarmonyCacheOptions();
        configure?.Invoke(options);
        string prefix = PrefixOf("/harmony/cache/", options.InstanceName);
        services.AddSingleton<IBufferDistributedCache>(provider => new HarmonyCache(
            Resolve(provider, options.Database),
            prefix,
            options.Consistency,
            provider.GetService<TimeProvider>() ?? TimeProvider.System));
        return services.AddSingleton<IDistributedCache>(
            provider => provider.GetRequiredService<IBufferDistributedCache>());
    }

    /// <summary>
    /// Stores the Data Protection keys in the database, so that all nodes accept each other's cookies and tokens. A new
    /// key or a revocation reaches the running nodes at once.
    /// </summary>
    /// <remarks>
    /// The keys are durable on a majority. They are encrypted only with a <c>ProtectKeysWith</c> call.
    /// </remarks>
    /// <param name="builder">The result of <c>AddDataProtection</c>.</param>
    /// <param name="applicationName">
    /// The same on all nodes. It selects the keys, and is passed to <c>SetApplicationName</c>, whose default differs
    /// between nodes that run in different directories. Tokens of the name that it replaces stay readable.
    /// </param>
    /// <param name="database">The name of the database; null for the unnamed one.</param>
    /// <exception cref="ArgumentException">The application name is empty.</exception>
    public static IDataProtectionBuilder PersistKeysToHarmonyDb(
        this IDataProtectionBuilder builder, string applicationName, string? database = null)
    {
        ArgumentNullException.ThrowIfNull(builder);
        string prefix = PrefixOf("/harmony/data-protection/", applicationName);
        builder.Services
            .AddSingleton(provider => new KeyRepository(Resolve(provider, database), prefix))
            .AddSingleton(provider => new SharedKeyManager(ActivatorUtilities.CreateInstance<XmlKeyManager>(provider)))
            .AddSingleton<IKeyManager>(provider => provider.GetRequiredService<SharedKeyManager>())
            .AddHostedService<KeyRingWatcher>()
            .AddOptions<KeyManagementOptions>()
            .Configure<KeyRepository>((options, repository) => options.XmlRepository = repository);
        FormerApplicationName.KeepReadable(builder.Services);
        return builder.SetApplicationName(applicationName);
    }

    private static string PrefixOf(string root, string name)
    {
        ArgumentException.ThrowIfNullOrWhiteSpace(name);
        return $"{root}{Uri.EscapeDataString(name)}/";
    }

    // This mode does not cache an exception.
    private static Lazy<IHarmonyDb> Resolve(IServiceProvider provider, string? name) =>
        provider.GetService<IServiceProviderIsKeyedService>()?.IsKeyedService(typeof(IHarmonyDb), name) == false
            ? throw new InvalidOperationException(
                $"The services have no IHarmonyDb{(name is null ? "" : $" named \"{name}\"")}. Call WithHarmonyDb or "
                + "AddHarmonyDb, or register a HarmonyDbClient as IHarmonyDb.")
            : new(() => provider.GetRequiredKeyedService<IHarmonyDb>(name), LazyThreadSafetyMode.PublicationOnly);
}
