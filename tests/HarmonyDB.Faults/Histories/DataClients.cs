namespace HarmonyDB.Faults.Histories;

/// <summary>
/// Clients that read and write registers, move money between accounts and read what was, until they are stopped.
/// </summary>
internal sealed class DataClients : IAsyncDisposable
{
    private const int WithEachNode = 2;
    private const int RoamingClients = 2;
    private const int TransferClients = 2;
    private const int OldRevisions = 3_000;
    private static readonly TimeSpan StayingTimeout = TimeSpan.FromSeconds(12);
    private static readonly TimeSpan RoamingTimeout = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan PauseMaximum = TimeSpan.FromMilliseconds(50);

    private readonly CallSender _sender;
    private readonly MemberList _members;
    private readonly CancellationTokenSource _stopping = new();
    private readonly List<Task> _tasks = [];
    private long _lastRevision = RevisionHistory.Empty;

    /// <summary>Starts them.</summary>
    public DataClients(CallSender sender, MemberList members, int seed)
    {
        _sender = sender;
        _members = members;
        var random = new Random(seed);
        var nodes = members.Nodes.Count;
        for (var i = 0; i < nodes * WithEachNode; i++)
        {
            Start(i, stays: true, random.Next(), RegisterAsync);
        }

        for (var i = 0; i < RoamingClients; i++)
        {
            Start((nodes * WithEachNode) + i, stays: false, random.Next(), RegisterAsync);
        }

        for (var i = 0; i < TransferClients; i++)
        {
            Start(i, stays: false, random.Next(), TransferAsync);
        }

        for (var i = 0; i < nodes; i++)
        {
            Start(i, stays: true, random.Next(), ReadPastAsync);
        }
    }

    /// <summary>How many write.</summary>
    public int Writers => (_members.Nodes.Count * WithEachNode) + RoamingClients + TransferClients;

    /// <summary>The latest revision that any client received.</summary>
    public long LastRevision => Interlocked.Read(ref _lastRevision);

    /// <summary>Puts the first balance into each account.</summary>
    public static Task<RecordedCall> OpenAccountsAsync(CallSender sender, Server.Client.EtcdClient client)
    {
        string[] accounts = [.. Enumerable.Range(0, TestKeys.Accounts).Select(TestKeys.Account)];
        return sender.SendAsync(client, (id, now) => new RecordedCall(id, now)
        {
            Conditions = [.. accounts.Select(a => new KeyCondition(a, 0))],
            Puts = [.. accounts.Select(a => (a, CallValue.Of(id, TestKeys.FirstBalance), 0L))],
        });
    }

    /// <summary>Lets each finish the call it is at.</summary>
    public async Task StopAsync()
    {
        await _stopping.CancelAsync();
        await Task.WhenAll(_tasks);
    }

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        await StopAsync();
        _stopping.Dispose();
    }

    private void Start(int number, bool stays, int seed, Func<ClusterClient, int, Random, Task> work) =>
        _tasks.Add(Task.Run(async () =>
        {
            using var client = new ClusterClient(_members, number, stays, stays ? StayingTimeout : RoamingTimeout);
            var random = new Random(seed);
            while (!_stopping.IsCancellationRequested)
            {
                await work(client, number, random);
                await Task.Delay(PauseMaximum * random.NextDouble());
            }
        }));

    private async Task RegisterAsync(ClusterClient client, int number, Random random)
    {
        var register = random.Next(TestKeys.Registers);
        var key = TestKeys.Register(register);
        var dice = random.Next(100);
        var read = await CallAsync(client, dice switch
        {
            < 12 => (id, now) => new RecordedCall(id, now) { Reads = TestKeys.AllRegisters },
            < 25 => (id, now) => new RecordedCall(id, now)
            {
                Puts = [(key, CallValue.Of(id, 0), 0)],
                Reads = TestKeys.RegisterRange(register),
            },
            < 35 => (id, now) => new RecordedCall(id, now) { Puts = [(key, CallValue.Of(id, 0), 0)] },
            < 42 => (id, now) => new RecordedCall(id, now)
            {
                Puts = [(TestKeys.Deleter(number), CallValue.Of(id, 0), 0)],
                Deletes = [key],
            },
            _ => (id, now) => new RecordedCall(id, now) { Reads = TestKeys.RegisterRange(register) },
        });
        if (dice >= 70 && read.Outcome == CallOutcome.Answered)
        {
            // Compare and swap on what it just saw.
            var seen = read.Seen.SingleOrDefault()?.ModRevision ?? 0;
            await CallAsync(client, (id, now) => new RecordedCall(id, now)
            {
                Conditions = [new KeyCondition(key, seen)],
                Puts = [(key, CallValue.Of(id, 0), 0)],
                Reads = TestKeys.RegisterRange(register),
            });
        }
    }

    private async Task TransferAsync(ClusterClient client, int number, Random random)
    {
        var read = await CallAsync(client, (id, now) => new RecordedCall(id, now) { Reads = TestKeys.AllAccounts });
        if (read.Seen.Count != TestKeys.Accounts)
        {
            return;
        }

        var (from, to) = (read.Seen[random.Next(TestKeys.Accounts)], read.Seen[random.Next(TestKeys.Accounts)]);
        if (from == to)
        {
            return;
        }

        var amount = random.Next(1, 100);
        await CallAsync(client, (id, now) => new RecordedCall(id, now)
        {
            Conditions = [new KeyCondition(from.Key, from.ModRevision), new KeyCondition(to.Key, to.ModRevision)],
            Puts =
            [
                (from.Key, CallValue.Of(id, CallValue.ContentOf(from.Value) - amount), 0),
                (to.Key, CallValue.Of(id, CallValue.ContentOf(to.Value) + amount), 0),
            ],
            Reads = TestKeys.AllAccounts,
        });
    }

    private Task ReadPastAsync(ClusterClient client, int number, Random random)
    {
        var range = random.Next(4) switch
        {
            0 => TestKeys.All,
            1 => TestKeys.AllRegisters,
            2 => TestKeys.AllAccounts,
            _ => TestKeys.AllLeases,
        };
        var last = LastRevision;
        var asOf = random.Next(3) == 0
            ? RecordedCall.Newest
            : random.NextInt64(Math.Max(RevisionHistory.Empty, last - OldRevisions), last + 1);
        var isSerializable = asOf == RecordedCall.Newest || random.Next(2) == 0;
        return CallAsync(
            client,
            (id, now) => new RecordedCall(id, now) { Reads = range, AsOf = asOf, IsSerializable = isSerializable });
    }

    private async Task<RecordedCall> CallAsync(ClusterClient client, Func<long, long, RecordedCall> make)
    {
        var call = await _sender.SendAsync(client.Current, make);
        for (var last = LastRevision; call.Revision > last; last = LastRevision)
        {
            Interlocked.CompareExchange(ref _lastRevision, call.Revision, last);
        }

        return call;
    }
}
