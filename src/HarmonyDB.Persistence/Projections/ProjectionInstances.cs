using System.Collections;
using System.Reflection;
using Microsoft.Extensions.DependencyInjection;

namespace HarmonyDB.Persistence;

/// <summary>
/// The instances of a projection on one node. If it takes scoped services, each attempt gets a new one in a scope of
/// its own, and the first only provides the options. Otherwise the first does everything. Thread-safe.
/// </summary>
internal sealed class ProjectionInstances : IAsyncDisposable
{
    private readonly Instance _first;
    private readonly Func<Instance>? _createForAttempt;

    /// <summary>Uses an instance that the application disposes.</summary>
    public ProjectionInstances(Projection projection) => _first = new Instance(projection);

    /// <param name="services">The host's services.</param>
    /// <param name="create">Creates an instance.</param>
    /// <param name="isService">Whether the instances are services, which the container disposes.</param>
    public ProjectionInstances(IServiceProvider services, Func<IServiceProvider, Projection> create, bool isService)
    {
        _first = Create();
        _createForAttempt = HasScopedServices(_first.Scope!.Value.ServiceProvider) ? Create : null;

        Instance Create()
        {
            AsyncServiceScope scope = services.CreateAsyncScope();
            try
            {
                Projection projection = create(scope.ServiceProvider);
                return new Instance(projection, scope, IsOwned: !isService && projection != _first?.Projection);
            }
            catch
            {
                _ = scope.DisposeAsync().AsTask();
                throw;
            }
        }
    }

    public Projection First => _first.Projection;

    /// <summary>Runs one attempt.</summary>
    public async Task UseAsync<T>(Func<T, Task> attempt)
        where T : Projection
    {
        Instance instance = _createForAttempt?.Invoke() ?? new Instance(First);
        await using (instance.ConfigureAwait(false))
        {
            await attempt((T)instance.Projection).ConfigureAwait(false);
        }
    }

    public ValueTask DisposeAsync() => _first.DisposeAsync();

    // No public API shows a scoped service behind a transient one or a factory. With another container the property
    // is missing, and a scope for each attempt is the safe choice.
    private static bool HasScopedServices(IServiceProvider scope) =>
        scope.GetType().GetProperty("ResolvedServices", BindingFlags.Instance | BindingFlags.NonPublic)?.GetValue(scope)
            is not ICollection { Count: 0 };

    private sealed record Instance(Projection Projection, AsyncServiceScope? Scope = null, bool IsOwned = false)
        : IAsyncDisposable
    {
        public async ValueTask DisposeAsync()
        {
            try
            {
                if (IsOwned && Projection is IAsyncDisposable disposable)
                {
                    await disposable.DisposeAsync().ConfigureAwait(false);
                }
                else if (IsOwned)
                {
                    (Projection as IDisposable)?.Dispose();
                }
            }
            finally
            {
                await (Scope?.DisposeAsync() ?? default).ConfigureAwait(false);
            }
        }
    }
}
