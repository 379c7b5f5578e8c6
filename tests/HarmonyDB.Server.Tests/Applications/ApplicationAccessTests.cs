using Google.Protobuf;
using HarmonyDB.Client;
using HarmonyDB.Messages;
using HarmonyDB.Server.Client;
using Xunit;
using static HarmonyDB.Server.Tests.AuthNode;
using Kind = HarmonyDB.Server.Etcd.Permission.Types.Type;
using Outcome = HarmonyDB.Messages.ForwardedBatchAnswerMessage.Types.Outcome;

namespace HarmonyDB.Server.Tests;

/// <summary>What a server lets an application with a connection string do, and what it tells it.</summary>
[Trait("Speed", "Slow")]
public sealed class ApplicationAccessTests(AuthNode node) : IClassFixture<AuthNode>
{
    private static readonly byte[] Own = "own"u8.ToArray();
    private static readonly byte[] Other = "other"u8.ToArray();

    [Fact]
    public async Task Application_HasOnlyTheRightsOfItsLogin()
    {
        await using var app = new ConnectedApplication(node.Url, await node.AddUserAsync(Allow(Kind.Readwrite, "own")));
        IHarmonyDb db = app.Database;
        long revision = (await db.PutAsync(new(Own, Own))).Header.Revision;
        Func<Task>[] denied =
        [
            () => db.PutAsync(new(Other, Own)),
            () => db.GetAsync(Other),
            () => db.TxnAsync(new() { Success = [new RangeRequest(Other)] }),
            () => db.ScanPagesAsync(new(Other, Own)).FirstAsync().AsTask(),
            () => db.WatchAsync(new(Other)).FirstAsync().AsTask(),
            () => db.Streams().GetAsync("a"),
            () => db.Streams().PurgeAsync("a"),
            () => db.CompactAsync(new(revision)),
            () => db.SnapshotAsync().FirstAsync().AsTask(),
            () => db.HashKeyspaceAsync(0),
            () => db.DefragmentAsync(),
            () => db.RemoveMemberAsync(1),
            () => db.RaiseAlarmAsync(new(1, AlarmKind.NoSpace)),
        ];

        foreach (Func<Task> call in denied)
        {
            Assert.Equal(AuthRefusal.PermissionDenied, (await Assert.ThrowsAsync<AuthException>(call)).Reason);
        }

        Assert.Equal(revision, (await db.GetAsync(Own))!.ModRevision);
    }

    [Fact]
    public async Task Batch_CannotNameAnotherCaller_AMembersSession_OrAMembersCommand()
    {
        EtcdClient client = node.Connect(await node.AddUserAsync());
        using EtcdStream<ConnectRequest, ConnectResponse> stream = await client.Transport.OpenAsync(
            node.Url, EtcdMethods.Connect, ConnectResponse.Parser, AuthNode.WaitLimit, default,
            new ConnectRequest { Calls = new() }, goesOn: true);

        // The response to that keep-alive.
        Assert.NotNull(await stream.ReadAsync().AsTask().WaitAsync(AuthNode.WaitLimit));
        var put = new PutCommand { Key = Bytes("other") };
        Command[] invalid =
        [
            new() { Put = put, Session = new() { Id = 1 << 16, Sequence = 1 } },
            new() { HashReport = new() { MemberId = 1 } },
            new() { Stream = new() { Sweep = true } },
            new() { Mark = new() { Name = "false" } },
            new() { Put = new() },
        ];

        foreach (Command command in invalid)
        {
            Assert.Equal(Outcome.Invalid, (await SendAsync(command)).Outcome);
        }

        ForwardedBatchAnswerMessage asRoot = await SendAsync(new() { Put = put, Caller = new() { User = "root" } });
        Assert.Equal(CommandRefusal.AuthRefused, Assert.Single(asRoot.Results).Refusal);

        async Task<ForwardedBatchAnswerMessage> SendAsync(Command command)
        {
            ulong cluster = (await node.Database.StatusAsync()).Header.ClusterId;
            ByteString payload = new CommandBatch { Commands = { command } }.ToByteString();
            await stream.WriteAsync(new() { Batch = new() { ClusterId = cluster, BatchId = 1, Payload = payload } });
            return Assert.Single((await stream.ReadAsync())!.Outcomes);
        }
    }

    [Fact]
    public async Task WrongPassword_IsNamedByCallsAndTheLog_UntilTheServerAcceptsIt()
    {
        const string Password = "not-set-yet";
        const string Remedy = "Correct Username and Password";
        string user = await node.AddUserAsync(Allow(Kind.Readwrite, "own"));
        await using var app = new ConnectedApplication(node.Url, user, Password);
        await app.LogsAsync(Remedy);
        IHarmonyDb hasty = app.Database.WithTimeout(TimeSpan.FromMilliseconds(300));

        Exception read = await Assert.ThrowsAsync<RequestTimeoutException>(() => hasty.GetAsync(Own));
        Exception write = await Assert.ThrowsAsync<RequestTimeoutException>(() => hasty.PutAsync(new(Own, Own)));
        await node.Root.UserChangePasswordAsync(new() { Name = user, Password = Password });
        await app.Database.PutAsync(new(Own, Own));

        Assert.All([read, write], failure => Assert.Contains(Remedy, failure.Message, StringComparison.Ordinal));
        Assert.DoesNotContain(Password, $"{read}{write}{string.Concat(app.Log.Lines)}", StringComparison.Ordinal);
    }

    [Fact]
    public async Task EndedLogin_IsRenewed_AndAWatchContinues()
    {
        string user = await node.AddUserAsync(Allow(Kind.Read, "own"));
        await using var app = new ConnectedApplication(node.Url, user);
        await using IAsyncEnumerator<WatchResponse> watch = app.Database.WatchAsync(new(Own)).GetAsyncEnumerator();
        await watch.MoveNextAsync();

        await node.Root.UserChangePasswordAsync(new() { Name = user, Password = PasswordOf(user) });
        PutResult put = await node.Database.PutAsync(new(Own, Own));

        Assert.True(await watch.MoveNextAsync().AsTask().WaitAsync(AuthNode.WaitLimit));
        Assert.Equal(put.Header.Revision, Assert.Single(watch.Current.Events).Revision);
    }

    [Fact]
    public async Task MissingLogin_IsLoggedWithItsRemedy()
    {
        await using var anonymous = new ConnectedApplication(node.Url, user: null);

        await anonymous.LogsAsync("Add Username and Password");
    }

    [Fact]
    public async Task LargeReads_TakeTurnsInTheServersBudget_AndOneBeyondItNamesTheSetting()
    {
        await using HarmonyServer server = await HarmonyServer.StartAsync(
            node.Database, new HarmonyServerOptions { Port = 0, MaxAnswerBytes = 4 << 20 });
        await using var app = new ConnectedApplication(new($"http://{server.Endpoint}"), "root");
        for (byte i = 0; i < 25; i++)
        {
            await app.Database.PutAsync(new(new byte[] { 1, i }, new byte[200_000]));
        }

        var all = new RangeRequest(new byte[] { 1 }, new byte[] { 2 });
        RangeResult[] parts = await Task.WhenAll(
            Enumerable.Range(0, 20).Select(_ => app.Database.RangeAsync(all with { Limit = 8 })));
        Exception tooLarge = await Assert.ThrowsAsync<InvalidRequestException>(() => app.Database.RangeAsync(all));

        Assert.All(parts, part => Assert.Equal(1_600_000, part.KeyValues.Sum(entry => entry.Value.Length)));
        Assert.Contains("max-answer-bytes", tooLarge.Message, StringComparison.Ordinal);
    }
}
