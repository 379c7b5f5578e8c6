using System.Collections.Concurrent;
using System.Diagnostics.Metrics;
using System.Threading.Channels;
using HarmonyDB.Hosting;
using HarmonyDB.Testing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Time.Testing;

namespace HarmonyDB.Collections.Tests;

/// <summary>Recurring jobs, in a named database on a node without data.</summary>
[Collection(nameof(SharedCluster))]
[Trait("Speed", "Slow")]
public class JobTests(SharedCluster shared)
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
    private IHarmonyDb _database = shared.WithoutData;
    private volatile bool _isCutOff;

    private JobStore Store => new(With(_database), _name, new("@daily", "UTC"), new());

    private HarmonyJobs Jobs => new(With(_database));

    [Fact]
    public void Durations_HaveBucketsForWorkOfADay()
    {
        WorkMetrics.ItemEnded(_name, "succeeded", TimeSpan.Zero);
        ConcurrentDictionary<string, Instrument> published = [];
        using (var listener = new MeterListener { InstrumentPublished = (each, _) => published[each.Name] = each })
        {
            listener.Start();
        }

        Assert.All(
            [published["harmonydb.job.duration"], published["harmonydb.queue.attempt.duration"]],
            each => Assert.Equal(86_400, ((Histogram<double>)each).Advice!.HistogramBucketBoundaries![^1]));
    }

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
        Assert.False(Logged("skips") || (await Jobs.GetAsync(_name))!.IsOverdue);
        _time.Advance(TimeSpan.FromMinutes(60));
        Assert.Equal((true, false), (Logged("skips"), report.IsDisposed));
        await HasHealthAsync(host, HealthStatus.Degraded, "is overdue");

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
        Assert.Contains("crashed", Assert.Single(await Jobs.HistoryAsync(_name)).Error);
    }

    [Fact]
    public async Task Restore_ToBeforeTheJob_CancelsItsRun_AndItRegistersAgain()
    {
        await using ServedNode node = await ServedNode.StartAsync();
        _database = node.Connect(shared.Route);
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
        JobAttempt attempt = (await store.BeginAsync(claims.Current))!;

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
        Assert.True(await Jobs.GetAsync(_name) is { IsOverdue: true, IsDeclared: false });
        await Jobs.PauseAsync(_name);
        await Store.SweepAsync(default);
        Assert.Equal(1, await Store.Queue.CountAsync());

        _time.Advance(TimeSpan.FromDays(2));
        await Store.SweepAsync(default);
        Assert.Empty(await shared.KeysAsync($"harmony.jobs.{_name}"));
        Assert.False(await With(_database).Open(JobKeys.Jobs).ContainsKeyAsync(_name));
    }

    [Fact]
    public async Task EachDayOfAFakeClock_HasItsRecordedRun_AndTheHistoryKeepsTwenty()
    {
        using var telemetry = new WorkTelemetry(_name);
        using IHost host = await StartAsync();
        for (int day = 0; day < 22; day++)
        {
            _time.Advance(TimeSpan.FromDays(1));
            Task<HarmonyJobStatus> recorded = WaitAsync();
            (await NextAsync()).Done.SetResult();
            Assert.Equal(_time.GetUtcNow(), (await recorded).LastSuccess);
        }

        await host.StopAsync();
        Assert.Equal(
            Enumerable.Range(0, 20).Select(ago => _time.GetUtcNow().AddDays(-ago)),
            (await Jobs.HistoryAsync(_name)).Select(run => run.Started));
        Assert.Equal(22, telemetry.Spans.DistinctBy(span => span.TraceId).Count());
    }

    [Fact]
    public async Task GivenUp_ShowsInHistoryMetricsAndHealth_UntilASuccess()
    {
        using var telemetry = new WorkTelemetry(_name);
        using IHost host = await StartAsync(options => options.MaxAttempts = 1);
        (await BeginsAtAsync(First)).Done.SetResult();
        await WaitAsync();
        Report report = await BeginsAtAsync(Second);
        _time.Advance(TimeSpan.FromSeconds(3));
        report.Done.SetException(new IOException("no paper", new FormatException("torn \ud800")));
        await WaitAsync();

        RecordedRun run = (await Jobs.HistoryAsync(_name))[0];
        Assert.Equal((JobOutcome.Failed, Environment.MachineName, 3), (run.Outcome, run.Node, run.Duration?.Seconds));
        Assert.Matches("(?s)no paper.*torn.* at ", run.StackTrace);
        Assert.Equal(
            ["attempts given_up 1", "attempts succeeded 1", "duration given_up 3", "duration succeeded 0"],
            telemetry.Recorded("harmonydb.job."));
        Assert.Equal(
            ["given_up 1", "overdue 0", "paused 0", "success.age 84603"],
            await telemetry.GaugesAsync(With(_database), "harmonydb.job."));

        await Jobs.RunNowAsync(_name);
        report = await NextAsync();
        await HasHealthAsync(host, HealthStatus.Degraded, "gave up");
        report.Done.SetResult();
        await HasHealthAsync(host, HealthStatus.Healthy, "No job");
        _isCutOff = true;
        await HasHealthAsync(host, HealthStatus.Degraded, "cannot be read");
    }

    [Fact]
    public async Task RunNow_WithoutASchedule_NeverOverlaps_AndEndsTheWaitForARetry()
    {
        await Assert.ThrowsAsync<KeyNotFoundException>(() => Jobs.RunNowAsync(_name));
        using IHost one = await StartAsync(options => options.RetryDelay = Limit, cron: null);
        using IHost other = await StartAsync(options => options.RetryDelay = Limit, cron: null);
        Assert.True(await WaitAsync() is { Schedule: null, NextRun: null, LastRun: null });
        await Jobs.RunNowAsync(_name);
        Report first = await NextAsync();

        await Task.WhenAll(Jobs.RunNowAsync(_name), Jobs.RunNowAsync(_name));
        await Store.DeclareAsync(new JobDeclarer(JobSchedule.None, _time.GetUtcNow()), default);
        first.Done.SetResult();
        Report second = await NextAsync();
        Assert.Equal(JobOutcome.Succeeded, Assert.Single(await Jobs.HistoryAsync(_name)).Outcome);
        second.Done.SetException(new IOException("no paper"));
        Assert.Equal(_time.GetUtcNow() + Limit, (await WaitAsync()).NextRun);
        await Jobs.RunNowAsync(_name);
        (await NextAsync()).Done.SetResult();

        Assert.True(await WaitAsync() is { NextRun: null, LastRun.Attempt: 2 });
        Assert.NotEqual(first.Run.Due, second.Run.Due);
    }

    [Fact]
    public async Task Wait_WithAClockBehindTheNodeThatTookTheRequest_WaitsForTheRun()
    {
        var declarer = new JobDeclarer(JobSchedule.None, _time.GetUtcNow());
        await Store.DeclareAsync(declarer, default);
        await Jobs.RunNowAsync(_name);
        await Store.DeclareAsync(declarer, default);
        int reads = 0;
        var behind = new HarmonyCollections(
            ObservedDatabase.Of(_database, _ => Interlocked.Increment(ref reads)),
            new CollectionOptions { TimeProvider = new FakeTimeProvider(_time.GetUtcNow().AddSeconds(-1)) });

        Task<HarmonyJobStatus> wait = new HarmonyJobs(behind).WaitAsync(_name);
        await Poll.UntilAsync("it has looked at the job", () => wait.IsCompleted || Volatile.Read(ref reads) > 20);
        using IHost host = await StartAsync(cron: null);
        (await NextAsync()).Done.SetResult();

        Assert.Equal(JobOutcome.Succeeded, (await wait.WaitAsync(Limit)).LastRun?.Outcome);
    }

    [Fact]
    public async Task Pause_SurvivesADeployment_AllowsRunNow_AndResumeMakesUpOneRun()
    {
        using IHost old = await StartAsync();
        Report report = await BeginsAtAsync(First);
        await Jobs.PauseAsync(_name);
        report.Done.SetResult();
        await old.StopAsync();
        _time.Advance(TimeSpan.FromDays(3));
        using IHost updated = await StartAsync(cron: "0 4 * * *");
        await UntilAsync(job => job.InForce().Expression == "0 4 * * *");
        Assert.True(await WaitAsync() is { IsPaused: true, IsOverdue: false, NextRun: null });

        await Jobs.RunNowAsync(_name);
        (await BeginsAtAsync(_time.GetUtcNow())).Done.SetResult();
        await WaitAsync();
        _time.Advance(TimeSpan.FromDays(3));
        await WaitAsync();
        await Jobs.ResumeAsync(_name);
        (await NextAsync()).Done.SetResult();

        Assert.True((await WaitAsync()).NextRun > _time.GetUtcNow());
        Assert.Equal(3, (await Jobs.HistoryAsync(_name)).Count);
    }

    [Fact]
    public async Task RunNow_DuringALastAttemptThatCrashes_StillRuns()
    {
        JobStore store = Store;
        _time.SetUtcNow((await store.DeclareAsync(new JobDeclarer(store.Own, _time.GetUtcNow()), default)).Next.Due);
        await store.BeginAsync(await store.Queue.ReceiveAsync(Limit).FirstAsync());
        await Jobs.RunNowAsync(_name);
        _time.Advance(2 * Limit);

        using IHost host = await StartAsync(options => options.MaxAttempts = 1);

        await BeginsAtAsync(_time.GetUtcNow());
    }

    [Fact]
    public async Task RunNow_JustAfterTheStart_WaitsOnlyForAJobOfThisHost()
    {
        int requests = 0;
        IHarmonyDb counted = ObservedDatabase.Of(_database, _ => Interlocked.Increment(ref requests));
        var jobs = new HarmonyJobs(With(counted)) { Declared = [_name] };
        await Assert.ThrowsAsync<KeyNotFoundException>(() => jobs.RunNowAsync("other"));
        int oneTry = requests;

        Task requested = jobs.RunNowAsync(_name);
        await Poll.UntilAsync("it tries again", () => requests > 3 * oneTry || requested.IsCompleted);
        using IHost host = await StartAsync(cron: null);
        await requested;

        await NextAsync();
        Assert.Equal([_name], host.Services.GetRequiredKeyedService<HarmonyJobs>("work").Declared);
    }

    [Fact]
    public async Task NextRun_BetweenTheClaimAndItsAttempt_IsNotTheEndOfTheClaim()
    {
        JobStore store = Store;
        _time.SetUtcNow((await store.DeclareAsync(new JobDeclarer(store.Own, _time.GetUtcNow()), default)).Next.Due);
        using var claimer = new Claimer(store.Queue.Store, store.Queue.Store.NewWorker(1, Limit));
        await claimer.TakeAsync(new Demand(Limit, () => 1), default).WaitAsync(Limit);

        Assert.Null((await Jobs.GetAsync(_name))!.NextRun);
    }

    [Fact]
    public async Task Pause_AfterTheClaim_BeginsNoAttempt()
    {
        JobStore store = Store;
        _time.SetUtcNow((await store.DeclareAsync(new JobDeclarer(store.Own, _time.GetUtcNow()), default)).Next.Due);
        Delivery<DateTimeOffset> claimed = await store.Queue.ReceiveAsync(Limit).FirstAsync();

        await Jobs.PauseAsync(_name);

        Assert.Null(await store.BeginAsync(claimed));

        // Release 0.5.0 leaves an item with the right value alone, and replaces a missing one.
        QueueItem<DateTimeOffset> item = (await store.Queue.PeekAsync(_name))!;
        Assert.Equal((claimed.Item, DateTimeOffset.MaxValue), (item.Item, item.Due));
        await Jobs.ResumeAsync(_name);
        Assert.Null(await store.Queue.PeekAsync(_name));
    }

    private static Task HasHealthAsync(IHost host, HealthStatus level, string text) => Poll.UntilAsync(text, async () =>
    {
        HealthReport report = await host.Services.GetRequiredService<HealthCheckService>()
            .CheckHealthAsync(check => !check.Tags.Contains("ready"));
        return report.Status == level && report.Entries["harmonydb.jobs"].Description!.Contains(text);
    });

    private Task<HarmonyJobStatus> WaitAsync() => Jobs.WaitAsync(_name).WaitAsync(Limit);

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
            (_, job) = await With(_database).Open(JobKeys.Jobs).TryGetAsync(_name);
            return job is not null && condition(job);
        });
        return job!;
    }

    private async Task<IHost> StartAsync(
        Action<HarmonyJobOptions>? configure = null, string? cron = "30 2 * * *", bool canBeCutOff = true)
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
        builder.Services.AddKeyedSingleton("work", With(database)).AddSingleton(_begun).AddHealthChecks();
        _ = cron is null
            ? builder.Services.AddHarmonyJob<Report>(_name, Configure)
            : builder.Services.AddHarmonyJob<Report>(_name, new CronSchedule(cron, Berlin), Configure);
        IHost host = builder.Build();
        await host.StartAsync();
        return host;

        void Configure(HarmonyJobOptions options)
        {
            (options.Database, options.RetryDelay) = ("work", TimeSpan.Zero);
            configure?.Invoke(options);
        }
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

    [Collection(nameof(ConnectedCluster))]
    public sealed class Connected(ConnectedCluster shared) : JobTests(shared);
}
