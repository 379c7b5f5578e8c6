using Google.Protobuf;
using HarmonyDB.Client;
using HarmonyDB.Server.Services;
using Xunit;

namespace HarmonyDB.Server.Tests;

/// <summary>Places in a queue whose database fails, or takes its time.</summary>
public sealed class WaiterQueueTests
{
    private static readonly byte[] Name = [.. "job"u8];
    private static readonly KeyValue Own = new("job/2"u8.ToArray(), default, 3, 3, 1, 2);
    private static readonly KeyValue Other = Own with { Key = "job/1"u8.ToArray(), CreateRevision = 2 };

    [Fact]
    [Trait("Speed", "Slow")]
    public async Task CallerGivesUp_NoLeaderTakesThePlaceBack_IsToldSoon()
    {
        var database = new FakeDatabase { TxnAnswer = header => Joined(header, Own, Other) };
        var turns = new WaiterQueue(database);
        var place = await turns.JoinAsync(Name, Own.Lease, default, CancellationToken.None);

        database.Wait = token => Task.Delay(Timeout.Infinite, token);
        using var patience = new CancellationTokenSource();
        var turn = turns.WaitAsync(place, patience.Token);
        await patience.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => turn.WaitAsync(TimeSpan.FromSeconds(20)));
        Assert.Equal(Own.Key, Assert.IsType<DeleteRangeRequest>(Assert.Single(database.LastTxn!.Success)).Key);
    }

    [Theory]
    [InlineData(false, 2)]
    [InlineData(true, 1)]
    public Task CallerGivesUp_PlaceIsStillBeingWritten_IsTakenBackUnlessAnEarlierCallMayHoldIt(
        bool wasThere, int requests) => WithoutContextAsync(async () =>
        {
            var written = new TaskCompletionSource();
            var database = new FakeDatabase
            {
                TxnAnswer = header => Joined(header, Own, Own, wasThere ? Own with { ModRevision = 2 } : null),
                Wait = written.Task.WaitAsync,
            };
            using var patience = new CancellationTokenSource();
            var joining = new WaiterQueue(database).JoinAsync(Name, Own.Lease, default, patience.Token);
            await patience.CancelAsync();
            await Assert.ThrowsAnyAsync<OperationCanceledException>(() => joining);
            written.SetResult();
            Assert.Equal(requests, database.Requests);
        });

    [Fact]
    public Task CallerGivesUp_PlaceIsBeingTouchedForItsTurn_IsTakenBack() => WithoutContextAsync(async () =>
    {
        var database = new FakeDatabase { TxnAnswer = header => Joined(header, Own, Other) };
        var turns = new WaiterQueue(database);
        var place = await turns.JoinAsync(Name, Own.Lease, default, default);

        // The second request finds an empty queue; the third takes its time.
        var written = new TaskCompletionSource();
        var touched = Own with { ModRevision = 4 };
        database.TxnAnswer = header => Joined(header, touched, touched, Own);
        database.Wait = token => database.Requests == 3 ? written.Task.WaitAsync(token) : Task.CompletedTask;
        using var patience = new CancellationTokenSource();
        var turn = turns.WaitAsync(place, patience.Token);
        await patience.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => turn);
        written.SetResult();
        Assert.Equal(
            TxnCompare.ModRevision(Own.Key, TxnCompareResult.Equal, touched.ModRevision),
            Assert.Single(database.LastTxn!.Compares));
        Assert.Equal(Own.Key, Assert.IsType<DeleteRangeRequest>(Assert.Single(database.LastTxn.Success)).Key);
    });

    [Fact]
    public Task CallersGiveUpInTurn_PlaceIsStillBeingWritten_IsWrittenOnceAndTakenBack() =>
        WithoutContextAsync(async () =>
        {
            var written = new TaskCompletionSource();
            var database =
                new FakeDatabase { TxnAnswer = header => Joined(header, Own, Own), Wait = written.Task.WaitAsync };
            var turns = new WaiterQueue(database);
            for (var call = 0; call < 2; call++)
            {
                using var patience = new CancellationTokenSource();
                var joining = turns.JoinAsync(Name, Own.Lease, default, patience.Token);
                await patience.CancelAsync();
                await Assert.ThrowsAnyAsync<OperationCanceledException>(() => joining);
            }

            written.SetResult();
            Assert.Equal(2, database.Requests);
            Assert.Equal(Own.Key, Assert.IsType<DeleteRangeRequest>(Assert.Single(database.LastTxn!.Success)).Key);
            Assert.True((await turns.JoinAsync(Name, Own.Lease, default, default)).IsFirst);
        });

    [Fact]
    public Task CallerGivesUp_PlaceIsBeingGivenItsValue_IsTakenBack() => WithoutContextAsync(async () =>
    {
        var database = await GiveUpCampaignAsync(header => Joined(header with { Revision = 4 }, Own, Other));
        Assert.Equal(
            TxnCompare.ModRevision(Own.Key, TxnCompareResult.Equal, 4), Assert.Single(database.LastTxn!.Compares));
        Assert.Equal(Own.Key, Assert.IsType<DeleteRangeRequest>(Assert.Single(database.LastTxn.Success)).Key);
    });

    [Fact]
    public Task CallerGivesUp_PlaceIsBeingGivenItsValueAndHasItsTurnByThen_StaysWithTheEarlierCall() =>
        WithoutContextAsync(async () =>
        {
            var database = await GiveUpCampaignAsync(header => Joined(header, Own, Own));
            Assert.IsType<PutRequest>(database.LastTxn!.Success[0]);
        });

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public async Task Campaign_LeaderFallsBeforeItAnswers_HoldsThePlaceThatMayBeWritten(int failing)
    {
        var database = new FakeDatabase();
        database.TxnAnswer = header =>
            database.LastTxn!.Failure.Count > 0 ? Joined(header, Own, Own, Own) : Joined(header, Own, Own);
        database.Wait = _ => database.Requests == failing
            ? Task.FromException(new OutcomeUnknownException("The leader fell."))
            : Task.CompletedTask;
        var request = new Etcd.CampaignRequest
        {
            Name = ByteString.CopyFrom(Name),
            Lease = Own.Lease,
            Value = ByteString.CopyFromUtf8("new"),
        };
        Assert.Equal(
            Own.CreateRevision,
            (await new ElectionService(database, new WaiterQueue(database)).CampaignAsync(request, default))
                .Leader.Rev);
        Assert.Equal(3, database.Requests);
    }

    [Fact]
    public async Task Join_PlaceIsNew_AnswerIsWithoutItsValue()
    {
        var database = new FakeDatabase { TxnAnswer = header => Joined(header, Own, Own) };
        var place = await new WaiterQueue(database).JoinAsync(Name, Own.Lease, "v"u8.ToArray(), default);
        Assert.DoesNotContain(database.LastTxn!.Success, operation => operation is RangeRequest { KeysOnly: false });
        Assert.Equal("v"u8.ToArray(), place.Own.Value.ToArray());
    }

    [Fact]
    public async Task Join_PlaceIsThere_AnswerHasItsValueOnce()
    {
        var database = new FakeDatabase { TxnAnswer = header => Joined(header, Own, Own, Own) };
        await new WaiterQueue(database).JoinAsync(Name, Own.Lease, default, default);
        Assert.Single(
            database.LastTxn!.Failure,
            operation => operation is RangeRequest { KeysOnly: false } or PutRequest { PreviousKeyValue: true });
    }

    [Fact]
    public async Task Wait_PlaceIsTouchedForItsTurn_AnswerIsWithoutItsValue()
    {
        var database = new FakeDatabase { TxnAnswer = header => Joined(header, Own, Other) };
        var turns = new WaiterQueue(database);
        var place = await turns.JoinAsync(Name, Own.Lease, "v"u8.ToArray(), default);
        database.TxnAnswer = header => Joined(header, Own, Own, Own);
        place = await turns.WaitAsync(place, default);
        Assert.DoesNotContain(database.LastTxn!.Failure, operation => operation is RangeRequest { KeysOnly: false });
        Assert.Equal("v"u8.ToArray(), place.Own.Value.ToArray());
    }

    // There, a task's continuation runs before the code that completes it continues.
    private static Task WithoutContextAsync(Func<Task> test) => Task.Run(test);

    /// <summary>
    /// Gives a campaign up while its second request, which gives the place another value, takes its time.
    /// </summary>
    /// <param name="changed">What that request ends with.</param>
    private static async Task<FakeDatabase> GiveUpCampaignAsync(Func<ResponseHeader, TxnResult> changed)
    {
        var written = new TaskCompletionSource();
        var database = new FakeDatabase();
        database.TxnAnswer = header => database.Requests == 1 ? Joined(header, Own, Other, Own) : changed(header);
        database.Wait = token => database.Requests == 2 ? written.Task.WaitAsync(token) : Task.CompletedTask;
        using var patience = new CancellationTokenSource();
        var request = new Etcd.CampaignRequest
        {
            Name = ByteString.CopyFrom(Name),
            Lease = Own.Lease,
            Value = ByteString.CopyFromUtf8("new"),
        };
        var campaign = new ElectionService(database, new WaiterQueue(database)).CampaignAsync(request, patience.Token);
        await patience.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => campaign);
        written.SetResult();
        return database;
    }

    private static TxnResult Joined(ResponseHeader header, KeyValue own, KeyValue first, KeyValue? before = null)
    {
        var put = new PutResult(header, null);
        return new(
            header,
            before is null,
            before is null ? [put, Found(own), Found(first)] : [Found(before), put, Found(own), Found(first)]);

        RangeResult Found(KeyValue keyValue) => new(header, [keyValue], false, 1);
    }
}
