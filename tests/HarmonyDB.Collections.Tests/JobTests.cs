using System.Threading.Channels;
using HarmonyDB.Hosting;
using HarmonyDB.Testing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Time.Testing;

namespace HarmonyDB.Collections.Tests;

/// <summary>Recurring jobs, in a named database on a node without data.</summary>
[Collection(nameof(SharedCluster))]
public sealed class JobTests(SharedCluster shared)
{
    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(60);

    // With invariant globalization, Windows knows only its own ids.
    private static readonly string Berlin = OperatingSystem.IsWindows() ? "W. Europe Standard Time" : "Europe/Berlin";

    // 02:30 in Berlin, on the day before the clocks skip that time.
    private static readonly DateTimeOffset First = new(2027, 3, 27, 1, 30, 0, TimeSpan.Zero);
    private static readonly DateTimeOffset Second = First.AddHours(23.5);

    private readonly string _name = SharedCluster.NewName();
    private readonly FakeTimeProvider _time = new(First.AddHours(-1));
    private readonly Channel<Report> _begun = Channel.CreateUnbounded<Report>();
    private readonly RecordingLogger _logs = new();
    private IHarmonyDb _database = shared.Cluster.Nodes.Except(shared.Cluster.Members).Single().Database;
    private volatile bool _isCutOff;

    private JobStore Store => new(With(_database), _name, new("@daily", "UTC"), new());

    [Fact]
    public void BadDeclaration_FailsAtOnce()
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Services.AddHarmonyJob<Report>("report", new CronSchedule("30 2 * * *", Berlin));
        builder.Services.AddHarmonyJob<Report>("report", "@daily", options => options.Database = "other");

        Assert.Throws<ArgumentException>(() => builder.Services.AddHarmonyJob<Report>("report", "@daily"));
        Assert.Throws<ArgumentException>(() => builder.Services.AddHarmonyJob<Report>("a b", "@daily"));
        Assert.Throws<ArgumentException>(() => builder.Services.AddHarmonyJob<Report>("a", "0 0 30 2 *"));
        Assert.ThrowsAny<FormatException>(() => builder.Services.AddHarmonyJob<Report>("a", "61 * * * *"));
    }

    [Fact]
    public async Task LongRun_BeginsOnce_AndAScheduleThatChangesMeanwhileAppliesAfterIt()
    {
        using IHost old = await StartAsync(options => options.ClaimFor = TimeSpan.FromMinutes(9));
        Report report = await BeginsAtAsync(First);
        using IHost updated = await StartAsync(cron: "0 4 * * *");
        await Poll.UntilAsync("11 minutes have passed", async () =>
        {
            _time.Advance(((await Store.Queue.PeekAsync(_name))!.Due - _time.GetUtcNow()) / 20);
            return _time.GetUtcNow() > First.AddMinutes(11);
        });

        Task stopped = old.StopAsync();
        report.Done.SetResult();
        await stopped;

        StoredJob job = await UntilAsync(job => job.Next.Due == First.AddHours(1.5), seconds: 1);
        Assert.Equal((JobOutcome.Succeeded, 1), (job.Last!.Outcome, job.Last.Number));
        Assert.Equal((0, true), (_begun.Reader.Count, report.IsDisposed));
    }

    [Fact]
    public async Task Failures_AreRetriedAndLogged_AndDoNotEndTheJob()
    {
        using IHost host = await StartAsync(options => options.MaxAttempts = 2);
        (await BeginsAtAsync(First)).Done.SetException(new IOException("no paper"));
        Report retry = await NextAsync();
        Assert.Equal((First, 2), (retry.Run.Due, retry.Run.Attempt));
        retry.Done.SetException(new TaskCanceledException("no ink"));

        Assert.Equal("TaskCanceledException: no ink", (await UntilAsync(job => job.Next.Due == Second)).Last!.Error);
        Assert.True(Logged("no paper") && Logged("gives up"));
        Assert.Equal(1, (await BeginsAtAsync(Second)).Run.Attempt);
    }

    [Fact]
    public async Task RunThatHangs_IsLoggedAtTheNextOccurrence_AndFailsAtItsTimeout()
    {
        using IHost host = await StartAsync(
            options => (options.Timeout, options.ClaimFor) = (TimeSpan.FromHours(2), TimeSpan.FromDays(1)),
            "30 * * * *");
        Report report = await BeginsAtAsync(First);
        _time.Advance(TimeSpan.FromMinutes(59));
        Assert.False(Logged("skips"));
        _time.Advance(TimeSpan.FromMinutes(60));
        Assert.Equal((true, false), (Logged("skips"), report.IsDisposed));

        _time.Advance(TimeSpan.FromMinutes(1));

        Assert.Equal(2, (await NextAsync()).Run.Attempt);
        Assert.True(Logged("TimeoutException"));
    }

    [Fact]
    public async Task Stop_CostsNoAttempt_AndMissedOccurrencesRunOnce()
    {
        using IHost before = await StartAsync(options => options.DrainTimeout = TimeSpan.Zero);
        await BeginsAtAsync(First);
        await before.StopAsync();
        await UntilAsync(job => job.Last?.Outcome == JobOutcome.Cancelled);

        _time.Advance(TimeSpan.FromDays(100));
        using IHost after = await StartAsync(options => options.MaxAttempts = 1);
        Report report = await NextAsync();
        report.Done.SetResult();

        await UntilAsync(job => job.Next.Due > _time.GetUtcNow());
        Assert.Equal((First, 1, 0), (report.Run.Due, report.Run.Attempt, _begun.Reader.Count));
    }

    [Fact]
    public async Task StopOfTheDatabase_LeavesARunningHandlerItsClaim()
    {
        using IHost host = await StartAsync();
        await BeginsAtAsync(First);
        HarmonyCollections collections = host.Services.GetRequiredKeyedService<HarmonyCollections>("work");

        await collections.Open(new QueueDefinition<int>("any")).Store.Held.StopAsync();

        Assert.Equal(1, (await Store.Queue.PeekAsync(_name))!.Attempts);
    }

    [Fact]
    public async Task Outage_DelaysTheRegistration_AndCancelsARunThatCannotRenewItsClaim()
    {
        _isCutOff = true;
        using IHost host = await StartAsync(options => options.ClaimFor = TimeSpan.FromSeconds(1));
        await Poll.UntilAsync("it is logged", () => Logged("Cannot register"));
        _time.SetUtcNow(First);
        _isCutOff = false;
        Report report = await NextAsync();

        _isCutOff = true;
        await UntilAsync(_ => report.IsDisposed, seconds: 1);
        _isCutOff = false;

        Report again = await NextAsync();
        Assert.Equal((First, 1), (again.Run.Due, again.Run.Attempt));
    }

    [Fact]
    public async Task Crash_InTheLastAttempt_LeavesTheNextOccurrence()
    {
        using IHost crashed = await StartAsync();
        await BeginsAtAsync(First);
        _isCutOff = true;
        crashed.Dispose();

        using IHost other = await StartAsync(options => options.MaxAttempts = 1, canBeCutOff: false);
        StoredJob job = await UntilAsync(job => job.Next.Due == Second, seconds: 5);
        _isCutOff = false;

        Assert.Equal((JobOutcome.Failed, 0), (job.Last!.Outcome, _begun.Reader.Count));
    }

    [Fact]
    public async Task Restore_ToBeforeTheJob_CancelsItsRun_AndItRegistersAgain()
    {
        await using ServedNode node = await ServedNode.StartAsync();
        _database = node.Connect(Route.WithoutData);
        await node.BackUpAsync();
        using IHost host = await StartAsync();
        Report report = await BeginsAtAsync(First);

        await node.RestoreAsync();

        _database = node.Connect(Route.Member);
        await UntilAsync(job => job.Last is null && report.IsDisposed, seconds: 1);
        await BeginsAtAsync(Second);
    }

    [Fact]
    public async Task LostClaim_NeitherBeginsNorEndsAnAttempt()
    {
        JobStore store = Store;
        _time.SetUtcNow((await store.DeclareAsync(new JobDeclarer(store.Own, _time.GetUtcNow()), default)).Next.Due);
        using var limit = new CancellationTokenSource(Limit);
        await using var claims = store.Queue.ReceiveAsync(TimeSpan.FromHours(1), 1, limit.Token).GetAsyncEnumerator();
        await claims.MoveNextAsync();
        JobAttempt attempt = await store.BeginAsync(claims.Current);

        await store.Queue.RetryAsync(claims.Current);

        await Assert.ThrowsAsync<DeliveryLostException>(() => store.BeginAsync(claims.Current));
        await Assert.ThrowsAsync<DeliveryLostException>(
            () => store.EndAsync(claims.Current, attempt with { Outcome = JobOutcome.Failed }, isFinal: false));
        Assert.Equal(attempt, (await UntilAsync(_ => true)).Last);
    }

    [Fact]
    public async Task RemovedJob_IsDeletedAfterFortyDays()
    {
        await Store.DeclareAsync(new JobDeclarer(Store.Own, _time.GetUtcNow()), default);
        _time.Advance(TimeSpan.FromDays(39));
        await Store.SweepAsync(default);
        Assert.Equal(1, await Store.Queue.CountAsync());

        _time.Advance(TimeSpan.FromDays(2));
        await Store.SweepAsync(default);
        Assert.Empty(await shared.KeysAsync($"harmony.jobs.{_name}"));
        Assert.False(await With(_database).Open(JobStore.Jobs).ContainsKeyAsync(_name));
    }

    private HarmonyCollections With(IHarmonyDb db) => new(db, new CollectionOptions { TimeProvider = _time });

    private bool Logged(string text) => _logs.Events.Any(line => line.Text.Contains(text, StringComparison.Ordinal));

    private Task<Report> NextAsync() => _begun.Reader.ReadAsync().AsTask().WaitAsync(Limit);

    private async Task<Report> BeginsAtAsync(DateTimeOffset due)
    {
        _time.SetUtcNow(due);
        Report report = await NextAsync();
        Assert.Equal(due, report.Run.Due);
        return report;
    }

    // The clock advances by so many seconds with each look.
    private async Task<StoredJob> UntilAsync(Func<StoredJob, bool> condition, int seconds = 0)
    {
        StoredJob? job = null;
        await Poll.UntilAsync("the job has the expected state", async () =>
        {
            _time.Advance(TimeSpan.FromSeconds(seconds));
            (_, job) = await With(_database).Open(JobStore.Jobs).TryGetAsync(_name);
            return job is not null && condition(job);
        });
        return job!;
    }

    private async Task<IHost> StartAsync(
        Action<HarmonyJobOptions>? configure = null, string cron = "30 2 * * *", bool canBeCutOff = true)
    {
        IHarmonyDb database = ObservedDatabase.Of(_database, _ =>
        {
            if (_isCutOff && canBeCutOff)
            {
                throw new RequestTimeoutException("There is no quorum.");
            }
        });
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Logging.AddProvider(_logs);
        builder.Services.AddKeyedSingleton("work", With(database)).AddSingleton(_begun);
        builder.Services.AddHarmonyJob<Report>(_name, new CronSchedule(cron, Berlin), options =>
        {
            (options.Database, options.RetryDelay) = ("work", TimeSpan.Zero);
            configure?.Invoke(options);
        });
        IHost host = builder.Build();
        await host.StartAsync();
        return host;
    }

    public sealed class Report(Channel<Report> begun) : IRecurringJob, IDisposable
    {
        public TaskCompletionSource Done { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public JobRun Run { get; private set; } = null!;

        public bool IsDisposed { get; private set; }

        public Task RunAsync(JobRun run, CancellationToken cancellationToken)
        {
            Run = run;
            begun.Writer.TryWrite(this);
            return Done.Task.WaitAsync(cancellationToken);
        }

        public void Dispose() => IsDisposed = true;
    }
}
