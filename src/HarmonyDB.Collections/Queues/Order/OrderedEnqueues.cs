namespace HarmonyDB.Collections;

/// <summary>
/// Batches enqueues into an ordered queue: those that arrive while a request is in flight share the next request.
/// Thread-safe.
/// </summary>
/// <remarks>
/// The calls of one key stay together and in their order. If they do not fit into the request, or keep conflicting with
/// another process, they are passed to a <see cref="CommitQueue"/>, where writers of a key take turns. So no
/// backlog builds up here.
/// </remarks>
internal sealed class OrderedEnqueues(QueueStore store)
{
    private const int MaxAttempts = 3;

    private readonly List<Call> _waiting = [];
    private bool _isSending;

    /// <summary>Commits an item that has a key.</summary>
    /// <param name="item">The item.</param>
    /// <param name="id">Its id, which is returned.</param>
    /// <param name="replaces">Whether an item may have that id already, which only a transaction handles.</param>
    /// <param name="add">Does the same in a transaction.</param>
    /// <param name="token">Cancels the wait.</param>
    public async ValueTask<string> AddAsync(
        QueueRecord item, string id, bool replaces, Func<Transaction, ValueTask<string>> add, CancellationToken token)
    {
        var call = new Call(item.Place!.TailKey(store.Keys), item, add, token) { Replaces = replaces };
        lock (_waiting)
        {
            _waiting.Add(call);
            if (!_isSending)
            {
                _isSending = true;
                _ = store.Scheduler.RunAsync(SendAllAsync);
            }
        }

        Task outcome = await call.Task.WaitAsync(token).ConfigureAwait(false);
        await outcome.ConfigureAwait(false);
        return id;
    }

    private async Task SendAllAsync()
    {
        List<Call> calls = [];
        while (TryTake(calls))
        {
            calls = await SendAsync(calls).ConfigureAwait(false);

            // The callers run first, so that they can join the next request.
            await store.Scheduler.Yield();
        }
    }

    private bool TryTake(List<Call> calls)
    {
        lock (_waiting)
        {
            calls.AddRange(_waiting);
            _waiting.Clear();
            calls.RemoveAll(call => call.Token.IsCancellationRequested);
            _isSending = calls.Count > 0;
            return _isSending;
        }
    }

    // Returns the calls that were not written and still wait.
    private async Task<List<Call>> SendAsync(List<Call> calls)
    {
        var request = new EnqueueRequest(store);
        List<List<Call>> sent = [];
        foreach (List<Call> ofKey in calls.GroupBy(call => call.Tail, (_, same) => same.ToList(), ByteOrder.Instance))
        {
            byte[] tail = ofKey[0].Tail;
            var line = Line.Of(tail, store.Keys.Lines);
            if (ofKey[0].Attempts++ < MaxAttempts && store.Runner.CountWriters(line) == 0
                && !ofKey.Exists(call => call.Replaces)
                && request.TryAdd(tail, ofKey.ConvertAll(call => call.Item)))
            {
                sent.Add(ofKey);
            }
            else
            {
                ofKey.ForEach(call => End(call, store.Runner.UpdateAsync(line, call.Add, call.Token).AsTask()));
            }
        }

        Task<bool[]?> sending = request.SendAsync();
        await ((Task)sending).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (!sending.IsCompletedSuccessfully)
        {
            sent.ForEach(ofKey => ofKey.ForEach(call => End(call, sending)));
            return [];
        }

        bool[]? written = await sending.ConfigureAwait(false);
        List<Call> left = [];
        foreach ((int i, List<Call> ofKey) in sent.Index())
        {
            if (written?[i] == true)
            {
                ofKey.ForEach(_ => CollectionMetrics.Item(store.Stored.Name, "enqueued"));
                ofKey.ForEach(call => End(call, sending));
            }
            else
            {
                ofKey[0].Attempts = written is null ? MaxAttempts : ofKey[0].Attempts;
                left.AddRange(ofKey);
            }
        }

        return left;
    }

    private void End(Call call, Task outcome)
    {
        call.Outcome = outcome;
        store.Scheduler.Queue(call);
    }

    private sealed class Call(
        byte[] tail, QueueRecord item, Func<Transaction, ValueTask<string>> add, CancellationToken token)
        : TaskCompletionSource<Task>, IThreadPoolWorkItem
    {
        public byte[] Tail => tail;

        public QueueRecord Item => item;

        public Func<Transaction, ValueTask<string>> Add => add;

        public CancellationToken Token => token;

        public bool Replaces { get; init; }

        public int Attempts { get; set; }

        public Task? Outcome { get; set; }

        public void Execute() => SetResult(Outcome!);
    }
}
