using HarmonyDB.Testing;

namespace HarmonyDB.Benchmarks.Links;

/// <summary>Hosts with delayed links and flushes: three for servers, and one for PostgreSQL's client.</summary>
internal sealed class Zones : IDisposable
{
    public const int Servers = 3;
    public const int ClientHost = Servers;

    private readonly DelayedLinks _links;
    private readonly DelayedFlushes _flushes;

    /// <summary>Creates the hosts, at first without delays.</summary>
    /// <exception cref="InvalidOperationException">This machine cannot create or delay them.</exception>
    public Zones()
    {
        try
        {
            _links = new DelayedLinks(Network, TimeSpan.Zero);
            _flushes = new DelayedFlushes(Servers + 1, TimeSpan.Zero);
        }
        catch
        {
            Dispose();
            throw;
        }
    }

    public NetworkNamespaces Network { get; } = NetworkNamespaces.Create(Servers + 1);

    /// <summary>The command prefix that delays a program's flushes as those of the first host.</summary>
    public IReadOnlyList<string> DiskWrapper => _flushes.Wrapper(0);

    /// <summary>The command prefix that runs a program on a host.</summary>
    public IReadOnlyList<string> Wrapper(int host) => [.. Network.Wrapper(host), .. _flushes.Wrapper(host)];

    public void SetFlushTime(int host, TimeSpan time) => _flushes.SetFlushTime(host, time);

    public void SetDelays(int roundTripMs, int flushMs)
    {
        _links.SetRoundTrip(TimeSpan.FromMilliseconds(roundTripMs));
        _flushes.SetFlushTime(TimeSpan.FromMilliseconds(flushMs));
    }

    public void Dispose()
    {
        _flushes?.Dispose();
        _links?.Dispose();
        Network.Dispose();
    }
}
