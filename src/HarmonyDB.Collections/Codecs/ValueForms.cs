using System.Diagnostics;
using HarmonyDB.Client;

namespace HarmonyDB.Collections;

/// <summary>
/// Knows whether values may be written in the forms of cluster version 10, which release 0.10.0 cannot read: enums by
/// name, deep values, and HarmonyDB's JSON for events. Thread-safe.
/// </summary>
internal sealed class ValueForms
{
    /// <summary>The cluster version that allows the new forms.</summary>
    public const int NewSince = 10;

    // A node learns of a rise by itself. A network client has to ask again.
    private static readonly TimeSpan StatusLifetime = TimeSpan.FromSeconds(5);

    private readonly IHarmonyDb? _database;
    private volatile bool _areNew;
    private long _foundOldAt;
    private Task? _request;

    /// <param name="database">The database; null for values that stay in memory.</param>
    public ValueForms(IHarmonyDb? database)
    {
        _database = database;
        _areNew = database is null;
    }

    public static ValueForms Newest { get; } = new(null);

    /// <summary>Whether the new forms may be written; null if only <see cref="AreNewAsync"/> can tell.</summary>
    public bool? AreNew
    {
        get
        {
            if (_areNew || _database is IOwnDatabase { Versions.KnownVersion: >= NewSince })
            {
                return _areNew = true;
            }

            long foundOldAt = Volatile.Read(ref _foundOldAt);
            bool isCurrent = _database is IOwnDatabase { Versions: not null }
                || Stopwatch.GetElapsedTime(foundOldAt) < StatusLifetime;
            return foundOldAt != 0 && isCurrent ? false : null;
        }
    }

    /// <summary>As <see cref="AreNew"/>, but asks the cluster if necessary. Callers share one request.</summary>
    /// <exception cref="HarmonyException">The cluster did not respond.</exception>
    public async ValueTask<bool> AreNewAsync(CancellationToken cancellationToken)
    {
        if (AreNew is { } known)
        {
            return known;
        }

        Task request = _request is { IsCompleted: false } running ? running : _request = RequestAsync();
        await request.WaitAsync(cancellationToken).ConfigureAwait(false);
        return _areNew;
    }

    private async Task RequestAsync()
    {
        try
        {
            if (_database is IOwnDatabase { Versions: { } versions } node)
            {
                await versions.RequireAsync(NewSince, node.RequestTimeout, CancellationToken.None)
                    .ConfigureAwait(false);
                _areNew = true;
            }
            else if (await HasNewVersionAsync().ConfigureAwait(false))
            {
                _areNew = true;
            }
            else
            {
                // A member that has just started knows its cluster's version only after a linearizable read.
                await _database!.GetAsync("/harmony/collections/"u8.ToArray()).ConfigureAwait(false);
                _areNew |= await HasNewVersionAsync().ConfigureAwait(false);
            }
        }
        catch (Exception e) when (e is ClusterVersionException or AuthException or NotSupportedException
            or NotImplementedException)
        {
            // The version is older, or this database does not tell it. Every release reads the old forms.
        }

        Volatile.Write(ref _foundOldAt, Stopwatch.GetTimestamp());
    }

    private async Task<bool> HasNewVersionAsync() =>
        (await _database!.StatusAsync().ConfigureAwait(false)).ClusterVersion >= NewSince;
}
