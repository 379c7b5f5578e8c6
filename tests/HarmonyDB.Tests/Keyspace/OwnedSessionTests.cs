using Google.Protobuf;
using HarmonyDB.Keyspace;
using HarmonyDB.Messages;
using Xunit;
using AuthAction = HarmonyDB.Messages.AuthCommand.Types.Action;

namespace HarmonyDB.Tests.Keyspace;

/// <summary>The sessions of network clients.</summary>
public sealed class OwnedSessionTests : IDisposable
{
    private readonly KeyspaceFixture _keyspace = new();

    public OwnedSessionTests() => _keyspace.RaiseClusterVersion();

    public void Dispose() => _keyspace.Dispose();

    [Theory]
    [InlineData("put", "ada")]
    [InlineData("txn", "zoë")]
    [InlineData("delete", "")]
    public void CommandOfAnotherLogin_GetsNoResultAndChangesNothing(string kind, string owner)
    {
        ulong session = Register(owner, 1)[0];
        Command own = Write(kind, session, 1, owner);
        byte[] entry = new CommandBatch { Commands = { own } }.ToByteArray();
        Assert.Equal(kind == "delete" ? 0 : 1, PlainCommands.Count(entry));
        CommandResult first = _keyspace.Apply(own);
        _keyspace.Reopen();
        KeyspaceState before = _keyspace.StateMachine.State;

        Assert.Equal(CommandRefusal.SessionExpired, _keyspace.Apply(Write(kind, session, 1, "bob")).Refusal);
        Assert.Equal(CommandRefusal.SessionExpired, _keyspace.Apply(Write(kind, session, 2, "bob")).Refusal);

        Assert.Equal(before, _keyspace.StateMachine.State);
        Assert.Equal((CommandRefusal.NotRefused, first), (first.Refusal, _keyspace.Apply(own)));
    }

    [Theory]
    [InlineData("put")]
    [InlineData("txn")]
    [InlineData("delete")]
    public void SessionThatOutlastsALogin_GoesToTheFirstLogin_AndRecordsNoRefusalOfOne(string kind)
    {
        var register = new Command { SessionRegister = new() { OutlastsLogin = true }, Caller = new() };
        ulong session = _keyspace.Apply(register).SessionId;
        CommandResult before = _keyspace.Apply(Write(kind, session, 1, ""));
        foreach (string user in (string[])["root", "ada"])
        {
            Change(new() { Action = AuthAction.UserAdd, User = user });
            Change(new() { Action = AuthAction.UserGrantRole, User = user, Role = "root" });
        }

        Change(new() { Action = AuthAction.Enable });
        Command outdated = Write(kind, session, 2, "ada");
        outdated.Caller.Revision = 1;

        Assert.Equal(ClusterVersion.V8, ClusterVersion.RequiredBy(register));
        Assert.True(SessionRules.IsLoginRefusal(_keyspace.Apply(Write(kind, session, 2, ""))));
        Assert.True(SessionRules.IsLoginRefusal(_keyspace.Apply(outdated)));
        Assert.Equal(before, _keyspace.Apply(Write(kind, session, 1, "ada")));
        _keyspace.Reopen();
        Assert.Equal(CommandRefusal.SessionExpired, _keyspace.Apply(Write(kind, session, 2, "root")).Refusal);
        Assert.Equal(CommandRefusal.NotRefused, _keyspace.Apply(Write(kind, session, 2, "ada")).Refusal);
        Change(new() { Action = AuthAction.Disable });
        Assert.Equal(CommandRefusal.NotRefused, _keyspace.Apply(Write(kind, session, 3, "")).Refusal);
        Assert.Equal([session], Sessions());

        void Change(AuthCommand change) =>
            Assert.Equal(CommandRefusal.NotRefused, _keyspace.Apply(new Command { Auth = change }).Refusal);
    }

    [Fact]
    public void Registration_NeedsVersion7OnlyWithACaller()
    {
        Assert.Equal(ClusterVersion.V1, ClusterVersion.RequiredBy(new() { SessionRegister = new() }));
        Assert.Equal(ClusterVersion.V7, ClusterVersion.RequiredBy(new() { SessionRegister = new(), Caller = new() }));
    }

    [Fact]
    [Trait("Speed", "Slow")]
    public void FullTable_OnlyTheLoginWithTheMostSessionsLosesSome()
    {
        ulong[] kept = [.. Register(null, 1), .. Register("ada", 2)];
        ulong[] many = Register("bob", KeyspaceLayout.MaxClientSessions);
        kept = [.. kept, .. Register("ada", 1), .. Register(null, 1), .. many[3..]];

        Assert.Equal(kept.Order(), Sessions());
        Assert.Equal(KeyspaceLayout.MaxClientSessions, kept.Count(SessionRules.IsOfClient));
    }

    [Fact]
    public void UnusedSession_Expires_ButNoNodePushesItOut()
    {
        ulong session = Register(new string('a', AuthLayout.MaxNameBytes), 1)[0];
        ulong registeredAt = _keyspace.StateMachine.AppliedIndex;
        ulong[] ofNodes = Register(null, KeyspaceLayout.SessionsMax + 1)[1..];
        Assert.Equal(ofNodes.Append(session), Sessions());

        _keyspace.Apply(new Command { SessionExpire = new() { UnusedSince = registeredAt } });

        Assert.Equal(ofNodes, Sessions());
    }

    private static Command Write(string kind, ulong session, ulong sequence, string user)
    {
        var put = new PutCommand { Key = ByteString.CopyFromUtf8("k"), Value = ByteString.CopyFromUtf8("v") };
        Command command = kind switch
        {
            "put" => new() { Put = put },
            "txn" => new() { Txn = new() { Success = { new OperationCommand { Put = put } } } },
            _ => new() { DeleteRange = new() { Key = put.Key } },
        };
        command.Session = new() { Id = session, Sequence = sequence, AnsweredThrough = sequence - 1 };
        command.Caller = new() { User = user };
        return command;
    }

    private ulong[] Register(string? owner, int count)
    {
        var command = new Command { SessionRegister = new(), Caller = owner is null ? null : new() { User = owner } };
        var entry = new CommandBatch { Commands = { Enumerable.Repeat(command, count) } };
        return [.. _keyspace.Apply([entry]).Select(result => result.SessionId)];
    }

    // It also checks the state hash.
    private ulong[] Sessions()
    {
        using var read = _keyspace.Store.BeginRead();
        Assert.Equal(KeyspaceReader.ComputeHash(read), KeyspaceReader.Hash(read));
        return [.. SessionReader.All(read).Select(session => session.Id)];
    }
}
