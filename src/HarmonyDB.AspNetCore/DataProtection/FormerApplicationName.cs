using Microsoft.AspNetCore.DataProtection;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;

namespace HarmonyDB.AspNetCore;

/// <summary>Keeps the tokens of an application name readable when the next setting replaces that name.</summary>
internal static class FormerApplicationName
{
    /// <summary>Call it just before the name is replaced.</summary>
    public static void KeepReadable(IServiceCollection services)
    {
        if (services.LastOrDefault(s => s.ServiceType == typeof(IDataProtectionProvider) && !s.IsKeyedService)
            is not { ImplementationFactory: { } create } registered)
        {
            return;
        }

        var former = new DataProtectionOptions();
        services.Configure<DataProtectionOptions>(
            options => former.ApplicationDiscriminator = options.ApplicationDiscriminator);
        services[services.IndexOf(registered)] = new(typeof(IDataProtectionProvider), CreateBoth, registered.Lifetime);

        object CreateBoth(IServiceProvider provider)
        {
            string? name =
                provider.GetRequiredService<IOptions<DataProtectionOptions>>().Value.ApplicationDiscriminator;
            object current = create(provider);
            return name != former.ApplicationDiscriminator && current is IPersistedDataProtector protector
                && create(new WithOptions(provider, former)) is IPersistedDataProtector fallback
                ? new FallbackProtector(protector, fallback)
                : current;
        }
    }

    // ASP.NET Core has no other public way to a provider with the same keys and another name.
    private sealed class WithOptions(IServiceProvider services, DataProtectionOptions options) : IServiceProvider
    {
        public object? GetService(Type serviceType) => serviceType == typeof(IOptions<DataProtectionOptions>)
            ? Options.Create(options)
            : services.GetService(serviceType);
    }
}
