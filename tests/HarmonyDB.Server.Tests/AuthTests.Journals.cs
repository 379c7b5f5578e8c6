using HarmonyDB.Server.Client;
using Xunit;
using Db = HarmonyDB.Client;
using Right = HarmonyDB.Server.Etcd.JournalPermission.Types.Type;

namespace HarmonyDB.Server.Tests;

public sealed partial class AuthTests
{
    [Fact]
    [Trait("Speed", "Slow")]
    public async Task Journal_EveryCall_NeedsThePermissionForThatJournal()
    {
        string user = await node.AddUserAsync();
        await GrantJournalAsync(user, Right.Read, "readable");
        Assert.Equal(Denied, (await GrpcAsync(JournalMethods.Upload, await node.LogInAsync(user))).Message);
        await GrantJournalAsync(user, Right.Write, "writable");
        var client = new HarmonyDbClient(node.Connect(user));
        Func<Db.IEventStreams, Task>[] reads =
        [
            journal => journal.GetAsync("s"),
            journal => journal.StatisticsAsync(),
            journal => journal.ReadAsync(new()).ToListAsync().AsTask(),
            journal => journal.ListPagesAsync(new()).ToListAsync().AsTask(),
            journal => journal.ListSnapshotsAsync("s", new()).ToListAsync().AsTask(),
            journal => journal.LoadSnapshotAsync("s", new()),
        ];
        Func<Db.IEventStreams, Task>[] writes =
        [
            journal => journal.AppendAsync(new("s", []) { FirstSequenceNumber = 1, LastSequenceNumber = 1 }),
            journal => journal.SaveSnapshotAsync("s", new(1, 1, new byte[600_000])),
            journal => journal.DeleteAsync("s", 1),
        ];

        foreach (string name in (string[])["readable", "writable", "foreign"])
        {
            await node.Database.Streams(name).SaveSnapshotAsync("s", new(1, 1, new byte[1]));
            foreach (Func<Db.IEventStreams, Task> call in reads.Concat(writes))
            {
                Exception? failure = await Record.ExceptionAsync(() => call(client.Streams(name)));
                bool isAllowed = name == (reads.Contains(call) ? "readable" : "writable");
                Assert.True(isAllowed ? failure is null : failure is Db.AuthException, $"{name}: {failure}");
            }
        }

        Assert.Equal(["readable"], await client.Streams("readable").ListJournalsAsync());
        Assert.Empty((await node.Root.RoleGetAsync(new() { Role = user })).Perm);
    }

    private Task GrantJournalAsync(string role, Right right, string journal) =>
        node.Root.RoleGrantJournalAsync(new() { Role = role, Perm = new() { PermType = right, Journal = journal } });
}
