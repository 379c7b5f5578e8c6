using System.Diagnostics;
using HarmonyDB.Server.Journal;

namespace HarmonyDB.Server.Client;

/// <summary>A client's session: it opens one when there is none, and numbers the writes.</summary>
/// <remarks>Thread-safe.</remarks>
internal sealed class WriteSession(GrpcTransport transport)
{
    // After this time, the servers may have been upgraded, or another one may be in use.
    private static readonly TimeSpan SuspensionTime = TimeSpan.FromMinutes(1);

    private readonly Lock _gate = new();

    // Those of the writes that may still be sent. The numbering continues in a new session.
    private readonly SortedSet<ulong> _sequences = [];
    private ulong _lastSequence;
    private OpenSessionResponse? _current;
    private Task? _opening;
    private long _suspendedAt;

    /// <summary>Whether writes go without the session for now, since a server has none.</summary>
    public bool IsSuspended =>
        Volatile.Read(ref _suspendedAt) is not 0 and var since && Stopwatch.GetElapsedTime(since) < SuspensionTime;

    /// <summary>Records that a server has no sessions.</summary>
    public void Suspend() => Volatile.Write(ref _suspendedAt, Stopwatch.GetTimestamp());

    /// <summary>The current session, or a new one from this node. Concurrent writes share it.</summary>
    /// <exception cref="EtcdException">None could be opened.</exception>
    public async ValueTask<OpenSessionResponse> GetAsync(Uri endpoint, CallDeadline deadline)
    {
        while (true)
        {
            Task opening;
            bool isOwn;
            lock (_gate)
            {
                if (_current is not null)
                {
                    return _current;
                }

                isOwn = _opening is not { IsCompleted: false };
                opening = _opening = isOwn ? OpenAsync(endpoint, deadline) : _opening!;
            }

            if (isOwn)
            {
                await opening.ConfigureAwait(false);
                continue;
            }

            await opening.WaitAsync(deadline.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            deadline.ThrowIfCancelledByCaller();
            if (deadline.IsOver)
            {
                throw EtcdException.NotSent(endpoint);
            }
        }
    }

    /// <summary>Drops a session that has ended, unless there is a newer one already.</summary>
    public void Drop(OpenSessionResponse? session)
    {
        lock (_gate)
        {
            _current = ReferenceEquals(_current, session) ? null : _current;
        }
    }

    /// <summary>Numbers a write. The cluster keeps its result until <see cref="End"/>.</summary>
    public (ulong Sequence, ulong AnsweredThrough) Begin()
    {
        lock (_gate)
        {
            _sequences.Add(++_lastSequence);
            return (_lastSequence, _sequences.Min - 1);
        }
    }

    /// <summary>Records that a write is not sent again.</summary>
    public void End(ulong sequence)
    {
        lock (_gate)
        {
            _sequences.Remove(sequence);
        }
    }

    private async Task OpenAsync(Uri endpoint, CallDeadline deadline)
    {
        // It may be repeated like a read: a session that nobody uses expires.
        OpenSessionResponse opened = await transport.CallAsync(
            endpoint, SessionMethods.Open, new OpenSessionRequest(), OpenSessionResponse.Parser, isWrite: false,
            deadline, needsLeader: true).ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
        lock (_gate)
        {
            _current = opened;
        }
    }
}
