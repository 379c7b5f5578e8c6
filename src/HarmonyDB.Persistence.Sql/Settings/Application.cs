using System.Collections.Immutable;
using System.Reflection;
using Akka.Actor;
using Akka.Actor.Setup;
using Akka.Configuration;
using Akka.DependencyInjection;
using Akka.Hosting;
using Akka.Persistence.Sql;
using Akka.Serialization;
using HarmonyDB.Hosting;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace HarmonyDB.Persistence.Sql;

/// <summary>The settings with which the application would start its ActorSystem.</summary>
internal sealed class Application(Config config)
{
    private AkkaConfigurationBuilder? _builder;
    private IServiceProvider? _services;

    public Config Config => config;

    /// <summary>The host's configuration; null without a host.</summary>
    public IConfiguration? HostConfiguration => _services?.GetService<IConfiguration>();

    /// <summary>Runs the callback of <c>AddAkka</c>, which only collects settings.</summary>
    public static Application Of(IServiceProvider services, MoveArguments arguments)
    {
        foreach ((string key, string value, _) in arguments.Settings.Where(setting => setting.FollowsFlag))
        {
            services.GetService<IConfiguration>()?[key] = value;
        }

        foreach ((string key, string value) in arguments.UnreadHostOptions)
        {
            if (services.GetService<IHostEnvironment>() is { } host && !HasOption(host, key, value))
            {
                throw new MoveException($"The host has not read --{key}, since it follows a flag. Put it first.");
            }
        }

        AkkaConfigurationBuilder builder = services.GetService<AkkaConfigurationBuilder>()
            ?? throw new MoveException(
                "The host has no ActorSystem of AddAkka. Pass the application's HOCON to HarmonyMove.RunAsync.");
        if (HostedDatabases.ReadHost(builder, services) is [_, ..] problems)
        {
            throw new MoveException(string.Join(' ', problems));
        }

        return new Application(builder.Configuration.GetOrElse(Config.Empty))
        {
            _builder = builder,
            _services = services,
        };
    }

    public T? SetupOf<T>()
        where T : Setup => _builder?.Setups.OfType<T>().LastOrDefault();

    /// <summary>Whether the application has ruled out an embedded database of that name.</summary>
    public bool RequiresConnectionString(string? database) =>
        SetupOf<HostedDatabases>()?.RequiresConnectionString(database) == true
        || (database is null && _services?.GetService<HarmonyDbHostOptions>()?.RequiresConnectionString == true);

    /// <summary>The connection string of <c>AddHarmonyDb</c>, or else of the host's configuration.</summary>
    public string? HostConnectionString() => _services is null
        ? null
        : _services.GetService<HarmonyDbHostOptions>()?.ConnectionString
            ?? HostConfiguration?["Harmony:ConnectionString"]
            ?? (HostConfiguration?[HostKeys.UsualKey] is [_, ..] usual && SetupOf<HostedDatabases>() is null
                ? usual
                : null);

    /// <summary>Starts a local system with the application's serializers, and none of its extensions.</summary>
    public ActorSystem StartSerializers()
    {
        // An empty list of extensions would not override the application's.
        Config local = ConfigurationFactory.ParseString($$"""
            akka {
              loglevel = OFF, stdout-loglevel = OFF, log-config-on-start = off
              loggers = ["Akka.Event.DefaultLogger, Akka"]
              extensions = ["{{typeof(SqlPersistenceProvider).AssemblyQualifiedName}}"]
              actor.provider = local
              coordinated-shutdown { exit-clr = off, run-by-clr-shutdown-hook = off }
            }
            """).WithFallback(config);
        if (HasRemoting())
        {
            // It binds strings, numbers and Protobuf messages.
            local = local.WithFallback(ConfigurationFactory.FromResource(
                "Akka.Remote.Configuration.Remote.conf", typeof(Akka.Remote.RemoteSettings).Assembly));
        }

        ActorSystemSetup setup = ActorSystemSetup.Create(BootstrapSetup.Create().WithConfig(local));
        if (_builder is not null)
        {
            setup = _builder.Setups.Aggregate(setup, (all, one) => all.And(one))
                .And(DependencyResolverSetup.Create(_services!));
            if (RegisteredSerializers(_builder) is [_, ..] own)
            {
                setup = setup.And(SerializationSetup.Create(system => [.. own.Select(create => create(system))]));
            }
        }

        return ActorSystem.Create("harmony-move-serializers", setup);
    }

    // Akka.Hosting does not publish the serializers of WithCustomSerializer.
    private static Func<ExtendedActorSystem, SerializerDetails>[] RegisteredSerializers(
        AkkaConfigurationBuilder builder)
    {
        return [.. Read<IEnumerable<object>>(builder, "Serializers").Select(FactoryOf)];

        static Func<ExtendedActorSystem, SerializerDetails> FactoryOf(object registration) =>
            system => SerializerDetails.Create(
                Read<string>(registration, "Id"),
                Read<Func<ExtendedActorSystem, Serializer>>(registration, "SerializerFactory")(system),
                Read<ImmutableHashSet<Type>>(registration, "TypeBindings"));

        static T Read<T>(object owner, string name)
        {
            const BindingFlags Any = BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic;
            Type type = owner.GetType();
            object? value = type.GetField(name, Any)?.GetValue(owner) ?? type.GetProperty(name, Any)?.GetValue(owner);
            return value is T found ? found : throw new MoveException(
                $"This version of Akka.Hosting hides its serializers. Use Akka.Hosting {AkkaChanges.TestedVersion}.");
        }
    }

    private bool HasRemoting()
    {
        if (_builder?.ActorRefProvider is { HasValue: true } provider)
        {
            return provider.Value is not ProviderSelection.Local;
        }

        return config.GetString("akka.actor.provider") is [_, ..] name
            && !name.Contains("local", StringComparison.OrdinalIgnoreCase);
    }

    private static bool HasOption(IHostEnvironment host, string key, string value) => key is "environment"
        ? host.IsEnvironment(value)
        : Path.GetRelativePath(host.ContentRootPath, Path.GetFullPath(value, AppContext.BaseDirectory)) is ".";
}
