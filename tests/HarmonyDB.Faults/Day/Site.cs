using HarmonyDB.Testing;

namespace HarmonyDB.Faults.Day;

/// <summary>The network and the disks that the nodes run on.</summary>
internal sealed class Site : IDisposable
{
    public const int Machines = 5;

    private readonly DelayedLinks _links;

    /// <exception cref="InvalidOperationException">This machine lacks a tool or a privilege.</exception>
    public Site(DayOptions options)
    {
        try
        {
            Network = NetworkNamespaces.Create(Machines);
            _links = new DelayedLinks(Network, options.RoundTrip);
            Disks = new DelayedFlushes(Machines, options.FlushTime);
        }
        catch
        {
            Dispose();
            throw;
        }
    }

    public NetworkNamespaces Network { get; }

    public DelayedFlushes Disks { get; }

    public IReadOnlyList<string> Wrapper(int node) => [.. Network.Wrapper(node), .. Disks.Wrapper(node)];

    public void Dispose()
    {
        Disks?.Dispose();
        _links?.Dispose();
        Network?.Dispose();
    }
}
